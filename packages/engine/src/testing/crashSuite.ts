/**
 * Tests the crash guarantees of a durable engine. All synced writes must survive. Of the unsynced writes, only the most
 * recent may be lost, and never a part of one.
 *
 * The suite writes numbered batches to several column families, crashes the store (an Engine and a RaftLog) and reopens
 * it. The state must then equal the state after the first n batches, for some n.
 */
import { describe, expect, test } from "bun:test"
import { Effect, type Scope } from "effect"
import * as fc from "fast-check"
import type { EngineService } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"
import type { RaftLogService } from "../RaftLog.ts"
import { WriteBatch, type WriteOp } from "../WriteBatch.ts"
import { batchArbitrary, batchOf } from "./arbitraries.ts"
import { bytes, runScoped } from "./engineConformance.ts"
import { NaiveLog } from "./NaiveLog.ts"
import { dumpView, NaiveState } from "./NaiveState.ts"
import { dumpLog, dumpNaiveLog, entriesFrom } from "./raftLogConformance.ts"

export interface OpenStore {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

/** A store whose disk can be opened again after a crash. */
export interface CrashStore {
  /** Opens the store. It is empty the first time, and later has the state that `crash` or `close` has left. */
  readonly open: Effect.Effect<OpenStore, EngineError>
  /**
   * Simulates a power loss. `keep`, from 0 to 1, is the share of the unsynced writes that should survive. A store may keep
   * more; it must keep all synced writes.
   */
  readonly crash: (keep: number) => Effect.Effect<void, EngineError>
  /** Closes the store normally. */
  readonly close: Effect.Effect<void, EngineError>
}

export interface CrashHarness {
  readonly make: Effect.Effect<CrashStore, EngineError, Scope.Scope>
  readonly runs?: number
}

/** The largest n from `low` to `high` for which the first n batches result in `dump`; throws if there is none. */
const prefixFound = (
  batches: ReadonlyArray<ReadonlyArray<WriteOp>>,
  dump: ReadonlyArray<string>,
  low: number,
  high: number
): number => {
  const wanted = dump.join("\n")
  const twin = new NaiveState()
  let found = -1
  for (let n = 0; n <= high; n++) {
    if (n > 0) twin.apply(batches[n - 1]!)
    // Several n may fit, since one batch can undo another: take the largest.
    if (n >= low && twin.dump().join("\n") === wanted) found = n
  }
  if (found < 0) throw new Error(`the state after the crash is not that of the first ${low} to ${high} batches`)
  return found
}

/** Batch `n` puts its number into three column families and deletes one key of batch `n - 5`. */
const numbered = (n: number): ReadonlyArray<WriteOp> => [
  { type: "put", cf: "default", key: bytes(n >> 8, n & 255), value: new Uint8Array(500).fill(n & 255) },
  { type: "put", cf: "raft", key: bytes(0xaa), value: bytes(n >> 8, n & 255) },
  { type: "put", cf: "write", key: bytes(n >> 8, n & 255), value: bytes() },
  ...(n >= 5 ? [{ type: "delete", cf: "default", key: bytes((n - 5) >> 8, (n - 5) & 255) } as const] : [])
]

export const crashSuite = (name: string, harness: CrashHarness): void => {
  describe(`Crash suite: ${name}`, () => {
    for (const keep of [0, 0.5, 1]) {
      test(`synced writes survive a crash, and only the last unsynced ones are lost (keep ${keep} of them)`, () =>
        runScoped(
          Effect.gen(function* () {
            const store = yield* harness.make
            const batches: Array<ReadonlyArray<WriteOp>> = []
            // Each round continues from the state after the last crash.
            for (let round = 0; round < 4; round++) {
              const { engine } = yield* store.open
              const found = prefixFound(batches, dumpView(engine.latest), 0, batches.length)
              batches.length = found
              let synced = found
              for (let i = 0; i < 30; i++) {
                const ops = numbered(batches.length + 1)
                const sync = i === 9
                yield* engine.write(batchOf(ops), { sync })
                batches.push(ops)
                if (sync) synced = batches.length
                if (i === 19 && round % 2 === 1) {
                  yield* engine.sync
                  synced = batches.length
                }
              }
              yield* store.crash(keep)
              const after = yield* store.open
              prefixFound(batches, dumpView(after.engine.latest), synced, batches.length)
              yield* store.crash(keep)
            }
          })
        ))
    }

    test("a normal close keeps all writes", () =>
      runScoped(
        Effect.gen(function* () {
          const store = yield* harness.make
          const first = yield* store.open
          const twin = new NaiveState()
          const log = new NaiveLog()
          for (let n = 1; n <= 20; n++) {
            yield* first.engine.write(batchOf(numbered(n)), { sync: false })
            twin.apply(numbered(n))
          }
          const append = [{ groupId: 4, entries: entriesFrom(1, 9, 2), state: bytes(7) }]
          yield* first.raftLog.append(append)
          log.append(append)
          yield* first.raftLog.compact([{ groupId: 4, mark: { index: 3, term: 2 } }])
          log.compact(4, { index: 3, term: 2 })
          yield* store.close
          const second = yield* store.open
          expect(dumpView(second.engine.latest)).toEqual(twin.dump())
          expect(dumpLog(second.raftLog)).toEqual(dumpNaiveLog(log))
          yield* store.close
        })
      ))

    test("every append and destroy of the log is durable; a compaction is kept or undone as a whole", () =>
      runScoped(
        Effect.gen(function* () {
          const store = yield* harness.make
          const twin = new NaiveLog()
          for (let round = 0; round < 5; round++) {
            const { raftLog } = yield* store.open
            const base = twin.log(1)?.lastIndex ?? 0
            for (let i = 0; i < 8; i++) {
              const appends = [
                { groupId: 1, entries: entriesFrom(base + i * 3 + 1, base + i * 3 + 5, round + 1) },
                { groupId: 2 + (i % 2), entries: [], reset: { index: i, term: 1 }, state: bytes(round, i) }
              ]
              yield* raftLog.append(appends)
              twin.append(appends)
            }
            if (round % 2 === 1) {
              yield* raftLog.destroy([3])
              twin.groups.delete(3)
            }
            const uncompacted = twin.copy()
            const { lastIndex, truncated } = twin.log(1)!
            const index = Math.floor((truncated.index + lastIndex) / 2)
            const mark = { index, term: raftLog.term(1, index)! }
            yield* raftLog.compact([{ groupId: 1, mark }])
            twin.compact(1, mark)
            yield* store.crash(round % 2)
            const after = yield* store.open
            const found = dumpLog(after.raftLog).join("\n")
            const allowed = [dumpNaiveLog(twin), dumpNaiveLog(uncompacted)].map((lines) => lines.join("\n"))
            expect(allowed).toContain(found)
            // The group must be usable whether the compaction was kept or undone.
            if (found !== allowed[0]) {
              yield* after.raftLog.compact([{ groupId: 1, mark }])
              yield* after.raftLog.append([])
            }
            expect(dumpLog(after.raftLog)).toEqual(dumpNaiveLog(twin))
            yield* store.close
          }
        })
      ))

    test("an engine opened before the crash cannot write any more", () =>
      runScoped(
        Effect.gen(function* () {
          const store = yield* harness.make
          const before = yield* store.open
          yield* before.engine.write(batchOf(numbered(1)), { sync: true })
          yield* store.crash(0)
          const after = yield* store.open
          const late = yield* Effect.result(
            before.engine.write(new WriteBatch().deleteFrom("default", bytes()), { sync: true })
          )
          expect(late).toMatchObject({ failure: expect.any(EngineError) })
          const twin = new NaiveState()
          twin.apply(numbered(1))
          expect(dumpView(after.engine.latest)).toEqual(twin.dump())
          yield* store.close
        })
      ))

    test("after random batches, syncs and crashes the state is that of the first n batches", async () => {
      const step = fc.record({ ops: batchArbitrary, sync: fc.nat(4).map((n) => n === 0) })
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 15 }), fc.double({ min: 0, max: 1, noNaN: true }), (steps, keep) =>
          runScoped(
            Effect.gen(function* () {
              const store = yield* harness.make
              const { engine } = yield* store.open
              let synced = 0
              for (const [i, { ops, sync }] of steps.entries()) {
                yield* engine.write(batchOf(ops), { sync })
                if (sync) synced = i + 1
              }
              yield* store.crash(keep)
              const after = yield* store.open
              const batches = steps.map(({ ops }) => ops)
              prefixFound(batches, dumpView(after.engine.latest), synced, batches.length)
              yield* store.close
            })
          )
        ),
        { numRuns: 40 * (harness.runs ?? 1) }
      )
    })
  })
}
