import { expect, test } from "bun:test"
import Database from "better-sqlite3"
import { PackedRows, packedValueBytesMax } from "../../src/reads/PackedRows.ts"
import { RowScans } from "../../src/reads/RowScans.ts"
import { RowSeeks } from "../../src/reads/RowSeeks.ts"

const none = new Uint8Array(0)
const textOf = (bytes) => bytes && Buffer.from(bytes).toString()

test("a column of any type or length leaves the following rows readable", () => {
  using db = Object.assign(new Database(":memory:"), { [Symbol.dispose]: () => db.close() })
  // Without STRICT the table can hold what a corrupt row header would yield.
  db.exec("CREATE TABLE cf_write (key PRIMARY KEY, sum, value) WITHOUT ROWID")
  const longest = "x".repeat(packedValueBytesMax)
  const values = [123n, 1.5, "text", null, Buffer.from(`${longest}y`), Buffer.from(longest), Buffer.alloc(0)]
  const insert = db.prepare("INSERT INTO cf_write VALUES (?, ?, ?)")
  for (const [i, value] of values.entries()) insert.run(Buffer.from(`${i}.`), i === 0 ? -5 : 2 ** 48 - i, value)
  const { rows } = new RowScans(db).read("write", { start: none, end: none, limit: 10 })
  const found = values.map(() => rows.next()).map(([key, sum, value]) => [textOf(key), sum, textOf(value)])
  expect(found).toEqual([
    ["0.", -1, undefined],
    ...[1, 2, 3, 4].map((i) => [`${i}.`, 2 ** 48 - i, undefined]),
    ["5.", 2 ** 48 - 5, longest],
    ["6.", 2 ** 48 - 6, ""]
  ])
  expect(rows.next()).toBeUndefined()
})

test("a key that is not a blob is reported as missing", () => {
  const rows = new PackedRows(Buffer.from("7,2integer1blob42v8,1blob1blobkw"))
  expect([rows.next(), rows.next()].map(([key, , value]) => [textOf(key), textOf(value)])).toEqual([
    [undefined, "v"],
    ["k", "w"]
  ])
})

test("a scan reads a row as a seek does, for all types and lengths of its columns", () => {
  using db = Object.assign(new Database(":memory:"), { [Symbol.dispose]: () => db.close() })
  db.exec("CREATE TABLE cf_write (key PRIMARY KEY, sum, value) WITHOUT ROWID")
  const [scans, seeks] = [new RowScans(db), new RowSeeks(db, "from")]
  const insert = db.prepare("INSERT INTO cf_write VALUES (?, ?, ?)")
  const blobs = (...lengths) => lengths.map((length) => Buffer.alloc(length, "1-\0,"))
  for (const key of blobs(0, 1, 9_000, 600_000)) {
    for (const sum of [0, 999_999_999, 9_999_999_999, 2 ** 48 - 1, -5, 1.5, "1-2", null]) {
      for (const value of [...blobs(0, 5, packedValueBytesMax, packedValueBytesMax + 1), "text", 7n, null]) {
        db.exec("DELETE FROM cf_write")
        insert.run(key, sum, value)
        const { rows } = scans.read("write", { start: none, end: none, limit: 2 })
        const sought = seeks.one("write", none)
        expect(sought.next()).toBeUndefined()
        expect([rows.next(), rows.next()]).toEqual([sought.next(), undefined])
      }
    }
  }
})

test("a scan reports a key that corruption has turned into text", () => {
  using db = Object.assign(new Database(":memory:"), { [Symbol.dispose]: () => db.close() })
  db.exec(
    "CREATE TABLE cf_write (key PRIMARY KEY, sum, value) WITHOUT ROWID; INSERT INTO cf_write VALUES ('k', 1, x'')"
  )
  // Text sorts before all blobs, so in an intact tree only a text bound reaches it.
  expect(new RowScans(db).read("write", { start: "", end: none, limit: 2 }).rows.next()).toEqual([undefined, 1, none])
})
