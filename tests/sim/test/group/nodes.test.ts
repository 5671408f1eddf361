/** Nodes leave, and the seats follow their zones. The stores are records only, and have no replicas. */

import { expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"
import { bootstrap, get, put } from "./requests.ts"

const replaceAfterMs = 6_000
const addressOf = (name) => `${name}:2379`

const addStore = (group, name, zone = name, suffix = "") =>
  group.askLeader(
    Effect.fnUntraced(function* (scheduler) {
      const id = yield* scheduler.allocId()
      const labels = [{ key: "zone", value: zone }]
      const nodeAddress = addressOf(name) + suffix
      yield* scheduler.putStore(metapb.Store.create({ id, address: `${name}:${id}`, nodeAddress, labels }))
      return id
    })
  )

/** `zones` has a letter for each node. A separate store has the one region. */
const cluster = (seed, names, { replacesGone = true, seats = 3, zones = names } = {}) => {
  const group = new Group(seed, { node: { seats, replaceAfterMs: replacesGone ? replaceAfterMs : 0 } })
  for (const name of names) group.start(name, [...names])
  group.awaitMembers([...names].slice(0, seats))
  group.askLeader(bootstrap)
  group.askLeader(put("key", "value"))
  const config = { locationLabels: ["zone"], prepareTimeoutMs: 1, storeDisconnectedMs: 300_000 }
  group.askLeader((scheduler) => scheduler.updateConfig(config))
  const stores = Object.fromEntries([...names].map((name, i) => [name, addStore(group, name, zones[i])]))
  return { group, stores }
}

const askLeader = (group, request) => group.ask(group.awaitLeader(), request)
const members = (group) => group.awaitLeader().member.view.members()
const votersOf = (group) => members(group).flatMap(({ isVoter, name }) => (isVoter ? [name] : []))
const problems = (group) => group.askLeader((scheduler) => scheduler.problems).map(({ text }) => text)
const begin = (group, name) => askLeader(group, (member) => member.removeNode(addressOf(name)))
const awaitRemoved = (group, name) => {
  for (let looks = 0; looks < 40; looks++) {
    const leader = group.awaitLeader()
    const removal = group.ask(leader, (member) => Effect.option(member.nodeRemoval(addressOf(name))))
    if (removal.value?.state === "removed") return
    group.wait(500)
  }
  throw new Error(`seed ${group.world.seed}: ${name} is not removed: ${JSON.stringify(members(group))}`)
}
/** As a node does when its scheduler has learned of its removal. */
const restartAsStandby = (group, name, peers) => {
  group.until(`${name} ends`, () => group.at(name).error?.includes("was removed") === true)
  group.wipe(name)
  group.start(name, [...peers])
}

test.each([
  ["the leader", true, false],
  ["a follower", false, false],
  ["a dead follower", false, true]
])("from five nodes to one, each time %s, the voters are odd and the others serve", (_, leads, isDead) => {
  const { group } = cluster(1, "abcde", { seats: 5 })
  for (const voters of [3, 3, 1, 1]) {
    const leader = group.awaitLeader().name
    const name = leads ? leader : members(group).find((one) => one.name !== leader).name
    if (isDead) group.kill(name)
    begin(group, name)
    awaitRemoved(group, name)
    group.kill(name)
    expect(votersOf(group)).toHaveLength(voters)
    expect(group.askLeader(get("key"))).toBe("value")
  }
  const last = group.awaitLeader().name
  expect(() => begin(group, last)).toThrow("the only scheduler that answers")
  group.kill(last)
  group.start(last, [..."abcde"])
  for (const name of "fg") group.start(name, [last])
  group.awaitMembers([last, "f", "g"])
})

test("a standby takes the seat of a node that leaves, so three vote at each step, and a standby leaves without a change", () => {
  const { group } = cluster(2, "abcde")
  expect(begin(group, "e")).toMatchObject({ hasSeat: false, costs: [] })
  const leader = group.awaitLeader()
  askLeader(group, (member) => member.setLeaderPriority(leader.member.view.self.id, 9))
  begin(group, leader.name)
  group.until("it has no seat", () => {
    const peers = group.leader()?.member.router().region(1).region.peers
    if (peers !== undefined) expect(peers.filter(({ role }) => role !== 1).length).toBeGreaterThanOrEqual(3)
    return leader.error !== undefined
  })
  group.awaitMembers([..."abcd"].filter((name) => name !== leader.name))
})

test("a removal goes on after a kill of the leader at any moment", () => {
  for (const [at, seed] of seedRange(4).entries()) {
    const { group } = cluster(seed, "abc")
    const name = "abc"[seed % 3]
    begin(group, name)
    const peers = () => group.leader()?.member.router().region(1).region.peers ?? []
    if (at >= 2) group.until("the joint state", () => peers().some(({ role }) => role > 1))
    else group.wait(group.rng.between(0, 2_500))
    const leader = group.awaitLeader().name
    group.kill(leader)
    group.start(leader, [..."abc"])
    awaitRemoved(group, name)
    expect([votersOf(group).length, members(group).length]).toEqual([1, 2])
  }
})

test("a removed node gets no seat, at any address, until it has a new store", () => {
  const { group, stores } = cluster(3, "abc")
  const second = addStore(group, "c", "c", "#2")
  expect(begin(group, "c")).toMatchObject({
    storeIds: [stores.c, second],
    costs: [expect.stringContaining("One scheduler votes")]
  })
  restartAsStandby(group, "c", "abc")
  group.at("d").node = { seats: 3, replaceAfterMs, storeId: stores.c }
  group.start("d", ["a"])
  for (const name of "cd") group.until(`${name} knows`, () => group.at(name).member?.isRemovedWith(stores.c) === true)
  group.wait(3_000)
  expect(members(group).map(({ name }) => name)).toEqual(["a", "b"])
  addStore(group, "c")
  group.awaitMembers([..."abc"])
})

test("a node leaves with its last store, also the one with the only vote", () => {
  const { group, stores } = cluster(4, "abc")
  group.askLeader((scheduler) => scheduler.updateConfig({ maxReplicas: 1 }))
  const removeStore = (name) => group.askLeader((scheduler) => scheduler.removeStore(stores[name], { force: false }))
  for (let left = 2; left > 0; left--) {
    const { name } = group.awaitLeader()
    removeStore(name)
    awaitRemoved(group, name)
    group.kill(name)
  }
  expect(() => removeStore(group.awaitLeader().name)).toThrow("is the last one of its node")
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a removal that would cost a quorum is refused with the cause, and changes nothing", () => {
  const { group } = cluster(5, "abc")
  const [dead, running] = [..."abc"].filter((name) => name !== group.awaitLeader().name)
  group.kill(dead)
  group.wait(4_000)
  expect(() => begin(group, running)).toThrow(`not a quorum: start or remove ${dead} first`)
  expect(() => begin(group, "x")).toThrow("there are a:2379, b:2379, c:2379")
  expect(askLeader(group, (member) => member.nodeRemoval(running)).state).toBe("staying")
})

test("an address that a node has taken from another one names neither", () => {
  const { group, stores } = cluster(5, "abc")
  const moved = metapb.Store.create({ id: stores.b, address: "c:1", nodeAddress: "c:2379" })
  group.askLeader((scheduler) => scheduler.putStore(moved))
  expect(() => begin(group, "c")).toThrow("a node has moved to the address of another one")
})

test("the last node with data is refused, and so is one whose replicas cannot move", () => {
  const group = new Group(6, { node: { seats: 3, replaceAfterMs } })
  group.start("a", ["a"])
  group.askLeader(bootstrap)
  group.askLeader(
    Effect.fnUntraced(function* (scheduler) {
      const [store] = yield* scheduler.getAllStores({ excludeTombstone: true })
      yield* scheduler.putStore({ ...store, nodeAddress: "b:2379" })
    })
  )
  expect(() => begin(group, "b")).toThrow("it is the last node")
  addStore(group, "a")
  const change = (config) => group.askLeader((scheduler) => scheduler.updateConfig(config))
  change({ haltScheduling: true })
  expect(() => begin(group, "b")).toThrow("scheduling is halted")
  change({ haltScheduling: false, locationLabels: ["zone"], isolationLevel: "zone" })
  addStore(group, "c", "a")
  expect(() => begin(group, "b")).toThrow("isolation-level allows one replica in each zone")
  change({ isolationLevel: "" })
  group.wait(25_000)
  expect(() => begin(group, "b")).toThrow("regions have no quorum")
  const heartbeat = (scheduler) => scheduler.storeHeartbeat(pdpb.StoreStats.create({ storeId: 3 }))
  group.askLeader(heartbeat)
  expect(() => begin(group, "b")).toThrow("start or remove a:2379 and c:2379 first")
})

test("of two separate schedulers one votes, and that one can be removed too", () => {
  const group = new Group(7)
  for (const name of "abc") group.start(name, [..."abc"])
  group.awaitMembers([..."abc"])
  const first = group.awaitLeader().name
  const [second, third] = [..."abc"].filter((name) => name !== first)
  const remove = (name) => askLeader(group, (member) => member.remove(group.at(name).member.view.self.id))
  remove(third)
  group.awaitMembers([first], [second])
  askLeader(group, (member) => member.stepAside)
  remove(first)
  group.awaitMembers([second])
})

test("if the only voter of two nodes is lost, the other one can be kept alone", () => {
  const { group } = cluster(11, "abc")
  begin(group, "c")
  awaitRemoved(group, "c")
  const { name } = group.awaitLeader()
  group.wipe(name)
  group.wait(4_000)
  group.ask(group.at(name === "a" ? "b" : "a"), (member) => member.keepAlone)
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a standby in another zone takes a seat, once, and the status names the zone until then", () => {
  const { group, stores } = cluster(8, "abcde", { zones: "xxyxy" })
  const warning = "if zone=x is lost, all transactions stop: it has 2 of the 3 schedulers that vote"
  group.wait(5_000)
  expect(votersOf(group)).toEqual([..."abc"])
  expect(problems(group)).toContain(warning)
  for (const name of "de") {
    group.askLeader((scheduler) =>
      scheduler.setStoreLabels(stores[name], [{ key: "zone", value: "z" }], { replace: true })
    )
  }
  group.wait(5_000)
  const voters = votersOf(group)
  expect(voters.join("")).toMatch(/^[ab]c[de]$/)
  expect(problems(group)).not.toContain(warning)
  restartAsStandby(group, voters[0] === "a" ? "b" : "a", "abcde")
  group.wait(10_000)
  group.awaitMembers(voters)
  for (const name of "ab") group.kill(name)
  expect(group.askLeader(get("key"))).toBe("value")
})

test("no seat moves to another zone while a voter is silent", () => {
  const { group, stores } = cluster(12, "abcdef", { seats: 5, zones: "xxxyzx", replacesGone: false })
  const silent = group.awaitLeader().name === "e" ? "d" : "e"
  group.at(silent).isCut = true
  group.until("it counts as silent", () => members(group).some(({ isHealthy }) => !isHealthy))
  group.askLeader((scheduler) => scheduler.setStoreLabels(stores.f, [{ key: "zone", value: "w" }], { replace: true }))
  const names = () => members(group).map(({ name }) => name)
  group.wait(10_000)
  expect(names()).toEqual([..."abcde"])
  group.at(silent).isCut = false
  group.until("the standby votes", () => group.leader() !== undefined && votersOf(group).includes("f"))
})

test("the seat of a dead zone moves back when the zone returns", () => {
  const { group } = cluster(9, "abcd", { zones: "xyzx" })
  group.kill("c")
  group.awaitMembers([..."abd"])
  group.start("c", [..."abcd"])
  restartAsStandby(group, "c", "abcd")
  group.wait(5_000)
  expect(votersOf(group).join("")).toMatch(/^(abc|bcd)$/)
})

test.each(["abc", "b"])(
  "after the loss of all schedulers, the nodes %s found the group of their cluster anew",
  (asked) => {
    const group = new Group(10)
    for (const name of "abc") {
      group.at(name).node = { seats: 3, replaceAfterMs, storeClusterId: 7n, isRecovering: asked.includes(name) }
      group.start(name, [..."abc"])
    }
    group.awaitMembers([..."abc"])
    expect(group.askLeader((scheduler) => scheduler.status)).toMatchObject({ clusterId: 7n, bootstrapped: true })
    expect(group.askLeader((scheduler) => scheduler.allocId())).toBeGreaterThan(1e12)
  }
)
