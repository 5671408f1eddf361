/** A lost write fails the reads of its block, and no others. noFalseAlarm.test.ts tests healthy files. */
import { expect, test } from "bun:test"
import { readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { allFamilies, EngineError, WriteBatch } from "@reefkv/engine"
import { copyRunningStore, failureReason, overrideLimits, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import { TreeFile } from "../../src/trees/TreeFile.ts"
import {
  allKeys,
  check,
  dataPath,
  keyOf,
  loseWrite,
  lostRows,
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

const rows = 1_200
/** The disk has lost the last write of row 450. */
function* damaged(directory: string, cf = "write") {
  yield* withEngine(directory, (engine) => putRows(engine, cf, 0, rows, "open"))
  const before = readFileSync(dataPath(directory))
  yield* withEngine(directory, (engine) => putRows(engine, cf, 450, 451, "paid"))
  loseWrite(directory, before, "paid-450-")
}
/** Exactly the listed rows fail, and they are those of one leaf around row 450. */
const expectOneLeaf = (engine, cf = "write") => {
  const lost = lostRows(engine, cf, rows)
  expect(lost).toContain(450)
  expect(lost.length).toBeLessThan(rows / 4)
  return lost
}

const contentOf = (engine) =>
  allFamilies.map((cf) => {
    const rows: Array<string> = []
    engine.latest.scan(cf, allKeys, (key, value) => void rows.push(`${Buffer.from(key)}=${Bun.hash(value)}`))
    return rows.join()
  })

test(
  "no outdated or misplaced page gives a wrong answer, and the check finds each page that fails a read",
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
    const outcomes = { correct: 0, refused: 0, found: 0 }
    for (let page = 0; page < after.length / pageBytes; page++) {
      for (const content of [pageOf(before, page), pageOf(after, page + 1)]) {
        if (content.length === 0 || content.equals(pageOf(after, page))) continue
        const file = Buffer.from(after)
        content.copy(file, page * pageBytes)
        writeFileSync(dataPath(directory), file)
        const trial = withEngine(directory, function* (engine) {
          const read = yield* Effect.result(Effect.try(() => contentOf(engine)))
          if (read._tag === "Success") expect(read.success, `page ${page}`).toEqual(expected)
          const found = yield* check(engine)
          expect(found.length > 0, `page ${page}`).toBe(read._tag === "Failure")
          return found.length === 0 ? "correct" : "found"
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
    expect(outcomes.found).toBeGreaterThan(10)
    expect(outcomes.refused).toBeLessThan(6)
  })
)

test.each(allFamilies)("a lost write in %s stays within its block", (cf) =>
  run(function* (directory) {
    yield* damaged(directory, cf)
    yield* withEngine(directory, function* (engine) {
      expect(engine.digests.mismatches()).toEqual([])
      const found = yield* check(engine)
      expect([found.length, rangesOf(engine.digests.mismatches())]).toEqual([1, found])
      const lost = expectOneLeaf(engine, cf)
      for (const range of [
        { ...allKeys, end: keyOf(lost[0] - 1) },
        { ...allKeys, start: keyOf(lost.at(-1) + 1) }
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
      expect(engine.latest.get("write", keyOf(5))).toBeDefined()
      loseWrite(directory, before, "paid-5-")
      expect(yield* check(engine)).toEqual(["write .."])
    })
  })
)

test.each([
  ["overwriting the row", (engine) => putRows(engine, "write", 450, 451, "shipped")],
  ["deleting the row", (engine) => write(engine, new WriteBatch().delete("write", keyOf(450)))],
  ["writing all other rows", (engine) => putRows(engine, "write", 1, rows, "other", 2)]
])("%s reports a lost write without a check, and does not hide it from the next start", (_, change) =>
  run(function* (directory) {
    yield* damaged(directory)
    const lost = yield* withEngine(directory, function* (engine) {
      yield* Effect.andThen(change(engine), engine.flush)
      return expectOneLeaf(engine)
    })
    yield* withEngine(directory, function* (engine) {
      expect(expectOneLeaf(engine)).toEqual(lost)
      expect(yield* check(engine)).toHaveLength(1)
    })
  })()
)

test(
  "a range delete clears a mismatch for its keys, before and after the flush",
  run(function* (directory) {
    yield* damaged(directory)
    const sides = yield* withEngine(directory, function* (engine) {
      yield* check(engine)
      const lost = expectOneLeaf(engine)
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(449), keyOf(451)))
      yield* putRows(engine, "write", 449, 450, "from a snapshot")
      expect(lostRows(engine, "write", rows)).toEqual(lost.filter((n) => n !== 449 && n !== 450))
      let scanned = 0
      engine.latest.scan("write", { start: keyOf(449), end: keyOf(451), limit: 9 }, () => void scanned++)
      expect(scanned).toBe(1)
      return yield* check(engine)
    })
    yield* withEngine(directory, function* (engine) {
      expect([sides.length, yield* check(engine)]).toEqual([2, sides])
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(0), keyOf(449)))
      yield* engine.flush
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(451), keyOf(rows)))
      expect(yield* check(engine)).toEqual([])
      yield* engine.flush
      expect([yield* check(engine), engine.digests.mismatches()]).toEqual([[], []])
    })
  })
)

test(
  "more mismatches than the engine remembers are reported as one range that covers them all",
  run(function* (directory) {
    yield* withEngine(directory, () => Effect.void)
    withSql(directory, (db) => {
      const trees = new TreeFile(db)
      trees.begin()
      for (let n = 1; n <= 257; n++)
        trees.write([{ type: "damagedRange", cf: "write", start: keyOf(2 * n), end: keyOf(2 * n + 1) }])
      trees.commit()
    })
    yield* withEngine(directory, (engine) =>
      Effect.sync(() => expect(rangesOf(engine.digests.mismatches())).toEqual(["write key000002..key000515"]))
    )
  })
)

test(
  "a check of a large range takes several steps",
  run(function* (directory) {
    yield* withEngine(directory, function* (engine) {
      yield* Effect.andThen(putRows(engine, "write", 0, 20_000, "open"), engine.flush)
      expect((yield* engine.digests.verify("write", allKeys)).next).toBeDefined()
    })
  })
)

test(
  "outdated roots are refused, although they would only show an empty family",
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 1, "first"))
    const before = readFileSync(dataPath(directory))
    yield* withEngine(directory, (engine) => putRows(engine, "lock", 0, 1, "second"))
    loseWrite(directory, before, "last_batch")
    const file = readFileSync(dataPath(directory))
    expect((yield* Effect.flip(withEngine(directory, check))).message).toContain("older than their blocks")
    expect(readFileSync(dataPath(directory)).equals(file)).toBe(true)
  })
)

