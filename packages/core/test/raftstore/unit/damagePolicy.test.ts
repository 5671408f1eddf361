import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { formatDamage, parseDamage } from "../../../src/raftstore/disk/damageRecord.ts"
import { decide, faults } from "../../../src/raftstore/peer/damagePolicy.ts"

const roles = ["only voter", "needed voter", "spare"] as const

/** The cells of the manual's table with this first heading. */
const tableOf = (path: string, heading: string): Array<Array<string>> => {
  const page = readFileSync(new URL(`../../../../../docs/${path}`, import.meta.url), "utf8")
  const table = page.split("\n\n").find((block) => block.startsWith(`| ${heading} |`))!
  const cellsOf = (line: string) => line.split("|").map((cell) => cell.trim())
  return table
    .split("\n")
    .slice(2)
    .map((line) => cellsOf(line).slice(1, -1))
}

test("each fault in each situation has the action that the manual shows", () => {
  const rows = tableOf("internals/damage.md", "fault")
  expect(rows.map(([fault]) => fault)).toEqual(faults)
  for (const [fault, ...cells] of rows) {
    const actions = cells.slice(0, roles.length)
    const actionsFor = (isStoreNeeded: boolean) => roles.map((role) => decide(fault, { role, isStoreNeeded }))
    expect(actionsFor(false), fault).toEqual(actions)
    expect(actionsFor(true), fault).toEqual(actions.map((one) => (one === "stop the store" && cells.at(-1)) || one))
  }
})

test("the manual explains each action", () => {
  const actions = faults.flatMap((fault) => roles.map((role) => decide(fault, { role, isStoreNeeded: false })))
  expect(new Set(tableOf("reference/damage.md", "action").map(([action]) => action))).toEqual(new Set(actions))
})

test("only a fault that proves no damage can end by a check, and no such fault leads to a final halt", () => {
  for (const fault of faults) {
    const provesNothing = fault === "failed read" || fault.startsWith("unreadable")
    const forbidden = provesNothing ? ["halt", "halt unless needed", "serve"] : ["check again", "halt until readable"]
    for (const role of roles) {
      for (const isStoreNeeded of [false, true]) expect(forbidden).not.toContain(decide(fault, { role, isStoreNeeded }))
    }
  }
})

test.each([
  ["a cause", "halt", "a cause"],
  ["[unreadable] a cause", "halt until readable", "a cause"],
  ["[rows] a cause", "halt unless needed", "a cause"],
  ["it has taken over a replica: [unreadable] a cause", "halt", "it has taken over a replica: [unreadable] a cause"]
])("the stored damage record '%s' means: %s", (text, kind, message) => {
  expect(parseDamage(text)).toEqual({ kind, message })
  expect(formatDamage({ kind, message })).toBe(text)
})
