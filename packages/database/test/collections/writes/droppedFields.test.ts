/** A write that would drop a stored unknown field is refused, unless the program has removed the field. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const define = (value, options = {}, name = "rows") => collection(name, { key: [Number], value, ...options })
const tableOf = (...args: Parameters<typeof define>) => db.in(define(...args))
const raw = (name = "rows") => tableOf(unchecked(), {}, name)
/** Resolves with the path that the refusal of a write names, or with undefined if the write succeeds. */
const refusedAt = (writing) =>
  writing.then(
    () => undefined,
    (error) => {
      expect(error).toMatchObject({ reason: "invalid-value", message: expect.stringMatching(/would (drop|lose)/) })
      return error.field
    }
  )
const droppedBy = async (schema, stored, change) => {
  await raw().put([1], stored)
  const field = await refusedAt(tableOf(schema).update([1], change))
  if (field !== undefined) expect(await raw().get(1)).toEqual(stored)
  return field === undefined ? [] : [field]
}

const ofZod = (lib, object) => {
  const line = object({ sku: lib.string(), count: lib.number() })
  return object({
    name: lib.string(),
    first: line.optional(),
    lines: lib.array(line),
    byUser: lib.record(lib.string(), line)
  })
}
const ofValibot = (object) => {
  const line = object({ sku: v.string(), count: v.number() })
  return object({ name: v.string(), first: v.optional(line), lines: v.array(line), byUser: v.record(v.string(), line) })
}
const ofArktype = (undeclared) => {
  const line = type({ ...undeclared, sku: "string", count: "number" })
  return type({ ...undeclared, name: "string", "first?": line, lines: line.array(), byUser: { "[string]": line } })
}
const ofEffect = () => {
  const line = S.Struct({ sku: S.String, count: S.Number })
  const fields = { name: S.String, first: S.optional(line), lines: S.Array(line), byUser: S.Record(S.String, line) }
  return S.toStandardSchemaV1(S.Struct(fields))
}
const libraries = Object.entries({
  zod: ofZod(z, z.object),
  "strict zod": ofZod(z, z.strictObject),
  "zod 3": ofZod(z3, z3.object),
  valibot: ofValibot(v.object),
  arktype: ofArktype({}),
  "deleting arktype": ofArktype({ "+": "delete" }),
  Effect: ofEffect(),
  "another library": { "~standard": { ...ofZod(z, z.object)["~standard"], vendor: "other" } }
})
const line = (sku) => ({ sku, count: 1, gift: `secret of ${sku}` })
const order = { name: "n", plan: "paid", first: line("a"), lines: [line("b"), line("c")], byUser: { ada: line("d") } }
const rebuilt = ({ count, sku }) => ({ sku, count: count + 1 })

describe.each(libraries)("%s", (_, schema) => {
  test("a replaced object or element is refused", async () => {
    const after = (fields) => droppedBy(schema, order, (row) => ({ ...row, ...fields(row) }))
    expect(await after((row) => ({ first: rebuilt(row.first) }))).toEqual(["first.gift"])
    expect(await after((row) => ({ lines: row.lines.map(rebuilt) }))).toEqual(["lines[].gift"])
    expect(await after((row) => ({ lines: [row.lines[1], { sku: "x", count: 1 }] }))).toEqual(["lines[].gift"])
    const oneRemoved = ({ lines: [b, c] }) => ({ lines: [{ ...b, gift: undefined }, rebuilt(c)] })
    expect(await after(oneRemoved)).toEqual(["lines[].gift"])
  })

  test("keeping, moving, adding and removing are not refused", async () => {
    for (const change of [
      (row) => ({ ...row, first: { ...row.first, count: 2 }, lines: row.lines.map((one) => ({ ...one, count: 2 })) }),
      (row) => ({ ...row, plan: undefined, first: { ...rebuilt(row.first), gift: undefined } }),
      ({ first: _, ...row }) => ({ ...row, lines: row.lines.slice(1), byUser: {} }),
      (row) => ({ ...row, lines: [{ sku: "x", count: 1 }, ...row.lines.toReversed()] }),
      (row) => ({ ...row, lines: [row.lines[1], { sku: "x", count: 9 }] }),
      (row) => ({ ...row, lines: [{ sku: "x", count: 9 }] }),
      (row) => ({ ...row, lines: [row.first, row.lines[0]], first: row.lines[1] }),
      (row) => ({ ...row, lines: [...row.lines, row.first], first: { sku: "x", count: 1 } })
    ]) {
      expect([String(change), await droppedBy(schema, order, change)]).toEqual([String(change), []])
    }
  })

  test("a row keeps its nested fields in another collection with the same schema", async () => {
    await raw().put([1], order)
    const row = await tableOf(schema).get(1)
    await tableOf(schema, {}, "trash").insert([1], row)
    expect(await raw("trash").get(1)).toEqual({ ...order, plan: row.plan })
  })
})

