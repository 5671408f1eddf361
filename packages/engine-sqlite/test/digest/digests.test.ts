/** A lost write is detected, and affects only its range. noFalseAlarm.test.ts tests healthy files. */
import { expect, test } from "bun:test"
import { readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { allFamilies, EngineError, WriteBatch } from "@reefkv/engine"
import { copyRunningStore, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { BulkLoad } from "../../src/directory/BulkLoad.ts"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import {
  allKeys,
  check,
  dataPath,
  flushAsOldRelease,
  keyOf,
  loseWrite,
  pageBytes,
  putRows,
  rangesOf,
  reclaimAll,
  withEngine,
  withSql
} from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const run = (body) => () =>
  runScoped(Effect.flatMap(temporaryDirectory, (directory) => Effect.gen(() => body(directory))))
const write = (engine, batch) => engine.write(batch, { sync: false })
const regions = (engine) => engine.digests.setBoundaries(() => [100, 200, 300].map(keyOf))

/** Four regions of 100 rows. The disk has lost the last write of row 150. */
function* damaged(directory: string, cf = "write") {
  yield* withEngine(directory, function* (engine) {
    regions(engine)
    yield* putRows(engine, cf, 0, 400, "open")
  })
  yield* lose(directory, cf, 150)
}
function* lose(directory: string, cf: string, n: number) {
  const before = readFileSync(dataPath(directory))
  yield* withEngine(directory, function* (engine) {
    yield* putRows(engine, cf, n, n + 1, "paid")
  })
  loseWrite(directory, before, `paid-${n}-`)
}
const secondRegion = "write key000100..key000200"

const contentOf = (engine) =>
  allFamilies.map((cf) => {
    const rows: Array<string> = []
    engine.latest.scan(cf, allKeys, (key, value) => void rows.push(`${Buffer.from(key)}=${Bun.hash(value)}`))
    return rows.join()
  })

test(
  "each outdated or misplaced page that changes a row is found by the check",
  run(function* (root) {
    const directory = join(root, "store")
    const long = (n: number, fill: number) => new WriteBatch().put("default", keyOf(n), Buffer.alloc(9_000, fill))
    yield* withEngine(directory, function* (engine) {
      for (const cf of ["default", "write", "raft"]) yield* putRows(engine, cf, 0, 1_400, "first value", 2)
      yield* write(engine, long(2, 1))
    })
    const before = readFileSync(dataPath(directory))
    const expected = yield* withEngine(directory, function* (engine) {
      for (const cf of ["default", "write", "raft"]) {
        yield* putRows(engine, cf, 1, 500, "added", 2)
        yield* putRows(engine, cf, 600, 900, "later value", 50)
        yield* write(engine, new WriteBatch().delete(cf, keyOf(950)).deleteRange(cf, keyOf(1_000), keyOf(1_300)))
      }
      yield* write(engine, long(2, 2))
      return contentOf(engine)
    })
    const after = readFileSync(dataPath(directory))
    const pageOf = (file: Buffer, page: number) => file.subarray(page * pageBytes, (page + 1) * pageBytes)
    const outcomes = { correct: 0, refused: 0, found: 0, foundOnlyByCheck: 0 }
    for (let page = 0; page < after.length / pageBytes; page++) {
      for (const content of [pageOf(before, page), pageOf(after, page + 1)]) {
        if (content.length === 0 || content.equals(pageOf(after, page))) continue
        const file = Buffer.from(after)
        content.copy(file, page * pageBytes)
        writeFileSync(dataPath(directory), file)
        const trial = withEngine(directory, function* (engine) {
          const read = yield* Effect.result(Effect.try(() => contentOf(engine)))
          const isRight = read._tag === "Success" && Bun.deepEquals(read.success, expected)
          const found = yield* check(engine)
          expect(isRight || found.length > 0, `page ${page}`).toBe(true)
          return found.length === 0 ? "correct" : read._tag === "Success" && !isRight ? "foundOnlyByCheck" : "found"
        })
        outcomes[
          yield* Effect.catchIf(
            trial,
            (error) => error instanceof EngineError,
            () => Effect.succeed("refused")
          )
        ]++
      }
    }
    expect(outcomes.foundOnlyByCheck).toBeGreaterThan(10)
    expect(outcomes.refused).toBeLessThan(6)
  })
)

test.each(allFamilies)("a lost write in %s stays within its region", (cf) =>
  run(function* (directory) {
    yield* damaged(directory, cf)
    yield* withEngine(directory, function* (engine) {
      const expected = [cf === "raft" ? "raft .." : `${cf} key000100..key000200`]
      expect(engine.digests.mismatches()).toEqual([])
      expect(yield* check(engine)).toEqual(expected)
      expect(rangesOf(engine.digests.mismatches())).toEqual(expected)
      for (const range of cf === "raft"
        ? []
        : [
            { ...allKeys, end: keyOf(100) },
            { ...allKeys, start: keyOf(200) }
          ])
        expect(yield* check(engine, { range })).toEqual([])
    })
  })()
)

test(
  "a page that the engine has cached does not hide what the disk has",
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 10, "open"))
    const before = readFileSync(dataPath(directory))
    yield* withEngine(directory, (engine) => putRows(engine, "write", 5, 6, "paid"))
    yield* withEngine(directory, function* (engine) {
      expect(yield* check(engine)).toEqual([])
      loseWrite(directory, before, "paid-5-")
      expect(yield* check(engine)).toEqual(["write .."])
    })
  })
)

