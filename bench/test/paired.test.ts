import { describe, expect, test } from "bun:test"
import { alternate, turnsOf } from "../src/app/paired/alternate.ts"
import { pairedPlansOf, slicingOf } from "../src/app/paired/pairedPlans.ts"
import { pairedTablesOf } from "../src/app/paired/pairedTables.ts"
import type { Side } from "../src/app/paired/Side.ts"
import { StoppedClock } from "../src/app/paired/StoppedClock.ts"
import { compare } from "../src/app/paired/verdict.ts"
import { type Choice, suiteNames } from "../src/app/suites.ts"

const all: Choice = { suites: suiteNames, systems: undefined, rows: undefined, sizes: undefined, clearSize: undefined }

describe("the schedule", () => {
  const sideOf = (name: string, { answer = 7, costMs = (): number => 100, hasRow = 1 } = {}): Side => ({
    name,
    ask: async (request) => {
      if (request.type === "slice") return (costMs() * (100 + request.plantPercent)) / 100
      return request.type === "begin" ? hasRow : answer
    }
  })
  const slicing = { calls: 1, warmUp: 2, slices: 2 }

  test("three sides take every order once, each followed by its reverse", () => {
    const orders = [0, 1, 2, 3, 4, 5].map((round) => turnsOf([..."abc"], round).join(""))
    expect(orders).toEqual(["abc", "cba", "bca", "acb", "cab", "bac"])
  })

  test("the warm-up is left out, and a machine that slows down affects all sides alike", async () => {
    let ms = 0
    const sides = [..."abc"].map((name) => sideOf(name, { costMs: () => ++ms }))
    expect((await alternate(sides, "get", slicing, 0)).map(String)).toEqual(["9,10", "7,12", "8,11"])
  })

  test("a plant slows this version and its control, and a version that lacks the row gets no slices", async () => {
    const sides = [sideOf("own"), sideOf("control"), sideOf("oldest", { hasRow: 0, answer: 0 }), sideOf("old")]
    expect(await alternate(sides, "sum", slicing, 10)).toEqual([[110, 110], [110, 110], [], [100, 100]])
  })

  test("differing answers fail the row", async () => {
    const sides = [sideOf("a"), sideOf("b"), sideOf("c", { answer: 8 })]
    await expect(alternate(sides, "get", slicing, 0)).rejects.toThrow("answers differ: 7 from a, 7 from b, 8 from c")
  })

  test("a slice has a call for each caller, also on a node", () => {
    const pairing = { warmUp: 1, slices: 6, plantPercent: 0 }
    for (const { rows, systems } of pairedPlansOf(all)) {
      for (const row of rows.filter((one) => one.endsWith("-32")))
        expect(slicingOf(row, systems[0], 1, pairing).calls).toBeGreaterThanOrEqual(32)
    }
  })

  test("a row, a system or a suite that cannot be paired is refused", () => {
    expect(() => pairedPlansOf({ ...all, rows: ["get", "load"] })).toThrow("load cannot be paired; these can: get,")
    expect(() => pairedPlansOf({ ...all, systems: ["sqlite"] })).toThrow("sqlite cannot be paired")
    expect(() => pairedPlansOf({ ...all, suites: ["hot-row"] })).toThrow("no row of hot-row can be paired")
  })
})

describe("the verdict", () => {
  const slices = (ms: number, swingMs = 0) => Array.from({ length: 96 }, (_, i) => ms + (i % 2 ? swingMs : -swingMs))
  const twice = (ms: Array<number>) => [ms, ms] as const

  test.each([
    [100, 100, "no difference"],
    [104, 100, "no difference"],
    [100, 104, "no difference"],
    [110, 100, "slower"],
    [100, 110, "faster"]
  ])("%d ms against %d ms, with little noise: %s", (ownMs, otherMs, verdict) => {
    const comparison = compare([slices(ownMs, 5), slices(ownMs + 2)], twice(slices(otherMs)))
    expect(comparison).toMatchObject({ verdict, timesFaster: otherMs / ownMs, marginPercent: 5 })
  })

  test("controls that differ throughout widen the margin", () => {
    const comparison = compare([slices(100), slices(125)], [slices(110), slices(132)])
    expect(comparison).toMatchObject({ timesFaster: 1.1, controls: [1.25, 1.2], verdict: "no difference" })
  })

  test("a slow stretch in one process neither makes a difference nor hides one", () => {
    const disturbed = [slices(100).fill(300, 10, 20), slices(100).fill(300, 50, 60)] as const
    expect(compare(twice(slices(100)), disturbed)).toMatchObject({ timesFaster: 1, verdict: "no difference" })
    expect(compare(twice(slices(110)), disturbed).verdict).toBe("slower")
  })

  test("a cost that falls into a few slices counts, but one slice alone decides nothing", () => {
    const [even, once] = [twice(slices(100)), twice(slices(100).with(5, 1100))]
    expect(compare(twice(slices(100).with(5, 450).with(40, 450).with(80, 450)), even).verdict).toBe("slower")
    expect(compare(once, even)).toMatchObject({ timesFaster: 9_600 / 10_600, verdict: "inconclusive" })
    expect(compare(even, once).verdict).toBe("inconclusive")
  })

  test("the table labels each row that has no verdict", () => {
    const plan = { ...pairedPlansOf(all)[0], rows: ["load", "get", "sum", "insert"] as const }
    const [own, other] = [twice(slices(10)), twice(slices(20))]
    const rows = [
      { row: "get", callsPerSlice: 100, slicesMs: [own, other], comparisons: [compare(own, other)] },
      { row: "sum", callsPerSlice: 1, slicesMs: [own, twice([])], comparisons: [undefined] }
    ] as const
    const text = pairedTablesOf({ plan, others: ["old"], rows, problems: [], loadAverageAfter: 0 })
    expect(text.replaceAll(/ +/g, " ").split("\n").slice(3)).toEqual([
      "get 100 µs 200 µs 2.000 1.000; 1.000 5.0% faster",
      "sum 10 ms - - - - the other version lacks it",
      "insert - - - - - not measured: see the error",
      "measured only without --paired: load"
    ])
  })
})

describe("the stopped clock", () => {
  test("it jumps from timer to timer", () => {
    const clock = new StoppedClock()
    const fired: Array<string> = []
    const note = (name: string) => () => void fired.push(`${name} ${clock.passedMs}`)
    const refreshed = clock.set("timeout", note("refreshed"), 25)
    clock.set("interval", note("interval"), 20)
    clock.set("timeout", note("timeout"), 0)
    clock.clear(clock.set("timeout", note("cleared"), 5))
    expect(clock.passedMs).toBe(0)
    clock.advance()
    refreshed.refresh()
    for (let i = 0; i < 3; i++) clock.advance()
    expect(fired).toEqual(["timeout 1", "interval 20", "refreshed 26", "interval 40"])
  })

  test("a long timer never fires, and a call that hangs fails even beside an interval", () => {
    const clock = new StoppedClock()
    clock.set("timeout", () => {}, 1000)
    expect(() => clock.advance()).toThrow("while the clock is stopped")
    clock.set("interval", () => {}, 999)
    expect(() => {
      for (let i = 0; i < 4000; i++) clock.advance()
    }).toThrow("while the clock is stopped")
  })
})
