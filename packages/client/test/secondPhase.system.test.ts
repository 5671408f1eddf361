/** A program that ends after a commit leaves no locks. */
import { expect, test } from "bun:test"
import { makeGrpcChannel } from "@reefkv/rpc"
import { kvrpcpb, services, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { connect } from "../src/facade/connect.ts"
import { makeRealCluster } from "./RealCluster.ts"

for (const [name, end] of [
  ["closes its client", "await kv.close(); process.exit(0)"],
  ["just ends", ""]
]) {
  test(`a program that ${name} sends the second phase`, () =>
    Effect.gen(function* () {
      const { address, scheduler } = yield* makeRealCluster(1, { apiVersion: "V1" })
      // The second phase has more requests than the client sends at once.
      const program = `
        const kv = await (await import(${JSON.stringify(import.meta.resolve("../src/index.ts"))})).connect("${address}")
        await kv.transaction((tx) => { for (let i = 0; i < 1000; i++) tx.put(String(i).padEnd(2000, "."), "v") })
        ${end}`
      expect(yield* Effect.promise(() => Bun.spawn([process.execPath, "-e", program]).exited)).toBe(0)
      const kv = yield* Effect.acquireRelease(
        Effect.promise(() => connect(address)),
        (open) => Effect.promise(() => open.close())
      )
      const [store] = yield* kv.client.stores()
      const [{ leader: peer, region }] = yield* scheduler.regions
      const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer })
      const request = kvrpcpb.ScanLockRequest.create({ context, maxVersion: TIMESTAMP_MAX })
      const channel = yield* makeGrpcChannel(store.address)
      const { error, locks, regionError } = yield* channel.unary(services.Tikv.methods.KvScanLock, request, {
        timeoutMs: 20_000
      })
      expect([error, regionError, locks.length]).toEqual([undefined, undefined, 0])
    }).pipe(Effect.scoped, Effect.runPromise))
}
