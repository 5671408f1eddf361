/** The tables in memory: when writes wait for the worker, what happens if it cannot write, and the journal's end. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, WriteBatch, type WriteOp } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect, Fiber } from "effect"
import { createFile, dataRole } from "../../src/info/storeFile.ts"
import { Journal, readJournal } from "../../src/journal/Journal.ts"
import { OpsWriter } from "../../src/journal/opsCodec.ts"
import { NumberedMemTable } from "../../src/table/NumberedMemTable.ts"
import { SqliteMemTables } from "../../src/table/SqliteMemTables.ts"
import { FileServant, type Work, type WorkerAnswer } from "../../src/worker/workerProtocol.ts"
import { rowsInFile } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const mib = 1024 * 1024
const put = (key: number, size: number): ReadonlyArray<WriteOp> =>
  new WriteBatch().put("default", bytes(key), new Uint8Array(size)).takeOps()

/** Tables of 8 MiB, and a worker that answers when the test tells it to. */
const stage = () => {
  const requests: Array<{ readonly work: Work; readonly done: (answer: WorkerAnswer) => void }> = []
  const tables = new SqliteMemTables({
    worker: { prepare: () => undefined, request: (work, done) => void requests.push({ work, done }) },
    tableBytes: 8 * mib,
    lastBatch: 0,
    toError: (cause) => new EngineError({ reason: "disk-full", message: cause.message }),
    onWritten: () => undefined,
    onFlushed: () => undefined,
    onCheckpointed: () => undefined
  })
  const written: Array<number> = []
  const write = (key: number, size = mib) =>
    Effect.suspend(() =>
      tables.admit(() => {
        written.push(key)
        tables.write(put(key, size))
        return Effect.void
      })
    )
  /** Answers the oldest request and returns its type. */
  const answer = (code?: string): string | undefined => {
    const next = requests.shift()
    next?.done(code === undefined ? { id: 1, type: "done" } : { id: 1, type: "failed", code, message: "no space" })
    return next?.work.type
  }
  return { answer, requests, tables, write, written }
}

test("writes that are faster than the worker wait, and each piece that it has written admits some, in order", () =>
  runScoped(
    Effect.gen(function* () {
      const { answer, requests, tables, write, written } = stage()
      for (let n = 0; n < 8; n++) yield* write(n)
      expect(tables.all.length).toBe(2)
      const fibers = []
      for (let n = 8; n < 50; n++) fibers.push(yield* Effect.forkChild(write(n)))
      const dropped = yield* Effect.forkChild(write(99))
      yield* Effect.yieldNow
      const before = written.length
      expect(before).toBeGreaterThan(8)
      expect(before).toBeLessThan(20)
      yield* Fiber.interrupt(dropped)
      const admitted: Array<number> = []
      while (answer() !== "commit") admitted.push(written.length)
      expect(admitted.at(-1)).toBeGreaterThan(before)
      expect(written.length).toBeLessThan(50)
      while (requests.length > 0) answer()
      for (const fiber of fibers) yield* Fiber.join(fiber)
      expect(written).toEqual(Array.from({ length: 50 }, (_, n) => n))
    })
  ))

test("a memtable that cannot be written is kept: writes continue until the next one is full, fail, and work again", () =>
  runScoped(
    Effect.gen(function* () {
      const { answer, requests, tables, write } = stage()
      const failAll = () => {
        while (requests.length > 0) answer("SQLITE_FULL")
      }
      for (let n = 0; n < 8; n++) yield* write(n)
      failAll()
      for (let n = 10; n < 18; n++) yield* write(n)
      const refused = yield* Effect.forkChild(write(20), { startImmediately: true })
      failAll()
      expect(yield* Effect.flip(Fiber.join(refused))).toMatchObject({ reason: "disk-full" })
      expect(tables.all.map((table) => table.batches)).toEqual([8, 8])
      // The disk has space again. The first write must not get the error of the last attempt.
      const waiting = yield* Effect.forkChild(write(21), { startImmediately: true })
      while (requests.length > 0) answer()
      yield* Fiber.join(waiting)
      expect(tables.all.map((table) => table.batches)).toEqual([1])
    })
  ))

test("a waiting write is applied even if the flush ends before its fiber begins to wait", () =>
  runScoped(
    Effect.gen(function* () {
      const { answer, requests, tables, write, written } = stage()
      for (let n = 0; n < 9; n++) yield* write(n)
      // A fiber may yield to the event loop between any two of its steps.
      const waiting = tables.admit(() => Effect.asVoid(Effect.succeed(written.push(9))))
      expect(written).not.toContain(9)
      while (requests.length > 0) answer()
      const fiber = yield* Effect.forkChild(waiting, { startImmediately: true })
      expect([fiber.pollUnsafe()?._tag, written.at(-1)]).toEqual(["Success", 9])
    })
  ))

test("a commit fails if pieces of its memtable are missing, and does not count the batches as written", () =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* temporaryDirectory, "data.db")
      createFile(path, dataRole, undefined)
      const db = new Database(path)
      const servant = new FileServant(db, path)
      const piece = (key: number) => {
        const writer = new OpsWriter()
        writer.put("default", bytes(key), bytes(key))
        return writer.written()
      }
      const lastBatch = () => db.prepare("SELECT value FROM store_info WHERE name = 'last_batch'").pluck().get()
      const commit = (id: number, batch: number) => servant.answer({ id, type: "commit", lastBatch: batch }).type
      expect(commit(1, 5)).toBe("failed")
      expect(servant.answer({ id: 2, type: "write", ops: piece(1), isFirst: true }).type).toBe("done")
      expect(servant.answer({ id: 3, type: "write", ops: bytes(255), isFirst: false }).type).toBe("failed")
      expect(servant.answer({ id: 4, type: "write", ops: piece(2), isFirst: false }).type).toBe("failed")
      expect(commit(5, 5)).toBe("failed")
      expect([lastBatch(), rowsInFile(db)]).toEqual([undefined, 0])
      servant.answer({ id: 6, type: "write", ops: piece(1), isFirst: true })
      expect([commit(7, 6), lastBatch()]).toEqual(["done", "6"])
      servant.close()
      db.close()
    })
  ))

test("a journal that is cut or changed at any byte has the first batches, each as a whole", () =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* temporaryDirectory, "data.db")
      const pairId = "a".repeat(32)
      const journal = new Journal(path, pairId)
      const table = new NumberedMemTable(1, false)
      const batches = [put(1, 3), [], new WriteBatch().delete("lock", bytes(1)).deleteFrom("write", bytes()).takeOps()]
      for (const batch of batches) {
        journal.append(table, batch)
        table.write(batch)
      }
      yield* Effect.callback<void>((resume) => journal.close(() => resume(Effect.void)))
      const file = path.replace(".db", ".journal0")
      const whole = readFileSync(file)
      const read = (last = 0) => readJournal(path, pairId, last).flatMap((found) => found.batches)
      const wanted = JSON.stringify(read())
      expect(read().length).toBe(3)
      const counts = new Set<number>()
      for (let at = 0; at < whole.length; at++) {
        const changed = Buffer.from(whole)
        changed[at]! ^= 0x40
        for (const content of [whole.subarray(0, at), changed]) {
          writeFileSync(file, content)
          const found = read()
          counts.add(found.length)
          expect(wanted.startsWith(JSON.stringify(found).slice(0, -1))).toBe(true)
        }
      }
      expect([...counts].sort()).toEqual([0, 1, 2])
      writeFileSync(file, whole)
      expect(read(2).length).toBe(1)
      expect(() => readJournal(path, "b".repeat(32), 0)).toThrow("belongs to store")
    })
  ))
