/** A seeded sample of the random programs beside the previous release. main.ts runs them all. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { changesWith, hasCommit, previousRelease } from "../checkout.ts"
import { accepted } from "./accepted.ts"
import { differencesOf } from "./differences.ts"

const timeoutMs = 900_000

test.skipIf(!hasCommit(previousRelease.commit))(
  `random programs behave as on ${previousRelease.version}`,
  async () => {
    const command = [process.execPath, join(import.meta.dir, "main.ts"), "--sample", "--seed", `${seedOr(1)}`]
    const child = Bun.spawn(command, { stdout: "pipe", stderr: "inherit" })
    const [output, code] = await Promise.all([child.stdout.text(), child.exited])
    expect(output.trim()).toMatch(/^0 of \d+ programs failed/)
    expect(code).toBe(0)
  },
  timeoutMs
)

test("each accepted difference names one line of the changelog", () => {
  expect(accepted.map(({ change }) => change).filter((change) => changesWith(change).length !== 1)).toEqual([])
})

const call = { name: "Table#get", args: "1", outcome: "7" }
const step = { name: "get", calls: [call], outcome: "undefined", events: ["a"], stored: ["k = 1"], traits: [] }

test.each([
  [[], {}],
  [["Table#get"], { calls: [{ ...call, outcome: "8" }] }],
  [["calls"], { calls: [] }],
  [["outcome"], { outcome: "never ends" }],
  [["events"], { events: ["a", "a"] }],
  [["events"], { events: [] }],
  [["stored", "stored"], { stored: ["k = 2"] }],
  [["steps"], { name: "put" }]
])("the comparison reports %j for a step with %j", (places, change) => {
  const { differences } = differencesOf({ steps: [step] }, { steps: [{ ...step, ...change }] })
  expect(differences.map(({ at }) => at)).toEqual(places)
})
