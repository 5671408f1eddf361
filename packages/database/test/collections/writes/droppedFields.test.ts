/** A write that drops a stored unknown field sends the event `field-dropped`, unless the program has removed the field. */
import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, KvError, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../../reefkv/test/virtualStore.ts"
import { droppedPathsMax } from "../../../src/collections/writes/droppedFieldEvents.ts"
import { droppedWarningsMax, makeWarn } from "../../../src/events/events.ts"

let world: VirtualStore
let db: Database
let events: Array<{ collection: string; field: string; message: string }>
const onEvent = (event) => void (event.type === "field-dropped" && events.push(event))
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ onEvent })
})
afterEach(() => world.close())

const define = (value, options = {}, name = "rows") => collection(name, { key: [Number], value, ...options })
const tableOf = (...args: Parameters<typeof define>) => db.in(define(...args))
const raw = (name = "rows") => tableOf(unchecked(), {}, name)
/** The paths that were reported since the last call. */
const dropped = () => events.splice(0).map(({ field }) => field)
const droppedBy = async (schema, stored, change) => {
  await raw().put([1], stored)
  await tableOf(schema).update([1], change)
  return dropped()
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
  test("a replaced object or element is reported", async () => {
    const after = (fields) => droppedBy(schema, order, (row) => ({ ...row, ...fields(row) }))
    expect(await after((row) => ({ first: rebuilt(row.first) }))).toEqual(["first.gift"])
    expect(await after((row) => ({ lines: row.lines.map(rebuilt) }))).toEqual(["lines[].gift"])
    expect(await after((row) => ({ lines: [row.lines[1], { sku: "x", count: 9 }] }))).toEqual(["lines[].gift"])
    const oneRemoved = ({ lines: [b, c] }) => ({ lines: [{ ...b, gift: undefined }, rebuilt(c)] })
    expect(await after(oneRemoved)).toEqual(["lines[].gift"])
  })

  test("keeping, moving, adding and removing are not reported", async () => {
    for (const change of [
      (row) => ({ ...row, first: { ...row.first, count: 2 }, lines: row.lines.map((one) => ({ ...one, count: 2 })) }),
      (row) => ({ ...row, plan: undefined, first: { ...rebuilt(row.first), gift: undefined } }),
      ({ first: _, ...row }) => ({ ...row, lines: row.lines.slice(1), byUser: {} }),
      (row) => ({ ...row, lines: [{ sku: "x", count: 1 }, ...row.lines.toReversed()] }),
      (row) => ({ ...row, lines: [row.first, row.lines[0]], first: row.lines[1] }),
      (row) => ({ ...row, lines: [...row.lines, row.first], first: { sku: "x", count: 1 } })
    ]) {
      expect([String(change), await droppedBy(schema, order, change)]).toEqual([String(change), []])
    }
  })

  test("a row that moves to another collection is reported if it loses a field", async () => {
    await raw().put([1], order)
    await tableOf(schema, {}, "trash").insert([1], await tableOf(schema).get(1))
    const isKept = (await raw("trash").get(1)).plan !== undefined
    expect(dropped().filter((field) => field === "plan" || field === "first.gift")).toEqual(
      isKept ? [] : ["plan", "first.gift"]
    )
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
    load: (table) => table.load([[[1], { name: "Ada", ...moved }]], { overwrite: true }),
    copyFrom: async (table) => {
      await raw("other").put([1], { name: "Ada", ...moved })
      await table.copyFrom(tableOf(user, {}, "other"), { overwrite: true })
    }
  })
)("%s reports a field of a row that it has read", async (_, write) => {
  const variants = [{ onWrite: (value) => value }, { index: ["name"], groupCommit: true }, { unique: ["name"] }]
  for (const [i, options] of variants.entries()) {
    await tableOf(unchecked(), options, `rows${i}`).put([1], ada)
    await write(tableOf(user, options, `rows${i}`))
    expect(events).toMatchObject([{ collection: `rows${i}`, field: "address.country" }])
    expect(JSON.stringify(events.splice(0))).not.toMatch(/DE|Bonn|Rome|Ada/)
  }
})

test("a put that needs no stored row reads none, and fresh gives up the fields on purpose", async () => {
  await raw().put([1], ada)
  await tableOf(user).put([1], { name: "Ada", ...moved })
  for (const write of [
    (table) => table.put([1], { name: "Ada", ...moved }, { fresh: true }),
    (table) => table.putMany([[[1], ada]], { fresh: true }),
    (table) => table.upsert([1], (row) => row, { fresh: true })
  ]) {
    await raw().put([1], ada)
    await write(tableOf(user, { index: ["name"], onWrite: (value) => value }))
    expect((await raw().get(1)).address.country).toBeUndefined()
  }
  expect(dropped()).toEqual([])
})

