/** The journal in front of RocksDB: what a sync costs, and what an open finds after a crash. */
import { expect, test } from "bun:test"
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync
} from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, dumpView, failureReason, runScoped } from "@reefkv/engine/testing"
import { readJournal } from "@reefkv/engine-sqlite"
import { Effect, Logger } from "effect"
import { watchSyncs } from "../../base/src/disk/testing.ts"
import { openRocksdbEngine } from "../src/RocksdbEngine.ts"
import { RocksdbJournal } from "../src/RocksdbJournal.ts"
import { engineFactory, makeRocksdbEngine, makeRocksdbStore } from "../src/store.ts"
import { faultyBinding } from "./faultyBinding.ts"
import { newPath } from "./temporary.ts"

const put = (n, length = 1) =>
  new WriteBatch().put("default", bytes(n), new Uint8Array(length).fill(n)).put("raft", bytes(1), bytes(n))
const tableFiles = (directory) => readdirSync(join(directory, "data")).filter((name) => name.endsWith(".sst"))
const journals = (directory) => readdirSync(directory).filter((name) => name.includes("journal"))
const formatOf = (directory) => readFileSync(join(directory, "format"), "utf8").trim()
const crashed = (directory) => Effect.tap(newPath, (copy) => Effect.sync(() => copyRunningStore(directory, copy)))
const lastOf = (engine) => engine.latest.get("raft", bytes(1))?.[0] ?? 0

test("a sync writes no file of RocksDB, and an open and a peek find the batches in the journal", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const { engine } = yield* makeRocksdbStore({ directory })
      for (const n of [1, 2, 3]) yield* engine.write(put(n), { sync: true })
      expect(tableFiles(directory)).toEqual([])
      const copy = yield* crashed(directory)
      const peeked = Effect.map(engineFactory.peek(copy), (peek) => [peek.get("raft", bytes(1))[0], peek.isEmpty()])
      expect(yield* Effect.scoped(peeked)).toEqual([3, false])
      expect(dumpView((yield* makeRocksdbStore({ directory: copy })).engine.latest)).toEqual(dumpView(engine.latest))
    })
  ))

test("a range delete in the journal hides the rows that RocksDB has, and not the later ones", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), (one) => one.write(put(1), { sync: true })))
      const engine = yield* makeRocksdbEngine({ directory })
      yield* engine.write(new WriteBatch().deleteFrom("default", bytes()), { sync: false })
      yield* engine.write(put(2), { sync: true })
      const copy = yield* crashed(directory)
      const dump = Effect.scoped(Effect.map(makeRocksdbEngine({ directory: copy }), (one) => dumpView(one.latest)))
      const expected = ["default 02 02", "raft 01 02"]
      expect([yield* dump, yield* dump]).toEqual([expected, expected])
    })
  ))

test("the journal stays small through many crashes, and each crash keeps all batches", () =>
  runScoped(
    Effect.gen(function* () {
      let directory = yield* newPath
      for (let life = 0, n = 0; life < 8; life++) {
        const engine = yield* makeRocksdbEngine({ directory, writeBufferBytes: 64 * 1024, syncThread: false })
        expect([lastOf(engine), dumpView(engine.latest).length]).toEqual([n, n === 0 ? 0 : n + 1])
        for (let i = 0; i < 7 + 5 * life; i++) yield* engine.write(put(++n, 3_000), { sync: false })
        const sizes = journals(directory).map((name) => statSync(join(directory, name)).size)
        expect(sizes[0] + sizes[1]).toBeLessThan(48 * 1024)
        directory = yield* crashed(directory)
      }
    })
  ))

test("while RocksDB refuses its commits both files keep their batches, also through a close", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(makeRocksdbEngine({ directory }))
      const options = { directory, writeBufferBytes: 64 * 1024, tableBytes: 1e6, syncThread: false }
      const faults = { stalled: false, conflicts: 1e9, broken: undefined }
      const engine = openRocksdbEngine(yield* faultyBinding(faults), options)
      yield* engine.write(put(1, 50_000), { sync: true })
      expect(yield* failureReason(engine.write(put(2), { sync: true }))).toBe("io")
      const warnings = []
      yield* Effect.provide(engine.close, Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))]))
      expect([warnings.length, formatOf(directory)]).toEqual([1, "4"])
      expect(lastOf(yield* makeRocksdbEngine({ directory }))).toBe(1)
    })
  ))

