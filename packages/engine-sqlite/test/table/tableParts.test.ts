/** A large table reaches the file in several commits. The file alone then has half a batch, which no reader may see. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { truncateSync } from "node:fs"
import { join } from "node:path"
import { type ReadView, WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, failureReason, overrideLimits, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { LogSync } from "../../src/journal/LogSync.ts"
import { sqliteRemains } from "../../src/salvage/data.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { clearLimits, MemTableWriter } from "../../src/worker/MemTableWriter.ts"
import { rowsInFile } from "../digestFiles.ts"
import { newPath, temporaryDirectory } from "../temporary.ts"

afterEach(() => mock.restore())

const keys = 40
/** Replaces all rows by 4 MB of new ones. */
const generation = (number: number): WriteBatch => {
  const batch = new WriteBatch().deleteFrom("default", bytes())
  for (let i = 0; i < keys; i++) batch.put("default", bytes(i), new Uint8Array(100_000).fill(number))
  return batch
}
const generationsIn = (view: ReadView): Array<number | undefined> => {
  const found: Array<number | undefined> = []
  view.scan("default", { start: bytes(), end: bytes(), limit: 1_000 }, (_, value) => void found.push(value[0]))
  return found
}
const allOf = (number: number): Array<number> => Array(keys).fill(number)

const open = (directory: string) => makeSqliteEngine({ directory, checkpointWorker: false, syncThread: false })

/** Generation 1 is in the file and in `snapshot`; generation 2 is in memory, and not synced. */
const stage = Effect.gen(function* () {
  const directory = yield* newPath
  const engine = yield* open(directory)
  yield* engine.write(generation(1), { sync: false })
  yield* engine.flush
  const snapshot = yield* engine.snapshot
  yield* engine.write(generation(2), { sync: false })
  return { directory, engine, snapshot }
})

const { commitPart } = MemTableWriter.prototype
const afterFirstPart = (call: () => void) =>
  spyOn(MemTableWriter.prototype, "commitPart").mockImplementationOnce(function (this: MemTableWriter, lastBatch) {
    commitPart.call(this, lastBatch)
    call()
  })

test("after a crash between two parts the journal has the rest, and without it the store does not open", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory, engine } = yield* stage
      const [whole, cut] = [yield* newPath, yield* newPath]
      const syncs = spyOn(LogSync.prototype, "syncNow")
      let syncsBefore = 0
      afterFirstPart(() => {
        syncsBefore = syncs.mock.calls.length
        for (const copy of [whole, cut]) copyRunningStore(directory, copy)
      })
      yield* engine.flush
      expect(syncsBefore).toBe(1)

      const file = new Database(join(whole, "data.db"))
      expect(rowsInFile(file)).toBeWithin(1, keys)
      file.close()
      expect(generationsIn((yield* open(whole)).latest)).toEqual(allOf(2))

      truncateSync(join(cut, "data.journal1"), 1_000)
      expect(yield* failureReason(Effect.scoped(open(cut)))).toBe("corrupt")
    })
  ))

test("a salvage doubts a partial flush whose journal is lost, and finds no applied index of that flush", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, image] = [yield* newPath, yield* newPath]
      const engine = yield* open(directory)
      const batch = new WriteBatch().put("raft", bytes(1), bytes(1))
      for (let i = 0; i < keys; i++) batch.put("raw", bytes(i), new Uint8Array(100_000))
      yield* engine.write(batch, { sync: false })
      afterFirstPart(() => copyRunningStore(directory, image))
      yield* engine.flush
      const found = () => {
        const { close, doubt, read } = sqliteRemains(image)
        using _ = { [Symbol.dispose]: close }
        return { doubt, records: [...read("raft")] }
      }
      expect(found()).toEqual({ doubt: undefined, records: [] })
      for (const side of [0, 1]) truncateSync(join(image, `data.journal${side}`))
      expect(found()).toEqual({ doubt: expect.stringContaining("a part of a flush"), records: [] })
    })
  ))

test("after a failure between two parts all readers have whole states, and the memtable is written again", () =>
  runScoped(
    Effect.gen(function* () {
      const { engine, snapshot } = yield* stage
      afterFirstPart(() => {
        throw Object.assign(new Error("no space"), { code: "SQLITE_FULL" })
      })
      expect(yield* failureReason(engine.flush)).toBe("disk-full")
      const views = [snapshot, yield* engine.snapshot, engine.latest]
      expect(views.map(generationsIn)).toEqual([1, 2, 2].map(allOf))
      yield* engine.flush
      expect(views.map(generationsIn)).toEqual([1, 2, 2].map(allOf))
    })
  ))

test.each([
  ["a part of its rows", {}],
  ["a part of its range deletion", { blocks: 8 }]
])("a flush that failed after its last commit loses no row if its retry is killed after %s", async (_, limits) => {
  using _limits = overrideLimits([[clearLimits, limits]])
  await runScoped(
    Effect.gen(function* () {
      const { directory, engine } = yield* stage
      const { commit, write } = MemTableWriter.prototype
      spyOn(MemTableWriter.prototype, "commit").mockImplementationOnce(function (this: MemTableWriter, lastBatch) {
        commit.call(this, lastBatch)
        throw Object.assign(new Error("no space for the sync"), { code: "SQLITE_FULL" })
      })
      expect(yield* failureReason(engine.flush)).toBe("disk-full")

      const root = yield* temporaryDirectory
      const images: Array<string> = []
      spyOn(MemTableWriter.prototype, "write").mockImplementation(function (this: MemTableWriter, ...args) {
        images.push(join(root, `${images.length}`))
        copyRunningStore(directory, images.at(-1)!)
        write.apply(this, args)
      })
      yield* engine.flush
      mock.restore()
      expect(images.length).toBeGreaterThan(2)
      for (const image of [images[1]!, images[2]!, images.at(-1)!])
        expect(generationsIn((yield* open(image)).latest)).toEqual(allOf(2))
    })
  )
})
