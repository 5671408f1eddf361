/** During a flush, bulk writes leave room for other writes, and are not starved by them. */
import { expect, test } from "bun:test"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { SqliteMemTables } from "../../src/table/SqliteMemTables.ts"
import type { WorkerAnswer } from "../../src/worker/workerProtocol.ts"

const kib = 1024

/** A memtable of 8 MiB whose flush has just begun, and a worker that answers when the test tells it to. */
const flushing = Effect.gen(function* () {
  const requests: Array<(answer: WorkerAnswer) => void> = []
  const tables = new SqliteMemTables({
    worker: { prepare: () => undefined, request: (_, done) => void requests.push(done) },
    tableBytes: 8192 * kib,
    lastBatch: 0,
    toError: (cause) => new EngineError({ reason: "disk-full", message: cause.message }),
    latest: () => expect.unreachable("no lock is written"),
    onWritten: () => undefined,
    onFlushed: () => undefined,
    onCheckpointed: () => undefined
  })
  const written = { usual: 0, bulk: 0 }
  const write = (kind: keyof typeof written) =>
    Effect.suspend(() =>
      tables.admit(() => {
        const key = bytes(kind.length, written[kind]++)
        tables.write(new WriteBatch().put("default", key, new Uint8Array(256 * kib)).takeOps())
        return Effect.void
      })
    )
  while (!tables.isFlushing) yield* write("usual")
  const start = <E>(effect: Effect.Effect<void, E>) => Effect.forkChild(effect, { startImmediately: true })
  const answer = (given: WorkerAnswer = { id: 1, type: "done" }) =>
    Effect.andThen(
      Effect.sync(() => requests.shift()!(given)),
      Effect.yieldNow
    )
  return { tables, written, start, answer, usual: write("usual"), bulk: Effect.andThen(tables.bulkTurn, write("bulk")) }
})

test("endless bulk writes proceed during a flush, and always leave room for another write", () =>
  runScoped(
    Effect.gen(function* () {
      const { answer, bulk, start, tables, usual, written } = yield* flushing
      yield* start(Effect.forever(bulk))
      for (let piece = 0; piece < 10; piece++) yield* answer()
      expect([tables.isFlushing, written.bulk > 0]).toEqual([true, true])
      const before = written.usual
      yield* start(usual)
      expect(written.usual).toBe(before + 1)
    })
  ))

test("endless other writes do not starve a bulk write", () =>
  runScoped(
    Effect.gen(function* () {
      const { answer, bulk, start, tables, usual, written } = yield* flushing
      // So many writers fill each memtable as soon as the flush before it ends.
      for (let writer = 0; writer < 32; writer++) yield* start(Effect.forever(usual))
      yield* start(bulk)
      for (let flush = 0; flush < 3; flush++) {
        const { frozen } = tables
        while (tables.frozen === frozen) yield* answer()
        expect(tables.isFlushing).toBe(true)
      }
      expect(written.bulk).toBe(1)
    })
  ))

test("a failed flush ends the wait of a bulk write", () =>
  runScoped(
    Effect.gen(function* () {
      const { answer, bulk, start, written } = yield* flushing
      yield* start(bulk)
      expect(written.bulk).toBe(0)
      yield* answer({ id: 1, type: "failed", code: "SQLITE_FULL", message: "no space" })
      expect(written.bulk).toBe(1)
    })
  ))
