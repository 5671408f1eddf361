/** Delayed writes, conflicts and failures of background threads: each reaches the caller as a slow or a failed write. */
import { expect, spyOn, test } from "bun:test"
import { mkdirSync } from "node:fs"
import { EngineError, WriteBatch, Writes } from "@reefkv/engine"
import { bytes, dumpView, engineConformance, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect, Fiber, Logger } from "effect"
import { loadBinding } from "../src/binding.ts"
import { openRocksdbEngine } from "../src/RocksdbEngine.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { type Faults, faultyBinding } from "./faultyBinding.ts"
import { newPath } from "./temporary.ts"
import { watchCommits } from "./watchCommits.ts"

/** Each write fills a table. */
const open = Effect.fnUntraced(function* (faults: Faults, syncThread = true, given?: string) {
  const directory = given ?? (yield* newPath)
  mkdirSync(directory, { recursive: true })
  const binding = yield* faultyBinding(faults)
  return yield* Effect.acquireRelease(
    Effect.sync(() => openRocksdbEngine(binding, { directory, syncThread, tableBytes: 1 })),
    ({ close }) => close
  )
})
const noSync = { sync: false }
const put = (n: number) => new WriteBatch().put("default", bytes(n), bytes(n)).put("raft", bytes(1), bytes(n))

engineConformance("rocksdb while it delays writes", {
  make: open({ stalled: true, conflicts: 0, broken: undefined }),
  runs: 0.5
})

test("reads and snapshots during a delayed commit see its whole memtable, and earlier snapshots see none of it", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open({ stalled: true, conflicts: 0, broken: undefined })
      const committed = yield* watchCommits
      yield* engine.write(put(1), noSync)
      yield* committed
      const before = yield* engine.snapshot
      yield* engine.write(new WriteBatch().deleteFrom("default", bytes()).put("default", bytes(2), bytes(2)), noSync)
      const after = ["default 02 02", "raft 01 01"]
      const during = yield* engine.snapshot
      // RocksDB applies the table meanwhile, on its own thread.
      for (let i = 0; i < 200; i++) expect([dumpView(engine.latest), dumpView(during)]).toEqual([after, after])
      yield* committed
      const later = yield* engine.snapshot
      yield* engine.write(put(3), noSync)
      yield* committed
      expect([dumpView(during), dumpView(later)]).toEqual([after, after])
      expect(dumpView(before)).toEqual(["default 01 01", "raft 01 01"])
    })
  ))

test("behind a delayed commit and a full memtable, writes wait in order without blocking the thread", () =>
  runScoped(
    Effect.gen(function* () {
      const faults: Faults = { stalled: true, conflicts: 0, broken: undefined }
      const engine = yield* open(faults)
      yield* engine.write(put(1), noSync)
      // Only the first commit meets the delay.
      faults.stalled = false
      yield* engine.write(put(2), noSync)
      const third = yield* Effect.forkChild(engine.write(put(3), noSync), { startImmediately: true })
      const fourth = yield* Effect.forkChild(engine.write(put(4), noSync), { startImmediately: true })
      expect([third.pollUnsafe(), fourth.pollUnsafe()]).toEqual([undefined, undefined])
      expect(dumpView(engine.latest)).toEqual(["default 01 01", "default 02 02", "raft 01 02"])
      yield* Fiber.join(fourth)
      expect(dumpView(engine.latest).slice(2)).toEqual(["default 03 03", "default 04 04", "raft 01 04"])
    })
  ))

test("a waiting write that is interrupted leaves the queue", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open({ stalled: true, conflicts: 0, broken: undefined })
      for (const n of [1, 2]) yield* engine.write(put(n), noSync)
      yield* Fiber.interrupt(yield* Effect.forkChild(engine.write(put(3), noSync), { startImmediately: true }))
      yield* engine.write(put(4), { sync: true })
      expect(dumpView(engine.latest)).toEqual(["default 01 01", "default 02 02", "default 04 04", "raft 01 04"])
    })
  ))

test("an open snapshot keeps the memory of its own memtable only", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open({ stalled: false, conflicts: 0, broken: undefined }, false)
      const snapshot = yield* engine.snapshot
      const clear = spyOn(Writes.prototype, "clear")
      yield* Effect.addFinalizer(() => Effect.sync(() => clear.mockRestore()))
      for (const n of [1, 2, 3]) yield* engine.write(put(n), noSync)
      expect(clear).toHaveBeenCalledTimes(2)
      expect(dumpView(snapshot)).toEqual([])
    })
  ))

test("a close waits for delayed commits, and for the writes behind them", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* open({ stalled: true, conflicts: 0, broken: undefined }, true, directory)
      for (const n of [1, 2, 3, 4]) yield* Effect.forkChild(engine.write(put(n), noSync), { startImmediately: true })
      yield* engine.close
      const again = yield* open({ stalled: false, conflicts: 0, broken: undefined }, true, directory)
      expect(dumpView(again.latest).slice(3)).toEqual(["default 04 04", "raft 01 04"])
    })
  ))

test("after a start the first memtable is three times as large, and memtables are small while RocksDB delays writes", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const options = { directory, tableBytes: 10_000, syncThread: false }
      yield* Effect.scoped(Effect.flatMap(makeRocksdbEngine(options), (engine) => engine.write(put(1), noSync)))
      const faults: Faults = { stalled: false, conflicts: 0, broken: undefined }
      const engine = openRocksdbEngine(yield* faultyBinding(faults), options)
      const committedAt = []
      for (let n = 1; n <= 65; n++) {
        faults.stalled = n >= 50 && n < 53
        // If this write causes a commit, the commit consumes the conflict and is retried.
        faults.conflicts = 1
        yield* engine.write(new WriteBatch().put("default", bytes(n), new Uint8Array(1_000)), noSync)
        if (faults.conflicts === 0) committedAt.push(n)
      }
      expect(committedAt).toEqual([30, 40, 50, 51, 52, 53, 63])
      yield* engine.close
    })
  ))

