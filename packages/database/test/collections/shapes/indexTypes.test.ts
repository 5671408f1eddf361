/** A search by an index gives no answer that a value of the wrong type would make false, and healthy programs keep their indexes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { z } from "zod"
import { sampleOf } from "../../../../../scripts/sample.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"
import { readShape, updateShape } from "../../../src/collections/shapes/storedShape.ts"

let world: VirtualStore
beforeAll(async () => {
  world = await virtualStore()
})
afterAll(() => world.close())

let collections = 0
const versions = (options = {}) => {
  const name = `typed${collections++}`
  return (at, more = {}) => collection(name, { key: [Number], value: rowWith(at), ...options, ...more })
}
const rowWith = (at) => (at === undefined ? unchecked() : z.object({ shop: z.string(), at }))

const types = {
  string: [z.string(), (n) => `${n}`],
  number: [z.number(), (n) => n],
  date: [z.date(), (n) => new Date(n)],
  bigint: [z.bigint(), BigInt]
}
const layouts = {
  "an index": { index: ["at"] },
  "a unique index": { unique: ["at"] },
  "a second field": { index: [["shop", "at"]] }
}
const changes = Object.keys(types).flatMap((old) =>
  Object.keys(types).flatMap((own) => (old === own ? [] : [[old, own]]))
)

const refusal = { reason: "invalid-value", field: "at" }
const usesIndex = async (table, from) =>
  (await table.find({ shop: "a" }, { from: { at: from }, sort: ["at"], limit: 1 }).explain()).page.includes("index")
const forgetTypes = ({ name }) => updateShape(world.store, name, () => ({ types: undefined }))
const listedIn = async ({ name }) => (await readShape(world.store.snapshot(), name)).types.map(({ listed }) => listed)

/** Each of these searches compares the row with the key 5, whose value is between those of the others. */
const searchesOf = (table, { index, unique }, of) => {
  const [fields] = index ?? unique
  const bounds = typeof fields === "string" ? { from: of(3) } : { prefix: ["a"], from: ["a", of(3)] }
  return [
    () => table.find({ shop: "a" }, { to: { at: of(7) } }).count(),
    () => table.find({ shop: "a" }, { from: { at: of(3) } }).keys(),
    () => table.find({ shop: "a", at: of(5) }).count(),
    () => table.find({ shop: "a" }, { anyOf: { at: [of(1), of(5)] } }).keys(),
    () => table.find({ shop: "a" }, { sort: ["at"], limit: 1 }).values(),
    () => table.find({ shop: "a" }, { to: { at: of(7) } }).delete(),
    () => table.listBy(fields, bounds).count(),
    () => table.listBy(fields, { ...bounds, limit: 1 }).values(),
    () => table.listBy(fields, bounds).delete()
  ]
}

describe.each(Object.entries(layouts))("%s", (_, layout) => {
  test.each(sampleOf(changes, ([old, own]) => own === "date" || old === "date"))(
    "searches fail at a %s where a %s is stated, until the row is corrected",
    async (old, own) => {
      const [define, [schema, of]] = [versions(layout), types[own]]
      const [db, other] = [world.process(), world.process()]
      const table = db.in(define(schema))
      for (const n of [1, 9]) await table.put(n, { shop: "a", at: of(n) })
      expect(await usesIndex(table, of(0))).toBe(true)

      await other.in(define(types[old][0])).put(5, { shop: "a", at: types[old][1](5) })
      for (const search of searchesOf(table, layout, of)) await expect(search()).rejects.toMatchObject(refusal)
      await db.indexed(define(schema))
      await expect(searchesOf(table, layout, of)[0]()).rejects.toMatchObject({ ...refusal, key: [5] })

      await table.patch(5, { at: of(5) })
      expect(await searchesOf(table, layout, of)[0]()).toBe(2)
      await db.indexed(define(schema))
      expect(await usesIndex(db.in(define(schema)), of(0))).toBe(true)
      await Promise.all([db.close(), other.close()])
    }
  )

  const layoutOnly = (define) => define(undefined, { index: [], unique: [] })
  const ways = {
    "without a schema": async (db, define) => {
      await db.indexed(define(z.date()))
      await db.in(layoutOnly(define)).put(5, { shop: "a", at: 5 })
    },
    "in a load": async (db, define) => {
      await db.indexed(define(z.date()))
      await db.in(layoutOnly(define)).load([[5, { shop: "a", at: 5 }]])
    },
    "in a transaction that has searched": async (db, define) => {
      await db.indexed(define(z.date()))
      await db.transaction(async (tx) => {
        await tx
          .in(define(z.date()))
          .find({ shop: "a" }, { sort: ["at"] })
          .keys()
        await tx.in(layoutOnly(define)).put(5, { shop: "a", at: 5 })
      })
    },
    "before the index was added": async (db, define) => {
      await db.in(layoutOnly(define)).put(5, { shop: "a", at: 5 })
      await db.indexed(define(z.date()))
    },
    "before the types were listed": async (db, define) => {
      await db.in(define(z.number())).put(5, { shop: "a", at: 5 })
      await forgetTypes(define(z.date()))
    }
  }

  test.each(Object.entries(ways))("a number that was written %s is no date", async (_, write) => {
    const define = versions(layout)
    await write(world.process(), define)
    for (const search of searchesOf(world.process().in(define(z.date())), layout, types.date[1]))
      await expect(search()).rejects.toMatchObject(refusal)
  })

  test.each([
    ["a function", (row) => ({ ...row, at: new Date(row.at) })],
    [
      "a reversible migration",
      { up: (row) => ({ ...row, at: new Date(row.at) }), down: (row) => ({ ...row, at: row.at.getTime() }) }
    ]
  ])("the index serves again after %s has turned numbers into dates", async (_, migration) => {
    const [define, db] = [versions(layout), world.process()]
    for (const n of [1, 2]) await db.in(define(z.number())).put(n, { shop: "a", at: n })
    const dated = define(z.date(), { migrations: [migration] })
    await db.upgrade(dated)
    await db.in(dated).expire(1, "1d")
    expect(await usesIndex(db.in(dated), new Date(0))).toBe(true)
    expect(
      await db
        .in(dated)
        .find({ shop: "a" }, { from: { at: new Date(2) } })
        .keys()
    ).toEqual([[2]])
  })
})

