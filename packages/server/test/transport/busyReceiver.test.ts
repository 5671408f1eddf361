/** The pace of snapshots to a process that reads its sockets only between long turns of its event loop, in virtual time. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { queueMsMax, SnapshotPacer } from "../../src/store/transport/SnapshotPacer.ts"

interface Path {
  readonly bytesPerMs: number
  readonly roundTripMs: number
  /** The lengths of the receiver's turns, which repeat. */
  readonly turnsMs: ReadonlyArray<number>
}

const transfer = async (senders: number, bytes: number, { bytesPerMs, roundTripMs, turnsMs }: Path) => {
  const result = { tookMs: 0, queuedMsMax: 0 }
  const answers: Array<{ readonly atMs: number; readonly onAnswer: () => void }> = []
  let drainedMs = 0
  let turn = 0
  let turnEndMs = 0
  const link = {
    nowMs: () => result.tookMs,
    write: ({ length }: Uint8Array) =>
      Effect.sync(() => {
        drainedMs = Math.max(drainedMs, result.tookMs) + length / bytesPerMs
        result.queuedMsMax = Math.max(result.queuedMsMax, drainedMs - result.tookMs)
      }),
    ping: (onAnswer: () => void) => {
      const arrivalMs = Math.max(drainedMs, result.tookMs) + roundTripMs / 2
      while (turnEndMs < arrivalMs) turnEndMs += turnsMs[turn++ % turnsMs.length]!
      answers.push({ atMs: turnEndMs + roundTripMs / 2, onAnswer })
    }
  }
  const send = () => new SnapshotPacer(link, () => {}).write(new Uint8Array(bytes))
  const fiber = Effect.runFork(Effect.all(Array.from({ length: senders }, send), { concurrency: senders }))
  while (fiber.pollUnsafe() === undefined) {
    await new Promise(setImmediate)
    const answer = answers.shift()
    // Real answers are never simultaneous.
    if (answer) result.tookMs = Math.max(answer.atMs, result.tookMs + 0.01)
    answer?.onAnswer()
  }
  return result
}

/** In this order, each empty ping meets a shorter turn than the window before it. */
const unevenMs = [700, 480, 200, 110, 620, 340, 150]

test.each([[unevenMs], [[5, 600, 110]], [[3, 800, 3, 3, 550]]])(
  "turns of %j ms do not starve a snapshot on a fast link",
  async (turnsMs) => {
    const { tookMs } = await transfer(1, 10_000_000, { bytesPerMs: 100_000, roundTripMs: 1, turnsMs })
    expect(tookMs).toBeLessThan(30_000)
  }
)

test("a slow link to a busy receiver is used, and its queue stays below half of the longest turn", async () => {
  const { queuedMsMax, tookMs } = await transfer(1, 2_000_000, { bytesPerMs: 400, roundTripMs: 1, turnsMs: unevenMs })
  expect(tookMs).toBeLessThan(30_000)
  expect(queuedMsMax).toBeLessThan(Math.max(...unevenMs) / 2)
})

test("a receiver's pauses do not fill the queue of a slow link", async () => {
  const { queuedMsMax } = await transfer(1, 2_000_000, { bytesPerMs: 400, roundTripMs: 1, turnsMs: [5, 600, 110] })
  expect(queuedMsMax).toBeLessThan(2 * queueMsMax)
})

test("the extra bytes for a busy receiver do not double when an empty ping is slow by chance", async () => {
  const turnsMs = [20, 600, 110, 300, 500, 400, 200]
  const { queuedMsMax } = await transfer(1, 4_000_000, { bytesPerMs: 400, roundTripMs: 1, turnsMs })
  expect(queuedMsMax).toBeLessThan(2.5 * queueMsMax)
})

test.each([
  [1, 300],
  [2, 1],
  [3, 150],
  [4, 1]
])("%d snapshots keep the queue of a slow link short, with a round trip of %d ms", async (senders, roundTripMs) => {
  const { queuedMsMax } = await transfer(senders, 1_000_000, { bytesPerMs: 400, roundTripMs, turnsMs: [1] })
  expect(queuedMsMax).toBeLessThan(2.5 * queueMsMax)
})

/** A receiver that answers at once for 100 ms, and then pauses, as under a CPU quota. */
const throttledMs = [600, 400, 100, 200].flatMap((pauseMs) => [pauseMs, ...Array(100).fill(1)])

test.each([
  [400, 1],
  [1_000, 30]
])("a link of %d bytes per ms keeps a short queue once its rate has shown", async (bytesPerMs, roundTripMs) => {
  const { queuedMsMax, tookMs } = await transfer(1, 4_000_000, { bytesPerMs, roundTripMs, turnsMs: throttledMs })
  expect(queuedMsMax).toBeLessThan(queueMsMax)
  expect(tookMs).toBeLessThan(30_000)
})

test("a measured rate leaves at least half of a long link in use", async () => {
  const { tookMs } = await transfer(1, 4_000_000, { bytesPerMs: 400, roundTripMs: 300, turnsMs: [1] })
  expect(tookMs).toBeLessThan(20_000)
})

test("a measured rate limits only the extra bytes when the receiver's turns become long and even", async () => {
  const turnsMs = [...Array(20).fill(5), ...Array(200).fill(300)]
  const { tookMs } = await transfer(1, 2_000_000, { bytesPerMs: 1_000, roundTripMs: 1, turnsMs })
  expect(tookMs).toBeLessThan(10_000)
})

test("a rate that was measured before the receiver became busy expires", async () => {
  const turnsMs = [...Array(100).fill(1), ...Array(2_000).fill([5, 600, 110]).flat()]
  const { tookMs } = await transfer(1, 4_000_000, { bytesPerMs: 400, roundTripMs: 1, turnsMs })
  expect(tookMs).toBeLessThan(90_000)
})
