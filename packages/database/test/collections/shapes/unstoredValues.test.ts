/** A read runs the program's functions only for what a row lacks, and warns of values that can change. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type } from "arktype"
import { Effect, Schema, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../../reefkv/test/virtualStore.ts"

let world: VirtualStore
let db: Database
let warned: Array<string>
let calls = 0
beforeEach(async () => {
  world = await virtualStore()
  warned = []
  calls = 0
  db = world.process({ onEvent: (event) => event.type === "value-not-stored" && warned.push(event.field) })
})
afterEach(() => world.close())

const define = (value, options = {}) => collection("orders", { key: [Number], value, ...options })
const older = () => db.in(define(unchecked()))
const hash = (text: string) => `${text}#${calls++}`
const hashed = Schema.String.pipe(
  Schema.decode({ decode: SchemaGetter.transform(hash), encode: SchemaGetter.passthrough() })
)
const libraries = Object.entries({
  zod: (make) =>
    z.object({ item: z.string(), state: z.any().default(make) }).transform((row) => ({ ...row, item: hash(row.item) })),
  "zod union": (make) =>
    z.union([
      z.object({ other: z.number(), more: z.number().default(1) }),
      z.object({ item: z.string().transform(hash), state: z.any().default(make) })
    ]),
  zod3: (make) => z3.object({ item: z3.string().transform(hash), state: z3.any().default(make) }).refine(() => true),
  valibot: (make) =>
    v.pipe(
      v.object({ item: v.pipe(v.string(), v.transform(hash)), state: v.optional(v.any(), make) }),
      v.check(() => true)
    ),
  arktype: (make) => type({ item: type("string").pipe(hash), state: ["string | number | Date", "=", make] }),
  Effect: (make) =>
    Schema.toStandardSchemaV1(
      Schema.Struct({ item: hashed, state: Schema.Any.pipe(Schema.withDecodingDefault(Effect.sync(make))) })
    )
})

test.each(libraries)(
  "a complete row runs no transform, and a constant default gives no warning: %s",
  async (_, schemaWith) => {
    const table = db.in(define(schemaWith(() => "open")))
    await older().put([1], { item: "tea", state: "paid" })
    await older().put([2], { item: "pot" })
    expect(await table.get(1)).toEqual({ item: "tea", state: "paid" })
    expect(calls).toBe(0)
    expect(await table.get(2)).toEqual({ item: "pot", state: "open" })
    expect(warned).toEqual([])
  }
)

const generators = Object.entries({
  counter: () => calls++,
  now: Date.now,
  seconds: () => Math.floor(Date.now() / 1000),
  day: () => new Date().toISOString().slice(0, 10),
  deadline: () => new Date(Date.now() + 30 * 86_400_000)
})

test.each(libraries.flatMap(([name, schemaWith]) => generators.map(([kind, make]) => [name, kind, schemaWith(make)])))(
  "a generated default is read with one warning, and can be stored: %s, %s",
  async (_, __, value) => {
    const newer = define(value)
    const indexed = () => db.indexed(newer)
    for (const store of [indexed, indexed, () => db.checkIndexes(newer, { repair: true })]) {
      await older().put([1], { item: "tea" })
      expect(await db.in(newer).get(1)).toHaveProperty("state")
      expect(warned).toEqual(["state"])
      await store()
      expect(await db.in(newer).get(1)).toEqual(await older().get(1))
    }
  }
)

test("a read runs a migration once, no call replaces a global, and a repair stores what looks constant", async () => {
  const seen = new Set<unknown>()
  const look = () => seen.add(Date).add(Math.random).add(crypto.randomUUID).size
  const migrations = [() => ({ isActive: ++calls > 0 && look() > 0 })]
  const newer = define(z.object({ isActive: z.boolean(), globals: z.number().default(look) }), { migrations })
  await older().put([1], {})
  expect(await db.in(newer).get(1)).toEqual({ isActive: true, globals: 3 })
  expect([calls, warned]).toEqual([1, [""]])
  await db.checkIndexes(newer, { repair: true })
  calls = 0
  expect(await db.in(define(unchecked(), { migrations })).get(1)).toEqual({ isActive: true, globals: 3 })
  expect([calls, look()]).toEqual([0, 3])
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
  expect((await db.in(define(value)).getMany([[1], [2]])).map((row) => row.lower)).toEqual(["tea", "pot"])
  expect(calls).toBe(1)
})

test.each([
  ["zod", z.object({ item: z.string() }).transform(withLower)],
  ["a schema that refuses the row", type({ item: "string > 5" }).pipe(withLower)]
])("a new index says that old rows lack its computed field, and a migration adds them: %s", async (_, value) => {
  await older().put([1], { item: "Tea" })
  await db.indexed(define(value, { unique: ["lower"], index: ["item"] }))
  expect(warned).toEqual(["lower"])
  const migrated = define(value, { unique: ["lower"], migrations: [withLower] })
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
