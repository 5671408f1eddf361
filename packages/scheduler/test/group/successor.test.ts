import { expect, test } from "bun:test"
import { healthySuccessor, successorOf } from "../../src/group/successor.ts"

/** Member 1 leads, and member 2 has a longer log than member 3. */
const view = {
  self: { id: 1 },
  members: () => [1, 2, 3].map((id) => ({ id, isVoter: true, isHealthy: true })),
  router: { progress: () => [1, 2, 3].map((peerId) => ({ peerId, matchIndex: 10 - peerId })) }
}
const healthOf = (atFault, avoided) => ({
  faultOf: (id) => (atFault.includes(id) ? { kind: "slow-disk" } : undefined),
  avoids: (id) => avoided.includes(id)
})

test("a member with a fault or on probation is the successor only if there is no other", () => {
  const healths = [healthOf([], []), healthOf([2], []), healthOf([], [2]), healthOf([2, 3], [2])]
  expect(healths.map((health) => successorOf(view, health))).toEqual([2, 3, 3, 3])
})

test("a leader leaves for a present fault, and only for a member without one", () => {
  const healths = [healthOf([1], [1]), healthOf([], [1]), healthOf([1, 2, 3], [1])]
  expect(healths.map((health) => healthySuccessor(view, health))).toEqual([2, undefined, undefined])
})