const address = z.object({ city: z.string() })
const user = z.object({ name: z.string(), address })
const ada = { name: "Ada", address: { city: "Bonn", country: "DE" } }
const moved = { address: { city: "Rome" } }

test.each(
  Object.entries({
    patch: (table) => table.patch([1], moved),
    update: (table) => table.update([1], (row) => ({ ...row, ...moved })),
    upsert: (table) => table.upsert([1], (row) => ({ ...row, ...moved })),
    "patch of a list": (table) => table.list().patch(moved),
    "update of a list": (table) => table.list().update((row) => ({ ...row, ...moved })),
    put: (table) => table.put([1], { name: "Ada", ...moved }),
    putMany: (table) => table.putMany([[[1], { name: "Ada", ...moved }]]),
    load: (table) => table.load([[[1], { name: "Ada", ...moved }]], { overwrite: true })
  })
)("%s is refused, names both ways out, and changes nothing", async (_, write) => {
  const variants = [{}, { onWrite: (value) => value }, { index: ["name"], groupCommit: true }, { unique: ["name"] }]
  for (const [i, options] of variants.entries()) {
    const stored = tableOf(unchecked(), options, `rows${i}`)
    await stored.put([1], ada)
    const error = await write(tableOf(user, options, `rows${i}`)).catch((reason) => reason)
    expect(error).toMatchObject({ reason: "invalid-value", collection: `rows${i}`, field: "address.country" })
    expect(error.message).toMatch(/spread the stored object.*\{ drop: \["address.country"\] \}/)
    expect(error.message).not.toMatch(/DE|Bonn|Rome|Ada/)
    expect(await stored.get(1)).toEqual(ada)
    const dropping = tableOf(user, { ...options, migrations: [{ drop: ["address.country"] }] }, `rows${i}`)
    await write(dropping)
    expect(await dropping.get(1)).toEqual({ name: "Ada", ...moved })
  }
})

test("fresh gives up the fields on purpose, and copyFrom replaces whole rows", async () => {
  await raw("other").put([1], { name: "Ada", ...moved })
  for (const write of [
    (table) => table.put([1], { name: "Ada", ...moved }, { fresh: true }),
    (table) => table.putMany([[[1], ada]], { fresh: true }),
    (table) => table.load([[[1], ada]], { fresh: true, overwrite: true }),
    (table) => table.upsert([1], (row) => row, { fresh: true }),
    (table) => table.copyFrom(tableOf(user, {}, "other"), { overwrite: true })
  ]) {
    for (const options of [{}, { onWrite: (value) => value }]) {
      await raw().put([1], { ...ada, plan: "paid" })
      await write(tableOf(user, options))
      expect(await raw().get(1)).toEqual({ name: "Ada", address: { city: expect.any(String) } })
    }
  }
})

test("a spread of a stale read is refused if it would erase a newer value", async () => {
  const table = tableOf(user)
  await raw().put([1], ada)
  const read = await table.get(1)
  await raw().put([1], { ...ada, address: { city: "Bonn", country: "AT" } })
  expect(await refusedAt(table.put([1], { ...read, address: { ...read.address, city: "Rome" } }))).toBe(
    "address.country"
  )
})

test("a put keeps the fields of an unchanged object, and takes none from surplus input", async () => {
  const table = tableOf(user.extend({ work: address.optional() }), { index: ["name"] })
  await raw().put([1], { ...ada, plan: "paid" })
  await table.put([1], { name: "Ada", address: { city: "Bonn" } })
  await table.put([1], { ...ada, work: { city: "Rome", country: "DE" } })
  expect(await raw().get(1)).toEqual({ ...ada, plan: "paid", work: { city: "Rome" } })
})

