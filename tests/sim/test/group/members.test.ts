/** How a group of schedulers is founded, grows, shrinks and comes back, and which starts it refuses. */

import { expect, test } from "bun:test"
import { Engine, EngineError } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { makeScheduler } from "@reefkv/scheduler"
import { Effect, Exit } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { Group, inTerm } from "./Group.ts"
import { bootstrap, get, put, timestamp } from "./requests.ts"

const abc = ["a", "b", "c"]
const founded = (seed = 1) => {
  const group = new Group(seed)
  for (const name of abc) group.start(name, abc)
  group.awaitMembers(abc)
  group.askLeader(put("key", "value"))
  return group
}
const errorOf = (group: Group, name: string) => {
  group.until(`${name} ends`, () => group.at(name).error !== undefined)
  return group.at(name).error
}
const idOf = (group: Group, name: string) => group.at(name).member!.view.self.id
const followers = (group: Group) => abc.filter((name) => name !== group.awaitLeader().name) as [string, string]

/** Runs a scheduler without a group in the machine's directory. */
const runAlone = (group: Group, name: string) => {
  const { disk, host } = group.at(name)
  let result: Exit.Exit<{ clusterId: bigint; id: number; ts: bigint }, unknown> | undefined
  const program = Effect.gen(function* () {
    const scheduler = yield* makeScheduler()
    yield* bootstrap(scheduler)
    yield* put("key", "value")(scheduler)
    return { clusterId: scheduler.clusterId, id: yield* scheduler.allocId(), ts: yield* timestamp(scheduler) }
  }).pipe(Effect.provideService(Engine, makeMemoryEngine({ disk })))
  host.start(program, {
    onStarted: (value) => (result = Exit.succeed(value)),
    onFailure: (cause) => (result = Exit.failCause(cause))
  })
  group.until("the scheduler has run", () => result !== undefined)
  group.kill(name)
  return Effect.runSync(result!)
}

test("no group is founded until all initial members answer", () => {
  const group = new Group(1)
  group.start("a", abc)
  group.start("b", abc)
  group.wait(5_000)
  expect(group.at("a").member?.clusterId()).toBe(0n)
  expect(group.at("a").member?.waitsFor()).toContain("no answer from c:2379")
  group.start("c", abc)
  group.awaitMembers(abc)
})

test("a new group has a leader without an election timeout", () => {
  for (const seed of seedRange(5, { fixed: 2 })) {
    const group = new Group(seed)
    const startedMs = group.world.nowMs
    for (const name of abc) group.start(name, abc)
    group.awaitLeader()
    expect(group.world.nowMs - startedMs).toBeLessThan(600)
  }
})

test("a kill or a wipe at any moment of the founding leaves one cluster", () => {
  for (const seed of seedRange(12, { fixed: 4 })) {
    const group = new Group(seed)
    for (const name of abc) group.start(name, abc)
    group.wait(group.rng.between(0, 330))
    const name = abc[seed % 3]!
    group[seed % 4 === 0 ? "kill" : "wipe"](name)
    group.start(name, abc)
    group.awaitMembers(abc)
    expect(new Set(abc.map((one) => group.at(one).member?.clusterId())).size).toBe(1)
  }
})

test("a wiped member waits while the others are down, and then replaces its old self", () => {
  const group = founded()
  const old = idOf(group, "a")
  for (const name of abc) group.kill(name)
  group.wipe("a")
  group.start("a", abc)
  group.wait(5_000)
  expect(group.at("a").member?.clusterId()).toBe(0n)
  group.start("b", abc)
  group.wait(5_000)
  // With the vote of the wiped member, b could lead without the writes that only c has.
  expect(group.leader()).toBeUndefined()
  group.start("c", abc)
  group.awaitMembers(abc)
  expect(idOf(group, "a")).not.toBe(old)
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a group of one grows by two voters at once, and its wiped founder joins it again", () => {
  const group = new Group(2)
  group.start("a", ["a"])
  group.askLeader(put("key", "value"))
  group.start("b", ["a", "b"])
  group.wait(2_000)
  group.awaitMembers(["a"], ["b"])
  group.start("c", abc)
  group.awaitMembers(abc)
  group.wipe("a")
  group.start("a", ["a"])
  group.awaitMembers(abc)
  expect(group.askLeader(get("key"))).toBe("value")
})

test("the directory of a single scheduler becomes the first member, and never runs alone again", () => {
  const group = new Group(3)
  const before = runAlone(group, "b")
  for (const name of abc) group.start(name, abc)
  group.awaitMembers(abc)
  group.kill("b")
  expect(group.askLeader(Effect.succeed).clusterId).toBe(before.clusterId)
  expect(group.askLeader((scheduler) => scheduler.isBootstrapped)).toBe(true)
  expect(group.askLeader(get("key"))).toBe("value")
  expect(group.askLeader(timestamp)).toBeGreaterThan(before.ts)
  expect(group.askLeader((scheduler) => scheduler.allocId())).toBeGreaterThan(before.id)
  expect(() => runAlone(group, "b")).toThrow("data that no scheduler wrote")
})

