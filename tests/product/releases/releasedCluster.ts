/** Starts the saved cluster of a release in this process, and checks its sample. */
import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { type LocalClusterOptions, startLocalCluster } from "@reefkv/node"
import { awaitCondition, quickStoreFlags } from "@reefkv/node/testing"
import { Clock, Effect, Logger } from "effect"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { archivesOf, hasTransactions, pairsIn, unpack } from "./archives.ts"
import { centurySeconds, rawPairs, txnPairs } from "./sample.ts"

/** A test moves `Date.now` for `ctl`. The cluster stands for another machine, and would count that step as elapsed time. */
export const realNow = Date.now
const clusterClock: Clock.Clock = Object.assign(Object.create(Clock.Clock.defaultValue()), {
  currentTimeMillisUnsafe: realNow,
  currentTimeMillis: Effect.sync(realNow)
})

export const withCluster = (
  options: Pick<LocalClusterOptions, "directory" | "engine" | "stores"> & { readonly apiVersion: string },
  use: (pd: string) => Promise<void>
) =>
  Effect.gen(function* () {
    const storeFlags = {
      ...quickStoreFlags,
      "storage.api-version": options.apiVersion,
      "server.graceful-shutdown-timeout": "0s"
    }
    const silent = { onStoreEvent: () => {}, onSchedulerEvent: () => {} }
    const { schedulerAddress, startRest } = yield* startLocalCluster({ ...options, ...silent, port: 0, storeFlags })
    yield* startRest
    yield* Effect.promise(() => use(schedulerAddress))
  }).pipe(
    Effect.scoped,
    Effect.provideService(Clock.Clock, clusterClock),
    Effect.provide(Logger.layer([])),
    Effect.runPromise
  )

export const expectSample = async (kv, withTransactions: boolean) => {
  expect(await pairsIn(kv)).toEqual(rawPairs)
  expect(await kv.getTtl("century")).toBeWithin(centurySeconds / 2, centurySeconds * 1.01)
  if (withTransactions) expect(await pairsIn(kv.snapshot())).toEqual(txnPairs)
}

/** `runAt` returns the lines of a success, and the text of a failure. */
export const ctl = async (pd: string, ...args: Array<string>) => {
  const printed = await runAt(pd, ...args)
  if (typeof printed === "string") throw new Error(printed)
  return printed.join("\n")
}

export const testClusters = (end: "killed" | "stopped"): void =>
  test.each(archivesOf("cluster").filter((archive) => archive.includes("-stopped") === (end === "stopped")))(
    "%s has all keys on all replicas, takes writes, and has both after a restart",
    async (archive) => {
      using files = await unpack(archive)
      const withTransactions = hasTransactions(archive)
      const engine = archive.includes("rocksdb") ? "rocksdb" : "sqlite"
      const options = { directory: files.directory, engine, stores: 3, apiVersion: withTransactions ? "v2" : "v1ttl" }
      await withCluster({ ...options, apiVersion: "auto" }, async (pd) => {
        await using kv = await connect(pd, { timeoutMs: 60_000 })
        await expectSample(kv, withTransactions)
        await kv.put("new", "raw")
        if (withTransactions) await kv.transaction((txn) => txn.put("new", "txn"))
      })
      await withCluster(options, async (pd) => {
        await using kv = await connect(pd, { timeoutMs: 60_000 })
        expect(await kv.getString("new")).toBe("raw")
        await kv.delete("new")
        if (withTransactions) {
          expect(await kv.snapshot().getString("new")).toBe("txn")
          await kv.transaction((txn) => txn.delete("new"))
        }
        await expectSample(kv, withTransactions)
        // Regions without keys may not have a leader yet.
        await awaitCondition("all regions are compared", async () => {
          const printed = await ctl(pd, "consistency-check")
          if (!/^(\d+) regions of \1: all replicas have the same data$/.test(printed)) throw new Error(printed)
          return printed
        })
      })
    },
    120_000
  )
