/** The migrations `{ rename }` and `{ drop }`, with two versions of a program on one store. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, type DatabaseEvent, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { rowsOf, tuplesWith } from "../../../src/format/layout.ts"

let world: VirtualStore
let older: Database
let newer: Database
let events: Array<DatabaseEvent>
beforeEach(async () => {
  world = await virtualStore()
  events = []
  const start = () => world.process({ leaseMs: 100, onEvent: (event) => events.push(event) })
  older = start()
  newer = start()
})
afterEach(() => world.close())

const users = (options = {}) => collection("users", { key: [Number], value: unchecked(), ...options })
const storedRows = () =>
  world.store
    .snapshot()
    .scan(tuplesWith(rowsOf("users")))
    .toArray()
const isIndexed = async (definition, where) =>
  !(await newer.in(definition).find(where).explain()).page.includes("all rows")
const readAfter = async (stored, ...migrations) => {
  await older.in(users()).put(1, stored)
  return newer.in(users({ migrations })).get(1)
}

describe("drop", () => {
  const shared = { city: "Oslo", fax: 1 }
  test.each([
    ["fax", { fax: 1, a: 2 }, { a: 2 }],
    ["address.fax", { address: shared, billing: shared }, { address: { city: "Oslo" }, billing: shared }],
    ["address.fax", { address: null }, { address: null }],
    ["address.fax", { fax: 1 }, { fax: 1 }],
    ["items[].note", { items: [{ sku: 1, note: 2 }, 3] }, { items: [{ sku: 1 }, 3] }],
    ["items.note", { items: [[{ sku: 1, note: 2 }]] }, { items: [[{ sku: 1 }]] }],
    ["items[].note", { items: new Set([{ sku: 1, note: 2 }]) }, { items: new Set([{ sku: 1 }]) }],
    ["items[].note", { items: new Map([[1, { note: 2 }]]) }, { items: new Map([[1, {}]]) }],
    ["items[].note", { items: { a: { sku: 1, note: 2 } } }, { items: { a: { sku: 1 } } }],
    ["a.b", { "a.b": 1, a: { b: 2 } }, { a: { b: 2 } }],
    ["fax", "text", "text"]
  ])("%s of %j", async (path, stored, read) => {
    expect(await readAfter(stored, { drop: [path] })).toStrictEqual(read)
  })

  test("an update keeps the field for a rollback, until the upgrade and a repair erase it", async () => {
    const first = users({ value: z.object({ n: z.number(), secret: z.string().optional() }) })
    const second = users({ value: z.object({ n: z.number() }), migrations: [{ drop: ["secret"] }] })
    await older.in(first).put(1, { n: 1, secret: "s" })
    await newer.in(second).patch(1, { n: 2 })
    await newer.in(second).put(2, { n: 3 })
    expect(await older.in(first).getMany([1, 2])).toEqual([{ n: 2, secret: "s" }, { n: 3 }])
    await newer.upgrade(second)
    await newer.checkIndexes(second, { repair: true })
    await newer.downgrade(second, { migrations: 0 })
    expect(await older.in(first).getMany([1, 2])).toStrictEqual([{ n: 2 }, { n: 3 }])
  })

  test("keeps the indexes beside a path, and not those on it or inside it", async () => {
    const index = ["address.city", "address.fax.number", "items[].sku", "items[].note"]
    const row = { address: { city: "c", fax: { number: "n" } }, items: [{ sku: "s", note: "n" }] }
    await older.in(users({ index })).put(1, row)
    const second = users({ index, migrations: [{ drop: ["address.fax", "items.note"] }] })
    const found = index.map(async (path) => (await newer.in(second).by(path, "n").toArray()).length)
    expect(await Promise.all(found)).toEqual([0, 0, 0, 0])
    const unused = events.filter(({ type }) => type === "index-unused").map(({ field }) => field)
    expect(unused.toSorted()).toEqual(["address.fax.number", "items[].note"])
  })
})

describe("rename", () => {
  test("touches no row, keeps all indexes, and can be rolled back before and after the upgrade", async () => {
    const first = users({ unique: ["mail"], index: ["team", "home.city"] })
    const migrations = [{ drop: ["home.fax"] }, { rename: { mail: "email", home: "address" } }]
    const second = users({ unique: ["email"], index: ["team", "address.city"], migrations })
    const row = { mail: "a", team: 1, home: { city: "Oslo" } }
    await older.in(first).put(1, row)
    const before = await storedRows()
    await newer.indexed(second)
    expect(await storedRows()).toEqual(before)
    for (const where of [{ email: "a" }, { team: 1 }, { "address.city": "Oslo" }])
      expect(await isIndexed(second, where)).toBe(true)
    await expect(newer.in(second).put(2, { email: "a" })).rejects.toMatchObject({ reason: "taken" })
    await newer.in(second).put(2, { email: "b" })
    expect(await older.in(first).get(2)).toEqual({ mail: "b" })

    await newer.upgrade(second)
    await newer.in(second).put(3, { email: "c" })
    await expect(older.in(first).get(3)).rejects.toMatchObject({ reason: "other-shape" })
    await newer.downgrade(second, { migrations: 0 })
    expect(await older.in(first).getMany([1, 2, 3])).toEqual([row, { mail: "b" }, { mail: "c" }])
    await expect(older.in(first).put(4, { mail: "c" })).rejects.toMatchObject({ reason: "taken" })
  })

  test("swaps names, and never overwrites a field", async () => {
    expect(await readAfter({ a: 1, b: 2 }, { rename: { a: "b", b: "a" } })).toEqual({ a: 2, b: 1 })
    expect(await readAfter({ a: 1, b: undefined }, { rename: { a: "b" } })).toEqual({ b: 1 })
    await expect(readAfter({ a: 1, b: 2 }, { rename: { a: "b" } })).rejects.toThrow("already has a field b")
    expect(await readAfter({ a: 1, b: 2 }, { drop: ["b"] }, { rename: { a: "b" } })).toEqual({ b: 1 })
  })
})

test("{ up, keeps } keeps the indexes that it names", async () => {
  const options = { unique: ["mail"], index: ["team", "age"] }
  await older.in(users(options)).put(1, { mail: "a", team: 1, age: "7" })
  const up = (user) => ({ ...user, age: Number(user.age) })
  const second = users({ ...options, migrations: [{ up, keeps: ["mail", "team"] }] })
  const plans = [{ mail: "a" }, { team: 1 }, { age: 7 }].map((where) => isIndexed(second, where))
  expect(await Promise.all(plans)).toEqual([true, true, false])
  await expect(newer.in(second).put(2, { mail: "a" })).rejects.toMatchObject({ reason: "taken" })
})

test("both versions of a queue consume each other's messages", async () => {
  const first = older.in(queue("mails", { value: unchecked() }))
  const migrations = [{ rename: { mail: "to" } }, { drop: ["cc"] }]
  const definition = queue("mails", { value: unchecked(), migrations })
  const values = async (access) => (await Array.fromAsync(access.waiting())).map(({ value }) => value)
  await first.send({ mail: "a", cc: "x" })
  await newer.in(definition).send({ to: "b" })
  expect(await values(newer.in(definition))).toEqual([{ to: "a" }, { to: "b" }])
  await newer.upgrade(definition)
  await newer.in(definition).send({ to: "c" })
  await newer.downgrade(definition, { migrations: 0 })
  expect(await values(first)).toEqual([{ mail: "a", cc: "x" }, { mail: "b" }, { mail: "c" }])
})

test("the migrations of one definition can be passed to another", async () => {
  const { migrations } = users({ migrations: [{ rename: { a: "b" } }] })
  expect(await readAfter({ a: 1, c: 2 }, ...migrations, { drop: ["c"] })).toEqual({ b: 1 })
})

test.each([
  [{ rename: { a: "b" }, drop: ["c"] }, "only rename or only drop"],
  [{ drop: "fax" }, "drop must be an array"],
  [{ drop: ["tags[]"] }, "drop must be an array"],
  [{ rename: ["a", "b"] }, "rename must map old names"],
  [{ rename: { "a.b": "a.c" } }, '"a.b" is a path'],
  [{ rename: { a: "c", b: "c" } }, 'two fields the name "c"']
])("%j is refused", (step, message) => {
  expect(() => users({ migrations: [step] })).toThrow(message)
  expect(() => queue("mails", { value: unchecked(), migrations: [step] })).toThrow(message)
})