test(
  "the same change in two rows does not cancel out",
  run(function* (directory) {
    const swap = (first: number) =>
      new WriteBatch().put("raw", keyOf(1), Buffer.of(first)).put("raw", keyOf(2), Buffer.of(1 - first))
    yield* withEngine(directory, (engine) => write(engine, swap(0)))
    const before = readFileSync(dataPath(directory))
    yield* withEngine(directory, (engine) => write(engine, swap(1)))
    const root = withSql(directory, (db) =>
      db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'cf_raw'").pluck().get()
    )
    const file = readFileSync(dataPath(directory))
    before.copy(file, (root - 1) * pageBytes, (root - 1) * pageBytes, root * pageBytes)
    writeFileSync(dataPath(directory), file)
    expect(yield* withEngine(directory, check)).toEqual(["raw .."])
  })
)

test(
  "an outdated index entry whose row id was used again is found",
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "default", 1, 2, "job"))
    const before = readFileSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      yield* write(engine, new WriteBatch().delete("default", keyOf(1)))
      yield* putRows(engine, "default", 2, 3, "job")
    })
    const root = withSql(directory, (db) =>
      db.prepare("SELECT rootpage FROM sqlite_schema WHERE type = 'index' AND tbl_name = 'cf_default'").pluck().get()
    )
    const file = readFileSync(dataPath(directory))
    before.copy(file, (root - 1) * pageBytes, (root - 1) * pageBytes, root * pageBytes)
    writeFileSync(dataPath(directory), file)
    expect(yield* withEngine(directory, check)).toEqual(["default ..x"])
  })
)

test.each([
  ["overwriting the row", (engine) => putRows(engine, "write", 150, 151, "shipped")],
  ["deleting the row", (engine) => write(engine, new WriteBatch().delete("write", keyOf(150)))],
  [
    "deleting a range around it",
    (engine) => write(engine, new WriteBatch().deleteRange("write", keyOf(140), keyOf(160)))
  ],
  [
    "a split of its range",
    (engine) => {
      engine.digests.setBoundaries(() => [100, 120, 200].map(keyOf))
      return putRows(engine, "write", 110, 111, "other")
    }
  ]
])("%s does not hide a lost write that no check has seen", (_, change) =>
  run(function* (directory) {
    yield* damaged(directory)
    yield* withEngine(directory, function* (engine) {
      regions(engine)
      yield* change(engine)
    })
    yield* withEngine(directory, function* (engine) {
      expect(yield* check(engine)).toEqual([secondRegion])
    })
  })()
)