test("another collection takes the declared fields of a row that was read, and no surplus input", async () => {
  const name = z.object({ id: z.number().optional(), name: z.string() })
  const trash = tableOf(name.extend({ at: z.number().optional() }), { keyFields: ["id"], generate: "serial" }, "trash")
  const bin = tableOf(name.extend({}), {}, "bin")
  await raw().put([1], { name: "Ada", plan: "paid" })
  const row = await tableOf(name).get(1)
  for (const write of [
    () => trash.create(row),
    () => trash.createMany([row]),
    () => bin.put([1], row),
    () => bin.insertMany([[[2], row]]),
    () => bin.load([[[3], row]]),
    () => bin.upsert([4], () => row)
  ]) {
    await write()
  }
  expect(await raw("trash").list().values()).toEqual([1, 2].map((id) => ({ id, name: "Ada" })))
  await bin.insertMany([[[5], { name: "Ada", plan: "paid" }]])
  await bin.update([3], (stored) => ({ ...stored, plan: "paid" }))
  await raw("wide").put([1], { name: "Ada", at: 2 })
  await bin.put([4], await tableOf(name.extend({ at: z.number() }), {}, "wide").get(1))
  expect(await raw("bin").list().values()).toEqual(Array(5).fill({ name: "Ada" }))
})

test("a nested object of a read keeps its fields under the same schema, and is refused by another", async () => {
  await raw().put([1], ada)
  const row = await tableOf(user).get(1)
  await tableOf(user.extend({}), {}, "trash").insert([1], { ...row })
  expect(await raw("trash").get(1)).toEqual(ada)
  const other = tableOf(z.object({ address: address.extend({}) }), {}, "other")
  expect(await refusedAt(other.insert([1], { ...row }))).toBe("address.country")
})

test("surplus input that equals a field which the row keeps in another place is not refused", async () => {
  const stored = { name: "Ada", ...moved, active: true }
  const change = (row) => ({ ...row, address: { city: "Oslo", active: true } })
  expect(await droppedBy(user, stored, change)).toEqual([])
  expect((await raw().get(1)).active).toBe(true)
})

test("an element may be removed while another one with an equal field stays", async () => {
  const all = [1, 2].map((id) => ({ id, gift: true }))
  expect(await droppedBy(z.array(z.object({ id: z.number() })), all, () => [{ id: 2 }])).toEqual([])
  expect(await raw().get(1)).toEqual([all[1]])
})

test("the path of a refusal has no keys of records or maps, and works in a drop", async () => {
  const holder = z.object({ address })
  const schema = z.object({
    record: z.record(z.string(), holder),
    map: z.map(z.string(), z.array(address.extend({ zip: z.string() }))),
    set: z.set(address.extend({ zip: z.string() })),
    pair: z.tuple([address, address])
  })
  const rowOf = (one) => ({
    record: { ada: { address: one } },
    map: new Map([["ada", [{ ...one, zip: "1" }]]]),
    set: new Set([{ ...one, zip: "1" }]),
    pair: [one, { city: "Oslo" }]
  })
  const entries = z.record(z.string(), address)
  expect(await droppedBy(entries, { ada: ada.address }, () => ({ ada: moved.address }))).toEqual([])
  const paths = ["record[].address.country", "map[][].country", "set[].country", "pair[].country"]
  await raw().put([1], rowOf(ada.address))
  for (const count of [0, 1, 2, 3, 4]) {
    const migrations = paths.slice(0, count).map((path) => ({ drop: [path] }))
    const writing = tableOf(schema, { migrations }).update([1], () => rowOf(moved.address))
    expect(await refusedAt(writing)).toBe(paths[count])
  }
})

test("another id or another member of a union removes the parent", async () => {
  const owner = z.object({ id: z.number() })
  const card = z.object({ by: z.literal("card"), last: z.string() })
  const schema = z.object({
    owner,
    all: z.array(owner),
    pay: z.discriminatedUnion("by", [card, z.object({ by: z.literal("cash") })]).nullable()
  })
  const stored = { owner: { id: 1, admin: 1 }, all: [{ id: 1, admin: 2 }], pay: { by: "card", last: "1", brand: "v" } }
  expect(await droppedBy(schema, stored, () => ({ owner: { id: 2 }, all: [{ id: 2 }], pay: { by: "cash" } }))).toEqual(
    []
  )
  expect(await droppedBy(schema, stored, (row) => ({ ...row, pay: null }))).toEqual([])
  expect(await droppedBy(schema, stored, (row) => ({ ...row, pay: { by: "card", last: "2" } }))).toEqual(["pay.brand"])
})

test("a row or an object may become another member of a union", async () => {
  const open = z.object({ state: z.literal("open"), due: z.number() })
  const schema = z.discriminatedUnion("state", [open, z.object({ state: z.literal("done") })])
  const stored = { state: "open", due: 1, priority: 2 }
  for (const change of [(row) => ({ ...row, state: "done" }), () => ({ state: "done" })]) {
    expect(await droppedBy(schema, stored, change)).toEqual([])
  }
  const nested = (row) => ({ task: { ...row.task, state: "done" } })
  expect(await droppedBy(z.object({ task: schema }), { task: stored }, nested)).toEqual([])
})

