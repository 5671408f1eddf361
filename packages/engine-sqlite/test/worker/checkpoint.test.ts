/** Checkpoints: the size of the log file, writes that wait, and a worker thread that fails. */
import { expect, test } from "bun:test"
import { existsSync, statSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch, WriteGate } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Deferred, Effect, Fiber } from "effect"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import { newPath, temporaryDirectory } from "../temporary.ts"

const kib = 1024
const mib = 1024 * kib

test("waiting writes run in the order of their calls, without those that were interrupted", () =>
  runScoped(
    Effect.gen(function* () {
      let isOpen = true
      const gate = new WriteGate(() => isOpen)
      const order: Array<string> = []
      const write = (name: string) => Effect.suspend(() => gate.admit(() => Effect.sync(() => void order.push(name))))
      yield* write("1")
      isOpen = false
      const [a, dropped, c] = [
        yield* Effect.forkChild(write("a")),
        yield* Effect.forkChild(write("dropped")),
        yield* Effect.forkChild(write("c"))
      ]
      yield* Effect.yieldNow
      yield* Fiber.interrupt(dropped)
      gate.letIn()
      expect(order).toEqual(["1"])
      isOpen = true
      gate.letIn()
      yield* Fiber.join(a)
      yield* Fiber.join(c)
      expect(order).toEqual(["1", "a", "c"])
    })
  ))

for (const checkpointWorker of [true, false]) {
  test(`under load the log file of an engine stays bounded, and no data is lost (worker: ${checkpointWorker})`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* newPath
        const options = { directory, checkpointWorker, tableBytes: 256 * kib }
        const wal = join(directory, "data.db-wal")
        yield* Effect.scoped(
          Effect.gen(function* () {
            const engine = yield* makeSqliteEngine(options)
            let largest = 0
            for (let n = 0; n < 400; n++) {
              const batch = new WriteBatch()
              for (let i = 0; i < 20; i++)
                batch.put("default", bytes((n * 7) & 255, i), new Uint8Array(2000).fill(n & 255))
              yield* engine.write(batch, { sync: false })
              largest = Math.max(largest, statSync(wal).size)
            }
            // More than 400 times 20 pages were logged: 30 MiB if the log had never restarted.
            expect(largest).toBeLessThan(4 * mib)
          })
        )
        expect(existsSync(wal)).toBe(false)
        const engine = yield* makeSqliteEngine(options)
        for (let n = 200; n < 400; n++) {
          expect(engine.latest.get("default", bytes((n * 7) & 255, 3))?.[0]).toBe(n & 255)
        }
      })
    ))
}

test("if the worker thread fails, its requests run on the calling thread", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const path = join(directory, "x.db")
      const db = new Database(path)
      db.exec("CREATE TABLE t (v BLOB)")
      // The thread fails to open an absent file and exits.
      const worker = new FileWorker(join(directory, "missing", "y.db"), db, true)
      const answers: Array<string> = []
      const done = yield* Deferred.make<void>()
      worker.request({ type: "checkpoint" }, (answer) => answers.push(answer.type))
      worker.request({ type: "truncateLog" }, (answer) => {
        answers.push(answer.type)
        Deferred.doneUnsafe(done, Effect.void)
      })
      yield* Deferred.await(done)
      expect(answers).toEqual(["done", "done"])
      expect(worker.threaded).toBe(false)
      worker.request({ type: "checkpoint" }, (answer) => answers.push(answer.type))
      expect(answers.length).toBe(3)
      let closed = false
      worker.close(() => {
        closed = true
      })
      expect(closed).toBe(true)
      db.close()
    })
  ))