test("a stale read is reported if it erases a field, and not if another program has removed the field", async () => {
  const table = tableOf(user)
  await raw().put([1], { ...ada, plan: "paid" })
  const read = await table.get(1)
  await raw().put([1], { ...ada, address: { city: "Bonn", country: "AT" } })
  await table.put([1], { ...read, address: { ...read.address, city: "Rome" } })
  expect(dropped()).toEqual(["address.country"])

  const early = await table.get(1)
  await raw().put([1], { ...ada, plan: "paid" })
  await table.update([1], () => ({ ...early, address: { ...early.address } }))
  expect(dropped()).toEqual(["address.country"])
})

test("surplus input is not reported for an equal field that the row keeps in another place", async () => {
  const table = tableOf(user.extend({ work: address.optional() }), { index: ["name"] })
  await raw().put([1], { ...ada, plan: "paid" })
  await table.put([1], { ...ada, work: { city: "Rome", country: "DE" } })
  expect([await raw().get(1), dropped()]).toEqual([{ ...ada, work: { city: "Rome" } }, ["plan"]])
})

test("the object of a read is reported in another collection, and a copy or surplus input is not", async () => {
  const name = z.object({ id: z.number().optional(), name: z.string() })
  const trash = tableOf(name.extend({ at: z.number().optional() }), { keyFields: ["id"], generate: "serial" }, "trash")
  const bin = tableOf(name, {}, "bin")
  await raw().put([1], { name: "Ada", plan: "paid" })
  const row = await tableOf(name).get(1)
  for (const write of [
    () => trash.create(row),
    () => bin.put([1], row),
    () => bin.insertMany([[[2], row]]),
    () => bin.load([[[3], row]]),
    () => bin.upsert([4], () => row)
  ]) {
    await write()
    expect(events[0]?.message).toContain("copyFrom")
    expect(dropped()).toEqual(["plan"])
  }
  await trash.create({ ...row, at: 1 })
  await bin.put([1], { name: "Tea", plan: "paid" })
  await bin.insertMany([[[5], { name: "Tea", plan: "paid" }]])
  await bin.update([5], (stored) => ({ ...stored, plan: "paid" }))
  await db.in(queue("mails", { value: name })).send({ name: "Tea", plan: "paid" })
  await trash.create({ name: "Eve", at: 1, plan: "free", admin: true })
  await trash.create({ ...row, at: 1, plan: undefined })
  await tableOf(name).put([3], row)
  await tableOf(name, {}, "copy").copyFrom(tableOf(name))
  await raw("wide").put([1], { name: "Bob", at: 2 })
  await tableOf(name).put([4], await tableOf(name.extend({ at: z.number() }), {}, "wide").get(1))
  expect(dropped()).toEqual([])
})

test("a nested object of a read is reported, also inside a copy or inside the object of another read", async () => {
  await raw().putMany([
    [[1], ada],
    [[2], { name: "Bob", ...moved, plan: "free" }]
  ])
  const [first, second] = await tableOf(user).getMany([[1], [2]])
  await tableOf(user, {}, "trash").insert([1], { ...first })
  expect(dropped()).toEqual(["address.country"])
  second.address = first.address
  await tableOf(user, {}, "trash").insert([2], second)
  expect(dropped()).toEqual(["plan", "address.country"])
})

test("surplus input that equals a field which the row keeps in another place is not reported", async () => {
  const stored = { name: "Ada", ...moved, active: true }
  const change = (row) => ({ ...row, address: { city: "Oslo", active: true } })
  expect(await droppedBy(user, stored, change)).toEqual([])
  expect((await raw().get(1)).active).toBe(true)
})

