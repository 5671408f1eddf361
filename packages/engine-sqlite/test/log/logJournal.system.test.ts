/** The journal of the raft log: its size, copies of its files after a crash, and changed bytes. */
import { heapStats } from "bun:jsc"
import { expect, mock, spyOn, test } from "bun:test"
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, type RaftLogService } from "@reefkv/engine"
import {
  bytes,
  copyRunningStore,
  dumpLog,
  dumpNaiveLog,
  entriesFrom,
  failureReason,
  NaiveLog,
  runScoped
} from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Cause, Effect, Exit, Scope } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { LogSync } from "../../src/journal/LogSync.ts"
import { RaftFile } from "../../src/log/RaftFile.ts"
import { makeSqliteRaftLog } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const kib = 1024
const journals = ["raft.journal0", "raft.journal1"] as const
const sizeOf = (path: string): number => (existsSync(path) ? statSync(path).size : 0)

const dumpOf = (directory: string) =>
  Effect.scoped(Effect.map(makeSqliteRaftLog({ directory, checkpointWorker: false }), dumpLog))

for (const checkpointWorker of [true, false]) {
  test(`the files of the raft log are bounded, and compacted entries do not reach raft.db (worker: ${checkpointWorker})`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* newPath
        const options = { directory, logJournalBytes: 256 * kib, entryCacheBytes: 0, checkpointWorker }
        const log = yield* makeSqliteRaftLog(options)
        let largest = 0
        for (let n = 0; n < 300; n++) {
          yield* log.append([{ groupId: 1, entries: entriesFrom(n * 20 + 1, n * 20 + 20, 1, 2000) }])
          if (n % 10 === 9) yield* log.compact([{ groupId: 1, mark: { index: n * 20, term: 1 } }])
          largest = Math.max(largest, ...journals.map((name) => sizeOf(join(directory, name))))
        }
        // 12 MiB were appended. A file may double, and has space behind its end.
        expect(largest).toBeLessThan(1_100 * kib)
        expect(log.entries(1, 5981, 6001, Number.MAX_SAFE_INTEGER).length).toBe(20)
        const reader = new Database(join(directory, "raft.db"), { readonly: true })
        expect(Number(reader.prepare("SELECT count(*) FROM raft_entry").pluck().get())).toBeLessThan(2_000)
        reader.close()
      })
    ))
}

test("after a crash at any time the log has all appends", async () => {
  const step = fc.record({
    what: fc.constantFrom("append", "append", "append", "append", "compact", "reset", "destroy", "crash", "reopen"),
    group: fc.integer({ min: 1, max: 3 }),
    back: fc.oneof(fc.nat(30), fc.nat(900)),
    count: fc.oneof(fc.nat(30), fc.nat(900)),
    bytes: fc.constantFrom(0, 3, 900),
    withState: fc.boolean()
  })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 40 }), fc.constantFrom(1, 4_000, 60_000), (steps, size) =>
      runScoped(
        Effect.gen(function* () {
          const outer = yield* Scope.Scope
          let directory = yield* newPath
          const openLog = Effect.gen(function* () {
            const scope = yield* Scope.fork(outer)
            const options = { directory, entryCacheBytes: 4_000, logJournalBytes: size, checkpointWorker: false }
            const log = yield* Scope.provide(
              makeSqliteRaftLog({ ...options, blockingSyncs: steps.length % 2 === 0 }),
              scope
            )
            expect(log.mismatches!()).toEqual([])
            return { log, close: Scope.close(scope, Exit.void) }
          })
          const twin = new NaiveLog()
          let open = yield* openLog
          let term = 1
          for (const { back, bytes: length, count, group, what, withState } of steps) {
            term++
            const known = twin.log(group)
            if (what === "crash" || what === "reopen") {
              // Compactions are durable with the next append.
              yield* open.log.append([])
              if (what === "crash") {
                const next = yield* newPath
                copyRunningStore(directory, next)
                yield* open.close
                directory = next
              } else yield* open.close
              open = yield* openLog
              expect(dumpLog(open.log)).toEqual(dumpNaiveLog(twin))
            } else if (what === "destroy") {
              yield* open.log.destroy([group])
              twin.groups.delete(group)
            } else if (what === "compact") {
              if (known === undefined) continue
              const index = Math.max(known.truncated.index, known.lastIndex - back)
              const mark = { index, term: open.log.term(group, index)! }
              yield* open.log.compact([{ groupId: group, mark }])
              twin.compact(group, mark)
            } else {
              const reset = what === "reset" ? { index: count, term } : undefined
              const low = reset?.index ?? known?.truncated.index ?? 0
              const first = Math.max(low, (reset?.index ?? known?.lastIndex ?? 0) - back) + 1
              const append = {
                groupId: group,
                entries: entriesFrom(first, first + count - 1, term, length),
                state: withState ? bytes(term) : undefined,
                reset
              }
              yield* open.log.append([append])
              twin.append([append])
            }
          }
          expect(dumpLog(open.log)).toEqual(dumpNaiveLog(twin))
          yield* open.close
          open = yield* openLog
          expect(dumpLog(open.log)).toEqual(dumpNaiveLog(twin))
        })
      )
    ),
    { numRuns: ciOrHunt(15, 60) }
  )
}, 120_000)

