/** Without a leader clients wait, so the time until the next one is chosen must have a bound. */

import { expect, test } from "bun:test"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { Cluster } from "./support/Cluster.ts"
import { waitAfterKill } from "./support/LostLeader.ts"

const kills = 100
/** 11 ticks until the first voter campaigns, two more for the second one, and two for a vote that came too early. */
const boundMs = 1_500

for (const load of ["busy", "idle"] as const) {
  test(`after a kill that the others notice, a ${load} group has a leader within ${boundMs} ms`, () => {
    const waits = seedRange(kills).map((seed) => waitAfterKill(seed, { voters: 3, load, isReported: true }))
    expect(Math.max(...waits)).toBeLessThan(boundMs)
  })
}

test("a leader that was wrongly reported as lost stays leader: its next message restores the random timeout", () => {
  const cluster = Cluster.of(3, { preVote: true, checkQuorum: true, voteQuietTicks: 0, random: () => 0.9 })
  cluster.campaign(1)
  const follower = cluster.node(2)
  follower.reportLeaderLost(0)
  expect(follower.isLeaderLost).toBe(true)
  cluster.beat(1)
  expect(follower.isLeaderLost).toBe(false)
  for (let i = 0; i < 11; i++) follower.tick()
  expect(follower.role).toBe("follower")
  follower.reportLeaderLost(0)
  follower.tick()
  expect(follower.role).toBe("preCandidate")
})
