/** A slow transfer releases its engine snapshot, unless the disk has no room for the copy. */
import { expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import { firstSpoolId, Spool, unspooledMsMax } from "../../../src/raftstore/workers/snapshot/spool.ts"
import { stagedRegionIds } from "../../../src/raftstore/workers/snapshot/stage.ts"
import { slowTransferMs } from "../../../src/raftstore/workers/snapshot/Transfer.ts"
import { runTest } from "../support/run.ts"

const reserveBytes = 1_000

/** A spool of five chunks of 100 bytes. */
const start = Effect.fnUntraced(function* (availableBytes: number) {
  const engine = makeMemoryEngine()
  const state = { availableBytes, isReleased: false }
  const chunks = [0, 1, 2, 3, 4].map((byte) => new Uint8Array(100).fill(byte))
  const spool = new Spool(
    { ...engine, stats: () => ({ ...engine.stats(), availableBytes: state.availableBytes }) },
    { nextChunk: Effect.sync(() => chunks.shift()), estimatedBytes: 500 },
    {
      id: firstSpoolId,
      diskReserveBytes: reserveBytes,
      release: Effect.sync(() => {
        state.isReleased = true
      })
    }
  )
  const filling = yield* Effect.forkChild(spool.fill)
  return { spool, state, filling, spooled: () => stagedRegionIds(engine.latest) }
})

test("the chunks keep their order when the rest is spooled, and are deleted at the end", () =>
  runTest(
    Effect.gen(function* () {
      const { filling, spool, spooled, state } = yield* start(10_000)
      const read: Array<number | undefined> = []
      yield* Stream.runForEach(spool.chunks, (chunk) =>
        Effect.gen(function* () {
          if (read.push(chunk[0]) !== 2) return
          expect([state.isReleased, spooled()]).toEqual([false, []])
          yield* TestClock.adjust(slowTransferMs)
          yield* Fiber.join(filling)
          expect([state.isReleased, spooled()]).toEqual([true, [firstSpoolId]])
        })
      )
      expect(read).toEqual([0, 1, 2, 3, 4])
      yield* spool.drop
      expect(spooled()).toEqual([])
    })
  ))

test("the spool does not use the disk's reserve, and is written once there is room", () =>
  runTest(
    Effect.gen(function* () {
      const { filling, spooled, state } = yield* start(reserveBytes + 500)
      yield* TestClock.adjust(3 * slowTransferMs)
      expect([state.isReleased, spooled()]).toEqual([false, []])
      state.availableBytes = 10_000
      yield* TestClock.adjust(slowTransferMs)
      yield* Fiber.join(filling)
      expect(state.isReleased).toBe(true)
    })
  ))

test("without room the transfer is abandoned when it has held its engine snapshot for the maximum time", () =>
  runTest(
    Effect.gen(function* () {
      const { filling } = yield* start(0)
      yield* TestClock.adjust(unspooledMsMax)
      const { message } = yield* Effect.flip(Fiber.join(filling))
      expect(message).toContain("the sender's disk has no room for a copy of the snapshot")
    })
  ))
