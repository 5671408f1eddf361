/** A copy of `data.db` is read back before it replaces the file. */
import { afterEach, beforeEach, expect, mock, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Clock, Effect, Fiber, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"
import { readAttemptsMax } from "../../src/file/corruption.ts"
import { Backoff } from "../../src/space/Backoff.ts"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import { DraftSteps } from "../../src/space/DraftSteps.ts"
import { SqliteEngine } from "../../src/store/store.ts"
import { checkLimits } from "../../src/worker/checkDraft.ts"
import { Draft } from "../../src/worker/Draft.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import { allKeys, check, dataPath, keyOf, pageBytes, putRows, reclaimAll, withEngine } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const usual = { ...shrinkLimits }
const usualCheck = { ...checkLimits }
const threaded = Object.getOwnPropertyDescriptor(FileWorker.prototype, "threaded")
/** The requests still run on this thread. */
const claimThread = () => Object.defineProperty(FileWorker.prototype, "threaded", { get: () => true })
beforeEach(() => void Object.assign(shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 }))
afterEach(() => {
  Object.assign(shrinkLimits, usual)
  Object.assign(checkLimits, usualCheck)
  Object.defineProperty(FileWorker.prototype, "threaded", threaded)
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
      expect(pages).toBeGreaterThan(10)
      expect(warnings).toHaveLength(pages)
      yield* expectIntact(engine)
    })
  }))

const faults: Array<[string, (draft: string) => void, string]> = [
  ["a changed short value", (draft) => flip(draft, "short value-77-"), "the rows of write are damaged"],
  ["a changed overflow page", (draft) => flip(draft, "long value long"), "the rows of default are damaged"],
  ["a missing value", (draft) => withSql(draft, "DELETE FROM blocks WHERE length(data) = 10000"), "a value is missing"],
  ["no roots", (draft) => withSql(draft, "DELETE FROM store_info WHERE name = 'roots'"), "the roots of the blocks"],
  [
    "an earlier position",
    (draft) => withSql(draft, "UPDATE store_info SET value = 'write:' WHERE name = 'copy_from'"),
    "the last rows are missing"
  ],
  ["a wrong free list", breakFreeList, "Freelist"]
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

test("flushes and checks of blocks continue during the read-back, which they do not make necessary again", () =>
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

test("no step of a copy begins during its read-back, even if that is interrupted", () =>
  run(function* (directory, warnings) {
    const starts: Array<() => void> = []
    onCheck((start) => starts.push(start))
    const copy = spyOn(DraftSteps.prototype, "copy")
    yield* withEngine(directory, function* (engine) {
      const first = yield* Effect.forkChild(engine.reclaim)
      while (starts.length === 0) yield* Effect.yieldNow
      const others = yield* Effect.forEach([Fiber.interrupt(first), engine.reclaim, engine.close], (work) =>
        Effect.forkChild(work, { startImmediately: true })
      )
      yield* Effect.yieldNow
      const copies = copy.mock.calls.length
      const [steps] = copy.mock.contexts
      const refusals = yield* Effect.forEach([steps.copy([]), steps.check(), steps.drop], (step) =>
        Effect.catchDefect(step, ({ message }) => Effect.succeed(message))
      )
      starts[0]()
      yield* Fiber.joinAll(others)
      expect([copies, warnings]).toEqual([1, []])
      expect(refusals).toEqual(
        ["copy", "check", "drop"].map((name) => `the draft's step "${name}" began during "check"`)
      )
    })
    yield* withEngine(directory, expectIntact)
  }))

test("a value that is corrupt in data.db does not prevent the copy", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    flip(dataPath(directory), "long value long")
    yield* withEngine(directory, function* (engine) {
      yield* reclaimAll(engine)
      expect(warnings).toEqual([])
      expect(inodeOf(directory)).not.toBe(inode)
      expect(() => engine.latest.get("default", keyOf(1))).toThrow("checksum")
    })
  }))

test.each([
  ["pragma", "integrity_check", ".next"],
  ["prepare", 'select "data"', ".next"],
  ["prepare", 'select "data"', "data.db"]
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

const infoIn = (path: string, name: string) => {
  const db = new Database(path)
  const value = db.prepare("SELECT value FROM store_info WHERE name = ?").pluck().get(name)
  db.close()
  return value
}
const positionOf = (directory: string) => infoIn(draftOf(directory), "copy_from")

/** A program whose close has time for one step, which checks one leaf. */
const runBriefly = (directory: string) => {
  checkLimits.stepBytes = 1
  let nowMs = 0
  const clock = spyOn(performance, "now").mockImplementation(() => nowMs)
  const { copyNext } = Draft.prototype
  const step = spyOn(Draft.prototype, "copyNext").mockImplementation(function (...parameters) {
    nowMs += 250
    return copyNext.apply(this, parameters)
  })
  return Effect.ensuring(
    withEngine(directory, () => Effect.void, { reclaimAtCloseMs: 250 }),
    Effect.sync(() => {
      clock.mockRestore()
      step.mockRestore()
    })
  )
}

test("each close continues the read-back for its time only, until the copy replaces the file", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    const positions: Array<unknown> = []
    while (positions.at(-1) !== "end:pages") {
      yield* runBriefly(directory)
      expect([positions.includes(positionOf(directory)), inodeOf(directory)]).toEqual([false, inode])
      positions.push(positionOf(directory))
    }
    expect(positions.length).toBeGreaterThan(2)
    yield* runBriefly(directory)
    expect(inodeOf(directory)).not.toBe(inode)
    expect(warnings).toEqual([])
    yield* withEngine(directory, expectIntact)
  }))

