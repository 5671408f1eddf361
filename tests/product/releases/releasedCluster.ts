/** Starts the saved cluster of a release in this process, and checks its sample. */
import { expect } from "bun:test"
import { type LocalClusterOptions, startLocalCluster } from "@reefkv/node"
import { quickStoreFlags } from "@reefkv/node/testing"
import { Clock, Effect, Logger } from "effect"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { pairsIn } from "./archives.ts"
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
