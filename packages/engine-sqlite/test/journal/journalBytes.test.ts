/** The journals have the bytes of release 646aee5a, which wrote `journals-646aee5a.json` with the calls of `writeJournals`. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, dumpLog, dumpView, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { createFile, dataRole, raftRole } from "../../src/info/storeFile.ts"
import { makeSqliteStore } from "../../src/store/store.ts"
import recorded from "../journals-646aee5a.json" with { type: "json" }
import { temporaryDirectory } from "../temporary.ts"

const names = ["data.journal0", "data.journal1", "raft.journal0", "raft.journal1"]

const emptyFiles = Effect.map(temporaryDirectory, (directory) => {
  for (const role of [dataRole, raftRole]) createFile(join(directory, role.name), role, "0123456789abcdef".repeat(2))
  return directory
})

/** Every kind of operation and change. The log's journal reaches its second file; with `flushes` that of the data does too. */
const writeJournals = Effect.fnUntraced(function* (flushes: boolean) {
  const directory = yield* emptyFiles
  const { engine, raftLog } = yield* makeSqliteStore({ directory, logJournalBytes: 1_300, checkpointWorker: false })
  const write = (batch: WriteBatch) => engine.write(batch, { sync: true })
  yield* write(new WriteBatch().put("default", bytes(1), bytes(2, 3)).put("lock", bytes(4), bytes()))
  yield* write(new WriteBatch())
  if (flushes) yield* engine.flush
  yield* write(new WriteBatch().delete("lock", bytes(4)).deleteRange("write", bytes(1), bytes(2)))
  yield* write(new WriteBatch().deleteFrom("raft", bytes(7)).put("raft", bytes(9), bytes(9)))
  const entry = (index: number, term: number) => ({ index, term, kind: index % 2, data: bytes(index, term, 0xff) })
  yield* raftLog.append([
    { groupId: 1, entries: [entry(1, 1), entry(2, 1), entry(3, 1)], state: bytes(5) },
    { groupId: 2, entries: [entry(1, 1)] }
  ])
  yield* raftLog.compact([{ groupId: 1, mark: { index: 1, term: 1 } }])
  yield* raftLog.append([{ groupId: 1, entries: [entry(3, 2)] }])
  yield* raftLog.destroy([2])
  yield* raftLog.append([{ groupId: 3, entries: [entry(6, 5)], reset: { index: 5, term: 5 } }])
  return {
    // Without the space behind the last record.
    files: Object.fromEntries(
      names.map((name) => [name, readFileSync(join(directory, name), "hex").replace(/(00){64,}$/, "")])
    ),
    content: [...dumpView(engine.latest), ...dumpLog(raftLog)]
  }
})

test("the same calls write the same bytes", () =>
  runScoped(
    Effect.gen(function* () {
      expect(yield* writeJournals(false)).toEqual(recorded.unflushed)
      expect(yield* writeJournals(true)).toEqual(recorded.flushed)
    })
  ))

test("the recorded journals are read whole", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* emptyFiles
      for (const [name, hex] of Object.entries(recorded.unflushed.files))
        writeFileSync(join(directory, name), name.startsWith("raft") ? hex + "00".repeat(64) : hex, "hex")
      const { engine, raftLog } = yield* makeSqliteStore({ directory })
      expect([...dumpView(engine.latest), ...dumpLog(raftLog)]).toEqual(recorded.unflushed.content)
    })
  ))
