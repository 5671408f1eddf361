/** A read runs the program's functions only for what a row lacks, and returns no value that can change. */
import { afterEach, beforeEach, expect, setSystemTime, test } from "bun:test"
import { type } from "arktype"
import { Effect, Schema, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
let warned: Array<string>
let calls = 0
beforeEach(async () => {
  world = await virtualStore()
  warned = []
  calls = 0
  db = world.process({
    onEvent: (event) =>
      event.type === "index-unused" && event.message.includes("some rows have no") && warned.push(event.field)
  })
})
afterEach(() => {
  setSystemTime()
  return world.close()
})

const define = (value, options = {}) => collection("orders", { key: [Number], value, ...options })
const older = () => db.in(define(unchecked()))
const tidy = (text: string) => (++calls > 0 ? text.trim() : text)
const tidied = Schema.String.pipe(
  Schema.decode({ decode: SchemaGetter.transform(tidy), encode: SchemaGetter.passthrough() })
)
const libraries = Object.entries({
  zod: (make) =>
    z.object({ item: z.string(), state: z.any().default(make) }).transform((row) => ({ ...row, item: tidy(row.item) })),
  "zod union": (make) =>
    z.union([
      z.object({ other: z.number(), more: z.number().default(1) }),
      z.object({ item: z.string().transform(tidy), state: z.any().default(make) })
    ]),
  zod3: (make) => z3.object({ item: z3.string().transform(tidy), state: z3.any().default(make) }).refine(() => true),
  valibot: (make) =>
    v.pipe(
      v.object({ item: v.pipe(v.string(), v.transform(tidy)), state: v.optional(v.any(), make) }),
      v.check(() => true)
    ),
  arktype: (make) => type({ item: type("string").pipe(tidy), state: ["string | number | Date", "=", make] }),
  Effect: (make) =>
    Schema.toStandardSchemaV1(
      Schema.Struct({ item: tidied, state: Schema.Any.pipe(Schema.withDecodingDefault(Effect.sync(make))) })
    )
})

test.each(libraries)(
  "a complete row runs no transform, and a constant default is filled in: %s",
  async (_, schemaWith) => {
    const table = db.in(define(schemaWith(() => "open")))
    await older().put([1], { item: "tea", state: "paid" })
    await older().put([2], { item: "pot" })
    expect(await table.get(1)).toEqual({ item: "tea", state: "paid" })
    expect(calls).toBe(0)
    expect(await table.get(2)).toEqual({ item: "pot", state: "open" })
  }
)

const nextDay = () => setSystemTime(Date.now() + 86_400_001)

test.each(libraries)("a read refuses a random default until it is stored: %s", async (_, schemaWith) => {
  const newer = define(schemaWith(() => crypto.randomUUID()))
  const table = db.in(newer)
  for (const store of [
    () => db.checkIndexes(newer, { repair: true }),
    () => db.indexed(newer),
    () => table.patch(1, { item: "pot" })
  ]) {
    await older().put([1], { item: "tea" })
    for (const read of [() => table.get(1), () => table.list({ where: () => true }).count()])
      await expect(read()).rejects.toThrow(/state is not stored.*repair: true/)
    expect(await table.list().keys()).toEqual([[1]])
    await store()
    expect(await table.get(1)).toEqual({ item: expect.any(String), state: (await older().get(1)).state })
  }
})

const clocks = Object.entries({
  now: () => Date.now(),
  seconds: () => Math.floor(Date.now() / 1000),
  day: () => new Date().toISOString().slice(0, 10),
  deadline: () => new Date(Date.now() + 30 * 86_400_000),
  "a tick at each call": () => {
    setSystemTime(Date.now() + 1)
    return Date.now()
  }
})

test.each(
  libraries.flatMap(([name, schemaWith]) => clocks.map(([kind, make]) => [name, kind, () => schemaWith(make)]))
)("a default from the clock gives all old rows one value, in all programs: %s, %s", async (_, __, schemaOf) => {
  await older().putMany([1, 2, 3].map((id) => [id, { item: "tea" }]))
  const programs = [db, world.process()].map((one) => one.in(define(schemaOf())))
  const [{ state }, raced] = await Promise.all(programs.map((table) => table.get(1)))
  expect([state === undefined, raced.state]).toEqual([false, state])
  nextDay()
  const [restarted, newer] = [world.process(), define(schemaOf(), { index: ["state"] })]
  expect((await restarted.in(newer).get(2)).state).toEqual(state)
  expect(await restarted.in(newer).by("state", state).count()).toBe(3)
  expect((await restarted.in(newer).patch(2, { item: "pot" })).state).toEqual(state)
  await restarted.indexed(newer)
  await restarted.in(newer).put(4, { item: "new" })
  await older().put(5, { item: "late" })
  expect(await restarted.in(newer).by("state", state).keys()).toEqual([[1], [2], [3], [5]])
  expect((await older().get(3)).state).toEqual(state)
})

test("the time of a default survives a rename, and belongs to one type and one member of a union", async () => {
  await older().putMany(["trial", "paid"].map((plan, id) => [id, { plan }]))
  const inDays = (days) => z.number().default(() => Date.now() + days * 86_400_000)
  const plans = (field) =>
    z.discriminatedUnion("plan", [
      z.object({ plan: z.literal("trial"), [field]: inDays(7) }),
      z.object({ plan: z.literal("paid"), [field]: inDays(30) })
    ])
  const ends = (
    await db
      .in(define(plans("end")))
      .list()
      .values()
  ).map(({ end }) => end)
  expect(Math.round((ends[1] - ends[0]) / 86_400_000)).toBe(23)
  nextDay()
  const renamed = db.in(define(plans("until"), { migrations: [{ rename: { end: "until" } }] }))
  expect((await renamed.list().values()).map(({ until }) => until)).toEqual(ends)
  expect((await db.in(define(z.object({ end: z.date().default(() => new Date()) }))).get(0)).end).toBeInstanceOf(Date)
})

test("a read refuses a random value of a migration or a transform, but not a transform's reading of the clock", async () => {
  await older().put([1], { item: "tea" })
  const withId = (make) => (row) => ({ ...row, id: row.id ?? make() })
  const definitions = (make) => [
    define(unchecked(), { migrations: [withId(make)] }),
    define(v.pipe(v.object({ item: v.string(), id: v.optional(v.unknown()) }), v.transform(withId(make))))
  ]
  for (const newer of definitions(() => crypto.randomUUID()))
    await expect(db.in(newer).get(1)).rejects.toThrow("id is not stored in this row")
  for (const [, make] of clocks) expect(await db.in(definitions(make)[1]).get(1)).toHaveProperty("id")
})

test("no call replaces a global, and a repair stores what looks constant", async () => {
  const seen = new Set<unknown>()
  const look = () => seen.add(Date).add(Math.random).add(crypto.randomUUID).size
  const migrations = [() => ({ isActive: ++calls > 0 && look() > 0 })]
  const newer = define(z.object({ isActive: z.boolean(), globals: z.number().default(look) }), { migrations })
  await older().put([1], {})
  expect(await db.in(newer).get(1)).toEqual({ isActive: true, globals: 3 })
  await db.checkIndexes(newer, { repair: true })
  calls = 0
  expect(await db.in(define(unchecked(), { migrations })).get(1)).toEqual({ isActive: true, globals: 3 })
  expect([calls, look()]).toEqual([0, 3])
})

test("the manual's recipe for a random default passes through no state in which a read fails", async () => {
  const item = z.object({ item: z.string() })
  const onWrite = (row) => ({ ...row, token: row.token ?? crypto.randomUUID() })
  const first = db.in(define(item))
  const second = db.in(define(item.extend({ token: z.string().optional() }), { onWrite }))
  const third = world.process().in(define(item.extend({ token: z.string().default(() => crypto.randomUUID()) })))
  await first.put(1, { item: "old" })
  await second.put(2, { item: "new" })
  await first.put(3, { item: "late" })
  expect(await second.list().values()).toHaveLength(3)
  await second.list().update((row) => row, { batchSize: 2 })
  await Promise.all([second.put(4, { item: "second" }), third.put(5, { item: "third" })])
  const rows = await third.list().values()
  expect(new Set(rows.map(({ token }) => token)).size).toBe(5)
  expect(await second.list().values()).toEqual(rows)
})

test("a check names the value that a migration generates", async () => {
  await older().put([1], {})
  const newer = define(unchecked(), { migrations: [() => ({ lines: [{ id: calls++ }] })] })
  expect((await db.checkIndexes(newer)).examples).toMatchObject([{ type: "generated", field: "lines[].id" }])
})

test("a search finds a constant default that looks like the time", async () => {
  const launch = Date.now()
  const newer = define(z.object({ at: z.number().default(launch) }), { index: ["at"] })
  await db.indexed(newer)
  await older().put([1], {})
  expect(await db.in(newer).by("at", launch).count()).toBe(1)
})

const withLower = (row) => {
  calls++
  return { ...row, lower: row.item.toLowerCase() }
}

test.each([
  ["valibot", v.pipe(v.object({ item: v.string() }), v.transform(withLower))],
  ["arktype", type({ item: "string" }).pipe(withLower)]
])("only a row without its computed field runs the transform: %s", async (_, value) => {
  await older().put([1], { item: "Tea" })
  await older().put([2], { item: "Pot", lower: "pot" })
  // The first read may run the transform, to tell a computed field from an undeclared one.
  await db.in(define(value)).get(2)
  calls = 0
  expect([(await db.in(define(value)).get(2)).lower, calls]).toEqual(["pot", 0])
  expect((await db.in(define(value)).get(1)).lower).toBe("tea")
})

test.each([
  ["zod", z.object({ item: z.string() }).transform(withLower)],
  ["a schema that refuses the row", type({ item: "string > 5" }).pipe(withLower)]
])("a new index says that old rows lack its computed field, and a migration adds them: %s", async (_, value) => {
  await older().put([1], { item: "Tea" })
  await db.indexed(define(value, { index: ["lower", "item"] }))
  expect(warned).toEqual(["lower"])
  const migrated = define(value, { index: ["lower"], migrations: [withLower] })
  await db.indexed(migrated)
  expect(await db.in(migrated).by("lower", "tea").count()).toBe(1)
})

test("a migration or a repair gives the computed field to a row that lacks no default", async () => {
  const value = z.object({ item: z.string(), state: z.string().default("open") }).transform(withLower)
  await older().put([1], { item: "Tea", state: "paid" })
  expect(await db.in(define(value, { migrations: [(row) => row] })).get(1)).toHaveProperty("lower", "tea")
  await db.checkIndexes(define(value), { repair: true })
  expect(await older().get(1)).toHaveProperty("lower", "tea")
})
