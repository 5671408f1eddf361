/** A page that has lost its block can break SQLite's B-tree. Replacing the damaged regions must still leave a healthy file. */
import { expect, spyOn, test } from "bun:test"
import { cpSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { verifyRows, WriteBatch } from "@reefkv/engine"
import { copyRunningStore, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect, Logger } from "effect"
import { TreeTable } from "../../src/trees/TreeTable.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import {
  allKeys,
  check,
  dataPath,
  keyOf,
  loseWrite,
  pageBytes,
  putRows,
  reclaimAll,
  withEngine,
  withSql
} from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const run = (body) => () =>
  runScoped(Effect.flatMap(temporaryDirectory, (directory) => Effect.gen(() => body(directory))))
const families = ["default", "write"] as const
const regions = [0, 1, 2, 3].map((i) => ({
  start: i === 0 ? allKeys.start : keyOf(i * 300),
  end: i === 3 ? allKeys.end : keyOf(i * 300 + 300)
}))

const rowsIn = (engine, range = allKeys) =>
  families.map((cf) => {
    const rows: Array<[Buffer, Buffer]> = []
    engine.latest.scan(
      cf,
      { ...allKeys, ...range },
      (key, value) => void rows.push([Buffer.from(key), Buffer.from(value)])
    )
    return rows
  })

/** The second run splits pages. Returns the file before it, and the rows of each region after it. */
function* fill(directory: string) {
  yield* withEngine(directory, function* (engine) {
    for (const cf of families) yield* putRows(engine, cf, 0, 1_200, "first value", 2)
  })
  const before = readFileSync(dataPath(directory))
  const snapshots = yield* withEngine(directory, function* (engine) {
    for (const cf of families) yield* putRows(engine, cf, 301, 700, "added", 2)
    return regions.map((region) => rowsIn(engine, region))
  })
  return { before, snapshots }
}

/** Does what a store does: deletes each region that has a mismatch, and applies a snapshot of it. */
function* replaceDamaged(engine, snapshots) {
  const found = yield* verifyRows(engine)
  const isBelow = (key, end) => end.length === 0 || Buffer.compare(key, end) < 0
  for (const [i, { end, start }] of regions.entries()) {
    if (!found.some(({ range }) => isBelow(range.start, end) && isBelow(start, range.end))) continue
    const batch = new WriteBatch()
    for (const [at, cf] of families.entries()) {
      if (end.length === 0) batch.deleteFrom(cf, start)
      else batch.deleteRange(cf, start, end)
      for (const [key, value] of snapshots[i][at]) batch.put(cf, key, value)
    }
    yield* engine.write(batch, { sync: false })
  }
  return found
}

function* expectHealthy(engine, snapshots) {
  yield* engine.flush
  expect(yield* check(engine)).toEqual([])
  yield* engine.checkPages
  expect(regions.map((region) => rowsIn(engine, region))).toEqual(snapshots)
}

function* brokenTree(directory: string) {
  const { snapshots } = yield* fill(directory)
  const file = readFileSync(dataPath(directory))
  const pageWith = (text: string) => file.lastIndexOf(text) & ~(pageBytes - 1)
  const [from, to] = [pageWith("first value-1190-"), pageWith("first value-400-")]
  file.copy(file, to, from, from + pageBytes)
  writeFileSync(dataPath(directory), file)
  return snapshots
}

test(
  "after any outdated page, one replacement of the damaged regions makes the file healthy",
  run(function* (root) {
    const directory = join(root, "store")
    const { before, snapshots } = yield* fill(directory)
    const after = readFileSync(dataPath(directory))
    let repaired = 0
    for (let at = 0; at < before.length; at += pageBytes) {
      if (before.subarray(at, at + pageBytes).equals(after.subarray(at, at + pageBytes))) continue
      const trial = join(root, String(at))
      cpSync(directory, trial, { recursive: true })
      writeFileSync(dataPath(trial), Buffer.from(after).fill(before.subarray(at, at + pageBytes), at, at + pageBytes))
      // A store with outdated roots does not open.
      if (after.subarray(at, at + pageBytes).includes("last_batch")) continue
      yield* withEngine(trial, function* (engine) {
        const found = yield* verifyRows(engine)
        if (found.length === 0 || found.some(({ cf }) => cf === "raft")) return
        yield* replaceDamaged(engine, snapshots)
        yield* reclaimAll(engine)
        repaired++
        yield* expectHealthy(engine, snapshots)
      })
    }
    expect(repaired).toBeGreaterThan(3)
  })
)

test(
  "a file with an intact structure needs no copy before the flush",
  run(function* (directory) {
    const { snapshots } = yield* fill(directory)
    const before = readFileSync(dataPath(directory))
    yield* withEngine(directory, (engine) => putRows(engine, "write", 400, 401, "later value"))
    loseWrite(directory, before, "later value-400-")
    const { ino } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      expect(yield* replaceDamaged(engine, snapshots)).toHaveLength(1)
      yield* expectHealthy(engine, snapshots)
      expect(statSync(dataPath(directory)).ino).toBe(ino)
    })
  })
)

