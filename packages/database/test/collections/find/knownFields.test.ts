/** A write that selects rows by a misspelled field changes nothing, and one with a real field is not refused. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeAll(async () => {
  world = await virtualStore()
  db = world.process()
})
afterAll(() => world.close())

let serial = 0
const define = (value, options = {}, name = `events${++serial}`) =>
  collection(name, { key: [Number], value, ...options })
const events = [0, 1, 2, 3].map((at) => ({ at, meta: { at } }))
const fill = async (definition, rows: Array<object> = events) => {
  await db.in(definition).putMany([...rows.entries()])
  return db.in(definition)
}
const fields = { at: z.number(), meta: z.object({ at: z.number() }) }
const allButNewest = (table, on) => table.find({}, { sort: [{ on, reverse: true }], offset: 1 })
const selections = {
  "a sort with an offset": allButNewest,
  "a sort with a limit": (table, on) => table.find({}, { sort: [on], limit: 3 }),
  "a later term of a sort": (table, on) => table.find({}, { sort: ["at", on], limit: 3 }),
  null: (table, field) => table.find({ [field]: null }),
  "null in anyOf": (table, field) => table.find({}, { anyOf: { [field]: [7, null] } }),
  "null in optional": (table, field) => table.find({}, { optional: { [field]: null } })
}
const open = {
  unchecked: unchecked(),
  "a loose object": z.looseObject(fields),
  "a record": z.record(z.string(), z.unknown()),
  "a transform": z.object(fields).transform((event) => event),
  arktype: type({ at: "number", meta: { at: "number" } })
}

describe.each(Object.entries({ ...open, "a closed object": z.object(fields) }))("with %s", (_, schema) => {
  test("delete refuses a misspelled field or path", async () => {
    const definition = define(schema)
    const table = await fill(definition)
    for (const [name, select] of Object.entries(selections)) {
      for (const field of ["createdAt", "meta.createdAt"]) {
        const refusal = { reason: "invalid-argument", message: expect.stringContaining("createdAt") }
        await expect(select(table, field).delete(), name).rejects.toMatchObject(refusal)
        const inTransaction = db.transaction((tx) => select(tx.in(definition), field).delete())
        await expect(inTransaction, name).rejects.toMatchObject(refusal)
      }
    }
    expect(await table.count()).toBe(4)
  })

  test.each(["at", "meta.at"])("delete accepts %s", async (field) => {
    const table = await fill(define(schema))
    expect([await allButNewest(table, field).delete(), await table.list().keys()]).toEqual([3, [[3]]])
  })

  test("a sort that selects nothing is not checked", async () => {
    const table = await fill(define(schema))
    expect(await table.find({}, { sort: ["createdAt"], offset: 0 }).delete()).toBe(4)
  })
})

test("a sort beside a cursor selects rows", async () => {
  const table = await fill(define(unchecked()))
  const { cursor } = await table.find({}, { sort: ["createdAt"], limit: 1 }).page()
  await expect(table.find({}, { sort: ["createdAt"], cursor }).delete()).rejects.toThrow("has the field createdAt")
})

test("a schema that lists its fields refuses the sort of every write, also without rows", async () => {
  const list = allButNewest(db.in(define(z.object(fields))), "createdAt")
  for (const write of [() => list.delete(), () => list.patch({ at: 0 }), () => list.update((event) => event)])
    await expect(write()).rejects.toThrow("the schema has no field createdAt")
})

test("patch gives rows a field that none has", async () => {
  const table = await fill(define(unchecked()))
  expect(await table.find({ seen: null }, { sort: ["seen"], limit: 3 }).patch({ seen: true })).toBe(3)
})

test.each([
  ["the collection is empty", define(unchecked()), [], "seen", 0],
  ["the last row has it", define(unchecked()), [...events, { seen: 1 }], "seen", 4],
  ["a row has it as null", define(unchecked()), [...events, { meta: { seen: null } }], "meta.seen", 5],
  ["a row has an empty array", define(unchecked()), [...events, { tags: [] }], "tags[]", 5],
  ["an element has it", define(unchecked()), [...events, { tags: [{}, { id: 1 }] }], "tags[].id", 4],
  ["a row has a property with a dot", define(unchecked()), [...events, { "a.b": 1 }], "a.b", 4],
  ["an index has it", define(unchecked(), { index: [["at", "seen"]] }), events, "seen", 4],
  ["an open schema declares it", define(z.looseObject({ seen: z.date().optional() })), events, "seen", 4],
  ["a schema declares the path", define(type({ "last?": { "ids?": "number[]" } })), events, "last.ids[]", 4],
  ["a transform computes it", define(z.object(fields).transform((one) => ({ ...one, seen: null }))), events, "seen", 4]
])("delete accepts null in a field if %s", async (_, definition, rows, field, count) => {
  expect(await (await fill(definition, rows)).find({ [field]: null }).delete()).toBe(count)
})

test("the rows count as a read sees them, after their migrations", async () => {
  await fill(define(unchecked(), {}, "renamed"))
  const table = db.in(define(unchecked(), { migrations: [{ rename: { at: "createdAt" } }] }, "renamed"))
  await expect(allButNewest(table, "at").delete()).rejects.toThrow("no row, index or schema has the field at")
  expect(await allButNewest(table, "createdAt").delete()).toBe(3)
})

test("a sort can use a field that onWrite stores", async () => {
  const table = await fill(define(z.object(fields), { onWrite: (event) => ({ ...event, rank: -event.at }) }))
  await expect(allButNewest(table, "rnak").patch({ at: 0 })).rejects.toThrow("has the field rnak")
  expect([await allButNewest(table, "rank").delete(), await table.list().keys()]).toEqual([3, [[0]]])
})
