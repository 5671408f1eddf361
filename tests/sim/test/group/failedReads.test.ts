/** The disk of a member fails a read of the scheduler's records. */
import { expect, test } from "bun:test"
import { ReadErrors } from "@reefkv/sim"
import { Group } from "./Group.ts"
import { bootstrap, bytes } from "./requests.ts"

const withReadErrors = () => {
  const [group, readErrors] = [new Group(1), new ReadErrors()]
  // The hook through which a machine wraps its engine.
  group.at("a").lostWrites = { engineOn: (engine) => readErrors.engineOn(engine) }
  return { group, readErrors }
}

test("a member keeps running after a failed read of its roster", () => {
  const { group, readErrors } = withReadErrors()
  group.start("a", ["a"])
  group.awaitLeader()
  readErrors.add({ of: "data", rows: { cf: "default", start: bytes("group/"), end: bytes("group0") } })
  group.wait(2_000)
  readErrors.clear()
  group.awaitLeader()
  expect([readErrors.failed > 0, group.at("a").error]).toEqual([true, undefined])
})

test("a new leader loads its records again after a failed read", () => {
  const { group, readErrors } = withReadErrors()
  const rows = { cf: "default", start: bytes("scheduler/tso-window"), end: bytes("scheduler/tso-window0") } as const
  readErrors.add({ of: "data", count: 1, rows })
  group.start("a", ["a"])
  group.awaitLeader()
  group.askLeader(bootstrap)
  expect(group.log.filter((line) => line.includes("records were not loaded"))).toHaveLength(1)
  expect(group.at("a").error).toBeUndefined()
})
