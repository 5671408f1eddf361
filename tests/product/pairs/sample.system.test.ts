/** The sample of the sweep in main.ts, and the checks that the sweep itself covers what it says. */
import { expect, test } from "bun:test"
import { PageSize } from "../../../packages/database/src/store/PageSize.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { allCases, caseOf, nameOf, paired, sampleOf } from "./cases.ts"
import { features } from "./features/all.ts"
import { type Entry, Model } from "./Model.ts"
import { sweep } from "./sweep.ts"
import { limitsGrowingPages, positionOf, positionsOf, sizeAt, thresholdOf, thresholds } from "./thresholds.ts"
import { wayNames } from "./ways.ts"

const seed = seedOr(1)
const sample = sampleOf(seed)

test.each(wayNames)(
  "the sample passes on %s",
  async (way) => {
    const cases = sample.filter((one) => one.way === way)
    expect(cases).not.toEqual([])
    expect((await sweep(cases)).join("\n")).toBe("")
  },
  900_000
)

test("the sample has every feature", () => {
  expect(new Set(sample.flatMap(({ names }) => names))).toEqual(new Set(Object.keys(features)))
})

test("the whole sweep has every pair on every way, and its names lead back to its cases", () => {
  const cases = allCases(seed)
  const pairs = cases
    .filter(({ names, size }) => size === undefined && paired.includes(names[0]))
    .flatMap(({ names, way }) => names.flatMap((a, at) => names.toSpliced(at, 1).map((b) => `${way} ${a} ${b}`)))
  expect(new Set(pairs).size).toBe(wayNames.length * paired.length ** 2)
  expect(cases.map(nameOf).map(caseOf)).toEqual(cases)
})

test("each threshold is a constant of the product, with sizes on both sides", () => {
  for (const [name, [unit]] of Object.entries(thresholds)) {
    for (const position of positionsOf(unit)) {
      const { bytes, count } = sizeAt(name, position)
      expect([name, bytes > 0, positionOf(name, Array(count).fill({ length: bytes }))]).toEqual([name, true, position])
    }
  }
})

test("above a limit of growing pages, a page has that many rows, and another follows it", () => {
  const names = Object.keys(thresholds).filter(limitsGrowingPages)
  expect(names).toContain("ctl/transfer/exportRows.pageRowsMax")
  for (const name of names) {
    const size = new PageSize(thresholdOf(name))
    const { bytes, count } = sizeAt(name, "above")
    const pages: Array<number> = []
    for (const rows = Array(count).fill(bytes); rows.length > 0;)
      pages.push(size.cut(rows.splice(0, size.rows), Number).length)
    expect([name, pages.at(-2)]).toEqual([name, thresholdOf(name)])
  }
})

test("the model refuses an old state, a part of a transaction, and a row that no client wrote", async () => {
  const model = new Model(1)
  const [lane] = model.lanes
  const [old, next] = [0, 1].map(() => [0, 1].map((id): Entry => [["a", id], lane.newRow(id, 8)]))
  const write = (entries: ReadonlyArray<Entry>) =>
    lane.write(new Map(entries.map(([[, id], row]) => [id, row])), async () => {})
  await write(old)
  const before = model.oldest
  await write(next)
  for (const state of [old, next]) model.check("read", state, before)
  expect(() => model.check("read", old, model.oldest)).toThrow("none of the states 2 to 2")
  expect(() => model.check("read", [old[0], next[1]], before)).toThrow("none of the states 1 to 2")
  expect(() => model.check("read", [...next, [["a", 2], next[0][1]]], before)).toThrow("none of the states 1 to 2")
})
