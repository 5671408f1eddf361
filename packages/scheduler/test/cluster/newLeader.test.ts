import { expect, test } from "bun:test"
import { Effect } from "effect"
import { bootstrap, heartbeatOf, MemoryDisk, makePeer, run, startScheduler } from "../support.ts"

test("the writes in a new leader's first heartbeat are not shown, and observers learn that the leader is new", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk(), { haltScheduling: true })
      const { region: first } = yield* bootstrap(service)
      const region = { ...first, peers: [...first.peers, makePeer(99, 9)] }
      const seen: Array<unknown> = []
      service.observeRegions(({ bytesWritten, keysWritten, writeKeysRate }, _replaced, hasSameLeader) =>
        seen.push([bytesWritten, keysWritten, writeKeysRate, hasSameLeader])
      )
      const counts = { bytesWritten: 900, keysWritten: 30, interval: { startTimestamp: 10, endTimestamp: 20 } }
      for (const [peer, term] of [
        [0, 6],
        [0, 6],
        [1, 7],
        [1, 7],
        [1, 9]
      ])
        yield* service.regionHeartbeat(heartbeatOf(region, { ...counts, leader: region.peers[peer], term }))
      expect(seen).toEqual([
        [900, 30, 3, false],
        [900, 30, 3, true],
        [0, 0, 0, false],
        [900, 30, 3, true],
        [900, 30, 3, false]
      ])
    })
  ))
