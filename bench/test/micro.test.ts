import { expect, test } from "bun:test"
import { join } from "node:path"
import { checkCheckout, obstacleOf, runTrials } from "../src/micro/against.ts"
import { differenceOf } from "../src/micro/difference.ts"
import { resultOf } from "../src/micro/results.ts"
import { sample } from "../src/micro/sample.ts"
import { seededRandom } from "../src/process/seeded.ts"

const row = { name: "get", variant: "sqlite", items: 2, unit: "get", revision: 1, waitsForDisk: false }

test("a result has tinybench's margin for the samples of all turns", () => {
  const trial = (samplesMs: Array<number>) => ({ samplesMs, wallMs: 10, cpuMs: 4, blockedMs: 5 })
  const result = resultOf(row, [trial([1, 2]), trial([3, 4, 5])], undefined)
  expect(result).toMatchObject({ samples: 5, calls: 5, p50Micros: 1500, cpuPercent: 40, blockedPercent: 50 })
  // Student's t for four degrees of freedom is 2.776, the standard error is √0.5, and the mean is 3.
  expect(result.marginPercent).toBeCloseTo(65.4, 0)
})

test("a row takes the minimum of samples even without time", async () => {
  expect((await sample(() => {}, 0, 10)).samplesMs).toHaveLength(10)
})

test("a difference is marked only if it exceeds the variation between the rounds", () => {
  expect(differenceOf([1.2, 1.25, 1.22, 1.18, 1.21]).verdict).toBe("slower")
  expect(differenceOf([0.8, 0.82, 0.79, 0.81, 0.8]).verdict).toBe("faster")
  expect(differenceOf([0.9, 1.6, 1.2, 1.0, 1.5]).verdict).toBe("within the margin")
  expect(differenceOf([1.01, 1.01, 1.01]).verdict).toBe("within the margin")
  expect(() => differenceOf([2, 2])).toThrow("at least 3 rounds, got 2")
})

test.each([3, 5, 12])("noise alone marks about one row in a hundred with %d rounds", (rounds) => {
  const random = seededRandom(rounds)
  const noise = () => Math.exp(random() + random() + random() - 1.5)
  const verdicts = Array.from({ length: 2_000 }, () => differenceOf(Array.from({ length: rounds }, noise)).verdict)
  expect(verdicts.filter((verdict) => verdict !== "within the margin").length).toBeLessThan(40)
})

test("a round divides the time of this checkout by that of the other", async () => {
  const runner = (ms: number) => ({ prepare: () => {}, sample: () => ({ samplesMs: [ms] }), finish: () => {} })
  const tally = { row, ratios: [], sides: [{ trials: [] }, { trials: [] }] }
  await runTrials([runner(4), runner(1)], tally, 10)
  expect(tally.ratios).toEqual([4])
})

test("only rows that both checkouts measure in the same way are compared", () => {
  expect(obstacleOf(row, { ...row, waitsForDisk: true })).toBeUndefined()
  expect(obstacleOf(row, undefined)).toBe("only in this checkout")
  expect(obstacleOf(undefined, row)).toBe("only in the other checkout")
  for (const change of [{ revision: 2 }, { items: 3 }, { unit: "entry" }])
    expect(obstacleOf(row, { ...row, ...change })).toBe("measured differently")
})

test("--against refuses a path that is not a checkout", () => {
  const root = join(import.meta.dir, "../..")
  expect(checkCheckout(root)).toBe(root)
  expect(() => checkCheckout(join(root, "missing"))).toThrow("does not exist")
  expect(() => checkCheckout(join(root, "bench"))).toThrow("is not the root of a ReefKV checkout")
})
