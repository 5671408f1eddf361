/** The pace of a snapshot, on a model of a link with one queue, in virtual time. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { queueMsMax, SnapshotPacer } from "../../src/store/transport/SnapshotPacer.ts"

/** `delayMs` is the round trip of an empty link at a given time. */
const transfer = async (totalBytes: number, bytesPerMs: number, delayMs: (nowMs: number) => number) => {
  let nowMs = 0
  let freeAtMs = 0
  const answers: Array<{ readonly atMs: number; readonly onAnswer: () => void }> = []
  const result = { tookMs: 0, queuedMsMax: 0, silentMsMax: 0, sentBytes: 0 }
  const link = {
    nowMs: () => nowMs,
    write: ({ length }: Uint8Array) =>
      Effect.sync(() => {
        freeAtMs = Math.max(freeAtMs, nowMs) + length / bytesPerMs
        result.queuedMsMax = Math.max(result.queuedMsMax, freeAtMs - nowMs)
      }),
    ping: (onAnswer: () => void) => void answers.push({ atMs: Math.max(freeAtMs, nowMs) + delayMs(nowMs), onAnswer })
  }
  const writer = new SnapshotPacer(link, (bytes) => {
    result.sentBytes += bytes
    result.silentMsMax = Math.max(result.silentMsMax, nowMs - result.tookMs)
    result.tookMs = nowMs
  })
  const fiber = Effect.runFork(writer.write(new Uint8Array(totalBytes)))
  while (fiber.pollUnsafe() === undefined || answers.length > 0) {
    await new Promise(setImmediate)
    const answer = answers.shift()
    nowMs = Math.max(nowMs, answer?.atMs ?? 0)
    answer?.onAnswer()
  }
  expect(result.sentBytes).toBe(totalBytes)
  return result
}

test.each([
  [20, 1],
  [400, 1],
  [400, 80],
  [5_000, 40]
])("a link of %d kB/s with a round trip of %d ms is used fully, and its queue stays short", async (rate, delayMs) => {
  const { queuedMsMax, silentMsMax, tookMs } = await transfer(rate * 6_000, rate, () => delayMs)
  expect(tookMs).toBeLessThan(7_000)
  expect(queuedMsMax).toBeLessThan(3 * queueMsMax)
  expect(silentMsMax).toBeLessThan(5 * queueMsMax)
})

test("a delay that others cause does not starve the snapshot", async () => {
  const { tookMs } = await transfer(4_000_000, 10_000, (nowMs) => (nowMs === 0 ? 1 : 300))
  // With the smallest window it would take ten minutes.
  expect(tookMs).toBeLessThan(15_000)
})

test("a delay below the bound, as of a busy receiver, does not keep the window small", async () => {
  const { tookMs } = await transfer(4_000_000, 10_000, (nowMs) => (nowMs === 0 ? 1 : 70))
  expect(tookMs).toBeLessThan(6_000)
})
