/** The engine offers the trees' count for the latest state and for snapshots. */
import { expect, test } from "bun:test"
import { type ReadView, WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const none = new Uint8Array(0)
const stamp = (ts: number) => Buffer.alloc(8, 0xff).fill(0xff - ts, 7)
const versions = (step: number, ts: number, letter: string) => {
  const batch = new WriteBatch()
  for (let i = 0; i < 3_000; i += step)
    batch.put("write", Buffer.concat([Buffer.from(`k${10_000 + i}`), stamp(ts)]), Buffer.from(letter))
  return batch
}
const countsOf = (view: ReadView) =>
  [5, 10, 20, 40].map(
    (ts) => view.countLive?.({ start: none, end: none, ts: stamp(ts), countMax: 1e9, rowsMax: 1e9 })?.count
  )

test("a count follows writes and flushes, and a snapshot keeps its own", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, checkpointWorker: false })
      yield* engine.write(versions(1, 10, "P"), { sync: false })
      yield* engine.flush
      yield* engine.write(versions(3, 20, "D"), { sync: false })
      const snapshot = yield* engine.snapshot
      yield* engine.write(versions(6, 30, "P"), { sync: false })
      yield* engine.write(versions(2, 35, "R"), { sync: false })
      expect(countsOf(engine.latest)).toEqual([0, 3_000, 2_000, 2_500])
      yield* engine.flush
      expect(countsOf(engine.latest)).toEqual([0, 3_000, 2_000, 2_500])
      expect(countsOf(snapshot)).toEqual([0, 3_000, 2_000, 2_000])
      yield* engine.write(new WriteBatch().deleteFrom("write", Buffer.from("k12")), { sync: false })
      expect(countsOf(engine.latest)).toEqual([undefined, undefined, undefined, undefined])
    })
  ))
