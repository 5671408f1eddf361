/** A member that is stopping wins elections but serves no more, so a stopping leader must choose another successor. */
import { expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { Group, type Machine } from "./Group.ts"
import { get, put } from "./requests.ts"

const names = ["a", "b", "c", "d", "e"]
/** Less than an election timeout, so only a transfer is fast enough. */
const handOverMs = 500

const started = () => {
  const group = new Group(seedOr(1))
  for (const name of names) group.start(name, names)
  group.awaitMembers(names)
  const leader = group.awaitLeader()
  return { group, leader, followers: names.map((name) => group.at(name)).filter((one) => one !== leader) }
}
const retire = (group: Group, machine: Machine) =>
  group.send(
    machine,
    (member) => member.retire,
    () => {}
  )

test.each([0, 1, 2, 3])("a stopping leader hands over to a member that stays, while follower %i is stopping", (i) => {
  const { followers, group, leader } = started()
  retire(group, followers[i]!)
  group.wait(50)
  retire(group, leader)
  group.wait(handOverMs)
  expect(followers.filter((one) => one !== followers[i]).map(({ name }) => name)).toContain(group.leader()?.name)
})

test("a stopping leader keeps serving if every other member is stopping", () => {
  const { followers, group, leader } = started()
  for (const follower of followers) retire(group, follower)
  group.wait(50)
  retire(group, leader)
  group.wait(handOverMs)
  expect(group.leader()?.name).toBe(leader.name)
})

test("a silent member delays a stopping leader only briefly", () => {
  const { followers, group, leader } = started()
  followers.at(-1)!.host.pause()
  group.askLeader(put("key", "value"))
  const startedMs = group.world.nowMs
  group.stop(leader.name)
  group.awaitLeader()
  expect(group.world.nowMs - startedMs).toBeLessThan(handOverMs)
  expect(group.askLeader(get("key"))).toBe("value")
})