test("an element that is rebuilt in another array is recognised by its id", async () => {
  const task = z.object({ id: z.number() })
  const schema = z.object({ open: z.array(task), done: z.array(task), tags: z.array(z.object({ id: z.number() })) })
  const stored = { open: [{ id: 1, owner: "ada" }], done: [], tags: [] }
  expect(await droppedBy(schema, stored, () => ({ open: [], done: [{ id: 1 }], tags: [] }))).toEqual(["done[].owner"])
  expect(await droppedBy(schema, stored, () => ({ open: [], done: [{ id: 2 }], tags: [{ id: 1 }] }))).toEqual([])
})

test("a computed field is not unknown, and an element that a transform filters out is removed", async () => {
  const all = z.array(z.object({ n: z.number() })).transform((ones) => ones.filter(({ n }) => n > 0))
  const schema = z
    .object({ isLive: z.boolean(), address, all })
    .transform(async (row) => (row.isLive ? { ...row, slug: "a" } : row))
  const stored = { isLive: true, slug: "a", address: ada.address, all: [{ n: 1, tag: "t" }] }
  expect(await droppedBy(schema, stored, (row) => ({ ...row, isLive: false, all: [{ ...row.all[0], n: 0 }] }))).toEqual(
    []
  )
  expect(await droppedBy(schema, stored, (row) => ({ ...row, isLive: false, ...moved }))).toEqual(["address.country"])
})

test("the result of onWrite keeps the row's fields, and is refused if it lacks a nested one", async () => {
  const patch = async (onWrite) => {
    await raw().put([1], { ...ada, plan: "paid" })
    return (await refusedAt(tableOf(user, { onWrite }).patch([1], { name: "Eve" }))) ?? raw().get(1)
  }
  expect(await patch(({ address, name }) => ({ name, address }))).toEqual({ ...ada, name: "Eve", plan: "paid" })
  expect(await patch((value) => ({ ...value, plan: undefined }))).toEqual({ ...ada, name: "Eve" })
  expect(await patch((value) => ({ ...value, ...moved }))).toBe("address.country")
})

test("onWrite may remove input that a loose schema passes on", async () => {
  await raw().put([1], { name: "Ada", plan: "paid" })
  const table = tableOf(type({ name: "string" }), { onWrite: ({ password: _, ...value }) => value })
  await table.put([1], { name: "Eve", password: "secret" })
  expect(await raw().get(1)).toEqual({ name: "Eve", plan: "paid" })
})

test("a migration removes fields on purpose, and the others are named in their newest form", async () => {
  const up = ({ address: home, old: _, ...rest }) => ({ ...rest, home })
  const definition = define(z.object({ name: z.string(), home: address }), {
    index: ["name"],
    migrations: [{ up, down: ({ home, ...rest }) => ({ ...rest, address: home }), keeps: ["name"] }]
  })
  await raw().put([1], { ...ada, old: true })
  expect(await refusedAt(db.in(definition).put([1], { name: "Ada", home: moved.address }))).toBe("home.country")
  await db.upgrade(definition)
  expect(await refusedAt(db.in(definition).put([1], { name: "Ada", home: moved.address }))).toBe("home.country")
  expect(await db.in(definition).get(1)).toEqual({ name: "Ada", home: ada.address })
})

test("a refused call writes none of its rows, and its transaction goes on", async () => {
  const users = define(user)
  await raw().put([2], ada)
  await db.transaction(async (tx) => {
    const both = [1, 2].map((id) => [[id], { name: "Eve", ...moved }])
    expect(await refusedAt(tx.in(users).putMany(both))).toBe("address.country")
    await tx.in(users).put([3], { name: "Bob", ...moved })
  })
  expect(await raw().list().values()).toEqual([ada, { name: "Bob", ...moved }])
})

test("a message is never refused, and gets the visible fields of a row", async () => {
  await raw().put([1], { ...ada, plan: "paid" })
  const row = await tableOf(user).get(1)
  await db.in(queue("mails", { value: user })).send(row)
  await db.in(queue("mails", { value: z.strictObject({ name: z.string(), address: address.extend({}) }) })).send(row)
  const sent = await Array.fromAsync(db.in(queue("mails", { value: unchecked() })).waiting(), ({ value }) => value)
  expect(sent).toEqual([ada, { name: "Ada", address: { city: "Bonn" } }])
})
