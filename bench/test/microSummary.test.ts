/** The table of the engines, from made-up samples. */
import { expect, test } from "bun:test"
import { progressOn } from "../src/micro/progress.ts"
import { estimateOf, rankingOf } from "../src/micro/ranking.ts"
import { measureInTurns } from "../src/micro/sideBySide.ts"
import { summaryOf } from "../src/micro/summary.ts"

const row = { name: "engine get", label: "get", items: 2, unit: "get", revision: 1, waitsForDisk: false }
const roundsOf = (...medians: Array<number>) => medians.map((ms) => ({ samplesMs: [ms / 2, ms, 50 * ms] }))

const cell = (label: string, variant: string, p50Micros: number, p50MarginPercent: number, cpuPercent = 100) => ({
  label,
  variant,
  p50Micros,
  p50MarginPercent,
  // The two rounds at each end of the margin differ by engine, so engines whose margins overlap take turns in the lead.
  roundMicros: Array.from({ length: 10 }, (_, round) => {
    const factor = round < 4 ? 1 + p50MarginPercent / 100 : 1
    return round < 2 === (variant === "sqlite") ? p50Micros * factor : p50Micros / factor
  }),
  cpuPercent,
  blockedPercent: 0
})
const headingsOf = (...variants: Array<string>) => new Map(variants.map((variant) => [variant, variant]))

test("the margin passes one disturbed round on each side, but not two", () => {
  expect(estimateOf(roundsOf(4, 4, 90, 4, 4, 1, 4, 4, 4, 4), 2)).toMatchObject({ p50Micros: 2000, p50MarginPercent: 0 })
  expect(estimateOf(roundsOf(4, 4, 90, 4, 4, 6, 4, 4, 4, 4), 2).p50MarginPercent).toBe(50)
  expect(estimateOf(roundsOf(4, 4, 2, 4, 4, 1, 4, 4, 4, 4), 2).p50MarginPercent).toBe(100)
  expect(() => estimateOf(roundsOf(4, 4), 2)).toThrow("expected 10 rounds, got 2")
})

const steady = (ms: number) => Array<number>(10).fill(ms)
const swaying = (low: number, high: number) => steady(0).map((_, round) => (round % 2 === 0 ? low : high))

test.each([
  ["ranked", "steady times", [steady(10), steady(11)]],
  ["ranked", "a machine whose speed changes for both", [swaying(10, 30), swaying(12, 36)]],
  ["ranked", "one disturbed round", [steady(10).with(3, 90), steady(11)]],
  ["too noisy", "two disturbed rounds", [steady(10).with(3, 90).with(7, 90), steady(11)]],
  ["ranked", "the slower engine first", [steady(11), steady(10)]],
  ["too noisy", "times that sway in opposite directions", [swaying(10, 30), swaying(33, 11)]],
  ["too noisy", "a pair that are no neighbours", [steady(10), steady(11).with(1, 5), steady(12).with(1, 6).with(2, 6)]],
  ["tied", "equal times", [steady(10), steady(10)]],
  ["tied", "a changing lead within 15%", [swaying(10, 12), steady(11.5)]],
  ["too noisy", "a changing lead beyond 15%", [swaying(10, 14), steady(12.5)]],
  ["tied", "a noisy engine that is always ahead", [swaying(1, 5), swaying(10, 11), steady(10.6)]],
  ["too noisy", "a noisy engine among equal ones", [steady(10), steady(10), swaying(5, 40)]]
])("a row is %s with %s", (ranking, _, engines) => {
  expect(rankingOf(engines.map((times) => estimateOf(roundsOf(...times), 1)))).toBe(ranking)
})

test("the engines take turns, and each gets the median of its own rounds", async () => {
  let order = ""
  const entrant = (variant: string, ms: number) => {
    const sample = () => {
      order += variant
      return { samplesMs: [ms, ms, 100 * ms], wallMs: 1, cpuMs: 1, blockedMs: 0 }
    }
    return { row: { ...row, variant }, runner: { prepare: () => {}, sample, finish: () => {} } }
  }
  expect(await measureInTurns([entrant("a", 4), entrant("b", 1)], 400)).toMatchObject([
    { variant: "a", label: "get", p50Micros: 2000, samples: 30 },
    { variant: "b", label: "get", p50Micros: 500, samples: 30 }
  ])
  expect(order).toBe("abba".repeat(5))
})

test("a cell has the median, its margin and the ratio to the fastest of its row", () => {
  const results = [
    [cell("get", "sqlite", 25, 2.1), cell("get", "./my.ts", 0.5, 10)],
    [cell("put", "sqlite", 3, 4), cell("put", "./my.ts", 3.2, 5)],
    [cell("sync", "sqlite", 1500, 30), cell("sync", "./my.ts", 1200, 2000)],
    [cell("digests", "sqlite", 7, 1)]
  ].flat()
  expect(summaryOf(results, headingsOf("sqlite").set("./my.ts", "log")).split("\n")).toEqual([
    "Median µs per key or entry, ± its margin, and × the time of the fastest engine. Lower is better.",
    "",
    "  operation          sqlite               log",
    "-----------  --------------  ----------------",
    "  get        25.0  ±3%  50×  0.500  ±10% 1.0×",
    "= put        3.00  ±4% 1.0×   3.20   ±5% 1.1×",
    "? sync       1500 ±30% 1.3×   1200 >999% 1.0×",
    "  digests    7.00  ±1% 1.0×                 -",
    "",
    "= Some engines are equally fast, within margins of at most 15%.",
    "? Too noisy to rank all engines in 1 of 4 rows. Try an idle machine, or a longer --time."
  ])
})

test("a quiet run says that it ranks the engines, and one on a busy machine warns", () => {
  const summaryAt = (cpuPercent: number) =>
    summaryOf([cell("get", "a", 1, 2, cpuPercent), cell("get", "b", 2, 2, cpuPercent)], headingsOf("a", "b"))
  expect(summaryAt(95)).toEndWith("\n\nThe rounds agree well enough to rank the engines.")
  expect(summaryAt(40)).toContain("the engines waited for a core 60% of the time")
})

test("a single engine has no ratio and no verdict", () => {
  expect(summaryOf([cell("get", "a", 1, 90)], headingsOf("a"))).not.toMatch(/×|rank/)
})

test.each([
  [false, "  row 1/2: get\n  row 2/2: put\n"],
  [true, "\r\x1b[Krow 1/2: \r\x1b[Krow 2/2: \r\x1b[K"]
])("the progress, if isTTY is %p", (isTTY, expected) => {
  let written = ""
  {
    using progress = progressOn({ isTTY, columns: 10, write: (text) => (written += text) })
    progress.show("row 1/2: get")
    progress.show("row 2/2: put")
  }
  expect(written).toBe(expected)
})
