/** In a group of two nodes, one votes and the other is a learner. */
import { expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"
import { get, put } from "./requests.ts"

const withLearner = () => {
  const group = new Group(seedOr(1), { node: { seats: 3, replaceAfterMs: 30_000 } })
  group.start("a", ["a"])
  group.askLeader(put("key", "old"))
  group.start("b", ["a"])
  group.awaitMembers(["a"], ["b"])
  return group
}

test.each([false, true])("a copy of a former learner does not displace that member; cut off at first: %p", (isCut) => {
  const group = withLearner()
  group.kill("b")
  group.at("copy").disk = group.at("b").disk.fork()
  for (const name of ["b", "c"]) group.start(name, ["a"])
  group.awaitMembers(["a", "b", "c"])
  group.askLeader(put("key", "new"))
  group.at("copy").isCut = isCut
  group.start("copy", ["a"], { name: "b", address: "x:2379" })
  group.wait(5_000)
  group.at("copy").isCut = false
  group.wait(5_000)
  expect(group.at("b").error).toBeUndefined()
  expect(group.at("copy").error).toContain("the member is running at b:2379")
})

test("the voter and the learner can move at once", () => {
  const group = withLearner()
  for (const name of ["a", "b"]) group.kill(name)
  const seats = [
    { name: "a", address: "x:2379" },
    { name: "b", address: "y:2379" }
  ]
  for (const seat of seats) group.start(seat.name, seats, seat)
  group.awaitMembers(["a"], ["b"])
  expect(group.askLeader(get("key"))).toBe("old")
})
