/** Resolved timestamps that stores report. Source: pd `server/cluster/cluster_test.go` TestCheckAndUpdateMinResolvedTS. */
import { expect, test } from "bun:test"
import { MemoryDisk } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { bootstrap, heartbeatOf, makePeer, makeStore, refusalOf, run, startScheduler } from "../support.ts"

test("the cluster's resolved timestamp is the smallest of all stores that lead regions, and never falls", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk(), { schedulers: [] })
      expect((yield* refusalOf(service.reportResolvedTs(1, 5n))).reason).toBe("notBootstrapped")
      const { region, storeId: one } = yield* bootstrap(service)
      const two = 100
      yield* service.putStore(makeStore(two))
      const timestamps = Effect.map(service.resolvedTimestamps, ({ cluster, stores }) => [cluster, ...stores])
      const whole = { ...region, peers: [...region.peers, makePeer(900, two)], regionEpoch: { version: 1, confVer: 2 } }
      const lead = (term: number, ...[leader]: typeof whole.peers) =>
        service.regionHeartbeat(heartbeatOf(whole, { leader, term }))
      yield* lead(7, ...whole.peers)
      expect(yield* timestamps).toEqual([0n, [one, 0n]])

      yield* service.reportResolvedTs(one, 50n)
      expect(yield* timestamps).toEqual([50n, [one, 50n]])
      yield* service.reportResolvedTs(two, 40n)
      expect(yield* timestamps).toEqual([50n, [one, 50n]])
      // The region's leader moves: now only the other store counts, and its older timestamp changes nothing.
      yield* lead(8, ...whole.peers.slice(1))
      expect(yield* timestamps).toEqual([50n, [two, 40n]])
      yield* service.reportResolvedTs(two, 60n)
      expect(yield* timestamps).toEqual([60n, [two, 60n]])
      expect((yield* refusalOf(service.reportResolvedTs(77, 5n))).message).toBe("invalid store ID 77, not found")
    })
  ))
