/** A large snapshot is spooled only when holding its engine snapshot has become more expensive than the copy. */
import { expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"
import { cheapSpoolBytes, firstSpoolId, Spool, unspooledMsMax } from "../../../src/raftstore/workers/snapshot/spool.ts"
import { slowTransferMs } from "../../../src/raftstore/workers/snapshot/Transfer.ts"
import { runTest } from "../support/run.ts"

const estimatedBytes = 10 * cheapSpoolBytes
const diskReserveBytes = 1_000

/** A transfer that has been slow for a while, on a store with a roomy disk and no writes. */
const slowTransfer = Effect.gen(function* () {
  const engine = makeMemoryEngine()
  const disk = { sizeBytes: 50 * estimatedBytes, availableBytes: 50 * estimatedBytes }
  const chunks = [new Uint8Array(estimatedBytes), new Uint8Array(100)]
  let isReleased = false
  const release = Effect.sync(() => {
    isReleased = true
  })
  const spool = new Spool(
    { ...engine, stats: () => ({ ...engine.stats(), ...disk }) },
    { nextChunk: Effect.sync(() => chunks.shift()), estimatedBytes },
    { id: firstSpoolId, diskReserveBytes, release }
  )
  yield* Effect.forkChild(spool.fill, { startImmediately: true })
  const isSpooledAfter = (ms: number) => Effect.map(TestClock.adjust(ms), () => isReleased)
  expect(yield* isSpooledAfter(2 * slowTransferMs)).toBe(false)
  return { disk, spool, isSpooledAfter }
})

test("a store without writes spools only after the maximum time", () =>
  runTest(
    Effect.gen(function* () {
      const { isSpooledAfter } = yield* slowTransfer
      expect(yield* isSpooledAfter(unspooledMsMax - 2 * slowTransferMs - 1)).toBe(false)
      expect(yield* isSpooledAfter(1_000)).toBe(true)
    })
  ))

test("a store with heavy writes spools when its files have grown by the size of the copy", () =>
  runTest(
    Effect.gen(function* () {
      const { disk, isSpooledAfter } = yield* slowTransfer
      disk.sizeBytes += estimatedBytes - 1
      expect(yield* isSpooledAfter(2_000)).toBe(false)
      disk.sizeBytes += 1
      expect(yield* isSpooledAfter(2_000)).toBe(true)
    })
  ))

test("a store whose disk is filling up spools while it still has room", () =>
  runTest(
    Effect.gen(function* () {
      const { disk, isSpooledAfter } = yield* slowTransfer
      disk.availableBytes = diskReserveBytes + 3 * estimatedBytes
      expect(yield* isSpooledAfter(2_000)).toBe(true)
    })
  ))

test("a snapshot that has outrun its estimated size does not count as nearly finished", () =>
  runTest(
    Effect.gen(function* () {
      const { isSpooledAfter, spool } = yield* slowTransfer
      yield* Stream.runHead(spool.chunks)
      expect(yield* isSpooledAfter(2_000)).toBe(false)
    })
  ))