test.each([
  ["a value is corrupt", 1, (draft) => flip(draft, "short value-377-"), "the rows of write are damaged"],
  ["the free list is wrong", 3, breakFreeList, "Freelist"],
  [
    "its position is corrupt",
    1,
    (draft) => withSql(draft, "UPDATE store_info SET value = 'end:lick:' WHERE name = 'copy_from'"),
    "store_info is corrupt"
  ]
])("a continued read-back finds that %s", (_, closes, damage, cause) =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    for (let i = 0; i < closes; i++) yield* runBriefly(directory)
    damage(draftOf(directory))
    for (let i = 0; i < 9 && fs.existsSync(draftOf(directory)); i++) yield* runBriefly(directory)
    expect([inodeOf(directory), warnings]).toEqual([inode, [expect.stringContaining(cause)]])
  })
)

test("steps within a family leave out no row, while flushes come between them", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    checkLimits.stepBytes = 1
    yield* withEngine(directory, function* (engine) {
      yield* Effect.andThen(putRows(engine, "write", 400, 1_500, "later"), engine.flush)
      const positions: Array<unknown> = []
      onCheck((start) => {
        positions.push(positionOf(directory))
        start()
      })
      for (let step = 0; step < 20 && inodeOf(directory) === inode; step++) {
        yield* engine.reclaim
        yield* Effect.andThen(putRows(engine, "write", step, step + 1, "between"), engine.flush)
      }
      expect(positions).toContainEqual(expect.stringMatching(/^end:write:[0-9a-f]+$/))
      expect([new Set(positions).size, warnings]).toEqual([positions.length, []])
      expect(inodeOf(directory)).not.toBe(inode)
      yield* expectIntact(engine, 1_500)
    })
  }))

test("a copy that was checked in steps and had to wait is checked from its start by the next process", () =>
  run(function* (directory) {
    checkLimits.stepBytes = 1
    yield* withEngine(directory, (engine) => Effect.scoped(Effect.andThen(engine.snapshot, reclaimAll(engine))))
    expect(positionOf(directory)).toBe("end")
  }))

test("an earlier process's copy that has missed a batch is made again silently", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    yield* runBriefly(directory)
    withSql(draftOf(directory), "UPDATE store_info SET value = '1' WHERE name = 'last_batch'")
    yield* withEngine(directory, (engine) => Effect.andThen(reclaimAll(engine), reclaimAll(engine)))
    expect(warnings).toEqual([])
    expect(inodeOf(directory)).not.toBe(inode)
    yield* withEngine(directory, expectIntact)
  }))

test.each(["data.db", ".next"])("a check that cannot open %s is no finding, and runs later", (file) =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    spyOn(Backoff.prototype, "skipsStep").mockReturnValue(false)
    yield* withEngine(directory, function* (engine) {
      const onFinding = mock()
      engine.onFailedPageCheck(onFinding)
      const { pragma } = Database.prototype
      const opening = spyOn(Database.prototype, "pragma").mockImplementation(function (...parameters) {
        if (!this.readonly || !this.name.endsWith(file)) return pragma.apply(this, parameters)
        throw Object.assign(new Error("unable to open database file"), { code: "SQLITE_CANTOPEN" })
      })
      expect((yield* Effect.flip(engine.reclaim)).message).toContain("SQLITE_CANTOPEN")
      expect(fs.existsSync(draftOf(directory))).toBe(true)
      opening.mockRestore()
      yield* reclaimAll(engine)
      expect([onFinding.mock.calls, warnings]).toEqual([[], []])
      expect(inodeOf(directory)).not.toBe(inode)
    })
  })
)

test("a checked copy is checked again after a step has copied rows", () =>
  run(function* (directory, warnings) {
    const inode = inodeOf(directory)
    yield* withEngine(directory, function* (engine) {
      yield* Effect.scoped(Effect.andThen(engine.snapshot, reclaimAll(engine)))
      withSql(draftOf(directory), "UPDATE store_info SET value = 'write:' WHERE name = 'copy_from'")
      onCheck((start) => {
        flip(draftOf(directory), "short value-77-")
        start()
      })
      yield* engine.reclaim
      expect([inodeOf(directory), warnings]).toEqual([
        inode,
        [expect.stringContaining("the rows of write are damaged")]
      ])
    })
  }))

