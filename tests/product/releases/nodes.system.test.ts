/** Three nodes of every release that has nodes: a group of schedulers, API version dual, and a merged region. make.ts wrote them. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { connect, readApiVersion } from "@reefkv/client"
import { startNode } from "@reefkv/node"
import { awaitCondition } from "@reefkv/node/testing"
import { Effect, Logger } from "effect"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { archivesOf, isOfNewestOr, pairsIn, unpack } from "./archives.ts"
import { expectAged } from "./expectAged.ts"
import { firstPort, nodes } from "./nodeAddresses.ts"
import { rawPairs, txnPairs } from "./sample.ts"

const endpoints = nodes.map(({ host }) => host)
const settings = { "server.graceful-shutdown-timeout": "0s" }

/** The nodes need the ports of the archive, so runs of this test on one machine take turns. */
const takeTurn = () =>
  awaitCondition(
    "no other run has the ports of the archives",
    () => Bun.listen({ hostname: "127.0.0.1", port: firstPort + 10, exclusive: true, socket: { data: () => {} } }),
    120_000
  )

const withNodes = (directory: string, use: () => Promise<void>) =>
  Effect.forEach(nodes, ({ folder, ...node }) => startNode({ ...node, directory: join(directory, folder), settings }), {
    concurrency: "unbounded"
  }).pipe(Effect.andThen(Effect.promise(use)), Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)

// Killed nodes also need their journals. CI opens them for the releases with new records of the schedulers or of Raft.
const archives = sampleOf(archivesOf("nodes"), (one) => one.endsWith("killed") && isOfNewestOr(one, "0.3", "0.11"))

test.each(archives)(
  "%s has all keys, rows and messages on all replicas, and all members",
  async (archive) => {
    using files = await unpack(archive)
    using _ = await takeTurn()
    await withNodes(files.directory, async () => {
      const options = { timeoutMs: 60_000, connectTimeoutMs: 60_000 }
      await using kv = await connect(endpoints, options)
      expect(await Effect.runPromise(Effect.scoped(readApiVersion({ endpoints })))).toBe("DUAL")
      expect(await pairsIn(kv)).toEqual(rawPairs)
      // The other keys are those of the collections.
      expect(await pairsIn(kv.snapshot())).toEqual(expect.arrayContaining(txnPairs))
      await using db = await reefkv.connect(endpoints, options)
      await expectAged(db, archive)
      const printed = async (...args: Array<string>) => [await runAt(endpoints.join(), ...args)].flat().join("\n")
      await awaitCondition("all is compared, and all members are up", async () => {
        expect(await printed("consistency-check")).toBe("2 regions of 2: all replicas have the same data")
        expect((await printed("member", "list")).match(/(leader|follower) +up$/gm)).toHaveLength(3)
        return true
      })
    })
  },
  240_000
)
