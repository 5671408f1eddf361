import { expect, test } from "bun:test"
import { hasQuorumOn } from "../src/pdQuorum.ts"

/** A region with one replica for each role, on the stores 1, 2 and so on. */
const regionOf = (roles: ReadonlyArray<string>) => ({
  peers: roles.map((role_name, i) => ({ id: 101 + i, store_id: 1 + i, role_name, is_learner: role_name === "Learner" }))
})
const joint = ["Voter", "Voter", "DemotingVoter", "IncomingVoter"]

test.each([
  ["an only voter needs no learner", ["Voter", "Learner", "Learner"], [1], true],
  ["learners do not replace voters", ["Voter", "Learner", "Learner"], [2, 3], false],
  ["two of four replicas can be a majority of both the old and the new voters", joint, [1, 2], true],
  ["a majority of only the old voters is no quorum", joint, [1, 3], false],
  ["a majority of only the new voters is no quorum", joint, [1, 4], false]
])("%s", (_, roles, usable, expected) => {
  expect(hasQuorumOn(regionOf(roles), (id) => usable.includes(id))).toBe(expected)
})
