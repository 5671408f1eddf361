/** Store 1 leads all regions, and each store reports how late its timers are. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { balanceLeader } from "../../src/balancers/balanceLeader.ts"
import { DecisionWorld, words } from "../decisions.ts"

const to = (storeId: number) => [`transfer leader from store 1 to store ${storeId}`]

test.each([
  ["all have time left", [1, 49, 49], to(2)],
  ["the first target is busy", [1, 50, 1], to(3)],
  ["all are about as busy", [190, 100, 100], "the stores that lead fewer regions than store 1 are busy"],
  ["the source is much busier", [200, 100, 100], to(2)]
])("balance-leader when %s", (_, pauses, expected) => {
  const world = new DecisionWorld()
  for (const [at, pauseMs] of pauses.entries()) {
    world.store(at + 1, { stats: { health: metapb.HealthReport.create({ pauseMs }) } })
  }
  for (let count = 0; count < 3; count++) world.region({ stores: [1, 2, 3] })
  expect(words(balanceLeader(world.view))).toEqual(expected)
})
