/** A power loss at the first append to a reused file of the Raft log's journal. */
import { expect, spyOn, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { copyRunningStore, entriesFrom, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { logFormat } from "../../src/log/journalRecords.ts"
import { makeSqliteRaftLog } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const options = { logJournalBytes: 4_000, checkpointWorker: false, syncThread: false }
const journalIn = (directory: string) => join(directory, "raft.journal0")
const headOf = (directory: string) => readFileSync(journalIn(directory)).subarray(0, logFormat.recordsAt)
const lastIndexIn = (directory: string) =>
  Effect.scoped(Effect.map(makeSqliteRaftLog({ directory, ...options }), (log) => log.group(1)?.lastIndex))

/** Appends until the first file gets a new head. Returns a copy of the store at that moment, and the file's old bytes. */
const untilReuse = Effect.gen(function* () {
  const [directory, image] = [yield* newPath, yield* newPath]
  const log = yield* makeSqliteRaftLog({ directory, ...options })
  let last = 0
  const append = Effect.suspend(() => log.append([{ groupId: 1, entries: entriesFrom(++last, last, 1, 300 + last) }]))
  const oldHead = headOf(directory)
  let old = oldHead
  while (headOf(directory).equals(oldHead)) {
    old = readFileSync(journalIn(directory))
    yield* append
  }
  copyRunningStore(directory, image)
  return { append, directory, image, last, old }
})

test("the log opens if the disk has kept the append, but not the file's new head", () =>
  runScoped(
    Effect.gen(function* () {
      const { append, directory, image, last, old } = yield* untilReuse
      yield* append
      const written = readFileSync(journalIn(directory))
      const torn = Buffer.concat([
        old.subarray(0, logFormat.recordsAt),
        written.subarray(logFormat.recordsAt),
        old.subarray(written.length)
      ])
      writeFileSync(journalIn(image), torn)
      expect(yield* lastIndexIn(image)).toBe(last)
    })
  ))

test("a corrupt record of a reused file is refused if raft.db lacks it", () =>
  runScoped(
    Effect.gen(function* () {
      const { append, directory } = yield* untilReuse
      for (let i = 0; i < 4; i++) yield* append
      const image = yield* newPath
      copyRunningStore(directory, image)
      const damaged = readFileSync(journalIn(image))
      // This byte is in the second new record. The mark in raft.db vouches only for the first.
      damaged[logFormat.recordsAt + 600]! ^= 1
      writeFileSync(journalIn(image), damaged)
      expect(yield* failureReason(lastIndexIn(image))).toBe("corrupt")
    })
  ))

test("a corrupt record is refused if just one later record is missing from raft.db", () =>
  runScoped(
    Effect.gen(function* () {
      const { append, directory } = yield* untilReuse
      for (let i = 0; i < 4; i++) yield* append
      const image = yield* newPath
      copyRunningStore(directory, image)
      using reads = spyOn(logFormat, "readRecords")
      yield* lastIndexIn(image)
      const [bytes, head, path] = reads.mock.calls.find((call) => call[2] === journalIn(image))!
      const last = logFormat.readRecords(bytes, head, path, 0).at(-1)!.number
      bytes[logFormat.recordsAt + 600]! ^= 1
      expect(() => logFormat.readRecords(bytes, head, path, last - 1)).toThrow("corrupt")
      expect(logFormat.readRecords(bytes, head, path, last)).toHaveLength(1)
    })
  ))