/** A log with appends in both files of its journal, as a crash leaves it. */
const crashedLog = Effect.gen(function* () {
  const directory = yield* newPath
  const log = yield* makeSqliteRaftLog({ directory, logJournalBytes: 3_000, checkpointWorker: false })
  const copy = yield* newPath
  for (let n = 0; n < 31; n++) {
    yield* log.append([
      { groupId: 1 + (n % 2), entries: entriesFrom((n >> 1) + 1, (n >> 1) + 1, 1, 200), state: bytes(n) }
    ])
  }
  copyRunningStore(directory, copy)
  return copy
})

/** For a longer search: `REEFKV_FLIPS=5000 bun test …`. */
const flips = Number(process.env["REEFKV_FLIPS"] ?? 150)

test(
  `any byte of the journal may change: the log has all appends but the last one, or does not open (${flips} flips)`,
  () =>
    runScoped(
      Effect.gen(function* () {
        const crashed = yield* crashedLog
        const copy = yield* newPath
        const whole = yield* Effect.suspend(() => {
          cpSync(crashed, copy, { recursive: true })
          return dumpOf(copy)
        })
        const sizes = journals.map((name) => readFileSync(join(crashed, name)).findLastIndex((byte) => byte !== 0) + 1)
        expect(Math.min(...sizes)).toBeGreaterThan(2_000)
        let refused = 0
        let lost = 0
        for (let i = 0; i < flips; i++) {
          rmSync(copy, { recursive: true })
          cpSync(crashed, copy, { recursive: true })
          const which = i % 2
          const file = join(copy, journals[which]!)
          const content = readFileSync(file)
          const at = Math.floor((i * 7_919 * 31) % sizes[which]!)
          content[at]! ^= 1 + (i % 255)
          writeFileSync(file, content)
          const exit = yield* Effect.exit(dumpOf(copy))
          if (Exit.isFailure(exit)) {
            expect(Cause.squash(exit.cause)).toBeInstanceOf(EngineError)
            refused++
          } else if (exit.value.join() !== whole.join()) {
            // The last record looks like one that a crash has cut off: no later one says that it was durable.
            expect([at, exit.value]).toEqual([at, withoutLastAppend(whole)])
            lost++
          }
        }
        expect(refused).toBeGreaterThan(flips / 10)
        expect(lost).toBeLessThan(flips / 10)
      })
    ),
  flips * 200
)

const withoutLastAppend = (dump: ReadonlyArray<string>): Array<string> => {
  const log = new NaiveLog()
  for (let n = 0; n < 30; n++) {
    log.append([{ groupId: 1 + (n % 2), entries: entriesFrom((n >> 1) + 1, (n >> 1) + 1, 1, 200), state: bytes(n) }])
  }
  expect(dump.length).toBe(dumpNaiveLog(log).length + 1)
  return dumpNaiveLog(log)
}

test("a corrupt record is not taken for the end of the journal if the next one says that it was durable", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const log = yield* makeSqliteRaftLog({ directory, checkpointWorker: false })
      for (const [i, text] of ["first", "second", "third"].entries()) {
        yield* log.append([{ groupId: 1, entries: [{ index: i + 1, term: 1, kind: 0, data: Buffer.from(text) }] }])
      }
      const copy = yield* newPath
      copyRunningStore(directory, copy)
      const file = join(copy, journals[0])
      const content = readFileSync(file)
      content[content.indexOf("second")]! ^= 1
      writeFileSync(file, content)
      expect(yield* failureReason(dumpOf(copy))).toBe("corrupt")
    })
  ))

test("the journal of another store is refused", () =>
  runScoped(
    Effect.gen(function* () {
      const [first, second] = [yield* crashedLog, yield* crashedLog]
      for (const name of journals) cpSync(join(first, name), join(second, name))
      const exit = yield* Effect.exit(dumpOf(second))
      expect(Exit.isFailure(exit) && Cause.squash(exit.cause)).toMatchObject({ reason: "other-store" })
    })
  ))