test("the lists are made in the background for a collection that has none, and searches use its index meanwhile", async () => {
  const [define, events] = [versions(layouts["a second field"]), []]
  await world
    .process()
    .in(define(z.date()))
    .put(1, { shop: "a", at: new Date(1) })
  await forgetTypes(define(z.date()))
  const table = world.process({ onEvent: (event) => events.push(event) }).in(define(z.date()))
  await table.put(2, { shop: "a", at: new Date(2) })
  expect(await usesIndex(table, new Date(0))).toBe(true)
  await world.clock.pause(1_000)
  expect(await listedIn(define(z.date()))).toEqual([["string"], ["date"]])
  expect(events).toEqual([])
})

test.each([0, 60, 99, 101, 150])("a check misses no write that is made %d ms after its start", async (ms) => {
  const [define, db, other] = [versions(layouts["an index"]), world.process(), world.process()]
  const numbered = other.in(define(z.number()))
  await numbered.put(1, { shop: "a", at: 1 })
  await numbered.delete(1)
  const checking = db.indexed(define(z.date()))
  await world.clock.pause(ms)
  await numbered.put(2, { shop: "a", at: 2 })
  await checking
  expect((await listedIn(define(z.date())))[0]).toContain("number")
})

test("a program that writes finds out by itself that the rows were corrected", async () => {
  const [define, db] = [versions(layouts["an index"]), world.process()]
  await db.in(define(z.number())).put(1, { shop: "a", at: 1 })
  const table = db.in(define(z.date()))
  await table.put(2, { shop: "a", at: new Date(2) })
  await world.clock.pause(1_000)
  await table.delete(1)
  expect(await usesIndex(table, new Date(0))).toBe(false)
  await world.clock.pause(1_000)
  expect(await usesIndex(table, new Date(0))).toBe(true)
})

test("searches start at most one check a minute while a row has the wrong type", async () => {
  const [define, db] = [versions(layouts["an index"]), world.process()]
  await db.in(define(z.number())).put(1, { shop: "a", at: 1 })
  const definition = define(z.date())
  await db.in(definition).put(2, { shop: "a", at: new Date(2) })
  await world.clock.pause(1_000)
  const changesAfterSearch = async () => {
    await usesIndex(db.in(definition), new Date(0))
    await world.clock.pause(1_000)
    return (await readShape(world.store.snapshot(), definition.name)).changes
  }
  const first = await changesAfterSearch()
  expect(await changesAfterSearch()).toBe(first)
  await world.clock.pause(60_000)
  expect(await changesAfterSearch()).toBeGreaterThan(first)
})

test("both versions keep the index while a second type is deployed in two steps", async () => {
  const define = versions(layouts["an index"])
  const [older, newer] = [z.string(), z.string().or(z.number())].map((at) => world.process().in(define(at)))
  await older.put(1, { shop: "a", at: "1" })
  await newer.put(2, { shop: "a", at: "2" })
  await world.clock.pause(1_000)
  expect(await usesIndex(older, "")).toBe(true)
  await newer.put(3, { shop: "a", at: 3 })
  expect(await usesIndex(newer, "")).toBe(true)
})

