/** A few of the damage trials, with a fixed seed. main.ts runs all of them. */
import { Database } from "bun:sqlite"
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { directoryBytes } from "@reefkv/node/testing"
import { tryAlone } from "./alone.ts"
import { lostWrites, misplacedPages, someOf } from "./damages.ts"
import { scratch } from "./support.ts"
import { makeSamples } from "./trials.ts"
import { hasOtherRows, judge } from "./verdict.ts"

const [rows, seed] = [60, 1]
const waits = { reportMs: 60_000, quietMs: 0 }
const shared = scratch()
let samples: Awaited<ReturnType<typeof makeSamples>>
beforeAll(async () => {
  samples = await makeSamples(shared.root, rows, "sqlite", seed)
})
afterAll(() => shared[Symbol.dispose]())

test("the same seed gives the same files", async () => {
  using files = scratch()
  const { closed, killed } = await makeSamples(files.root, rows, "sqlite", seed)
  expect(directoryBytes(closed.directory)).toEqual(directoryBytes(samples.closed.directory))
  for (const name of ["store/data.journal0", "store/raft.journal0"]) {
    expect(readFileSync(join(killed.directory, name))).toEqual(readFileSync(join(samples.killed.directory, name)))
  }
})

test("an undamaged copy causes no report", async () => {
  expect(await tryAlone(samples.killed, { apply() {} }, waits)).toEqual({ outcome: "correct", faults: [] })
})

test("lost and misplaced page writes are reported, and reach no backup", async () => {
  const { closed, earlier } = samples
  const ofRows = <A extends { readonly file: string }>(all: ReadonlyArray<A>) =>
    all.filter(({ file }) => file === "store/data.db")
  const damages = [
    ...someOf(ofRows(lostWrites(closed.directory, earlier)), 2, seed),
    ...someOf(ofRows(misplacedPages(closed.directory, seed)), 1, seed)
  ]
  const outcomes: Array<string> = []
  for (const damage of damages) {
    const { faults, outcome } = await tryAlone(closed, damage, waits)
    expect([damage.title, faults]).toEqual([damage.title, []])
    outcomes.push(outcome)
  }
  expect(outcomes).toContain("reported")
})

test.each([
  ["INSERT INTO blocks VALUES (2, x'02')", false],
  ["UPDATE blocks SET data = x'02'", true],
  ["DELETE FROM blocks", true],
  ["INSERT INTO store_info VALUES ('roots', '02')", true]
])("the change %s must be reported: %p", (change, isChange) => {
  using files = scratch()
  for (const directory of [files.source, files.target]) {
    mkdirSync(directory, { recursive: true })
    using db = new Database(join(directory, "data.db"))
    db.run("CREATE TABLE store_info (name, value); CREATE TABLE blocks AS SELECT 1 AS id, x'01' AS data")
    if (directory === files.target) db.run(change)
  }
  expect(hasOtherRows("data.db", files.source, files.target)).toBe(isChange)
})

test.each([
  ["a wrong read without a report", { reads: { wrong: 1, failed: 1 } }],
  ["a changed row that no call reads", { changesRows: true }],
  ["a wrong backup after a report", { isReported: true, spread: ["the backup has wrong rows"] }]
])("%s counts as silent", (_, observed) => {
  const quiet = { changesRows: false, isRefused: false, isReported: false, reads: { wrong: 0, failed: 0 }, spread: [] }
  expect(judge({ ...quiet, ...observed })).toMatchObject({ outcome: "silent", faults: [expect.any(String)] })
})
