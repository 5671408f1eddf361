import { expect, test } from "bun:test"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { changedBy } from "../../sim/src/mutants/plant.ts"
import { judge } from "./judge.ts"
import { judgeFind } from "./judgeFind.ts"
import { judgePlans } from "./judgePlans.ts"
import { judgeReferences } from "./judgeReferences.ts"
import { plantedBugs } from "./plantedBugs.ts"

test.each(
  ciOrHunt(
    [[1, 140]],
    [
      [1, 12],
      [2, 12],
      [1, 140]
    ]
  )
)(
  "seed %d gets SQLite's answers with %d rows",
  async (seed, rows) => {
    expect(await judge(seed, rows)).toBeUndefined()
  },
  120_000
)

test.each(
  ciOrHunt(
    [[1, 12]],
    [
      [1, 12],
      [1, 300]
    ]
  )
)(
  "find gets SQLite's answers with the indexes of seed %d and %d rows",
  async (seed, rows) => {
    expect(await judgeFind(seed, rows, 6)).toBeUndefined()
  },
  120_000
)

test("transactions and live queries read about as many rows as db, with the indexes in each order", async () => {
  expect(await judgePlans(1, 1_500, 5)).toEqual([])
}, 120_000)

test("each planted bug fits the source", () => {
  for (const bug of plantedBugs) expect(changedBy(bug).size).toBeGreaterThan(0)
})

test("references refuse the same writes as SQLite's foreign keys", async () => {
  const seen = await judgeReferences(seedOr(1), 400)
  for (const kind of ["call", "transaction", "overtaken"]) {
    for (const answer of ["done", "missing-parent", "has-children"]) expect(seen).toContain(`${kind} ${answer}`)
  }
}, 120_000)

test("find gets SQLite's answers with ignoreCaseIn", async () => {
  expect(await judgeFind(3, 300, 6, true)).toBeUndefined()
}, 120_000)