test("the first list that a union makes leaves the index to a version with one type", async () => {
  const define = versions(layouts["an index"])
  await world.process().in(define(z.string())).put(1, { shop: "a", at: "1" })
  await forgetTypes(define(z.string()))
  await world
    .process()
    .in(define(z.string().or(z.number())))
    .put(2, { shop: "a", at: "2" })
  await world.clock.pause(1_000)
  expect(await listedIn(define(z.string()))).toEqual([["string"]])
  expect(await usesIndex(world.process().in(define(z.string())), "")).toBe(true)
})

describe.each(["an index", "a unique index"])("a downgrade with %s", (layout) => {
  test.each(["string", "date"])("from a %s gives the index back to a program that only reads", async (type) => {
    const [define, db, [schema, of]] = [versions(layouts[layout]), world.process(), types[type]]
    const migration = { up: (row) => ({ ...row, at: of(row.at) }), down: (row) => ({ ...row, at: Number(row.at) }) }
    const newer = define(schema, { migrations: [migration] })
    await db.in(define(z.number())).put(1, { shop: "a", at: 1 })
    await db.indexed(newer)
    await db.upgrade(newer)
    await db.downgrade(newer, { migrations: 0 })
    expect(await listedIn(newer)).toEqual([["number"]])
    expect(await usesIndex(world.process().in(define(z.number())), 0)).toBe(true)
  })
})

test("getBy still finds the other rows by the index", async () => {
  const [define, db] = [versions(layouts["a unique index"]), world.process()]
  await db.in(define(z.number())).put(1, { shop: "a", at: 1 })
  await db.in(define(z.string())).put(2, { shop: "a", at: "2" })
  expect(await db.in(define(z.string())).getBy("at", "2")).toEqual([[2], { shop: "a", at: "2" }])
})

test.each([
  ["by(...).count", (table) => table.by("at", "1").count(), 1],
  ["by(...).keys", (table) => table.by("at", "1").keys(), [[1]]],
  ["by(...).values", (table) => table.by("at", "1").values(), [{ shop: "a", at: "1" }]],
  ["byAny", (table) => table.byAny("at", ["1", "2"]).keys(), [[1]]],
  ["find with anyOf", (table) => table.find({}, { anyOf: { at: ["1", "2"] } }).count(), "invalid-value"]
])("the first %s after a write of another type answers like the later ones", async (_, search, expected) => {
  const define = versions(layouts["an index"])
  const table = world.process().in(define(z.string()))
  await table.put(1, { shop: "a", at: "1" })
  await search(table)
  await world.process().in(define(z.number())).put(2, { shop: "a", at: 2 })
  for (let i = 0; i < 2; i++) expect(await search(table).catch(({ reason }) => reason)).toEqual(expected)
})

test("the elements of an array and nested fields are listed too", async () => {
  const [define, db] = [versions({ index: ["at[].day"] }), world.process()]
  const withDays = (day) => db.in(define(z.array(z.object({ day }))))
  await withDays(z.number()).put(1, { shop: "a", at: [{ day: 1 }] })
  const past = withDays(z.date()).find({}, { to: { "at[].day": new Date(5) } })
  await expect(past.count()).rejects.toMatchObject({ reason: "invalid-value", key: [1] })
})

test.each([
  ["a default", z.number().default(1), undefined],
  ["a fallback of another type", z.number().catch("none"), "text"],
  ["null", z.number().nullable(), null]
])("%s keeps the index in use", async (_, at, given) => {
  const [definition, db] = [versions(layouts["an index"])(at), world.process()]
  await db.in(definition).put(1, { shop: "a", at: given })
  await db.indexed(definition)
  expect(await usesIndex(db.in(definition), 0)).toBe(true)
})

test.each(["serializable", "snapshot"])(
  "a %s transaction does not search past its own write of another type",
  async (isolation) => {
    const [define, db] = [versions(layouts["an index"]), world.process()]
    const [dated, numbered] = [define(z.date()), define(z.number())]
    await db.indexed(dated)
    const search = async (tx) => {
      await tx
        .in(dated)
        .find({}, { to: { at: new Date(9) } })
        .count()
      await tx.in(numbered).put(1, { shop: "a", at: 1 })
      await expect(
        tx
          .in(dated)
          .find({}, { to: { at: new Date(9) } })
          .count()
      ).rejects.toMatchObject(refusal)
      throw new Error("rolled back")
    }
    await expect(db.transaction(search, { isolation })).rejects.toThrow("rolled back")
  }
)
