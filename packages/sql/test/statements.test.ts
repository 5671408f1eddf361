import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type Database, open } from "../../reefkv/src/index.ts"
import { openSql, type Sql, searchWords } from "../../reefkv/src/sql.ts"
import { mentions } from "../src/names.ts"
import { compare, failureOf, items, others, patient, rowsOf } from "./setUp.ts"

let db: Database
let sql: Sql
beforeAll(async () => {
  db = await open(patient)
  const texts = ["C++ is a language", "green tea and café au lait", "tea tea", "NOT x-ray"]
  await db.in(items).putMany(texts.map((t, n) => [n, { n, t }]))
  sql = openSql(db, [{ collection: items, search: ["t"] }, others])
})
afterAll(() => db.close())

test("anything but one reading statement is refused, and has no effect", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-sql-"))
  const pragma = "pragma case_sensitive_like = 1"
  const refused = [
    ...["", "delete from items", "drop table items", "create temp view v as select 1", "begin", "analyze"],
    ...["with x as (select 1) delete from items returning n", "select 1; delete from items", "select 1\0 where 0"],
    ...[`attach '${folder}/a' as a`, `vacuum into '${folder}/b'`, `select load_extension('${folder}/c')`],
    ...["", ";", "/* select */", "-- select\n", "explain", "explain query plan", "select 1;"].map(
      (start) => `${start} ${pragma}`
    )
  ]
  for (const text of refused)
    expect(await failureOf(rowsOf(sql, text))).toMatch(
      /^invalid-argument.*(only SELECT|than one statement|NUL|not authorized)/
    )
  expect(readdirSync(folder)).toEqual([])
  rmSync(folder, { recursive: true })
  expect(await rowsOf(sql, `-- a\n/* b */ SELECT n from "ITEMS" where t like 'TEA%'; -- c`)).toEqual([[2]])
  expect(await compare(db, sql, items)).toHaveLength(4)
})

test("parameters are bound, and large integers stay exact", async () => {
  const [row] =
    await sql`select ${"'; --"} a, ${2n ** 60n} + ${1} b, ${2n ** 70n} c, ${7} || ${true} d, ${new Date(0)} e, ${null} f`
  expect(row).toEqual({
    a: "'; --",
    b: 2n ** 60n + 1n,
    c: `${2n ** 70n}`,
    d: "71",
    e: "1970-01-01T00:00:00.000Z",
    f: null
  })
  expect(await sql`select n from items where n in (select value from json_each(${[1, 9]}))`).toEqual([{ n: 1 }])
  expect(Object.entries((await sql`select 1 as __proto__`)[0])).toEqual([["__proto__", 1]])
})

test("the elements of a list equal the same values as parameters", async () => {
  const values = [5n, -(2n ** 63n), 2n ** 53n + 1n, 2n ** 63n, 1.5, 'a"', true, new Date(0), null, { a: 1n }]
  const single = await Promise.all(values.map((value) => sql`select ${value} as value`))
  for (const list of [values, new Set(values)])
    expect(await sql`select value from json_each(${list})`).toEqual(single.flat())
})

test("a list matches large numbers, infinities and, with unhex, byte arrays", async () => {
  for (const n of [2 ** 60, -(2 ** 62), 1e20, Infinity, -Infinity])
    expect(await sql`select ${n} as n where n in (select value from json_each(${[n]}))`).toEqual([{ n }])
  const bytes = Uint8Array.of(0, 255)
  expect(await sql`select 1 where ${bytes} in (select unhex(value) from json_each(${[bytes]}))`).toHaveLength(1)
})

test.each([
  ["an element of parameter 1 is undefined", () => sql`select ${[1, undefined]}`],
  ["parameter 2 is undefined", () => sql`select ${1}, ${undefined}`],
  ["parameter 1 is undefined", () => sql.batch([{ sql: "select ?", params: Array(1) }])],
  ["parameter 1 is a promise", () => sql`select ${Promise.resolve(1)}`],
  ["parameter 1 is a function", () => sql`select ${Date.now}`],
  ["without parentheses", () => sql("select 1")],
  ["invalid escape", () => sql`select '\1'`],
  ["must be an array", () => sql.batch("select 1")],
  ["a statement must be", () => sql.batch(["select 1"])],
  ["unknown option timeout;", () => sql.batch([], { timeout: 5 })],
  ["timeoutMs must be", () => sql.ready({ timeoutMs: 0 })],
  ["must be an AbortSignal", () => sql.ready({ signal: new AbortController() })],
  ["two columns named _key", () => sql`select * from items, others`],
  ["no such table: item; the tables are items, items_search, others", () => sql`select * from item`],
  ["no such column: m; the columns of items are _key, n, t", () => sql`select m from items`],
  ["part of a transaction", () => db.transaction(() => sql`select 1`)],
  ["this query uses SQL", () => Array.fromAsync(db.live(() => sql`select 1`))],
  ["must be a database", async () => openSql(Promise.resolve(db), [])],
  ["unknown option thread", async () => openSql(db, [], { thread: false })]
])("bad input: %s", async (problem, call) => {
  const failure = await failureOf(call())
  expect(failure).toStartWith("invalid-argument")
  expect(failure).toContain(problem)
})

test("a query runs inside a transaction if it is in outside, and sees none of its writes", async () => {
  const found = await db.transaction(async (tx) => {
    await tx.add("locked", 1n)
    await tx.in(others).put(987, { n: 987 })
    const rows = await db.outside(() => sql`select n from others where n = 987`)
    await tx.in(others).delete(987)
    return rows
  })
  expect(found).toEqual([])
})

test.each([
  ['c++ "a', [0]],
  ["tea", [2, 1]],
  ["CAFE - green", [1]],
  ["lait\0tea", [1]],
  ["NOT x-ray", [3]],
  ["tea OR language", []],
  ["t:tea", []],
  ["te*", []],
  ["", []],
  [' "(*) ', []],
  ["\ud800", []]
])("searchWords(%j) finds the rows %j, best first", async (text, expected) => {
  const found =
    await sql`select n from items_search(${searchWords(text)}) s join items i on i.rowid = s.rowid order by rank`
  expect(found.map(({ n }) => n)).toEqual(expected)
})

test("a table counts as read however its name is quoted, but not as a part of another word", () => {
  for (const text of ["from[Items]", "from main.items", "from'items'", "from items_search(?)", "from/**/items"])
    expect(mentions(text, "items")).toBe(true)
  for (const text of [`"a""'b"`, `'a"''b'`, `[a"'b]`]) expect(mentions(text, `a"'b`)).toBe(true)
  expect(mentions("select items_sold from lineitems", "items")).toBe(false)
})
