import { expect, test } from "bun:test"
import Database from "better-sqlite3"
import { PackedRows, packedValueBytesMax } from "../src/PackedRows.ts"
import { RowScans } from "../src/RowScans.ts"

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