test(
  "roots that have gone back with all their blocks fail against the journal's mark",
  run(function* (root) {
    const [directory, older, killed] = ["store", "older", "killed"].map((name) => join(root, name))
    yield* withEngine(directory, function* (engine) {
      for (let n = 0; n < 4; n++) {
        yield* Effect.andThen(putRows(engine, "write", n, n + 1, "open"), engine.sync)
        if (n === 0) copyRunningStore(directory, older)
        if (n < 3) yield* engine.flush
      }
      copyRunningStore(directory, killed)
    })
    for (const suffix of ["", "-wal"]) writeFileSync(dataPath(killed) + suffix, readFileSync(dataPath(older) + suffix))
    expect(yield* failureReason(withEngine(killed, check))).toBe("corrupt")
  })
)

test.each([
  ["VACUUM", shrinkLimits.vacuumBytesMax],
  ["a copy", 0]
])("%s does not hide a lost write, and the space returns after the repair", (_, vacuumBytesMax) =>
  run(function* (directory) {
    yield* damaged(directory)
    yield* withEngine(directory, function* (engine) {
      yield* write(engine, new WriteBatch().put("raw", keyOf(1), new Uint8Array(3_000_000)))
      yield* engine.flush
      yield* write(engine, new WriteBatch().delete("raw", keyOf(1)))
    })
    using _limits = overrideLimits([[shrinkLimits, { vacuumBytesMax, searchedBytesMax: 0 }]])
    const { ino, size } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      yield* Effect.andThen(reclaimAll(engine), check(engine))
      expectOneLeaf(engine)
      expect([yield* engine.reclaim, statSync(dataPath(directory)).ino]).toEqual(["idle", ino])

      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(100), keyOf(800)))
      yield* engine.flush
      yield* reclaimAll(engine)
    })
    expect(statSync(dataPath(directory)).size).toBeLessThan(size / 4)
    expect(yield* withEngine(directory, check)).toEqual([])
  })()
)

test(
  "the blocks below a lost root are removed by a copy, after their range was deleted",
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, rows, "open"))
    const blocks = () => withSql(directory, (db) => db.prepare("SELECT count(*) FROM blocks").pluck().get())
    withSql(directory, (db) => db.exec("DELETE FROM blocks WHERE id = (SELECT max(id) FROM blocks)"))
    yield* withEngine(directory, function* (engine) {
      expect(yield* check(engine)).toEqual(["write .."])
      yield* Effect.andThen(write(engine, new WriteBatch().deleteFrom("write", allKeys.start)), engine.flush)
    })
    expect(blocks()).toBeGreaterThan(3)
    yield* withEngine(directory, reclaimAll)
    expect(blocks()).toBe(0)
  })
)

test(
  "the worker thread checks the file, also during a flush",
  run(function* (directory) {
    yield* damaged(directory)
    yield* withEngine(
      directory,
      function* (engine) {
        const filler = (from: number) => putRows(engine, "raw", from, from + 3_000, "x".repeat(1_000))
        yield* Effect.andThen(filler(0), engine.flush)
        yield* filler(1_500)
        const [, found] = yield* Effect.all([engine.flush, check(engine)], { concurrency: 2 })
        expect(found).toHaveLength(1)
        expectOneLeaf(engine)
      },
      { checkpointWorker: true }
    )
  })
)
