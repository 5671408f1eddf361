/** A read that finds a row without a required field fails, and `checkIndexes` lists such rows. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { IncompleteRows } from "../../../src/collections/schemaChanges/IncompleteRows.ts"
import { packKey } from "../../../src/format/key.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const define = (value, options = {}) => collection("rows", { key: [Number], value, ...options })
const store = (rows, options = {}) => db.in(define(unchecked(), options)).putMany(rows.map((row, id) => [[id], row]))
const priced = z.object({ name: z.string(), cents: z.number() })
const refusal = {
  reason: "invalid-value",
  field: "cents",
  key: [1],
  message: expect.stringContaining("cents is required, but this row lacks it. Add a default or a migration")
}
const oneOld = [{ name: "a", cents: 5 }, { name: "b" }]

const requiring = {
  zod: priced,
  "zod with an asynchronous default": priced.extend({
    tag: z
      .string()
      .refine(async () => true)
      .prefault("t")
  }),
  "zod union": z.union([priced, z.object({ cents: z.string().nullable(), other: z.string() })]),
  zod3: z3.object({ name: z3.string(), cents: z3.number() }),
  valibot: v.object({ name: v.string(), cents: v.number() }),
  arktype: type({ name: "string", cents: "number" }),
  effect: S.toStandardSchemaV1(S.Struct({ name: S.String, cents: S.Number }))
}
const reads = [
  (rows) => rows.get(1),
  (rows) => rows.getMany([0, 1]),
  (rows) => rows.getBy("name", "b"),
  (rows) => rows.join([{ id: 1 }], { on: "id", as: "row" }),
  (rows) => rows.list().values(),
  (rows) => rows.list().sum("cents"),
  (rows) => rows.list().sum((row) => row.cents),
  (rows) => rows.list({ sort: ["cents"] }).keys(),
  (rows) => rows.list({ where: (row) => row.cents > 0 }).count(),
  (rows) => rows.find({ cents: 5 }).count()
]

test.each(Object.keys(requiring))("each kind of read fails: %s", async (name) => {
  await store(oneOld, { unique: ["name"] })
  const rows = db.in(define(requiring[name], { unique: ["name"] }))
  for (const read of reads) await expect(read(rows), String(read)).rejects.toMatchObject(refusal)
})

test.each(Object.keys(requiring))("keys, patch, update and delete work on such a row: %s", async (name) => {
  await store([oneOld[1], oneOld[1], oneOld[1]])
  const rows = db.in(define(requiring[name]))
  expect([await rows.list().keys(), await rows.count()]).toEqual([[[0], [1], [2]], 3])
  expect(await rows.patch(0, { cents: 1 })).toMatchObject({ name: "b", cents: 1 })
  expect(await rows.update(1, (row) => ({ ...row, cents: 2 }))).toMatchObject({ name: "b", cents: 2 })
  expect(await rows.delete(2)).toBe(true)
  expect(await rows.list().sum("cents")).toBe(3)
})

const nothing = () => undefined
const lenientZod = (lib) => [
  ...[
    lib.number().optional(),
    lib.number().nullish(),
    lib.number().default(1),
    lib.number().default(nothing),
    lib.number().catch(nothing),
    lib.number().transform(nothing),
    lib.number().optional().pipe(lib.number()),
    lib.preprocess((cents) => cents ?? 0, lib.number()),
    lib.union([lib.number(), lib.undefined()]),
    lib.coerce.string(),
    lib.unknown(),
    lib.any(),
    lib.void()
  ].map((cents) => lib.object({ cents })),
  lib.object({ cents: lib.number() }).transform(() => ({})),
  lib.preprocess((row) => row, lib.object({ cents: lib.number() })),
  lib.union([lib.object({ cents: lib.number() }), lib.object({ name: lib.string() })]),
  lib.union([lib.object({ cents: lib.number() }), lib.record(lib.string(), lib.string())])
]
const lenient = {
  zod: [...lenientZod(z), priced.overwrite(() => ({})), priced.default({})],
  zod3: lenientZod(z3),
  valibot: [
    v.optional(v.number()),
    v.exactOptional(v.number()),
    v.optional(v.number(), 1),
    v.fallback(v.number(), nothing),
    v.pipe(v.number(), v.transform(nothing)),
    v.unknown()
  ].map((cents) => v.object({ cents })),
  arktype: ["number?", "number = 1", "number | undefined", "unknown", type("number").pipe(nothing)].map((cents) =>
    type({ cents })
  ),
  effect: [S.optional(S.Number), S.optionalKey(S.Number), S.UndefinedOr(S.Number), S.Unknown, S.Any].map((cents) =>
    S.toStandardSchemaV1(S.Struct({ cents }))
  ),
  others: [unchecked(), { "~standard": { version: 1, vendor: "other", validate: (value) => ({ value }) } }]
}

test.each(Object.keys(lenient))("a field that may be absent fails no read: %s", async (name) => {
  await store([{ name: "a" }])
  for (const [at, schema] of lenient[name].entries()) {
    await db
      .in(define(schema))
      .list({ sort: ["cents"] })
      .values()
    expect(await db.checkIndexes(define(schema)), `schema ${at}`).not.toHaveProperty("missingFields")
  }
})

test("null, and the members of a union that are no objects, lack no field", async () => {
  await store([{ cents: null }, null, "text", [], new Date(0), new Map([["a", 1]])])
  const others = [z.null(), z.string(), z.array(z.string()), z.date(), z.map(z.string(), z.number())]
  const rows = db.in(define(z.union([z.object({ cents: z.number().nullable() }), ...others])))
  expect(await rows.list({ sort: ["cents"] }).values()).toHaveLength(6)
})

test("a row is checked after its migrations", async () => {
  await store([{ name: "a", price: 1 }])
  const up = ({ name, price }) => ({ name, cents: price })
  const down = ({ cents, name }) => ({ name, price: cents })
  const rows = db.in(define(priced, { migrations: [{ up, down }] }))
  await rows.put(1, { name: "b", cents: 2 })
  expect(await rows.list().sum("cents")).toBe(3)
  const lossy = db.in(define(priced, { migrations: [{ up: ({ name }) => ({ name }), down }] }))
  await expect(lossy.get(1)).rejects.toMatchObject(refusal)
})

test("the check runs no refinement", async () => {
  await store(oneOld)
  let runs = 0
  await expect(db.in(define(priced.refine(() => ++runs))).get(1)).rejects.toMatchObject(refusal)
  expect(runs).toBe(0)
})

test("a long list checks every row", async () => {
  await store(Array.from({ length: 130 }, (_, id) => oneOld[id === 110 ? 1 : 0]))
  await expect(db.in(define(priced)).list().values()).rejects.toMatchObject({ key: [110] })
})

test("checkIndexes counts the rows and lists 100 keys, but no faults", async () => {
  await store([oneOld[0], ...Array(105).fill({})])
  const missingFields = { count: 105, keys: Array.from({ length: 100 }, (_, at) => [at + 1]) }
  for (const repair of [true, false]) {
    expect(await db.checkIndexes(define(priced), { repair })).toMatchObject({ faults: 0, examples: [], missingFields })
  }
})

test("a page of checkIndexes that runs again is counted once", () => {
  const rows = new IncompleteRows(define(priced))
  for (const id of [1, 2, 1, 2, 3]) rows.check(packKey([id]), {})
  expect(rows.report()).toEqual({ missingFields: { count: 3, keys: [[1], [2], [3]] } })
})

test("a field that is stored as undefined is missing", async () => {
  await store([oneOld[0], { name: "b", cents: undefined }])
  await expect(db.in(define(priced)).get(1)).rejects.toMatchObject(refusal)
})

test("a sum checks its field in every row, also if a migration makes it decode the whole row", async () => {
  const named = z.object({ cents: z.number(), tag: z.string().default("t") })
  await store(Array.from({ length: 102 }, (_, id) => (id === 101 ? {} : { cents: 1 })))
  const rows = db.in(define(named, { migrations: [(row) => row] }))
  await expect(rows.list().sum("cents")).rejects.toMatchObject({ field: "cents", key: [101] })
})