test("appends wait while the records of the other file are not durable yet, and both files are full", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const log: RaftLogService = yield* makeSqliteRaftLog({ directory, logJournalBytes: 4_000 })
      const entry = (index: number) => ({ groupId: 1, entries: entriesFrom(index, index, 1, 3_000) })
      // All of them are called at once, so the worker has no time between them.
      const appends = Array.from({ length: 40 }, (_, i) => log.append([entry(i + 1)]))
      yield* Effect.all(appends, { concurrency: "unbounded" })
      expect(log.group(1)?.lastIndex).toBe(40)
      expect(Math.max(...journals.map((name) => sizeOf(join(directory, name))))).toBeLessThan(200 * kib)
    })
  ))

test("while the second file cannot be created, the log accepts appends up to its limit, and later recovers", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const options = { directory, logJournalBytes: 8_000, checkpointWorker: false }
      let last = 0
      yield* Effect.scoped(
        Effect.gen(function* () {
          const log = yield* makeSqliteRaftLog(options)
          const append = (index: number) => log.append([{ groupId: 1, entries: entriesFrom(index, index, 1, 1_000) }])
          const obstacle = join(directory, journals[1])
          mkdirSync(obstacle)
          while (Exit.isSuccess(yield* Effect.exit(append(last + 1)))) last++
          expect(last).toBeGreaterThan(10)
          expect(last).toBeLessThan(30)
          expect(yield* failureReason(append(last + 1))).toBe("io")
          rmSync(obstacle, { recursive: true })
          for (const end = last + 30; last < end;) yield* append(++last)
          expect(log.entries(1, 1, last + 1, Number.MAX_SAFE_INTEGER).length).toBe(last)
        })
      )
      const log = yield* makeSqliteRaftLog(options)
      expect(log.group(1)?.lastIndex).toBe(last)
    })
  ))

test("entries that are compacted before a whole file of others follows never reach raft.db", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const log = yield* makeSqliteRaftLog({ directory, logJournalBytes: 64 * kib, checkpointWorker: false })
      const reader = new Database(join(directory, "raft.db"), { readonly: true })
      const rows = reader.prepare("SELECT count(*) FROM raft_entry").pluck()
      for (let index = 1; index <= 400; index++) {
        yield* log.append([{ groupId: 1, entries: entriesFrom(index, index, 1, kib) }])
        if (index > 40) yield* log.compact([{ groupId: 1, mark: { index: index - 40, term: 1 } }])
        expect(rows.get()).toBe(0)
      }
      reader.close()
      // raft.db has the group, but its last entries are only in the journal.
      const copy = yield* newPath
      copyRunningStore(directory, copy)
      for (const name of journals) rmSync(join(copy, name))
      expect(yield* failureReason(dumpOf(copy))).toBe("corrupt")
    })
  ))

test("a log that is compacted before its cache is full keeps nothing of old appends in memory", () =>
  runScoped(
    Effect.gen(function* () {
      const options = { directory: yield* newPath, logJournalBytes: 64 * kib, checkpointWorker: false }
      const log = yield* makeSqliteRaftLog(options)
      const groupIds = Array.from({ length: 500 }, (_, i) => i + 1)
      const objectsAfter = Effect.fnUntraced(function* (from: number, to: number) {
        for (let index = from; index <= to; index++) {
          yield* log.append(groupIds.map((groupId) => ({ groupId, entries: entriesFrom(index, index, 1, 1) })))
          yield* log.compact(groupIds.map((groupId) => ({ groupId, mark: { index, term: 1 } })))
        }
        Bun.gc(true)
        return heapStats().objectCount
      })
      const before = yield* objectsAfter(1, 20)
      // After 100,000 more appends.
      expect((yield* objectsAfter(21, 220)) - before).toBeLessThan(30_000)
    })
  ))

test("raft.db never depends on a record of the journal that a power loss could lose", () =>
  runScoped(
    Effect.gen(function* () {
      yield* Effect.addFinalizer(() => Effect.sync(() => mock.restore()))
      const { syncNow } = LogSync.prototype
      const { write } = RaftFile.prototype
      let durable = 0
      const unsyncedAtMoves: Array<number> = []
      spyOn(LogSync.prototype, "syncNow").mockImplementation(function (this: LogSync) {
        durable = Math.max(durable, this.written)
        return syncNow.call(this)
      })
      spyOn(RaftFile.prototype, "write").mockImplementation(function (this: RaftFile, records, groups, end) {
        if (end !== undefined) unsyncedAtMoves.push(end.last - durable)
        write.call(this, records, groups, end)
      })
      const options = { logJournalBytes: 8_000, checkpointWorker: false, syncThread: false }
      const log = yield* makeSqliteRaftLog({ directory: yield* newPath, ...options })
      for (let index = 1; index <= 40; index++)
        yield* log.append([{ groupId: 1, entries: entriesFrom(index, index, 1, kib) }])
      expect(new Set(unsyncedAtMoves)).toEqual(new Set([0]))
    })
  ))
