/** Whether a store that hears little of the other voters blames its own network. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { defaultStoreConfig } from "../../src/index.ts"
import { Pace } from "../../src/raftstore/health/Pace.ts"

const voters = [1, 2, 3].map((storeId) => metapb.Peer.create({ id: storeId, storeId }))

const fasterAfter = (pace, unheard: Array<number>, syncMs = 0) => {
  const links = unheard.map((unheardMs, i) => metapb.LinkReport.create({ storeId: 2 + i, roundTripMs: 1, unheardMs }))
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
  ["hands them over if it has stopped hearing both at once", [1_200, 900], 0, [2, 3]],
  ["hands them over beside a dead store if its disk is slow", [3_600, 0], 600, [2, 3]]
])("a store %s", (_, unheard, syncMs, faster) => {
  expect(fasterAfter(besideFastStores(), unheard, syncMs)).toEqual(faster)
})

test("a store counts again as soon as it is heard", () => {
  const pace = besideFastStores()
  expect(fasterAfter(pace, [3_600, 900])).toEqual([])
  expect(fasterAfter(pace, [900, 900])).toEqual([2, 3])
})
