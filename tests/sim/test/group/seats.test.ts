/** Nodes keep their group complete: later ones are standbys, and take the seats of members that are gone. */

import { expect, test } from "bun:test"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"
import { get, put } from "./requests.ts"

const abc = ["a", "b", "c"]
const replaceAfterMs = 6_000
const awaitStandby = (group: Group, name: string) =>
  group.until(`${name} is a standby`, () => group.at(name).member?.view.leader() !== undefined)
const withStandbys = (seed: number, standbys: ReadonlyArray<string>, node = { seats: 3, replaceAfterMs }) => {
  const group = new Group(seed, { node })
  for (const name of abc) group.start(name, abc)
  group.askLeader(put("key", "value"))
  for (const name of standbys) group.start(name, ["a"])
  for (const name of standbys) awaitStandby(group, name)
  return group
}
const names = (group: Group, at = group.awaitLeader().name) =>
  group
    .at(at)
    .member!.view.members()
    .map(({ name }) => name)
const errorOf = (group: Group, name: string) => {
  group.until(`${name} ends`, () => group.at(name).error !== undefined)
  return group.at(name).error
}

test("a later node finds the group through any node, also a standby, and remembers it", () => {
  const group = withStandbys(1, ["d"])
  group.start("e", ["d"])
  awaitStandby(group, "e")
  group.kill("d")
  group.kill("e")
  group.start("e", ["d"])
  awaitStandby(group, "e")
  expect(group.at("e").member!.isStandby()).toBe(true)
  expect([names(group), names(group, "e")]).toEqual([abc, abc])
})

test.each([3, 5])("of six listed nodes, %d found the group", (seats) => {
  const all = [..."abcdef"]
  const group = new Group(2, { node: { seats, replaceAfterMs } })
  for (const name of all) group.start(name, all)
  awaitStandby(group, "f")
  group.awaitMembers(all.slice(0, seats))
})

test("a single node grows to three voters by nodes that list only it", () => {
  const group = new Group(3, { node: { seats: 3, replaceAfterMs } })
  for (const name of [..."abcd"]) group.start(name, ["a"])
  for (const name of [..."bcd"]) awaitStandby(group, name)
  group.awaitMembers([..."abcd"].filter((name) => !group.at(name).member!.isStandby()))
  expect(names(group)).toHaveLength(3)
})

test("one standby takes the seat of a member that is gone, not earlier, and that member learns of its removal", () => {
  const group = withStandbys(4, ["d", "e"])
  group.kill("a")
  group.wait(replaceAfterMs - 1_000)
  expect(names(group)).toEqual(abc)
  group.wait(3_000)
  const heir = group.at("d").member!.isStandby() ? "e" : "d"
  group.awaitMembers(["b", "c", heir])
  group.start("a", abc)
  expect(errorOf(group, "a")).toContain("was removed")
  group.kill("b")
  group.awaitMembers(["c", "d", "e"])
  expect(group.askLeader(get("key"))).toBe("value")
})

test.each([
  ["without a standby", [], replaceAfterMs],
  ["if the time is 0", ["d"], 0]
])("a member that is gone keeps its seat %s", (_, standbys, ms) => {
  const group = withStandbys(5, standbys, { seats: 3, replaceAfterMs: ms })
  group.kill("a")
  group.wait(2 * replaceAfterMs)
  group.start("a", abc)
  group.awaitMembers(abc)
})

test("an invited standby joins a complete group, and an address without a scheduler is refused", () => {
  const group = withStandbys(9, ["d"])
  expect(() => group.ask(group.awaitLeader(), (member) => member.invite("e:2379"))).toThrow("start the scheduler at")
  group.ask(group.awaitLeader(), (member) => member.invite("d:2379"))
  group.awaitMembers(abc, ["d"])
})

test("the voter with the highest priority leads, unless it is stopping", () => {
  const group = withStandbys(10, [])
  const { member, name } = group.at(abc.find((one) => one !== group.awaitLeader().name)!)
  group.ask(group.awaitLeader(), (leader) => leader.setLeaderPriority(member!.view.self.id, 5))
  group.until(`${name} leads`, () => group.leader()?.name === name)
  group.ask(group.at(name), (leader) => leader.retire)
  const { number } = group.awaitLeader().member!.now()!
  group.wait(6_000)
  expect(group.leader()?.member?.now()?.number).toBe(number)
})

test("a single node's scheduler serves its store until that has stopped", () => {
  const group = new Group(11, { node: { seats: 3, replaceAfterMs } })
  group.start("a", ["a"])
  group.ask(group.awaitLeader(), (member) => member.retire)
  expect(group.leader()?.name).toBe("a")
})

test("a pause of all machines is no silence of a member", () => {
  const group = withStandbys(8, ["d", "e"])
  for (const { host } of group.machines.values()) host.pause()
  group.wait(2 * replaceAfterMs)
  for (const { host } of group.machines.values()) host.resume()
  group.wait(replaceAfterMs)
  expect(names(group)).toEqual(abc)
})

test("without a majority no seat is given away", () => {
  const group = withStandbys(6, ["d", "e"])
  group.kill("a")
  group.kill("b")
  group.wait(2 * replaceAfterMs)
  expect(names(group, "c")).toEqual(abc)
  expect(group.at("d").member!.waitsFor()).toContain("a majority of its members must run")
  group.start("b", abc)
  group.until("a is replaced", () => group.leader() !== undefined && !names(group).includes("a"))
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a replacement has three voters at each step, and a restart of any node at any step does not end it", () => {
  for (const [at, seed] of seedRange(8).entries()) {
    const group = withStandbys(seed, ["d"])
    group.kill("a")
    const peers = () => group.at("b").member?.router()?.region(1)?.region.peers ?? []
    const steps = [() => peers().length === 4, () => peers().some(({ role }) => role > 1)]
    group.until("the replacement has begun", () => {
      expect(peers().filter(({ role }) => role !== 1).length).toBeGreaterThanOrEqual(3)
      return steps[seed % 2]!()
    })
    const name = at >= 4 ? "d" : group.awaitLeader().name
    group.kill(name)
    group.start(name, name === "d" ? ["a"] : abc)
    group.awaitMembers(["b", "c", "d"])
    expect(group.askLeader(get("key"))).toBe("value")
  }
})

test("a node that is not among its peers founds nothing, nor does one whose store has a cluster", () => {
  const group = new Group(7, { node: { seats: 3, replaceAfterMs } })
  group.start("a", ["b"])
  group.start("b", ["a"])
  group.wait(4_000)
  expect(group.at("a").member!.waitsFor()).toContain("only listed peers can create one")
  const wiped = new Group(7, { node: { seats: 3, replaceAfterMs, storeClusterId: 7n } })
  wiped.start("a", ["a"])
  expect(errorOf(wiped, "a")).toContain("store belongs to cluster 7, but no peer has the scheduler's data")
})