test("a crash during a flush leaves batches in both files, which are replayed in their order", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeRocksdbEngine({ directory, writeBufferBytes: 64 * 1024, tableBytes: 1e6 })
      // Flushing these rows takes several turns of the event loop, and the copy is made in the first.
      const large = put(1)
      for (let i = 0; i < 2_000; i++) large.put("write", bytes(i >> 8, i & 255), bytes(1))
      yield* engine.write(large, { sync: false })
      yield* engine.write(put(2), { sync: false })
      const copy = yield* crashed(directory)
      expect([tableFiles(copy), statSync(join(copy, "data.journal1")).size > 44]).toEqual([[], true])
      const again = yield* makeRocksdbEngine({ directory: copy })
      expect(dumpView(again.latest)).toEqual(dumpView(engine.latest))
      yield* again.write(put(3), { sync: true })
      expect(dumpView((yield* makeRocksdbEngine({ directory: yield* crashed(copy) })).latest)).toHaveLength(2_004)
    })
  ))

test("a batch that a power loss has cut is dropped as a whole, and the next batch takes its place", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeRocksdbEngine({ directory })
      for (const n of [1, 2]) yield* engine.write(put(n), { sync: false })
      const copy = yield* crashed(directory)
      const file = join(copy, "data.journal0")
      truncateSync(file, statSync(file).size - 1)
      yield* (yield* makeRocksdbEngine({ directory: copy })).write(put(3), { sync: true })
      const last = yield* makeRocksdbEngine({ directory: yield* crashed(copy) })
      expect(dumpView(last.latest)).toEqual(["default 01 01", "default 03 03", "raft 01 03"])
    })
  ))

test("only a directory with a journal has an even format version, which releases without this journal refuse", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const whileOpen = Effect.scoped(Effect.map(makeRocksdbStore({ directory }), () => formatOf(directory)))
      expect([yield* whileOpen, yield* whileOpen]).toEqual(["4", "4"])
      expect([formatOf(directory), journals(directory)]).toEqual(["3", []])
      // A tool that opens the directory of an earlier release leaves it to that release.
      writeFileSync(join(directory, "format"), "1\n")
      expect([yield* whileOpen, formatOf(directory)]).toEqual(["2", "1"])
    })
  ))

test("a missing journal and the journal of another store are refused", () =>
  runScoped(
    Effect.gen(function* () {
      const [own, other] = [yield* newPath, yield* newPath]
      for (const directory of [own, other])
        yield* (yield* makeRocksdbStore({ directory })).engine.write(put(1), { sync: true })
      const directory = yield* crashed(own)
      const reasons = Effect.all([
        failureReason(Effect.scoped(engineFactory.peek(directory))),
        failureReason(Effect.scoped(makeRocksdbStore({ directory })))
      ])
      rmSync(join(directory, "data.journal0"))
      expect(yield* reasons).toEqual(["corrupt", "corrupt"])
      copyFileSync(join(other, "data.journal0"), join(directory, "data.journal0"))
      expect(yield* reasons).toEqual(["other-store", "other-store"])
    })
  ))

test.each([true, false])(
  "a write with sync waits for the journal's sync and fails with it (syncThread: %p)",
  (syncThread) =>
    runScoped(
      Effect.gen(function* () {
        using syncs = watchSyncs()
        const engine = yield* makeRocksdbEngine({ directory: yield* newPath, syncThread })
        const isJournal = ({ path }) => path.endsWith("data.journal0")
        const syncsOf = Effect.fnUntraced(function* (n, sync) {
          const before = syncs.all.length
          yield* engine.write(put(n), { sync })
          return syncs.all.slice(before).filter(isJournal).length
        })
        yield* engine.write(put(1), { sync: true })
        expect([yield* syncsOf(2, false), yield* syncsOf(3, true)]).toEqual([0, 1])
        syncs.failOnce(isJournal)
        expect(yield* failureReason(engine.write(put(4), { sync: true }))).toBe("io")
      })
    )
)

test("both files keep their batches through several failed flushes", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory, { recursive: true })
      const recovered = { files: [], lastBatch: 0, storeId: "0".repeat(32) }
      const journal = new RocksdbJournal({ directory, recovered, flush: Effect.fail("full"), fullBytes: () => 1 })
      for (const n of [1, 2, 3]) {
        journal.append([{ type: "put", cf: "default", key: bytes(n), value: bytes(n) }])
        expect(yield* Effect.flip(journal.trim)).toBe("full")
      }
      yield* journal.close
      const files = readJournal(join(directory, "data"), recovered.storeId, 0)
      expect(files.flatMap(({ batches }) => batches)).toHaveLength(3)
    })
  ))

test("a close that cannot reset the format version keeps the journal, so the store opens again", () =>
  runScoped(
    Effect.gen(function* () {
      using syncs = watchSyncs()
      const directory = yield* newPath
      yield* Effect.gen(function* () {
        yield* (yield* makeRocksdbStore({ directory })).engine.write(put(1), { sync: true })
        syncs.failOnce(({ path }) => path.endsWith("format.next.creating"))
      }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
      expect(formatOf(directory)).toBe("4")
      expect(lastOf((yield* makeRocksdbStore({ directory })).engine)).toBe(1)
    })
  ))