test("two directories of single schedulers are refused, and one beside a group", () => {
  const group = new Group(4)
  runAlone(group, "a")
  runAlone(group, "b")
  group.start("a", ["a", "b"])
  group.start("b", ["a", "b"])
  group.wait(1_000)
  expect(group.at("a").error ?? group.at("b").error).toContain("all but one must be empty")
  const other = founded()
  runAlone(other, "d")
  other.start("d", [...abc, "d"])
  expect(errorOf(other, "d")).toContain("only an empty directory can join")
})

test("a directory of another cluster or another member, and a name that is taken, are refused", () => {
  const group = founded()
  group.kill("a")
  const own = group.at("a").disk
  const foreign = founded(2)
  foreign.kill("a")
  group.at("a").disk = foreign.at("a").disk
  group.start("a", abc)
  expect(errorOf(group, "a")).toContain("the data directory belongs to cluster")
  group.at("d").disk = own
  group.start("d", [...abc, "d"])
  expect(errorOf(group, "d")).toContain("belongs to the member a=a:2379")
  group.start("e", ["b", "e"], { name: "c", address: "e:2379" })
  expect(errorOf(group, "e")).toContain("the member c=c:2379 has the same name or address")
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a removed member ends, also one that was down, and a learner takes its vote", () => {
  const group = founded()
  const [down, running] = followers(group)
  group.start("d", [...abc, "d"])
  group.awaitMembers(abc, ["d"])
  const id = idOf(group, down)
  group.kill(down)
  group.wait(4_000)
  expect(group.askLeader((scheduler) => scheduler.problems).map(({ text }) => text)).toContain(
    `scheduler ${down} (${down}:2379) does not answer: if one more stops, the cluster has no scheduler`
  )
  const leader = group.awaitLeader()
  expect(() => group.ask(leader, (member) => member.remove(idOf(group, running)))).toThrow("would be healthy")
  group.ask(leader, (member) => member.remove(id))
  group.awaitMembers([leader.name, running, "d"])
  group.start(down, abc)
  expect(errorOf(group, down)).toContain("was removed from its group")
  group.ask(leader, (member) => member.remove(idOf(group, running)))
  expect(errorOf(group, running)).toContain("was removed from its group")
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a transfer and a graceful stop need no election, and no wait for the window of timestamps", () => {
  const group = founded()
  group.wait(3_000)
  const timed = (change: () => void) => {
    const before = group.askLeader(timestamp)
    const startedMs = group.world.nowMs
    change()
    expect(group.askLeader(timestamp)).toBeGreaterThan(before)
    expect(group.world.nowMs - startedMs).toBeLessThan(300)
  }
  for (let i = 0; i < 10; i++) {
    const to = followers(group)[i % 2]!
    timed(() => group.ask(group.awaitLeader(), (member) => member.transferLeader(idOf(group, to))))
    expect(group.awaitLeader().name).toBe(to)
  }
  expect(() => group.ask(group.at(followers(group)[0]), inTerm(timestamp))).toThrow("not leader")
  timed(() => group.stop(group.awaitLeader().name))
})

test("a leader that cannot save its window of timestamps ends, and another member goes on above it", () => {
  const group = founded()
  const before = group.askLeader(timestamp)
  const { disk, name } = group.awaitLeader()
  disk.setFault(new EngineError({ reason: "io", message: "the disk is broken" }))
  group.wait(1_100)
  group.send(group.at(name), inTerm(timestamp), () => {})
  expect(errorOf(group, name)).toContain("the disk is broken")
  expect(group.askLeader(timestamp)).toBeGreaterThan(before)
})

test("a member serves a request that arrives right after its election, before it has loaded the records", () => {
  const group = founded()
  const next = group.at(followers(group)[0])
  const { view } = next.member!
  group.send(
    group.awaitLeader(),
    (member) => member.transferLeader(view.self.id),
    () => {}
  )
  group.until("it is elected", () => view.leader()?.id === view.self.id)
  expect(next.member!.now()).toBeUndefined()
  expect(group.ask(next, inTerm(timestamp))).toBeGreaterThan(0n)
})

test("after the loss of a majority the last member goes on above the ids and timestamps that it missed", () => {
  const group = founded()
  const [last, lost] = followers(group)
  const leader = group.awaitLeader()
  expect(() => group.ask(group.at(last), (member) => member.keepAlone)).toThrow("a majority answers")
  group.wait(500)
  group.at(last).isCut = true
  group.wait(5_000)
  const id = group.askLeader((scheduler) => scheduler.allocId(50_000))
  const ts = group.askLeader(timestamp)
  group.wipe(leader.name)
  group.wipe(lost)
  group.at(last).isCut = false
  group.ask(group.at(last), (member) => member.keepAlone)
  expect(group.askLeader((scheduler) => scheduler.allocId())).toBeGreaterThan(id)
  expect(group.askLeader(timestamp)).toBeGreaterThan(ts)
  group.start(leader.name, abc)
  group.start(lost, abc)
  group.awaitMembers(abc)
  expect(group.askLeader(get("key"))).toBe("value")
})
