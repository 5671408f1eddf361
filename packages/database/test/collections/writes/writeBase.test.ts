/** What a write takes from the stored row. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, open, unchecked } from "../../../../reefkv/src/index.ts"

let db: Database
beforeEach(async () => {
  db = await open()
})
afterEach(() => db.close())

const tableOf = (value, options = {}, name = "items") => db.in(collection(name, { key: [Number], value, ...options }))
const raw = () => tableOf(unchecked())
const cents = z.number().transform(Math.round)
const item = z.object({ name: z.string(), price: cents })
const tea = { name: "tea", price: 500, plan: "paid" }

test("each kind of put has the stored row as its base, without a read and in any order of the fields", async () => {
  const table = tableOf(item.strict())
  const given = { plan: "free", price: 500, name: "pot" }
  for (const put of [
    () => table.put([1], given),
    () => table.putMany([[[1], given]]),
    () => table.load([[[1], given]], { overwrite: true })
  ]) {
    await raw().put([1], tea)
    await put()
    expect(await raw().get(1)).toEqual({ ...tea, name: "pot" })
  }
  await expect(table.put([2], given)).rejects.toThrow("plan")
})

test("the object of a read carries its hidden fields to no other row", async () => {
  await raw().put([1], tea)
  const [table, other] = [tableOf(item), tableOf(item, {}, "other")]
  const carts = tableOf(z.object({ lines: z.array(item) }), {}, "carts")
  const row = await table.get(1)
  await Promise.all([
    table.insert([2], row, { fresh: true }),
    table.put([3], { ...row }),
    other.put([1], row),
    carts.put([1], { lines: [row] })
  ])
  const known = { name: "tea", price: 500 }
  expect(await raw().getMany([[2], [3]])).toEqual([known, known])
  expect([await other.get(1), await carts.get(1)]).toEqual([known, { lines: [known] }])
})

test("a patch computes a field from the computed fields of a nested object", async () => {
  const box = z.object({ side: z.number() }).transform(({ side }) => ({ side, area: side * side }))
  const table = tableOf(
    z.object({ box, count: z.number() }).transform((row) => ({ ...row, area: row.box.area * row.count }))
  )
  await table.put([1], { box: { side: 2 }, count: 1 })
  expect(await table.patch([1], { count: 3 })).toEqual({ box: { side: 2, area: 4 }, count: 3, area: 12 })
})

test("unknown dates survive a way through JSON, at any depth", async () => {
  const one = z.object({ n: z.number() })
  const rowWith = (n: number) => ({ at: new Date(1), one: { n, at: new Date(2) }, all: [{ n, at: new Date(3) }] })
  const loose = type({ n: "number" })
  for (const schema of [z.object({ one, all: z.array(one) }), type({ one: loose, all: loose.array() })]) {
    await raw().put([1], rowWith(1))
    await tableOf(schema).put([1], JSON.parse(JSON.stringify(rowWith(2))))
    expect(await raw().get(1)).toEqual(rowWith(2))
  }
})

test.each([
  ["spread", (old) => ({ ...old, id: undefined, city: "Bergen" }), "1"],
  ["equal", () => ({ city: "Oslo", id: 1 }), "1"],
  ["of the same id", () => ({ id: 1, city: "Bergen" }), "1"],
  ["of another id", () => ({ id: 2, city: "Oslo" }), undefined],
  ["rebuilt", () => ({ city: "Oslo" }), "refused"],
  ["rebuilt and names the field", () => ({ city: "Oslo", fax: "2" }), "refused"]
])("the unknown field of an object or an element that is %s", async (_, change, fax) => {
  const address = z.object({ id: z.number().optional(), city: z.string() })
  const stored = { id: 1, city: "Oslo", fax: "1" }
  await raw().put([1], { one: stored, all: [stored] })
  const table = tableOf(z.object({ one: address, all: z.array(address) }))
  for (const [field, changed] of [
    ["one.fax", (row) => ({ ...row, one: change(row.one) })],
    ["all[].fax", (row) => ({ ...row, all: row.all.map(change) })]
  ]) {
    if (fax === "refused") await expect(table.update([1], changed)).rejects.toMatchObject({ field })
    else await table.update([1], changed)
  }
  const { all, one } = await table.get(1)
  expect([one.fax, all[0].fax]).toEqual(Array(2).fill(fax === "refused" ? "1" : fax))
})

test("a new object gets no unknown field from its place, or from another object", async () => {
  const user = z.object({ email: z.string(), rights: z.object({}) })
  const [ada, eve] = [
    { email: "ada", paid: true, rights: { admin: true } },
    { email: "eve", rights: {} }
  ]
  await raw().put([1], { owner: ada, all: [ada] })
  // The stored owner stays in the row, or else the write would be refused for the loss of its fields.
  const change = ({ all, owner }) => ({ owner: eve, all: [...all, owner, { ...eve, paid: true }] })
  expect(await tableOf(z.object({ owner: user, all: z.array(user) })).update([1], change)).toEqual({
    owner: eve,
    all: [ada, ada, eve]
  })
})

test("an update keeps the unknown fields that it leaves out of the row and of entries, and spread ones anywhere", async () => {
  const one = z.strictObject({ n: z.number() })
  const node = z.lazy(() => z.object({ next: node.optional() }))
  const schema = z.object({
    map: z.map(z.number(), one),
    record: z.record(z.string(), one),
    set: z.set(one),
    pair: z.tuple([z.number(), one]),
    node
  })
  const rowOf = (entry, spread) => ({
    map: new Map([[1, entry]]),
    record: { a: entry },
    set: new Set([spread]),
    pair: [1, spread]
  })
  const [before, after] = [1, 2].map((n) => ({ n, gift: true }))
  const rest = { plan: "paid", node: { next: { depth: 1 } } }
  await raw().put([1], { ...rowOf(before, before), ...rest })
  const changed = await tableOf(schema).update([1], () => ({ ...rowOf({ n: 2 }, after), node: { next: {} } }))
  expect(changed).toEqual({ ...rowOf(after, after), node: rest.node })
  expect(await raw().get(1)).toEqual({ ...rowOf(after, after), ...rest })
})

test("a spread element keeps its values in another array", async () => {
  const table = tableOf(z.object({ open: z.array(item), done: z.array(item) }))
  await raw().put([1], { open: [tea], done: [] })
  await table.update([1], ({ open }) => ({ open: [], done: open.map((one) => ({ ...one, name: "sent" })) }))
  const { done } = await table.update([1], (row) => ({ ...row, done: [...row.done, { name: "pot", price: 500 }] }))
  expect(done).toEqual([
    { ...tea, name: "sent" },
    { name: "pot", price: 500 }
  ])
})

test("a patch is refused if its member of a union would drop the field", async () => {
  const table = tableOf(z.union([z.object({ card: z.string() }), z.object({ iban: z.string() })]))
  await table.put([1], { card: "1" })
  await expect(table.patch([1], { iban: "2" })).rejects.toMatchObject({ reason: "invalid-value", field: "iban" })
})

describe("a patch is not refused for a field that it leaves alone", () => {
  const isFair = ({ price, tip }) => tip <= price / 100
  const both = (field) => ({ price: field, tip: field })
  const ofZod = (lib) => lib.object(both(lib.number().max(100))).refine(isFair)
  const ofEffect = S.Number.check(S.isLessThan(100))
  test.each([
    ["zod", ofZod(z)],
    ["zod 3", ofZod(z3)],
    ["valibot", v.pipe(v.object(both(v.pipe(v.number(), v.maxValue(100)))), v.check(isFair))],
    ["arktype", type(both(type("number < 100"))).pipe((row, at) => (isFair(row) ? row : at.error("fair")))],
    ["Effect", S.toStandardSchemaV1(S.Struct(both(ofEffect)).check(S.makeFilter(isFair)))]
  ])("%s", async (_, schema) => {
    await raw().put([1], { price: 500, tip: 0, plan: "paid" })
    const table = tableOf(schema)
    await table.patch([1], { tip: 2 })
    expect(await raw().get(1)).toEqual({ price: 500, tip: 2, plan: "paid" })
    for (const tip of [6, "2"])
      await expect(table.patch([1], { tip })).rejects.toMatchObject({ reason: "invalid-value" })
  })
})

test("a put replaces a row whose migration fails", async () => {
  await raw().put([1], {})
  const table = tableOf(item, { migrations: [(row) => ({ ...row, name: row.title.trim() })] })
  await table.put([1], { name: "tea", price: 500 })
  expect(await table.get(1)).toEqual({ name: "tea", price: 500 })
})

test("an equal element keeps its unknown fields in any order of the others", async () => {
  await raw().put([1], [tea])
  await tableOf(z.array(item)).update([1], () => [{ price: 500, name: "tea" }])
  expect(await raw().get(1)).toEqual([tea])
})
