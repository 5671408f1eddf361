/** The conversion of the old layout. The files of the real releases are in tests/product/releases. */
import { afterAll, expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { allFamilies, type ColumnFamily, rowSum } from "@reefkv/engine"
import Database from "better-sqlite3"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { sampleOf } from "../../../../scripts/sample.ts"
import { conversionLimits } from "../../src/convert/Conversion.ts"
import { lockForConversion } from "../../src/convert/convert.ts"
import { addRow, familyTags, noRows } from "../../src/rows/digests.ts"
import { RowFile } from "../../src/rows/RowFile.ts"
import { readLimits } from "../../src/rows/verifiedRows.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"

const usual = [{ ...conversionLimits }, { ...readLimits }]
conversionLimits.commitBytes = 1
Object.assign(readLimits, { pieceBytes: 32 * 1024, heldBytesMax: 64 * 1024 })
const root = fs.mkdtempSync(join(tmpdir(), "reefkv-convert-"))
afterAll(() => {
  Object.assign(conversionLimits, usual[0])
  Object.assign(readLimits, usual[1])
  fs.rmSync(root, { recursive: true })
})

const rowCount = 300
const numbers = [...Array(rowCount).keys()]
/** The first range has no digest, and the last one is too large to be held. */
const rangeStarts = [0, 50, 100, 130]
const keyOf = (n: number) => Buffer.from(`key-${String(n).padStart(4, "0")}`)
const valueOf = (n: number) => Buffer.from(`value-${n}-`.padEnd(n % 100 === 7 ? 9_000 : 200, "x"))
const families: ReadonlyArray<ColumnFamily> = ["default", "write", "raft"]
const fileOf = (folder: string) => join(folder, "data.db")

const change = (folder: string, sql: string, ...parameters: Array<unknown>): void => {
  const db = new Database(fileOf(folder))
  db.prepare(sql).run(...parameters)
  db.close()
}

const oldFolder = (): string => {
  const folder = fs.mkdtempSync(join(root, "old-"))
  const db = new Database(fileOf(folder))
  db.exec(`PRAGMA synchronous = OFF; PRAGMA application_id = 0x524b5664; PRAGMA user_version = 4; BEGIN;
    CREATE TABLE store_info (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID;
    INSERT INTO store_info VALUES ('pair_id', '${"ab".repeat(16)}'), ('last_batch', '7');
    CREATE TABLE row_digest (position BLOB PRIMARY KEY, rows INTEGER, bytes INTEGER, sum INTEGER) WITHOUT ROWID;
    INSERT INTO row_digest VALUES (x'', 7, 7, 1)`)
  for (const cf of allFamilies)
    db.exec(
      `CREATE TABLE cf_${cf} (key BLOB PRIMARY KEY, sum INTEGER, value BLOB) ${cf === "default" ? "" : "WITHOUT ROWID"}`
    )
  for (const cf of families) {
    const insert = db.prepare(`INSERT INTO cf_${cf} VALUES (?, ?, ?)`)
    for (const [i, start] of rangeStarts.entries()) {
      const totals = { ...noRows }
      for (const n of numbers.slice(start, rangeStarts[i + 1])) {
        const row = [keyOf(n), rowSum(keyOf(n), valueOf(n)), valueOf(n)] as const
        insert.run(...row)
        addRow(totals, ...row)
      }
      const position = Buffer.concat([Buffer.of(familyTags[cf]), keyOf(start)])
      db.prepare("INSERT INTO row_digest VALUES (?, ?, ?, ?)").run(
        position,
        i === 0 ? -2 : totals.rows,
        totals.bytes,
        totals.sum
      )
    }
  }
  db.exec("COMMIT; PRAGMA journal_mode = WAL")
  db.close()
  return folder
}

const converting = (folders: Array<string>, onStep = (_: number): Effect.Effect<void> => Effect.void) =>
  Effect.gen(function* () {
    const converter = yield* lockForConversion(folders.map((path) => ({ path, mustBeIntact: false })))
    if (converter === undefined) return
    yield* converter.check
    yield* converter.run(onStep)
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
const convert = (...args: Parameters<typeof converting>) => Effect.runPromise(converting(...args))
const stopAt = (folder: string, limit: number) =>
  Effect.runPromiseExit(converting([folder], (share) => (share > limit ? Effect.interrupt : Effect.void)))

/** Converts in virtual time, and returns the time that has passed. */
const convertWithoutWaiting = (...args: Parameters<typeof converting>) =>
  Effect.gen(function* () {
    yield* Effect.forkScoped(Effect.forever(TestClock.adjust(100)))
    yield* converting(...args)
    return yield* Effect.clockWith((clock) => clock.currentTimeMillis)
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

/** Lists the rows whose read fails, as `family number`. All other rows must have their values. */
const failingRows = (directory: string, expected = valueOf) =>
  Effect.map(makeSqliteEngine({ directory, checkpointWorker: false }), ({ latest }) =>
    families.flatMap((cf) =>
      numbers.flatMap((n) => {
        let value: Uint8Array | undefined
        try {
          value = latest.get(cf, keyOf(n))
        } catch (error) {
          expect(error).toMatchObject({ reason: "corrupt" })
          return [`${cf} ${n}`]
        }
        if (!expected(n).equals(value ?? new Uint8Array())) throw new Error(`${cf} ${n} is wrong`)
        return []
      })
    )
  ).pipe(Effect.scoped, Effect.runPromise)
const listed = (cf: ColumnFamily, start: number, end: number) => numbers.slice(start, end).map((n) => `${cf} ${n}`)
const namesIn = (folder: string) => fs.readdirSync(folder).sort()
const bytesIn = (folder: string) => namesIn(folder).map((name) => [name, Bun.hash(fs.readFileSync(join(folder, name)))])

test("after a kill at any step or rename, the next run continues, and all rows arrive", async () => {
  const folder = oldFolder()
  const images: Array<{ readonly path: string; readonly share: number }> = []
  let share = 0
  const kill = (): void => {
    const path = join(root, `image-${images.length}`)
    images.push({ path, share })
    Bun.spawnSync(["cp", "-a", folder, path])
  }
  {
    const { renameSync } = fs
    using _ = spyOn(fs, "renameSync").mockImplementation((from, to) => {
      if (String(from).includes(".blocks")) kill()
      renameSync(from, to)
    })
    await convert([folder], (now) =>
      Effect.sync(() => {
        if (now === share) return
        share = now
        kill()
      })
    )
  }
  expect([images.length > 15, namesIn(folder)]).toEqual([true, ["data.db"]])
  for (const { path, share: reached } of sampleOf(images, (_, i) => i % 6 === 0 || i === images.length - 1)) {
    const shares: Array<number> = []
    await convert([path], (now) => Effect.sync(() => shares.push(now)))
    expect(shares[0] ?? 1).toBeGreaterThan(reached - 0.15)
    expect(await failingRows(path)).toEqual([])
  }
}, 60_000)

test("it starts again if the old file has changed, even without a trace in store_info", async () => {
  const folder = oldFolder()
  await stopAt(folder, 0.8)
  const changed = Buffer.from("changed")
  for (const cf of families)
    change(folder, `UPDATE cf_${cf} SET value = ?, sum = ? WHERE key = ?`, changed, rowSum(keyOf(3), changed), keyOf(3))
  await convert([folder])
  expect(await failingRows(folder, (n) => (n === 3 ? changed : valueOf(n)))).toEqual([])
})

const overwrite = (path: string, text: string, by: string): void => {
  const bytes = fs.readFileSync(path)
  bytes.write(by, bytes.indexOf(text))
  fs.writeFileSync(path, bytes)
}

test.each<[string, (folder: string) => void, Array<string>]>([
  ["a corrupt value", (at) => overwrite(fileOf(at), "value-60-", "V"), ["default 60"]],
  ["a lost row", (at) => change(at, "DELETE FROM cf_write WHERE key = ?", keyOf(60)), listed("write", 50, 100)],
  [
    "a lost row of a large range",
    (at) => change(at, "DELETE FROM cf_write WHERE key = ?", keyOf(299)),
    listed("write", 130, 300)
  ],
  [
    "a recorded mismatch",
    (at) => change(at, "UPDATE row_digest SET rows = -1 WHERE rows = 30 AND position < x'02'"),
    listed("default", 100, 130)
  ],
  [
    "a corrupt key without a digest",
    (at) => change(at, "UPDATE cf_write SET sum = 1 WHERE key = ?", keyOf(20)),
    ["write 20"]
  ]
])("%s stays marked, and the rest converts", async (name, damage, failing) => {
  const folder = oldFolder()
  damage(folder)
  await convert([folder])
  expect(fs.existsSync(`${fileOf(folder)}.damaged`)).toBe(name !== "a corrupt value")
  expect(await failingRows(folder)).toEqual(failing)
})

test.each([
  ["with", 75, 50, 100],
  ["without", 25, 5, 45]
])("an unreadable page %s a digest is tried again, and then stays marked", async (_, n, lowest, highest) => {
  const folder = oldFolder()
  const bytes = fs.readFileSync(fileOf(folder))
  const pageOf = (at: number) => at - (at % 4096)
  // The first occurrence is in the family default, and the second in the family write.
  const first = bytes.indexOf(`value-${n}-`)
  bytes[pageOf(bytes.indexOf(`value-${n}-`, pageOf(first) + 4096))] = 0
  fs.writeFileSync(fileOf(folder), bytes)
  expect(await convertWithoutWaiting([folder])).toBeGreaterThanOrEqual(8_000)
  const failing = await failingRows(folder)
  expect(failing).toContain(`write ${n}`)
  expect(listed("write", lowest, highest)).toEqual(expect.arrayContaining(failing))
})

test.each([
  ["with", 50],
  ["without", 0]
])("rows %s a digest that were unreadable only for a while are not marked", async (_, first) => {
  const folder = oldFolder()
  const before = bytesIn(folder)
  const { ascending } = RowFile.prototype
  let hasRecovered = false
  using _disk = spyOn(RowFile.prototype, "ascending").mockImplementation(function (this: RowFile, cf, start) {
    hasRecovered ||= cf === "raft"
    if (!hasRecovered && cf === "write" && keyOf(first).equals(start))
      throw Object.assign(new Error("database disk image is malformed"), { code: "SQLITE_CORRUPT" })
    return ascending.call(this, cf, start)
  })
  await expect(convertWithoutWaiting([folder])).rejects.toThrow("check the disk, and start again")
  expect(bytesIn(folder)).toEqual(before)
  await convert([folder])
  expect(await failingRows(folder)).toEqual([])
})

test.each([
  ["a lost record of the store", "DELETE FROM cf_raft WHERE key = (SELECT max(key) FROM cf_raft)"],
  ["an outdated store_info", "UPDATE store_info SET value = '6' WHERE name = 'last_batch'"]
])("%s leaves the old file for a salvage", async (_, sql) => {
  const folder = oldFolder()
  change(folder, sql)
  const before = bytesIn(folder)
  await expect(convert([folder])).rejects.toMatchObject({
    reason: "corrupt",
    message: expect.stringContaining("salvage")
  })
  expect(bytesIn(folder)).toEqual(before)
})

test("a copy that the disk has damaged does not replace the old file", async () => {
  const folder = oldFolder()
  const before = bytesIn(folder)
  await stopAt(folder, 0.5)
  overwrite(`${fileOf(folder)}.blocks`, "value-107-", "V")
  await expect(convert([folder])).rejects.toThrow("has failed its check")
  expect(bytesIn(folder)).toEqual(before)
})

test("with space for only one of two stores, it changes nothing, and says what it needs", async () => {
  const folders = [oldFolder(), oldFolder()]
  const before = folders.map(bytesIn)
  using _ = spyOn(fs, "statfsSync").mockImplementation(() => ({ bavail: 2, blocks: 100, bsize: 1024 * 1024 }))
  await expect(convert(folders)).rejects.toThrow("needs 3 MiB of free space, but the disk has 2 MiB")
  expect(folders.map(bytesIn)).toEqual(before)
  await convert(folders.slice(1))
})

test("it does not replace a file that a viewer has open", async () => {
  const folder = oldFolder()
  const viewer = new Database(fileOf(folder))
  const open = Effect.sync(() => viewer.pragma("user_version"))
  await expect(convert([folder], () => open)).rejects.toThrow("another program has data.db open")
  viewer.close()
})

test("it does not replace a file that a viewer has changed meanwhile", async () => {
  const folder = oldFolder()
  let changes = 0
  const edit = Effect.sync(() => changes++ === 0 && change(folder, "INSERT INTO store_info VALUES ('note', 'x')"))
  await expect(convert([folder], () => edit)).rejects.toThrow("another program has data.db open")
})

test("the new file has the old one's mode and its need for the journal, and no draft of the old layout", async () => {
  const folder = oldFolder()
  change(folder, "INSERT INTO store_info VALUES ('needed_batch', '6')")
  fs.chmodSync(fileOf(folder), 0o640)
  fs.copyFileSync(fileOf(folder), `${fileOf(folder)}.next`)
  await convert([folder])
  expect([namesIn(folder), fs.statSync(fileOf(folder)).mode & 0o777]).toEqual([["data.db"], 0o640])
  const db = new Database(fileOf(folder))
  expect(db.prepare("SELECT value FROM store_info WHERE name = 'needed_batch'").pluck().get()).toBe("6")
  db.close()
})
