import { expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, queue, unchecked } from "../../reefkv/src/index.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { layoutOf, layoutsOf } from "../src/layout.ts"
import { quoted } from "../src/names.ts"
import { databases, define, failureOf, items, rowsOf } from "./setUp.ts"

const start = databases()
const columnsOf = (value) =>
  layoutOf(define("c", { value }))
    .layout.fields.map(({ name, type }) => `${name} ${type}`)
    .sort()
    .join()
const inZod = (z) =>
  z.object({ n: z.number(), i: z.number().int(), d: z.date(), o: z.string().nullish(), l: z.array(z.string()) })

test.each(
  Object.entries({
    zod: inZod(z),
    zod3: inZod(z3),
    valibot: v.object({
      n: v.number(),
      i: v.pipe(v.number(), v.integer()),
      d: v.date(),
      o: v.nullish(v.string()),
      l: v.array(v.string())
    }),
    arktype: type({ n: "number", i: "number.integer", d: "Date", "o?": "string|null", l: "string[]" }),
    effect: S.toStandardSchemaV1(
      S.Struct({ n: S.Number, i: S.Int, d: S.Date, o: S.optional(S.String), l: S.Array(S.String) })
    )
  })
)("the columns come from a schema of %s", (_, value) => {
  expect(columnsOf(value)).toBe("d date,i integer,l json,n number,o string")
})

test("a union of objects has all their fields, and any other value is one column", () => {
  const a = z.object({ a: z.bigint() })
  expect(columnsOf(z.union([a, z.object({ b: z.boolean() })]))).toBe("a bigint,b boolean")
  expect([z.union([a, z.string()]), z.int(), unchecked()].map(columnsOf)).toEqual([
    "value json",
    "value integer",
    "value any"
  ])
})

test.each([
  ["must be an array of collections", items],
  ["must be a collection", [undefined]],
  ["must be a collection", [queue("jobs", { value: unchecked() })]],
  ["unknown option indexes", [{ collection: items, indexes: [] }]],
  ["columns must map", [{ collection: items, columns: { n: "text" } }]],
  ["search must be an array", [{ collection: items, search: "t" }]],
  ["index must be an array", [{ collection: items, index: [[]] }]],
  ['no column "x"; its columns are _key, n, t', [{ collection: items, index: ["x"] }]],
  ['no column "x"', [{ collection: items, columns: { x: false } }]],
  ['"n" and "N" apart', [{ collection: items, columns: { N: "any" } }]],
  ['"items" and "Items" apart', [items, define("Items")]],
  ['"items_search_data" apart', [{ collection: items, search: ["t"] }, define("items_search_data")]],
  ["SQLite reserves", [define("sqlite_master")]],
  ["NUL", [define("a\0b")]]
])("bad tables: %s", (problem, tables) => {
  expect(() => layoutsOf(tables)).toThrow(problem)
})

test("names of collections and fields stay text", async () => {
  const { db } = await start()
  const field = `x"); drop table 'a'; --?`
  const names = [field, "excluded", "new", "sqlite", "a", "a expiries", `a_by_${field}`]
  const all = names.map((name) => define(name, { value: z.object({ [field]: z.string() }) }))
  const sql = openSql(
    db,
    all.map((one) => ({ collection: one, index: [field], search: one.name === "sqlite" ? [] : [field] }))
  )
  for (const word of ["first", "second"]) {
    for (const one of all) await db.in(one).put(1, { [field]: word }, { ttl: "1d" })
    for (const name of names) expect(await rowsOf(sql, `select * from ${quoted(name)}`)).toEqual([[1, word]])
    expect(await rowsOf(sql, `select * from ${quoted(`${field}_search`)}('${word}')`)).toEqual([[word]])
  }
})

test("keys that differ in the database differ in the copy", async () => {
  const { db } = await start()
  const keys = new Map(
    [
      [Number, [0, -0, 1.5, 2 ** 53, 2 ** 63, Infinity, -Infinity, 5e-324]],
      [String, ["", "a", "A", "a\0b", "a\0c", "1", "01", "1.0", "😀", "\ufeffa"]],
      [BigInt, [2n ** 53n, 2n ** 53n + 1n, 2n ** 63n, 2n ** 63n + 1n, -(2n ** 63n)]],
      [Boolean, [true, false]],
      [Uint8Array, [[], [0], [0, 0], [255]].map((bytes) => Uint8Array.from(bytes))]
    ].map(([type, parts]) => [collection(type.name, { key: [type, Number], value: unchecked() }), parts])
  )
  const sql = openSql(db, [...keys.keys()])
  for (const [one, parts] of keys) {
    for (const part of parts) await db.in(one).put([part, 1], 1)
    for (const part of parts) {
      expect(await rowsOf(sql, `select count(*) from ${one.name}`)).toEqual([[await db.in(one).list().count()]])
      await db.in(one).delete([part, 1])
    }
    expect(await rowsOf(sql, `select * from ${one.name}`)).toEqual([])
  }
})

test("values are converted by their types", async () => {
  const { db } = await start()
  const values = define("vals", { value: unchecked() })
  const cases = [
    [1, "1"],
    [1.5, "1.5"],
    ["007", "'007'"],
    [true, "1"],
    [Number.NaN, "NULL"],
    [2n ** 62n + 1n, "4611686018427387905"],
    [2n ** 64n, "'18446744073709551616'"],
    [new Date(5), "'1970-01-01T00:00:00.005Z'"],
    [Uint8Array.of(1), "X'01'"],
    [{ m: new Map([[1n, new Set([2])]]), b: Uint8Array.of(1) }, `'{"m":[["1",[2]]],"b":"01"}'`]
  ]
  await db.in(values).putMany(cases.map(([value], i) => [i, value]))
  const sql = openSql(db, [values])
  expect(await rowsOf(sql, "select quote(value) from vals")).toEqual(cases.map(([, text]) => [text]))
})

test("a result beyond 64 bits is refused if it is computed from large integers", async () => {
  const { db } = await start()
  const coins = define("coins", { value: z.object({ wei: z.bigint(), mass: z.number() }) })
  const [large, wide] = [2n ** 62n + 1n, -(2n ** 70n) - 1n]
  await db.in(coins).putMany([1n, large, wide].map((wei, i) => [i, { wei, mass: 1e30 }]))
  const sql = openSql(db, [coins])
  for (const value of ["sum(wei)", "avg(wei)", "wei + 1", "-wei", "sum(wei) over ()"])
    expect(await failureOf(rowsOf(sql, `select ${value} from coins`))).toMatch(/^invalid-argument.*round.*coins.wei/)
  for (const n of [large, wide]) expect(await failureOf(sql`select ${n} * 4`)).toMatch(/round.*parameter 1/)
  expect(await sql`select wei, mass, ${1e20} n from coins where wei = ${wide}`).toEqual([
    { wei: `${wide}`, mass: 1e30, n: 1e20 }
  ])
  expect(await rowsOf(sql, "select sum(wei) from coins where _key < 2")).toEqual([[large + 1n]])
  expect(await rowsOf(sql, "select sum(mass) from coins where _key < 2")).toEqual([[2e30]])
  expect(await rowsOf(sql, "select format('%g', sum(wei)) from coins")).toEqual([["-1.17598e+21"]])
  await db.in(coins).delete(2)
  expect(await failureOf(sql`select wei * 4 from coins`)).toContain("would round")
  await db.in(coins).delete(1)
  expect(await sql`select wei * mass n from coins where mass > ${1e20}`).toEqual([{ n: 1e30 }])
})
