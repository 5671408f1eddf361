/** How many statements a read of the file takes, with the checks of its neighbours. */
import { expect, test } from "bun:test"
import { LayeredView, rowSum } from "@reefkv/engine"
import Database from "better-sqlite3"
import { seeksMax } from "../../src/reads/RowSeeks.ts"
import { SqliteView } from "../../src/reads/SqliteView.ts"

const keyOf = (n: number): Uint8Array => Uint8Array.of(n >> 8, 0, n & 255)
const versionOf = (n: number): Uint8Array => Uint8Array.of(...keyOf(n), 0, 0, 0, 0, 0, 0, 0, 7)
/** The values contain the separators of packed rows. Row 10 is too long to be packed. */
const valueOf = (n: number): Uint8Array => Uint8Array.from(Buffer.from(`.!,\0${n}`.repeat(n === 10 ? 2_000 : n % 3)))

/** The even numbers below 1,000 exist. */
const filled = () => {
  let statements = 0
  const db = new Database(":memory:", { verbose: () => statements++ })
  db.exec("CREATE TABLE cf_write (key BLOB PRIMARY KEY, sum INTEGER NOT NULL, value BLOB NOT NULL) WITHOUT ROWID")
  const insert = db.prepare("INSERT INTO cf_write VALUES (?, ?, ?)")
  for (let n = 0; n < 1_000; n += 2) insert.run(versionOf(n), rowSum(versionOf(n), valueOf(n)), valueOf(n))
  const view = new LayeredView(() => [], new SqliteView(db, "data.db", () => {}))
  const statementsOf = (read: () => unknown): number => {
    statements = 0
    read()
    return statements
  }
  return { view, statementsOf, [Symbol.dispose]: () => void db.close() }
}

test("a get and a short scan take one statement, whether they find rows or not", () => {
  using file = filled()
  const { statementsOf, view } = file
  for (const n of [0, 2, 3, 998, 2_000]) {
    expect(statementsOf(() => view.get("write", versionOf(n)))).toBe(1)
    for (const limit of [1, 5]) {
      for (const reverse of [false, true]) {
        const range = { start: keyOf(n), end: keyOf(n + 1), limit, reverse }
        expect(statementsOf(() => view.scan("write", range, () => true))).toBe(1)
      }
    }
  }
})

test("many keys share a statement, and only a long value needs its own", () => {
  using file = filled()
  const { statementsOf, view } = file
  const numbers = Array.from({ length: 2 * seeksMax }, (_, i) => (i * 5) % 1_100)
  const expected = numbers.map((n) => (n % 2 === 0 && n < 1_000 ? valueOf(n) : undefined))
  const plain = (bytes: Uint8Array | undefined) => bytes && Uint8Array.from(bytes)
  const long = numbers.filter((n) => n === 10).length
  const values = () => expect(view.getMany("write", numbers.map(versionOf)).map(plain)).toEqual(expected)
  const firsts = () => expect(view.firstVersions(numbers.map(keyOf)).map((row) => plain(row?.value))).toEqual(expected)
  expect([statementsOf(values), statementsOf(firsts)]).toEqual([2 + long, 2 + long])
})
