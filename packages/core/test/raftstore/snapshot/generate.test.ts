/** Generating a region snapshot releases its engine snapshot, however the stream ends. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect, Stream } from "effect"
import { initialApplyState, putApplyState, putRegionState } from "../../../src/raftstore/disk/records.ts"
import { generateSnapshot } from "../../../src/raftstore/workers/snapshot/generate.ts"
import { runTest } from "../support/run.ts"
import { bytes, regionOf } from "../support/values.ts"

const filled = Effect.gen(function* () {
  const engine = makeMemoryEngine()
  const region = regionOf(7, "b", "y", [1, 2])
  const batch = new WriteBatch()
  putRegionState(batch, { kind: "Normal", region, removedPeerId: 0 })
  putApplyState(batch, region.id, initialApplyState)
  for (let i = 0; i < 200; i++) batch.put("default", bytes(`k${i}`), bytes("value"))
  yield* Effect.orDie(engine.write(batch, { sync: false }))
  return engine
})
const limits = { snapshotChunkBytes: 64, scanSliceEntries: 3 }

test("the engine snapshot is released when the region is not there, when the stream is read to its end or in part, when its reader fails or is interrupted", () =>
  runTest(
    Effect.gen(function* () {
      const engine = yield* filled
      const open = (): number => engine.stats().openSnapshots
      const absent = yield* Effect.flip(Effect.scoped(generateSnapshot(engine, 99, limits)))
      expect([absent._tag, open()]).toEqual(["SnapshotGenerateError", 0])
      const readBy = (read: (chunks: Stream.Stream<Uint8Array, unknown>) => Effect.Effect<unknown, unknown>) =>
        Effect.exit(
          Effect.scoped(
            Effect.flatMap(generateSnapshot(engine, 7, limits), (made) => {
              expect(open()).toBe(1)
              return read(made.chunks)
            })
          )
        )
      expect([(yield* readBy((chunks) => Stream.runDrain(chunks)))._tag, open()]).toEqual(["Success", 0])
      yield* readBy((chunks) => Stream.runDrain(Stream.take(chunks, 2)))
      expect(open()).toBe(0)
      yield* readBy((chunks) => Stream.runForEach(chunks, () => Effect.fail("the link broke")))
      expect(open()).toBe(0)
      yield* readBy((chunks) =>
        Effect.timeout(
          Stream.runForEach(chunks, () => Effect.never),
          0
        )
      )
      expect(open()).toBe(0)
    })
  ))
