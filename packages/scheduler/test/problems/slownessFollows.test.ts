/** Store 1 has lost its leaders, and then store 2 gets a fault. Only one of three stores is avoided. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Verdict } from "../../src/health/Verdict.ts"

const floors = { slowDiskMs: 50, slowNetworkMs: 100 }

const start = () => {
  const verdict = new Verdict()
  let nowMs = 0
  /** Returns for how many seconds the cluster has counted as recovering. */
  const run = (seconds: number, first = {}, second = {}) => {
    const subjects = [first, second, {}].map(({ isSilent = false, ...report }, at) => {
      return { id: at + 1, report: metapb.HealthReport.create(report), ageMs: 0, isSilent }
    })
    let recovering = 0
    for (const endMs = nowMs + 1_000 * seconds; nowMs < endMs; nowMs += 1_000) {
      verdict.update(subjects, floors, nowMs)
      if (verdict.isRecovering(nowMs)) recovering++
    }
    return recovering
  }
  return { run, verdict }
}

const [busy, slow, frozen] = [100, 700, 2_000].map((pauseMs) => ({ pauseMs }))
const slowDisk = { syncMs: 700 }

test.each([
  ["is slow too, and store 1 is still busy", 1, slow, busy, slow, 1],
  ["is slow too, long after the last start", 600, slow, busy, slow, 2],
  ["is slow too, and store 1 has time again", 1, slow, { pauseMs: 49 }, slow, 2],
  ["is slow, and store 1 was avoided for its disk", 1, slowDisk, busy, slow, 2],
  ["freezes", 1, slow, busy, frozen, 2],
  ["has a slow disk", 1, slow, busy, slowDisk, 2],
  ["has a slow disk, and store 1 is still slow", 1, slow, slow, slowDisk, 1]
])("the avoided store if store 2 %s", (_, wellSeconds, before, first, second, avoidedId) => {
  const { run, verdict } = start()
  run(wellSeconds)
  run(20, before)
  expect(verdict.avoidedIds).toEqual([1])
  run(20, first, second)
  expect(verdict.avoidedIds).toEqual([avoidedId])
})

test("a start and a silence each begin a recovery of two minutes", () => {
  const { run } = start()
  expect([run(900), run(900, { isSilent: true })]).toEqual([120, 120])
})

test.each([100, 200, 300])(
  "a store that drops out every %d s leaves about half of the time to the balancer",
  (everySeconds) => {
    const { run } = start()
    let recovering = 0
    for (let seconds = 0; seconds < 3_600; seconds += everySeconds) {
      recovering += run(everySeconds - 3) + run(3, { isSilent: true })
    }
    expect(recovering).toBeWithin(1_000, 1_900)
  }
)
