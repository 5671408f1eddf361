/** Whether a store that hears little of the other voters blames its own network. */
import { expect, test } from "bun:test"
import { metapb, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { defaultStoreConfig } from "../../src/raftstore/contract/StoreConfig.ts"
import { Pace } from "../../src/raftstore/health/Pace.ts"
import { runTest } from "./support/run.ts"
import { startThreeStores } from "./support/threeStores.ts"

const voters = [1, 2, 3].map((storeId) => metapb.Peer.create({ id: storeId, storeId }))

const fasterAfter = (pace, unheard: Array<number>, syncMs = 0, roundTripMs = 1) => {
  const links = unheard.map((unheardMs, i) => metapb.LinkReport.create({ storeId: 2 + i, roundTripMs, unheardMs }))
  const report = metapb.HealthReport.create({ probeIntervalMs: 300, links, syncMs })
  const health = { report: () => report, hasLink: () => true, recentRoundTripMs: () => 0, recentAppendMs: 0 }
  pace.update(health, 0)
  return pace.fasterMajority(voters, 1, 1).map(({ storeId }) => storeId)
}

const besideFastStores = () => {
  const pace = new Pace(defaultStoreConfig)
  for (const storeId of [2, 3]) pace.onAnnounced(storeId, 5)
  return pace
}

test.each([
  ["keeps its leaders beside a dead store and a busy one", [3_600, 900], 0, []],
  ["keeps them if one has been silent for an election timeout longer", [1_601, 900], 0, []],
  ["hands them over if one has been silent a little longer", [1_600, 900], 0, [2, 3]],
  ["hands them over beside a dead store and a busy one if its disk is slow too", [3_600, 600], 150, [2, 3]],
  ["hands them over if it has stopped hearing both at once", [1_200, 900], 0, [2, 3]],
  ["hands them over beside a dead store if its disk is slow", [3_600, 0], 600, [2, 3]]
])("a store %s", (_, unheard, syncMs, faster) => {
  expect(fasterAfter(besideFastStores(), unheard, syncMs)).toEqual(faster)
})

test("a store whose round trips are slow hands its leaders over beside a dead store", () => {
  expect(fasterAfter(besideFastStores(), [3_600, 900], 0, 150)).toEqual([2, 3])
})

test("a store keeps its leaders beside a busy store and one that has just stopped", () => {
  const pace = besideFastStores()
  pace.stopped.add(2)
  expect(fasterAfter(pace, [1_200, 900])).toEqual([])
})

test("a store counts as stopped from its notice until it is heard without one", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, hold, release } = yield* startThreeStores()
      const [fromPeer, toPeer] = [b, a].map(({ storeId }) => metapb.Peer.create({ storeId }))
      hold((message) => message.fromPeer?.storeId === b.storeId)
      a.router.onRaftMessages([
        raft_serverpb.RaftMessage.create({
          fromPeer,
          toPeer,
          regionEpoch: { confVer: 0, version: 0 },
          extraCtx: Uint8Array.of(1)
        })
      ])
      yield* a.forMs(2_000)
      expect([...a.state.pace.stopped]).toEqual([b.storeId])
      release()
      yield* a.forMs(500)
      expect([...a.state.pace.stopped]).toEqual([])
    })
  ))

test("a store counts again as soon as it is heard", () => {
  const pace = besideFastStores()
  expect(fasterAfter(pace, [3_600, 900])).toEqual([])
  expect(fasterAfter(pace, [900, 900])).toEqual([2, 3])
})