test("a path has no keys of records or maps, and tells sets and tuples as arrays", async () => {
  const holder = z.object({ address })
  const schema = z.object({
    record: z.record(z.string(), holder),
    map: z.map(z.string(), z.array(address)),
    set: z.set(address),
    pair: z.tuple([address, address])
  })
  const rowOf = (one) => ({
    record: { ada: { address: one } },
    map: new Map([["ada", [one]]]),
    set: new Set([one]),
    pair: [one, { city: "Oslo" }]
  })
  const entries = z.record(z.string(), address)
  expect(await droppedBy(entries, { ada: ada.address }, () => ({ ada: moved.address }))).toEqual([])
  expect(await droppedBy(schema, rowOf(ada.address), () => rowOf(moved.address))).toEqual([
    "record.*.address.country",
    "map.*[].country",
    "set[].country",
    "pair[].country"
  ])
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

test("a row that becomes another member of a union is reported, except for the fields of the old member", async () => {
  const open = z.object({ state: z.literal("open"), due: z.number() })
  const schema = z.discriminatedUnion("state", [open, z.object({ state: z.literal("done") })])
  const stored = { state: "open", due: 1, priority: 2 }
  for (const change of [(row) => ({ ...row, state: "done" }), () => ({ state: "done" })]) {
    expect(await droppedBy(schema, stored, change)).toEqual(["priority"])
  }
  const nested = (row) => ({ task: { ...row.task, state: "done" } })
  expect(await droppedBy(z.object({ task: schema }), { task: stored }, nested)).toEqual(["task.priority"])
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

test("an onWrite that rebuilds the value is reported", async () => {
  await raw().put([1], { ...ada, plan: "paid" })
  await tableOf(user, { onWrite: ({ address, name }) => ({ name, address }) }).patch([1], { name: "Eve" })
  expect(dropped()).toEqual(["plan"])
  await raw().put([1], { ...ada, plan: "paid" })
  await tableOf(user, { onWrite: (value) => ({ ...value, plan: undefined }) }).patch([1], { name: "Eve" })
  expect(dropped()).toEqual([])
})

test("a migration removes fields on purpose, and the others are reported in their newest form", async () => {
  const up = ({ address: home, old: _, ...rest }) => ({ ...rest, home })
  const definition = define(z.object({ name: z.string(), home: address }), {
    index: ["name"],
    migrations: [{ up, down: ({ home, ...rest }) => ({ ...rest, address: home }), keeps: ["name"] }]
  })
  await raw().putMany([1, 2].map((id) => [[id], { ...ada, old: true }]))
  await db.in(definition).put([1], { name: "Ada", home: moved.address })
  expect(dropped()).toEqual(["home.country"])
  await db.upgrade(definition)
  expect([dropped(), (await db.in(definition).get(2)).home.country]).toEqual([[], "DE"])
})

test("only the committed run of a transaction reports, once for each path", async () => {
  const users = define(user)
  await raw().putMany([1, 2].map((id) => [[id], ada]))
  const failing = db.transaction(async (tx) => {
    await tx.in(users).patch([1], moved)
    throw new Error("roll back")
  })
  await expect(failing).rejects.toThrow("roll back")
  let runs = 0
  await db.transaction(async (tx) => {
    await tx.in(users).patch([1], runs++ === 0 ? moved : { name: "Eve" })
    if (runs === 1) await world.process().in(define(unchecked())).put([1], ada)
  })
  expect([runs, dropped()]).toEqual([2, []])
  await db.transaction(async (tx) => {
    await tx.in(users).list().patch(moved)
    expect(events).toEqual([])
  })
  expect(dropped()).toEqual(["address.country"])
})

test("a call that fails in a transaction that commits is not reported", async () => {
  const users = define(user, { unique: ["name"] })
  await tableOf(unchecked(), { unique: ["name"] }).put([1], ada)
  await db.transaction(async (tx) => {
    const twice = [1, 2].map((id) => [[id], { name: "Eve", ...moved }])
    await expect(tx.in(users).putMany(twice)).rejects.toMatchObject({ reason: "taken" })
    await tx.in(users).put([3], { name: "Bob", ...moved })
  })
  expect([dropped(), await raw().get(1)]).toEqual([[], ada])
})

test("a commit with an unknown outcome is reported", async () => {
  await raw().put([1], ada)
  let isLost = false
  const transaction = async (body, options) => {
    const result = await world.store.transaction(body, options)
    if (isLost) throw new KvError({ reason: "undetermined", message: "no answer" })
    return result
  }
  const table = world.process({ onEvent }, { transaction }).in(define(user))
  await table.patch([1], { name: "Eve" })
  isLost = true
  await expect(table.patch([1], moved)).rejects.toMatchObject({ reason: "undetermined" })
  expect(dropped()).toEqual(["address.country"])
})

test("a follower of a group commit is reported", async () => {
  await raw().put([1], ada)
  const table = tableOf(user, { groupCommit: true })
  await Promise.all([{ name: "Eve" }, { name: "Bob" }, moved].map((fields) => table.patch([1], fields)))
  expect(dropped()).toEqual(["address.country"])
})

test("a message reports the fields that it is given and loses", async () => {
  const mails = queue("mails", { value: user })
  await raw().put([1], ada)
  const row = await tableOf(user).get(1)
  await db.in(mails).send({ name: "Eve", address: { city: "Rome", country: "IT" } })
  await db.in(mails).send(row, { id: "taken", fresh: true })
  await db.in(mails).send(row, { id: "taken" })
  expect(dropped()).toEqual([])
  await db.in(mails).send(row)
  await db.transaction((tx) => tx.in(mails).send({ ...row }, { id: "new" }))
  await db.in(mails).repeat("daily", row, { cron: "0 0 * * *" })
  expect(events).toMatchObject(Array(3).fill({ collection: "mails", field: "address.country" }))
})

test("the paths of a transaction and the printed ones are bounded, and each is printed once", async () => {
  const many = Object.fromEntries(Array.from({ length: droppedPathsMax + 9 }, (_, i) => [`user${i}`, i]))
  expect(
    await droppedBy(user, { ...ada, address: { city: "Bonn", ...many } }, (row) => ({ ...row, ...moved }))
  ).toHaveLength(droppedPathsMax)

  using printing = spyOn(process, "emitWarning").mockImplementation(() => {})
  const warn = makeWarn()
  const drop = (field: string) => warn({ type: "field-dropped", collection: "rows", field, message: field })
  for (const field of ["a", "b", "a"]) drop(field)
  expect(printing.mock.calls).toEqual([["reefkv: rows: a"], ["reefkv: rows: b"]])
  for (const field of Object.keys(many)) drop(field)
  expect(printing).toHaveBeenCalledTimes(droppedWarningsMax + 1)
})