test(
  "a flush that comes upon a mismatch reports it without a check",
  run(function* (directory) {
    yield* damaged(directory)
    yield* withEngine(directory, function* (engine) {
      engine.digests.setBoundaries(() => [120].map(keyOf))
      yield* putRows(engine, "write", 110, 111, "other")
      yield* engine.flush
      expect(rangesOf(engine.digests.mismatches())).toEqual([secondRegion])
    })
  })
)

test(
  "a range delete clears a known mismatch for its keys, before and after the flush",
  run(function* (directory) {
    yield* damaged(directory)
    const sides = ["write key000100..key000140", "write key000160..key000200"]
    yield* withEngine(directory, function* (engine) {
      yield* check(engine)
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(140), keyOf(160)))
      yield* putRows(engine, "write", 140, 160, "from a snapshot")
      expect(rangesOf(engine.digests.mismatches())).toEqual(sides)
      expect(yield* check(engine)).toEqual(sides)
    })
    yield* withEngine(directory, function* (engine) {
      expect(yield* check(engine)).toEqual(sides)
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(100), keyOf(140)))
      yield* engine.flush
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(160), keyOf(200)))
      expect(yield* check(engine)).toEqual([])
      yield* engine.flush
      expect([yield* check(engine), engine.digests.mismatches()]).toEqual([[], []])
    })
  })
)

test(
  "more mismatches than the engine remembers are reported as one range that covers them all",
  run(function* (directory) {
    const starts = Array.from({ length: 258 }, (_, i) => keyOf(i + 1))
    yield* withEngine(directory, function* (engine) {
      engine.digests.setBoundaries(() => starts)
      yield* putRows(engine, "write", 0, 260, "open")
    })
    withSql(directory, (db) => db.prepare("DELETE FROM cf_write WHERE key >= ? AND key < ?").run(keyOf(1), keyOf(258)))
    yield* withEngine(directory, function* (engine) {
      // The last mismatch to be found is neither the first nor the last in the file.
      yield* check(engine, { range: { start: keyOf(101), end: keyOf(258) } })
      yield* check(engine, { range: { start: keyOf(1), end: keyOf(101) } })
      expect(rangesOf(engine.digests.mismatches())).toEqual(["write key000001..key000258"])
    })
  })
)

test(
  "a large range is split, so that a check takes several steps and a mismatch covers few rows",
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 20_000, "open"))
    yield* lose(directory, "write", 10_000)
    yield* withEngine(directory, function* (engine) {
      expect((yield* engine.digests.verify("write", allKeys)).next).toEqual(new Uint8Array(keyOf(512)))
      expect(yield* check(engine)).toEqual(["write key009728..key010240"])
    })
  })
)

test(
  "an outdated page of store_info is reported, and the journal is still replayed",
  run(function* (root) {
    const [directory, killed] = [join(root, "store"), join(root, "killed")]
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 1, "first"))
    yield* withEngine(directory, (engine) => putRows(engine, "write", 1, 2, "second"))
    yield* withEngine(directory, function* (engine) {
      yield* putRows(engine, "write", 2, 3, "third")
      copyRunningStore(directory, killed)
    })
    withSql(killed, (db) => db.exec("UPDATE store_info SET value = '1' WHERE name = 'last_batch'"))
    for (let start = 0; start < 2; start++) {
      yield* withEngine(killed, function* (engine) {
        expect(Buffer.from(engine.latest.get("write", keyOf(2))).toString()).toBe("third-2-")
        if (start === 1) expect(yield* check(engine)).toEqual(["raft .."])
      })
    }
  })
)

test(
  "rows of a bulk load have digests",
  run(function* (directory) {
    const load = new BulkLoad(directory)
    for (const from of [0, 1_500]) {
      load.write((to) => {
        for (let n = from; n < from + 1_500; n++) to.write.put(keyOf(n), Buffer.from(`open-${n}-`))
      })
      load.commit()
    }
    load.close({ checkpoint: true })
    withSql(directory, (db) => db.prepare("DELETE FROM cf_write WHERE key = ?").run(keyOf(7)))
    expect(yield* withEngine(directory, check)).toEqual(["write ..key000512"])
  })
)