test("without a thread for syncs, a delayed write ends in the caller's event-loop tick", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open({ stalled: true, conflicts: 0, broken: undefined }, false)
      const write = yield* Effect.forkChild(engine.write(put(1), noSync), { startImmediately: true })
      expect(write.pollUnsafe()?._tag).toBe("Success")
      expect(dumpView(engine.latest)).toEqual(["default 01 01", "raft 01 01"])
    })
  ))

for (const stalled of [false, true]) {
  test(`a write that fails in the middle changes nothing, and later writes work (stalled ${stalled})`, () =>
    runScoped(
      Effect.gen(function* () {
        const engine = yield* open({ stalled, conflicts: 0, broken: undefined })
        yield* engine.write(put(1), noSync)
        const batch = new WriteBatch()
          .deleteFrom("default", bytes())
          .put("write", bytes(3), { length: 2 ** 50 } as never)
        expect(String(yield* Effect.exit(engine.write(batch, noSync)))).toContain("keys and values are bytes")
        yield* engine.write(put(2), noSync)
        expect(dumpView(engine.latest)).toEqual(["default 01 01", "default 02 02", "raft 01 02"])
      })
    ))

  test(`a commit that conflicts is repeated, with the right stamps; a lasting conflict fails (stalled ${stalled})`, () =>
    runScoped(
      Effect.gen(function* () {
        const faults: Faults = { stalled, conflicts: 0, broken: undefined }
        const engine = yield* open(faults)
        const committed = yield* watchCommits
        yield* engine.write(put(1), noSync)
        yield* committed
        faults.conflicts = 3
        yield* engine.write(
          new WriteBatch()
            .put("default", bytes(5), bytes(5))
            .deleteFrom("default", bytes(0))
            .put("default", bytes(2), bytes(9)),
          noSync
        )
        yield* committed
        expect(faults.conflicts).toBe(0)
        expect(dumpView(engine.latest)).toEqual(["default 02 09", "raft 01 01"])
        faults.conflicts = 100
        yield* engine.write(put(3), noSync)
        expect(yield* failureReason(committed)).toBe("io")
        // The journal has the write, so it is durable although RocksDB refuses it.
        yield* engine.sync
        expect(yield* failureReason(engine.write(new WriteBatch().deleteFrom("default", bytes()), noSync))).toBe("io")
        faults.conflicts = 0
        yield* engine.write(put(4), noSync)
        yield* committed
        expect(dumpView(engine.latest)).toEqual(["default 02 09", "default 03 03", "default 04 04", "raft 01 04"])
      })
    ))
}

test("after a failure of a background thread writes fail with its cause, reads work, and writes resume once the cause is gone", () =>
  runScoped(
    Effect.gen(function* () {
      const faults: Faults = { stalled: false, conflicts: 0, broken: undefined }
      const directory = yield* newPath
      mkdirSync(directory)
      const binding = yield* faultyBinding(faults)
      const opened: Array<InstanceType<typeof binding.RocksDatabase>> = []
      class Watched extends binding.RocksDatabase {
        static override open(...options: Parameters<typeof binding.RocksDatabase.open>) {
          const db = binding.RocksDatabase.open(...options)
          opened.push(db)
          return db
        }
      }
      const engine = yield* Effect.acquireRelease(
        Effect.sync(() => openRocksdbEngine({ ...binding, RocksDatabase: Watched } as typeof binding, { directory })),
        ({ close }) => close
      )
      yield* engine.write(put(1), noSync)
      for (const [message, reason] of [
        ["IO error: No space left on device: While appending to file", "disk-full"],
        ["Corruption: block checksum mismatch", "corrupt"]
      ] as const) {
        opened[0]!.setLastError({ message, severity: 2, severityName: "hard", writesDisabled: true })
        faults.broken = message
        expect(yield* failureReason(engine.write(put(2), noSync))).toBe(reason)
        expect(engine.latest.get("default", bytes(1))).toBeDefined()
        faults.broken = undefined
        yield* engine.write(put(3), noSync)
      }
      expect(dumpView(engine.latest)).toEqual(["default 01 01", "default 03 03", "raft 01 03"])
    })
  ))

test("an engine that cannot write its memtable at its close warns, and does not throw", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory)
      const binding = yield* loadBinding()
      class Full extends binding.RocksDatabase {
        static override open(...options: Parameters<typeof binding.RocksDatabase.open>) {
          const db = binding.RocksDatabase.open(...options)
          const close = db.close.bind(db)
          db.close = () => {
            close()
            throw new Error("IO error: No space left on device")
          }
          return db
        }
      }
      const warnings: Array<string> = []
      const engine = openRocksdbEngine({ ...binding, RocksDatabase: Full } as typeof binding, { directory })
      yield* Effect.provide(engine.close, Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))]))
      expect(warnings).toEqual([expect.stringContaining("closing")])
    })
  ))

test("without a binary for this machine, the error names the engines that work", async () => {
  const error = await Effect.runPromise(
    Effect.flip(loadBinding(() => Promise.reject(new Error("Cannot find module '@harperfast/rocksdb-js-plan9-mips'"))))
  )
  expect(error).toBeInstanceOf(EngineError)
  expect(error.message).toMatch(/no binary for it .*plan9-mips.*; install it, or set engine to "sqlite" or "memory"/)
})
