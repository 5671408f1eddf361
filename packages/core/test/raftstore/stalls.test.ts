/** A disk or a thread that stalls again and again shows in the report, and a single stall does not. */
import { expect, test } from "bun:test"
import { defaultStoreConfig } from "../../src/raftstore/contract/StoreConfig.ts"
import { Health } from "../../src/raftstore/health/Health.ts"

const tickMs = defaultStoreConfig.raftTickMs

/** Runs an idle store for 40 s, and returns what it reports of `field` from `fromMs` on. */
const reported = (field, fromMs, { isHung = (_ms) => false, isFrozen = (_ms) => false }) => {
  const health = new Health(defaultStoreConfig)
  health.nextProbes(new Set([2]), 1, 0)
  const values = []
  let writeMs: number | undefined
  for (let nowMs = 0; nowMs < 40_000; nowMs += tickMs) {
    if (isFrozen(nowMs)) continue
    health.onTimer(nowMs, writeMs !== undefined && nowMs - writeMs > tickMs)
    if (health.isDiskProbeDue(nowMs)) writeMs ??= nowMs
    if (writeMs !== undefined && !isHung(nowMs)) {
      health.onAppend(writeMs, nowMs, 0)
      writeMs = undefined
    }
    if (nowMs >= fromMs) values.push(health.report(0)[field])
  }
  return values
}
const twoOfThreeSeconds = (startMs) => (ms) => ms >= startMs && (ms - startMs) % 3_000 < 2_000

test.each([3_100, 3_600, 4_100, 4_600, 5_100, 5_600])("hangs that repeat from %d ms on stay in the report", (ms) => {
  expect(Math.min(...reported("syncMs", ms + 6_000, { isHung: twoOfThreeSeconds(ms) }))).toBeGreaterThanOrEqual(800)
})

test("freezes that repeat stay in the report", () => {
  expect(Math.min(...reported("pauseMs", 8_000, { isFrozen: twoOfThreeSeconds(3_000) }))).toBe(2_000)
})

test("stalls that are far apart are not reported, and repeated ones are forgotten", () => {
  const rare = (ms) => ms % 15_000 >= 12_000
  const early = (ms) => ms < 12_000 && twoOfThreeSeconds(3_000)(ms)
  const values = [
    ...reported("syncMs", 0, { isHung: rare }),
    ...reported("pauseMs", 0, { isFrozen: rare }),
    ...reported("syncMs", 22_000, { isHung: early }),
    ...reported("pauseMs", 22_000, { isFrozen: early })
  ]
  expect(Math.max(...values)).toBe(0)
})
