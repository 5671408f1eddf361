/** A copy of `data.db` is read back before it replaces the file. */
import { afterEach, beforeEach, expect, mock, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect, Fiber, Logger } from "effect"
import { FileWorker } from "../../src/FileWorker.ts"
import { Backoff } from "../../src/space/Backoff.ts"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import { allKeys, check, dataPath, keyOf, pageBytes, putRows, reclaimAll, withEngine } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const usual = { ...shrinkLimits }
beforeEach(() => void Object.assign(shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 }))
afterEach(() => {
  Object.assign(shrinkLimits, usual)
  mock.restore()
})

const long = Buffer.alloc(10_000, "long value ")
const draftOf = (directory: string) => `${dataPath(directory)}.next`
const inodeOf = (directory: string) => fs.statSync(dataPath(directory)).ino
const write = (engine, batch) => engine.write(batch, { sync: false })
const failedRead = () => Object.assign(new Error("database disk image is malformed"), { code: "SQLITE_CORRUPT" })

/** Runs `body` on a closed store that is due for a copy, and collects its warnings. */
const run = (body) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* withEngine(directory, function* (engine) {
        yield* putRows(engine, "write", 0, 400, "short value")
        yield* write(engine, new WriteBatch().put("default", keyOf(1), long))
        yield* write(engine, new WriteBatch().put("raw", keyOf(1), new Uint8Array(1_200_000)))
        yield* engine.flush
        yield* write(engine, new WriteBatch().delete("raw", keyOf(1)))
      })
      const warnings: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
      yield* Effect.provide(
        Effect.gen(() => body(directory, warnings)),
        logger
      )
    })
  )

/** Calls `hook` instead of each read-back, with a function that starts it. */
const onCheck = (hook: (start: () => void) => void) => {
  const { requestWithoutStart } = FileWorker.prototype
  spyOn(FileWorker.prototype, "requestWithoutStart").mockImplementation(function (work, done) {
    const start = () => requestWithoutStart.call(this, work, done)
    if (work.type === "checkDraft") hook(start)
    else start()
  })
}

const change = (path: string, edit: (file: Buffer) => unknown) => {
  const file = fs.readFileSync(path)
  edit(file)
  fs.writeFileSync(path, file)
}
const zeroPage = (path: string, page: number) =>
  change(path, (file) => file.fill(0, page * pageBytes, (page + 1) * pageBytes))
const flip = (path: string, text: string) => change(path, (file) => (file[file.lastIndexOf(text) + 2] ^= 1))
const breakFreeList = (path: string) => change(path, (file) => file.writeUInt32BE(3, 36))
const withSql = (path: string, sql: string) => new Database(path).exec(sql).close()

function* expectIntact(engine, rows = 400) {
  let found = 0
  engine.latest.scan("write", allKeys, () => void found++)
  expect(found).toBe(rows)
  expect(long.equals(engine.latest.get("default", keyOf(1)))).toBe(true)
  expect(yield* check(engine)).toEqual([])
  yield* engine.checkPages
}

test("a copy that has lost any one page is reported and deleted, and data.db stays healthy", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    let [page, pages] = [0, 1]
    onCheck((start) => {
      pages = fs.statSync(draftOf(directory)).size / pageBytes
      zeroPage(draftOf(directory), page)
      start()
    })
    spyOn(Backoff.prototype, "skipsStep").mockReturnValue(false)
    yield* withEngine(directory, function* (engine) {
      engine.onDamage((error) => expect.unreachable(error.message))
      for (; page < pages; page++) {
        yield* engine.reclaim
        expect([page, inodeOf(directory), fs.existsSync(draftOf(directory))]).toEqual([page, inode, false])
      }
      expect(pages).toBeGreaterThan(15)
      expect(warnings).toHaveLength(pages)
      yield* expectIntact(engine)
    })
  }))

const faults: Array<[string, (draft: string) => void, string]> = [
  ["a changed short value", (draft) => flip(draft, "short value-77-"), "a value in write is corrupt"],
  ["a changed overflow page", (draft) => flip(draft, "long value long"), "a value in default is corrupt"],
  ["a missing row", (draft) => withSql(draft, "DELETE FROM cf_default"), "expected 1 rows, found 0"],
  ["no digests", (draft) => withSql(draft, "DELETE FROM row_digest WHERE position = x''"), "digests are missing"],
  [
    "an earlier position",
    (draft) => withSql(draft, "UPDATE store_info SET value = 'write:' WHERE name = 'copy_from'"),
    "the last rows are missing"
  ],
  ["a wrong free list", breakFreeList, "Freelist"],
  [
    "a wrong free list, and a view at the end of its schema",
    (draft) => {
      withSql(draft, "VACUUM; PRAGMA wal_checkpoint(TRUNCATE)")
      breakFreeList(draft)
    },
    "Freelist"
  ]
]
test.each(faults)("a copy with %s is made again", (_, damage, cause) =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    onCheck((start) => {
      if (warnings.length === 0) damage(draftOf(directory))
      start()
    })
    yield* withEngine(directory, function* (engine) {
      yield* reclaimAll(engine)
      expect(warnings).toEqual([expect.stringContaining(cause)])
      expect(inodeOf(directory)).toBe(inode)
      yield* reclaimAll(engine)
      expect(inodeOf(directory)).not.toBe(inode)
      yield* expectIntact(engine)
    })
  })
)