test.each([
  [
    "has no digests",
    (directory) => withSql(directory, (db) => db.exec("DROP TRIGGER row_digest_outdated; DROP TABLE row_digest"))
  ],
  ["an older release has written to", (directory) => flushAsOldRelease(directory, "last_batch", [1])]
])("a file that %s gets them in the background, in steps", (_, makeOld) =>
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 20_000, "open"))
    makeOld(directory)
    yield* withEngine(directory, function* (engine) {
      expect(yield* engine.reclaim).toBe("worked")
      yield* putRows(engine, "write", 1, 30_000, "meanwhile", 999)
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(12_000), keyOf(13_000)))
    })
    yield* withEngine(directory, function* (engine) {
      expect(yield* check(engine)).toEqual([])
      yield* reclaimAll(engine)
      expect(yield* check(engine)).toEqual([])
    })
    withSql(directory, (db) => db.prepare("DELETE FROM cf_write WHERE key IN (?, ?)").run(keyOf(5), keyOf(19_000)))
    expect(yield* withEngine(directory, check)).toHaveLength(2)
  })()
)

test.each([
  ["VACUUM", shrinkLimits.vacuumBytesMax],
  ["a copy", 0]
])("a file that does not match is not rewritten by %s", (_, vacuumBytesMax) =>
  run(function* (directory) {
    yield* damaged(directory)
    yield* withEngine(directory, function* (engine) {
      yield* write(engine, new WriteBatch().put("raw", keyOf(1), new Uint8Array(3_000_000)))
      yield* engine.flush
      yield* write(engine, new WriteBatch().delete("raw", keyOf(1)))
    })
    const usual = { ...shrinkLimits }
    yield* Effect.addFinalizer(() => Effect.sync(() => Object.assign(shrinkLimits, usual)))
    Object.assign(shrinkLimits, { vacuumBytesMax, searchedBytesMax: 0 })
    const { ino, size } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      expect((yield* Effect.flip(reclaimAll(engine))).message).toContain("do not match their digest")
      expect(rangesOf(engine.digests.mismatches())).toEqual([secondRegion])
      expect(yield* engine.reclaim).toBe("idle")
      expect(statSync(dataPath(directory))).toMatchObject({ ino, size })

      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(100), keyOf(200)))
      yield* engine.flush
      yield* reclaimAll(engine)
    })
    expect(statSync(dataPath(directory)).size).toBeLessThan(size / 4)
    expect(yield* withEngine(directory, check)).toEqual([])
    yield* lose(directory, "write", 350)
    expect(yield* withEngine(directory, check)).toHaveLength(1)
  })()
)

test(
  "a corrupt page that only the split of a range reads does not fail the flush",
  run(function* (root) {
    const directory = join(root, "store")
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 1_000, "open"))
    const file = readFileSync(dataPath(directory))
    const at = file.indexOf("open-300-") & ~(pageBytes - 1)
    writeFileSync(dataPath(directory), file.fill(0, at, at + pageBytes))
    yield* withEngine(directory, function* (engine) {
      yield* putRows(engine, "write", 1_000, 1_100, "new")
      yield* engine.flush
      expect(rangesOf(engine.digests.mismatches())).toEqual(["write .."])
      expect(engine.latest.get("write", keyOf(1_050))).toBeDefined()
    })
  })
)

test(
  "the worker thread checks a large file, also during a flush",
  run(function* (root) {
    const directory = join(root, "store")
    yield* damaged(directory)
    yield* withEngine(
      directory,
      function* (engine) {
        regions(engine)
        const filler = (from: number) => putRows(engine, "raw", from, from + 3_000, "x".repeat(1_000))
        yield* Effect.andThen(filler(0), engine.flush)
        yield* filler(1_500)
        const [, found] = yield* Effect.all([engine.flush, check(engine)], { concurrency: 2 })
        expect(found).toEqual([secondRegion])
      },
      { checkpointWorker: true }
    )
  })
)
