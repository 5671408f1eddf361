/** What a salvage reads of the journals and the Raft log, and where it reports a gap. */
import { expect, test } from "bun:test"
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { readOps } from "../../src/journal/opsCodec.ts"
import { sqliteRemains } from "../../src/salvage/data.ts"
import { logRemains, wasLeftOpen } from "../../src/salvage/log.ts"
import { makeSqliteStore } from "../../src/store/store.ts"
import { closable, newPath } from "../temporary.ts"

const textOf = (n: number) => `write number ${n}`

/** Writes 1 and 2 are in the SQLite files, and 3 to 5 only in the journals of `killed`. Entry 1 is compacted. */
const samples = Effect.gen(function* () {
  const [closed, killed] = [yield* newPath, yield* newPath]
  for (const numbers of [
    [1, 2],
    [3, 4, 5]
  ]) {
    const { close, engine, raftLog } = yield* closable(makeSqliteStore({ directory: closed, checkpointWorker: false }))
    for (const n of numbers) {
      const data = Buffer.from(textOf(n))
      if (n === 4) yield* raftLog.compact([{ groupId: 7, mark: { index: 1, term: 1 } }])
      yield* raftLog.append([{ groupId: 7, entries: [{ index: n, term: 1, kind: 0, data }] }])
      yield* engine.write(new WriteBatch().put("default", bytes(n), data), { sync: true })
    }
    if (numbers.includes(5)) cpSync(closed, killed, { recursive: true })
    yield* close
  }
  return { closed, killed }
})

const damage = (directory: string, names: ReadonlyArray<string>, n: number) => {
  const path = names.map((name) => join(directory, name)).find((path) => readFileSync(path).includes(textOf(n)))!
  const content = readFileSync(path)
  content[content.indexOf(textOf(n))]! ^= 1
  writeFileSync(path, content)
}
const logJournals = ["raft.journal0", "raft.journal1"]

const logOf = (directory: string) =>
  Array.from(logRemains(directory), (found) => {
    if (found.type === "entry") return found.entry.index
    return found.type === "gap" ? "gap" : `${found.type} ${found.index}`
  }).join(", ")

test.each([
  ["nothing", () => {}, "truncated 0, 1, 2, reached 2, 3, truncated 1, 4, 5"],
  ["an entry of the file", (at) => damage(at, ["raft.db"], 1), "truncated 0, gap, 2, reached 2, 3, truncated 1, 4, 5"],
  ["the first record", (at) => damage(at, logJournals, 3), "truncated 0, 1, 2, reached 2, gap, truncated 1, 4, 5"],
  ["the last record", (at) => damage(at, logJournals, 5), "truncated 0, 1, 2, reached 2, 3, truncated 1, 4, gap"],
  [
    "both journals",
    (at) => logJournals.map((name) => rmSync(join(at, name), { force: true })),
    "truncated 0, 1, 2, reached 2, gap"
  ]
])("the readable Raft log after the loss of %s", (_, spoil, expected) =>
  runScoped(
    Effect.map(samples, ({ killed }) => {
      spoil(killed)
      expect(logOf(killed)).toBe(expected)
    })
  )
)

test("the batches behind a damaged one are read, and kept apart from those that continue the file", () =>
  runScoped(
    Effect.map(samples, ({ closed, killed }) => {
      const batchesOf = (directory: string) => {
        const { batches, close } = sqliteRemains(directory)
        close()
        return [batches.next, batches.afterGap].map((some) => some.flatMap(readOps).map(({ key }) => key[0]))
      }
      expect(batchesOf(closed)).toEqual([[], []])
      expect(batchesOf(killed)).toEqual([[3, 4, 5], []])
      damage(killed, ["data.journal0", "data.journal1"], 4)
      expect(batchesOf(killed)).toEqual([[3], [5]])
    })
  ))

test("the SQLite files show whether a store was closed", () =>
  runScoped(
    Effect.map(samples, ({ closed, killed }) => expect([closed, killed].map(wasLeftOpen)).toEqual([false, true]))
  ))
