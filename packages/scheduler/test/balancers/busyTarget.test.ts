/** Store 1 leads all regions, and each store reports how late its timers are. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { balanceLeader } from "../../src/balancers/balanceLeader.ts"
import { DecisionWorld, words } from "../decisions.ts"

const to = (storeId: number) => [`transfer leader from store 1 to store ${storeId}`]
const waits = "the stores that lead fewer regions than store 1 are busy"

/** Returns the function that decides after the stores' reports at a time. */
const start = (leaders = [1, 1, 1]) => {
  const world = new DecisionWorld().stores(1, 2, 3)
  for (const leader of leaders) world.region({ stores: [leader, ...[1, 2, 3].filter((id) => id !== leader)] })
  return (pauses: Array<number>, nowMs = 0) => {
    world.nowMs = nowMs
    const subjects = pauses.map((pauseMs, at) => {
      const report = metapb.HealthReport.create({ pauseMs })
      world.store(at + 1, { stats: { health: report } })
      return { id: at + 1, report, ageMs: 0, isSilent: false }
    })
    world.cluster.verdict.update(subjects, world.config, nowMs)
    return words(balanceLeader(world.view))
  }
}

test.each([
  ["all have time left", [1, 49, 49], to(2)],
  ["the first target is busy", [1, 50, 1], to(3)],
  ["all are about as busy", [190, 100, 100], waits],
  ["the source is much busier", [200, 100, 100], to(2)]
])("balance-leader when %s", (_, pauses, expected) => {
  expect(start()(pauses)).toEqual(expected)
})

test("a store gets leaders again 15 s after it was last busy", () => {
  const decide = start()
  decide([1, 100, 100], 0)
  decide([1, 100, 100], 5_000)
  expect([decide([1, 1, 1], 19_000), decide([1, 1, 1], 20_000)]).toEqual([waits, to(2)])
})

test("busy stores get leaders two minutes after the last start", () => {
  const decide = start()
  expect([0, 119_000, 120_000].map((nowMs) => decide([100, 100, 100], nowMs))).toEqual([waits, waits, to(2)])
})

test("a much busier second source gives leaders to a target that is too busy for the first", () => {
  expect(start([1, 1, 1, 1, 2, 2, 2])([100, 400, 100])).toEqual(["transfer leader from store 2 to store 3"])
})
