import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import {
  findReplicaCountRisks,
  findReplicaRisks,
  findSchedulerRisks,
  isFragile
} from "../../src/problems/machineRisks.ts"

const addresses = (hosts) => hosts.split(" ").map((host, i) => `${host}:${2000 + i}`)
const storesOn = (hosts) => addresses(hosts).map((address, i) => metapb.Store.create({ id: i + 1, address }))
const region = (id, voters, learners = []) =>
  metapb.Region.create({
    id,
    peers: [
      ...voters.map((storeId) => metapb.Peer.create({ id: 100 + storeId, storeId })),
      ...learners.map((storeId) => metapb.Peer.create({ id: 100 + storeId, storeId, role: metapb.PeerRole.Learner }))
    ]
  })

test.each([
  ["a", "a b c", ["if a dies, all transactions stop: it has the only scheduler that votes"]],
  ["a", "b b b", ["if a dies, all transactions stop: it has the only scheduler that votes"]],
  ["a a b", "a b c", ["if a dies, all transactions stop: it has 2 of the 3 schedulers that vote"]],
  ["[fd::1] [fd::1] [fd::1]", "a b c", [expect.stringContaining("if [fd::1] dies")]],
  ["a b c", "a b c", []],
  ["a a b b c", "a b c", []],
  ["a", "a a a", []],
  ["127.0.0.1 127.0.0.1 127.0.0.1", "localhost [::1] 127.0.0.1", []],
  ["127.0.0.1", "a a a", []]
])("schedulers on %s, stores on %s", (schedulers, stores, texts) => {
  expect(findSchedulerRisks(addresses(schedulers), storesOn(stores)).map(({ text }) => text)).toEqual(texts)
})

test("regions with most voters on one machine are named, unless all stores are there", () => {
  const regions = [region(10, [1, 2, 3]), region(11, [1, 3, 4]), region(12, [1, 3, 4], [2]), region(13, [1])]
  expect(findReplicaRisks(regions, storesOn("a a b c"))).toMatchObject([
    {
      text: "if a dies, 1 region loses its quorum: store 1 and store 2 are on that machine",
      storeIds: [1, 2],
      regionIds: [10]
    }
  ])
  expect(findReplicaRisks(regions, storesOn("a b c d"))).toEqual([])
  expect(findReplicaRisks(regions, storesOn("a a a a"))).toEqual([])
})

test("a removed store on another machine does not make a cluster of several machines", () => {
  const [removed, ...others] = storesOn("b a a a")
  const stores = [{ ...removed, state: metapb.StoreState.Tombstone }, ...others]
  expect(findSchedulerRisks(addresses("a"), stores)).toEqual([])
})

test("fewer than three replicas are a risk on several machines, but not on one", () => {
  expect(findReplicaCountRisks(2, storesOn("a b c")).map(isFragile)).toEqual([true])
  expect([...findReplicaCountRisks(3, storesOn("a b c")), ...findReplicaCountRisks(1, storesOn("a a"))]).toEqual([])
})
