import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { count, eq, gt, inArray, max, sql as raw, sum } from "drizzle-orm"
import { z } from "zod"
import { type DrizzleReader, drizzleOf, tablesOf } from "../../../packages/reefkv/src/drizzle.ts"
import { collection, type Database, open } from "../../../packages/reefkv/src/index.ts"
import { openSql, type Sql } from "../../../packages/reefkv/src/sql.ts"
import { orders, schema, t, users } from "./shop.ts"

const large = 2n ** 53n + 1n
/** SQLite would read the second key as JSONB, and refuse the last. */
const stored = (
  [
    [[], large, 0.1 + 0.2, "[9007199254740993]"],
    [[0], -(2n ** 63n), 2 ** 60, '{"reefkv:bytes":"00"}'],
    [[1], 2n ** 70n + 1n, 5e-324, "a\0b 😀"],
    [[255, 254], 2n, Number.MAX_VALUE, "007"]
  ] as const
).map(([key, cents, weight, text], i) => ({
  _key: Uint8Array.from(key),
  userId: 1,
  cents,
  weight,
  at: new Date(i),
  status: "paid",
  "a, (b": text,
  log: [{ at: new Date(i), cents, weight }]
}))
const selected = stored.map((row) => ({
  ...row,
  log: [{ at: row.at.toISOString(), cents: String(row.cents), weight: row.weight }]
}))
const ada = { id: 1, name: "Ada", vip: true }
const bob = { id: 2, name: "Bob", vip: null }

const mixed = collection("mixed", {
  key: [String, Boolean],
  value: z.object({ at: z.unknown(), data: z.instanceof(Uint8Array), secret: z.string() })
})
const mixedTable = { collection: mixed, columns: { at: "date", data: "any", secret: false } } as const

const directory = mkdtempSync(join(tmpdir(), "reefkv-drizzle-"))
let db: Database
let sql: Sql
let reader: DrizzleReader<typeof schema>
beforeAll(async () => {
  db = await open({ timeoutMs: 600_000 })
  await db.in(users).createMany([ada, { id: 2, name: "Bob" }])
  await db.in(orders).putMany(stored.map(({ _key, ...row }) => [[_key], row]))
  sql = openSql(db, [users, orders, mixedTable], { directory })
  reader = drizzleOf(sql, { schema })
  await sql.ready()
})
afterAll(async () => {
  await db.close()
  rmSync(directory, { recursive: true })
})

const failureOf = (query: Promise<unknown>) =>
  query.then(
    () => "no error",
    (error) => `${(error.cause ?? error).reason}: ${(error.cause ?? error).message}`
  )

test("a select returns each value in the type of its schema", async () => {
  expect(await reader.select().from(t.orders).orderBy(t.orders.at)).toStrictEqual(selected)
  const joined = reader.select().from(t.users).leftJoin(t.orders, eq(t.orders.userId, t.users.id))
  expect(await joined.where(eq(t.users.id, 2))).toEqual([{ users: bob, orders: null }])
})

test("each value finds its row as a parameter", async () => {
  for (const row of selected) {
    for (const name of ["_key", "cents", "weight", "at", "a, (b", "log"])
      expect(await reader.select().from(t.orders).where(eq(t.orders[name], row[name]))).toEqual([row])
  }
  const byVip = reader
    .select()
    .from(t.users)
    .where(eq(t.users.vip, raw.placeholder("vip")))
    .prepare()
  expect([await byVip.get({ vip: true }), await byVip.get({ vip: false })]).toEqual([ada, undefined])
})

test("related rows have exactly the values of a select, at every depth", async () => {
  const sorted = { orderBy: t.orders.at, where: raw`') as "data" from (' != ${""}` }
  expect(await reader.query.users.findMany({ with: { orders: sorted }, orderBy: t.users.id })).toStrictEqual([
    { ...ada, orders: selected },
    { ...bob, orders: [] }
  ])
  const deep = { orders: { ...sorted, limit: 2, with: { user: { with: { orders: sorted } } } } }
  expect(await reader.query.users.findFirst({ where: eq(t.users.id, 1), with: deep })).toStrictEqual({
    ...ada,
    orders: selected.slice(0, 2).map((order) => ({ ...order, user: { ...ada, orders: selected } }))
  })
  expect(await reader.query.users.findFirst({ where: eq(t.users.id, 9), with: deep })).toBeUndefined()
})

test("a batch keeps related rows and their computed values exact", async () => {
  const extras = { more: raw`${t.orders.cents} + ${2n}`.as("more") }
  const first = { columns: { cents: true }, extras, where: eq(t.orders.cents, large) }
  expect(
    await reader.batch([
      reader.query.users.findFirst({ where: eq(t.users.id, 1), with: { orders: first } }),
      reader
        .select({ n: count(), last: max(t.orders.at) })
        .from(t.orders)
        .where(gt(t.orders.at, new Date(0)))
    ])
  ).toEqual([{ ...ada, orders: [{ cents: large, more: large + 2n }] }, [{ n: 3, last: new Date(3) }]])
})

test("a program's own JSON stays text", async () => {
  const own = raw`(select json_array("id") as "data" from users order by id)`.as("own")
  expect(await reader.select({ own }).from(t.users).get()).toEqual({ own: "[1]" })
})

test("a sum that does not fit its type is refused", async () => {
  const total = (column, as) =>
    reader
      .select({ total: sum(column).mapWith(as) })
      .from(t.orders)
      .where(inArray(t.orders.at, [new Date(0), new Date(3)]))
  const { cents, userId, weight } = t.orders
  expect(await total(cents, cents)).toEqual([{ total: large + 2n }])
  expect(await failureOf(total(cents, userId))).toContain("cannot be converted exactly to the type of orders.userId")
  expect(await failureOf(total(weight, cents))).toContain("cannot be converted exactly to the type of orders.cents")
})

test("the option columns gives the types that a schema does not state", async () => {
  expect(() => tablesOf({ mixed })).toThrow(/mixed states no single type for "at".*columns/)
  const row = { at: new Date(5), data: Uint8Array.of(7) }
  await db.in(mixed).put(["a", false], { ...row, secret: "s" })
  const { table } = tablesOf({ table: mixedTable })
  expect(await reader.select().from(table)).toEqual([{ _key0: "a", _key1: false, ...row }])
})

test("writes, undefined parameters and wrong arguments are refused", async () => {
  expect(await failureOf(reader.delete(t.users))).toMatch(/^invalid-argument: .*SELECT/)
  for (const column of [t.orders.at, t.orders.log]) {
    const query = reader.select().from(t.orders).where(eq(column, undefined))
    expect(await failureOf(query)).toMatch(/^invalid-argument: .*undefined/)
  }
  for (const wrong of [[users], users, undefined]) expect(() => tablesOf(wrong)).toThrow("an object of collections")
  expect(() => drizzleOf(db)).toThrow("the result of openSql")
  expect(() => drizzleOf(sql, schema)).toThrow("unknown option")
})