test("the pauses between bad copies grow", () =>
  run(function* (directory) {
    let step = 0
    const checkedAt: Array<number> = []
    onCheck((start) => {
      checkedAt.push(step)
      zeroPage(draftOf(directory), 1)
      start()
    })
    yield* withEngine(directory, function* (engine) {
      for (; step < 30; step++) yield* engine.reclaim
    })
    expect(checkedAt).toEqual([0, 2, 7, 24])
  }))

test("a pause has a bound", () => {
  const backoff = new Backoff()
  for (let i = 0; i < 600; i++) backoff.onFailure()
  let steps = 0
  while (steps < 5_000 && backoff.skipsStep()) steps++
  expect(steps).toBe(1_024)
})

test("a copy that an earlier process has checked is checked again, also at a close", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    yield* withEngine(directory, (engine) => Effect.scoped(Effect.andThen(engine.snapshot, reclaimAll(engine))))
    flip(draftOf(directory), "short value-77-")
    yield* withEngine(directory, () => Effect.void, { reclaimAtCloseMs: 60_000 })
    expect([inodeOf(directory), warnings.length]).toEqual([inode, 1])
    yield* withEngine(directory, () => Effect.void, { reclaimAtCloseMs: 60_000 })
    expect(inodeOf(directory)).not.toBe(inode)
    yield* withEngine(directory, expectIntact)
  }))

test("flushes and checks of digests continue during the read-back, which they do not make necessary again", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    const starts: Array<() => void> = []
    onCheck((start) => starts.push(start))
    yield* withEngine(directory, function* (engine) {
      const scoped = Effect.gen(function* () {
        yield* engine.snapshot
        const step = yield* Effect.forkChild(engine.reclaim)
        while (starts.length === 0) yield* Effect.yieldNow
        yield* Effect.andThen(putRows(engine, "write", 400, 410, "during"), engine.flush)
        expect(yield* check(engine)).toEqual([])
        starts[0]()
        expect(yield* Fiber.join(step)).toBe("idle")
      })
      yield* Effect.scoped(scoped)
      yield* Effect.andThen(putRows(engine, "write", 410, 420, "after"), engine.flush)
      yield* reclaimAll(engine)
      expect([starts.length, warnings]).toEqual([1, []])
      expect(inodeOf(directory)).not.toBe(inode)
      yield* expectIntact(engine, 420)
    })
  }))

test("a value that is corrupt in data.db does not prevent the copy", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    flip(dataPath(directory), "short value-377-")
    yield* withEngine(directory, function* (engine) {
      yield* reclaimAll(engine)
      expect(warnings).toEqual([])
      expect(inodeOf(directory)).not.toBe(inode)
      expect(() => engine.latest.get("write", keyOf(377))).toThrow("checksum")
    })
  }))

test.each([
  ["pragma", "integrity_check", ".next"],
  ["prepare", "cf_write", ".next"],
  ["prepare", "cf_write", "data.db"]
])("one failed read (%s of %s in %s) does not discard the copy", (method, text, file) =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    yield* withEngine(directory, function* (engine) {
      const original = Database.prototype[method]
      let failures = 0
      spyOn(Database.prototype, method).mockImplementation(function (sql, ...rest) {
        const isDue = this.name.endsWith(file) && this.readonly === (file === ".next") && sql.includes(text)
        if (isDue && failures++ === 0) throw failedRead()
        return original.call(this, sql, ...rest)
      })
      yield* reclaimAll(engine)
      expect([failures > 1, warnings]).toEqual([true, []])
      expect(inodeOf(directory)).not.toBe(inode)
    })
  })
)

test.each([1, 2, 3, 4])("a good copy is kept if call %d for its identity fails", (failing) =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    const { statSync } = fs
    let calls = 0
    spyOn(fs, "statSync").mockImplementation((path, options) => {
      if (path === draftOf(directory) && options?.bigint && ++calls === failing)
        throw Object.assign(new Error("i/o error"), { code: "EIO" })
      return statSync(path, options)
    })
    yield* withEngine(directory, reclaimAll)
    expect([calls >= failing, warnings]).toEqual([true, []])
    expect(inodeOf(directory)).not.toBe(inode)
  })
)