test(
  "the copy waits for an open snapshot, and a kill after it loses nothing",
  run(function* (root) {
    const [directory, killed] = [join(root, "store"), join(root, "killed")]
    const snapshots = yield* brokenTree(directory)
    const { ino } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      yield* replaceDamaged(engine, snapshots)
      yield* Effect.scoped(Effect.andThen(engine.snapshot, reclaimAll(engine)))
      expect(statSync(dataPath(directory)).ino).toBe(ino)
      expect(yield* engine.reclaim).toBe("worked")
      expect(statSync(dataPath(directory)).ino).not.toBe(ino)
      copyRunningStore(directory, killed)
    })
    yield* withEngine(killed, (engine) => expectHealthy(engine, snapshots))
  })
)

test(
  "a flush finishes the rebuild first",
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    yield* withEngine(directory, function* (engine) {
      yield* replaceDamaged(engine, snapshots)
      yield* expectHealthy(engine, snapshots)
    })
  })
)

test(
  "an engine whose broken file cannot be replaced refuses further writes",
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    yield* withEngine(directory, function* (engine) {
      yield* replaceDamaged(engine, snapshots)
      yield* Effect.scoped(
        Effect.gen(function* () {
          yield* engine.snapshot
          for (let step = 0; step < 62; step++) yield* engine.reclaim
        })
      )
      expect(yield* failureReason(putRows(engine, "write", 0, 1, "refused"))).toBe("corrupt")
    })
  })
)

test(
  "a rebuild at the start keeps a file in which it finds damage, so that a salvage still has all pages",
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    withSql(directory, (db) => {
      const table = new TreeTable(db)
      table.writeRoots(Object.assign(table.roots(), { hasLeaks: true }).toText())
    })
    const { ino } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      yield* reclaimAll(engine)
      expect(engine.digests.mismatches()).not.toEqual([])
      expect([statSync(dataPath(directory)).ino, existsSync(`${dataPath(directory)}.next`)]).toEqual([ino, false])
      yield* replaceDamaged(engine, snapshots)
      yield* expectHealthy(engine, snapshots)
    })
  })
)

test(
  "a close does not wait for a rebuild that has not begun",
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    yield* withEngine(directory, (engine) => replaceDamaged(engine, snapshots))
    yield* withEngine(directory, function* (engine) {
      yield* replaceDamaged(engine, snapshots)
      yield* expectHealthy(engine, snapshots)
    })
  })
)

test(
  "regions whose misplaced page only a read has found are replaced in a healthy file",
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    const { ino } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      const damaged = { start: regions[0].start, end: regions[2].end }
      expect(() => rowsIn(engine, damaged)).toThrow("missing, outdated or corrupt")
      const batch = new WriteBatch()
      for (const [at, cf] of families.entries()) {
        batch.deleteRange(cf, damaged.start, damaged.end)
        for (const [key, value] of snapshots.slice(0, 3).flatMap((rows) => rows[at])) batch.put(cf, key, value)
      }
      yield* engine.write(batch, { sync: false })
      yield* Effect.andThen(engine.flush, reclaimAll(engine))
      expect(statSync(dataPath(directory)).ino).not.toBe(ino)
      yield* expectHealthy(engine, snapshots)
    })
  })
)

test(
  "a flush gives up a rebuild that waits for a snapshot, and the engine still accepts writes",
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    yield* withEngine(directory, function* (engine) {
      yield* replaceDamaged(engine, snapshots)
      yield* Effect.scoped(Effect.andThen(engine.snapshot, engine.flush))
      yield* putRows(engine, "raw", 0, 1, "accepted")
      expect(engine.latest.get("raw", keyOf(0))).toBeDefined()
    })
  })
)

test.each([
  [3, "rebuilt"],
  [4, "corrupt"]
])("after %d bad copies the file is %s", (badCopies, outcome) =>
  run(function* (directory) {
    const snapshots = yield* brokenTree(directory)
    const { ino } = statSync(dataPath(directory))
    const { requestWithoutStart } = FileWorker.prototype
    let checks = 0
    using _ = spyOn(FileWorker.prototype, "requestWithoutStart").mockImplementation(function (work, done) {
      const draft = `${dataPath(directory)}.next`
      if (work.type === "checkDraft" && checks++ < badCopies)
        writeFileSync(draft, readFileSync(draft).fill(0, pageBytes, 2 * pageBytes))
      requestWithoutStart.call(this, work, done)
    })
    yield* withEngine(directory, function* (engine) {
      yield* replaceDamaged(engine, snapshots)
      for (let step = 0; step < 30; step++) yield* Effect.provide(engine.reclaim, Logger.layer([]))
      expect([checks, statSync(dataPath(directory)).ino !== ino]).toEqual([4, outcome === "rebuilt"])
      if (outcome === "rebuilt") yield* expectHealthy(engine, snapshots)
      else expect(yield* failureReason(putRows(engine, "write", 0, 1, "refused"))).toBe(outcome)
    })
  })()
)
