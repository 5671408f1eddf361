import { expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { measureReplication } from "../../src/problems/measureReplication.ts"
import { DecisionWorld, type RegionWords, type StoreWords } from "../decisions.ts"

const { DemotingVoter, IncomingVoter } = metapb.PeerRole
const removed = { state: metapb.StoreState.Tombstone }
const down = { silentMs: 24 * 3_600_000 }

/** `stores` describes the stores 1, 2 and so on. Each region has 1,000 bytes. */
const measure = (stores: ReadonlyArray<StoreWords>, regions: ReadonlyArray<RegionWords>, maxReplicas = 3) => {
  const world = new DecisionWorld()
  world.config = { ...world.config, maxReplicas }
  for (const [at, words] of stores.entries()) world.store(at + 1, words)
  for (const words of regions) world.region({ bytes: 1_000, ...words })
  const { config, view } = world
  const { livenessOf } = view
  return measureReplication({ config, livenessOf, stores: view.stores, regions: world.cluster.regions.all() })
}

test.each<[string, Array<StoreWords>, RegionWords]>([
  ["a healthy cluster", [{}, {}, {}], { stores: [1, 2, 3] }],
  ["a single store", [{}], { stores: [1] }],
  ["a move that sends its snapshot", [{}, {}, {}, {}], { stores: [1, 2, 3], learners: [4], pending: [4] }],
  [
    "a move in a joint state",
    [{}, {}, {}, {}],
    { stores: [1, 2, 3, 4], roles: { 3: DemotingVoter, 4: IncomingVoter } }
  ],
  ["a store that is being removed", [{}, {}, { state: metapb.StoreState.Offline }, {}], { stores: [1, 2, 3] }],
  ["a store that is restarting", [{}, {}, { silentMs: 60_000 }], { stores: [1, 2, 3], down: { 3: 60 } }],
  ["a restarted store that needs a snapshot", [{}, {}, {}], { stores: [1, 2, 3], pending: [3] }],
  ["the child of a split", [{}, {}, {}], { stores: [1, 2, 3], pending: [2, 3] }],
  ["a dead store that no other store can replace", [{}, {}, down], { stores: [1, 2, 3] }]
])("nothing remains to be copied with %s", (_, stores, region) => {
  expect(measure(stores, [region])).toMatchObject({ completeRegions: 1, singleCopyRegions: 0, remainingBytes: 0 })
})

test("a growth counts each missing replica, and a region has one copy until a learner has its data", () => {
  expect(
    measure(
      [{}, {}, {}],
      [
        { stores: [1] },
        { stores: [1], learners: [2, 3], pending: [2, 3] },
        { stores: [1], learners: [2, 3], pending: [3] },
        { stores: [1], learners: [2, 3] },
        { stores: [1, 2, 3] }
      ]
    )
  ).toEqual({
    replicas: 3,
    regions: 5,
    completeRegions: 1,
    regionsLackingVoters: 4,
    singleCopyRegions: 2,
    remainingBytes: 5_000
  })
})

test.each([
  ["Sending", 1_750],
  ["Replaying", 1_000],
  ["Failed", 2_000]
] as const)("with a snapshot in the state %s, %d bytes remain", (state, remainingBytes) => {
  const sent = pdpb.CatchUp.create({ peerId: 102, state: pdpb.CatchUpState[state], sentBytes: 10, totalBytes: 40 })
  const region = { stores: [1], learners: [2], pending: [2], more: { catchUps: [{ ...sent, progressMs: 0 }] } }
  expect(measure([{}, {}, {}], [region])).toMatchObject({ remainingBytes })
})

test.each<[string, StoreWords]>([
  ["removed", removed],
  ["down", down],
  ["damaged", { stats: { damagedRegionsId: [1] } }]
])("a replica on a store that is %s must be copied again, and two copies are left", (_, lost) => {
  expect(measure([{}, {}, lost, {}], [{ stores: [1, 2, 3], learners: [4], pending: [4] }])).toMatchObject({
    completeRegions: 0,
    regionsLackingVoters: 1,
    singleCopyRegions: 0,
    remainingBytes: 1_000
  })
})

test("a permanent learner without data makes its region incomplete, although no voter is lacking", () => {
  expect(measure([{}, {}], [{ stores: [1], learners: [2], pending: [2] }], 2)).toMatchObject({
    completeRegions: 0,
    regionsLackingVoters: 0,
    singleCopyRegions: 1
  })
})