test("a copy is not read back while a reader keeps its last pages in the write-ahead log", () =>
  run(function* (directory) {
    const inode = inodeOf(directory)
    const { copyNext } = Draft.prototype
    spyOn(Draft.prototype, "copyNext").mockImplementationOnce(function (...parameters) {
      const reader = new Database(draftOf(directory), { readonly: true })
      try {
        reader.exec("BEGIN; SELECT * FROM store_info")
        return copyNext.apply(this, parameters)
      } finally {
        reader.close()
      }
    })
    yield* withEngine(directory, function* (engine) {
      expect((yield* Effect.flip(engine.reclaim)).message).toContain("another program has")
      expect([inodeOf(directory), fs.existsSync(draftOf(directory))]).toEqual([inode, false])
    })
  }))

/** Fails the first `count` calls with this SQL on a writing connection to the new `data.db`, and returns those connections. */
const failReopening = (directory: string, method: string, text: string, count: number) => {
  const inode = inodeOf(directory)
  const original = Database.prototype[method]
  const failed: Array<Database.Database> = []
  spyOn(Database.prototype, method).mockImplementation(function (sql, ...rest) {
    const isDue = this.name === dataPath(directory) && !this.readonly && inodeOf(directory) !== inode
    if (!isDue || !sql.includes(text) || failed.length === count) return original.call(this, sql, ...rest)
    failed.push(this)
    throw Object.assign(new Error("disk I/O error"), { code: "SQLITE_IOERR_CORRUPTFS" })
  })
  return failed
}

test.each([
  ["pragma", "cache_size"],
  ["pragma", "user_version"],
  ["prepare", "BEGIN"]
])("the new data.db is opened again after one failed read (%s of %s)", (method, text) =>
  run(function* (directory, warnings) {
    const failed = failReopening(directory, method, text, 1)
    yield* withEngine(directory, function* (engine) {
      yield* reclaimAll(engine)
      expect([failed.map((db) => db.open), engine.lostFile(), warnings]).toEqual([[false], undefined, []])
      yield* putRows(engine, "write", 400, 410, "after")
      yield* expectIntact(engine, 410)
    })
  })
)

test("if the new data.db stays unreadable, every operation names that cause, and the next start has all rows", () =>
  run(function* (directory) {
    failReopening(directory, "pragma", "user_version", readAttemptsMax)
    yield* withEngine(directory, function* (engine) {
      const { message } = yield* Effect.flip(reclaimAll(engine))
      expect(message).toContain("replacing data.db by a smaller copy: disk I/O error")
      expect(engine.lostFile()).toBeUndefined()
      expect(() => engine.latest.get("write", keyOf(7))).toThrow(message)
      const verify = engine.digests.verify("write", allKeys)
      for (const work of [putRows(engine, "write", 0, 1, "late"), engine.snapshot, engine.checkPages, verify])
        expect((yield* Effect.flip(work)).message).toBe(message)
    })
    yield* withEngine(directory, expectIntact)
  }))

test("a read-back on the event loop keeps its pauses", () =>
  run(function* (directory) {
    checkLimits.stepBytes = 1
    yield* withEngine(directory, function* (engine) {
      expect([yield* engine.reclaim, engine.isCheckingCopy()]).toEqual(["worked", false])
      expect(positionOf(directory)).toStartWith("end:")
    })
  }))

test("only the steps of the read-back ask for no pause", () =>
  run(function* (directory) {
    claimThread()
    const inode = inodeOf(directory)
    checkLimits.stepBytes = 1
    yield* withEngine(directory, function* (engine) {
      const steps: Array<string> = []
      const step = Effect.map(engine.reclaim, (result) => steps.push(engine.isCheckingCopy() ? "urgent" : result))
      yield* Effect.scoped(Effect.andThen(engine.snapshot, Effect.all([step, step, step, step])))
      yield* step
      expect(steps).toEqual(["urgent", "urgent", "urgent", "idle", "worked"])
      expect(inodeOf(directory)).not.toBe(inode)
    })
  }))

test("the layer reads a copy back without pauses, and its scope closes between two steps", () =>
  run(function* (directory) {
    claimThread()
    checkLimits.stepBytes = 1
    const clock = yield* TestClock.make()
    let [checks, workMs] = [0, 0]
    onCheck((start) => {
      checks++
      workMs += 100
      start()
    })
    const monotonicTimeNanosUnsafe = () => clock.monotonicTimeNanosUnsafe() + BigInt(workMs * 1e6)
    const options = { directory, checkpointWorker: false, syncThread: false, reclaimAtCloseMs: 0 }
    const program = Effect.andThen(Layer.build(SqliteEngine.layer(options)), clock.adjust(215))
    yield* Effect.provideService(Effect.scoped(program), Clock.Clock, { ...clock, monotonicTimeNanosUnsafe })
    expect([checks, positionOf(directory)]).toEqual([2, expect.stringMatching(/^end:write:/)])
  }))
