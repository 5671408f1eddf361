/** A seeded sample of the random programs beside 0.8, 0.9 and the previous release. main.ts runs them all. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { commits } from "../../../../../scripts/released/releases.ts"
import { seedOr } from "../../../../../scripts/testSeed.ts"
import { hasCommit } from "../checkout.ts"
import { differencesOf } from "./differences.ts"

const timeoutMs = 900_000
const releases = ["0.8", "0.9", [...commits.keys()].at(-1)]

test.skipIf(!releases.every((release) => hasCommit(commits.get(release)))).each(releases)(
  "random programs behave as on %s",
  async (release) => {
    const command = [process.execPath, join(import.meta.dir, "main.ts"), "--sample", "--seed", `${seedOr(1)}`]
    const child = Bun.spawn([...command, "--previous", release], { stdout: "pipe", stderr: "inherit" })
    const [output, code] = await Promise.all([child.stdout.text(), child.exited])
    expect(output.trim()).toMatch(/^0 of \d+ programs failed/)
    expect(code).toBe(0)
  },
  timeoutMs
)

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
