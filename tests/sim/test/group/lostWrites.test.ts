/** The disk of a member has lost a write to the scheduler's records. */
import { expect, test } from "bun:test"
import { LostWrites, ReadErrors } from "@reefkv/sim"
import { Group } from "./Group.ts"
import { bootstrap, bytes } from "./requests.ts"

const started = (names: ReadonlyArray<string>): Group => {
  const group = new Group(1)
  for (const name of names) {
    group.at(name).lostWrites = new LostWrites()
    group.start(name, names)
  }
  group.awaitMembers(names)
  group.askLeader(bootstrap)
  return group
}
const lose = (group: Group, name: string) => group.at(name).lostWrites!.addRow("default", bytes("scheduler/id-window"))

test("a member finds a lost write after its start, and exits with the advice to empty its directory", () => {
  const names = ["a", "b", "c"]
  const group = started(names)
  group.kill("a")
  lose(group, "a")
  group.awaitLeader()
  group.start("a", names)
  group.until("a has ended", () => group.at("a").error !== undefined, 2_000)
  expect(group.at("a").error).toMatch(/do not match their checksums.*empty data directory/)
})

test("a member that is elected with a lost write never serves a term", () => {
  const group = started(["a", "b", "c"])
  group.wait(2_000)
  const { name: first } = group.awaitLeader()
  const others = ["a", "b", "c"].filter((name) => name !== first)
  for (const name of others) lose(group, name)
  group.kill(first)
  let hasServed = false
  group.until("the new leader has ended", () => {
    hasServed ||= group.leader() !== undefined
    return others.some((name) => group.at(name).error?.includes("do not match their checksums"))
  })
  expect(hasServed).toBe(false)
})

test("an only member reports a lost write, keeps serving, and skips the ids that it may have allocated", () => {
  const group = started(["a"])
  group.kill("a")
  lose(group, "a")
  group.start("a", ["a"])
  group.awaitLeader()
  expect(group.askLeader((scheduler) => scheduler.allocId(1))).toBeGreaterThan(1e12)
  group.wait(3_000)
  const problems = group.at("a").member!.health.problems()
  expect(problems.filter(({ kind }) => kind === "damaged-replica")).toHaveLength(1)
  expect(group.log.filter((line) => line.includes("the scheduler's records are damaged"))).toHaveLength(1)
  expect(group.at("a").error).toBeUndefined()
})

test("an only member reports unreadable records only after ten seconds, and only until they can be read", () => {
  const group = started(["a"])
  group.kill("a")
  const readErrors = new ReadErrors()
  group.at("a").readErrors = readErrors
  readErrors.add({ of: "check" })
  group.start("a", ["a"])
  const notices = () =>
    group
      .at("a")
      .member!.health.problems()
      .filter(({ kind }) => kind === "damaged-replica")
  group.wait(6_000)
  expect([readErrors.failed > 0, notices()]).toEqual([true, []])
  group.wait(10_000)
  expect(notices()).toMatchObject([{ text: expect.stringContaining("may be damaged") }])
  readErrors.clear()
  group.until("the report has ended", () => notices().length === 0, 30_000)
  group.awaitLeader()
  expect(group.log.filter((line) => line.includes("records may be damaged"))).toHaveLength(1)
  expect(group.at("a").error).toBeUndefined()
})
