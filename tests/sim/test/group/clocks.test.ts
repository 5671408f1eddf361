/** One wrong clock in a group of schedulers changes no TTL or lease: the timestamps advance by elapsed time, whichever member leads. */

import { describe, expect, test } from "bun:test"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"

const hour = 3_600_000
const three = ["a", "b", "c"]

const started = (seed, names = three, skews = {}) => {
  const group = new Group(seed)
  for (const name of names) {
    group.at(name).host.wallSkewMs = skews[name] ?? 0
    group.start(name, names)
  }
  group.awaitMembers(names)
  return group
}
const lead = (group, name) => {
  const leader = group.awaitLeader()
  group.ask(leader, (member) => member.transferLeader(group.at(name).member.view.self.id))
  expect(group.awaitLeader().name).toBe(name)
}
/** The clocks of this world run up to 1 % too fast or too slow. */
const expectRightTime = (group) => {
  const { physical } = group.askLeader((scheduler) => scheduler.tso(1))
  const right = group.at("spectator").host.wallMs()
  expect(Math.abs(physical - right)).toBeLessThan(1_000 + 0.02 * group.world.nowMs)
}
const clockProblems = (group) =>
  group
    .askLeader((scheduler) => scheduler.problems)
    .filter(({ kind }) => kind.includes("clock"))
    .map(({ text }) => text)

describe.each([2 * hour, -2 * hour, 20_000])("a clock that is wrong by %d ms", (skewMs) => {
  test("does not count when its member leads, from the founding on", () => {
    const group = started(1, three, { c: skewMs })
    for (const name of ["c", "a", "c", "b"]) {
      lead(group, name)
      expectRightTime(group)
    }
  })

  test("does not count when it is set while its member leads, and is reported until it is right again", () => {
    const group = started(2)
    lead(group, "c")
    expectRightTime(group)
    expect(clockProblems(group)).toEqual([])
    group.at("c").host.wallSkewMs = skewMs
    const text = new RegExp(
      `^the clock of scheduler c \\(c:2379\\) is .* ${skewMs > 0 ? "ahead of" : "behind"} the other clocks$`
    )
    for (const name of ["c", "a"]) {
      lead(group, name)
      group.wait(1_000)
      expectRightTime(group)
      expect(clockProblems(group)).toEqual([expect.stringMatching(text)])
    }
    group.at("c").host.wallSkewMs = 0
    group.wait(1_000)
    expect(clockProblems(group)).toEqual([])
  })

  test("does not count when its member restarts and leads while a third member is long dead", () => {
    const group = started(3)
    group.wait(1_000)
    expectRightTime(group)
    group.kill("b")
    group.wait(15_000)
    group.kill("c")
    group.at("c").host.wallSkewMs = skewMs
    group.start("c", three)
    group.awaitLeader()
    group.wait(1_000)
    for (const name of ["c", "a"]) {
      lead(group, name)
      expectRightTime(group)
    }
  })

  test("does not count after all members have restarted", () => {
    for (const seed of seedRange(4, { fixed: 1 })) {
      const group = started(seed)
      expectRightTime(group)
      for (const name of three) group.kill(name)
      group.wait(10_000)
      group.at("c").host.wallSkewMs = skewMs
      for (const name of three) group.start(name, three)
      expectRightTime(group)
    }
  })
})

test.each([[three], [["a", "b"]]])(
  "after a pause of all machines the time follows when most clocks of %j have stepped",
  (alive) => {
    const group = started(7)
    lead(group, "a")
    group.wait(1_000)
    if (!alive.includes("c")) group.kill("c")
    group.at("a").host.wallSkewMs = 8 * hour
    group.wait(2_000)
    expectRightTime(group)
    for (const name of ["b", "spectator"]) group.at(name).host.wallSkewMs = 8 * hour
    group.wait(2_000)
    expectRightTime(group)
    lead(group, alive.at(-1))
    expectRightTime(group)
  }
)

test("a member that is elected before its greetings are answered asks for the time first", () => {
  for (const [at, seed] of seedRange(8).entries()) {
    const group = started(seed)
    lead(group, "c")
    expectRightTime(group)
    // The leader is killed last, after its sync, so no other log is longer.
    for (const name of ["a", "b"]) group.kill(name)
    group.wait(100)
    group.kill("c")
    group.at("a").cannotCampaign = true
    group.at("c").host.wallSkewMs = 2 * hour
    group.start("c", three)
    group.wait(5_000 + 70 * (at + 1))
    // Its voter answers no greeting until it has voted.
    group.start("a", three)
    group.until("a runs", () => group.at("a").member !== undefined)
    const { member } = group.at("a")
    const { hello } = member
    const isElected = () => group.at("c").member.router().regions()[0].role === "leader"
    member.hello = (request) => (isElected() ? hello(request) : { ...hello(request), receiver: undefined })
    expect(group.awaitLeader().name).toBe("c")
    expectRightTime(group)
  }
})

test("two wrong clocks of five do not count", () => {
  const five = ["a", "b", "c", "d", "e"]
  const group = started(5, five, { d: hour, e: hour })
  group.wait(1_000)
  group.kill("a")
  group.kill("b")
  group.wait(15_000)
  lead(group, "e")
  expectRightTime(group)
})

test("a clock that falls behind in small steps does not take the agreed time along", () => {
  const group = started(6)
  group.wait(2_000)
  lead(group, "c")
  group.kill("b")
  group.wait(12_000)
  for (let step = 0; step < 60; step++) {
    group.at("c").host.wallSkewMs -= 100
    group.wait(500)
  }
  expect(clockProblems(group)).toEqual([expect.stringContaining("scheduler c ")])
})
