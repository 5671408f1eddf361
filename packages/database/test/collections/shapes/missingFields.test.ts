/** A read that finds a row without a required field sends `field-missing`, and `checkIndexes` lists such rows. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { packKey } from "@reefkv/format"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../../reefkv/test/virtualStore.ts"
import { IncompleteRows } from "../../../src/collections/schemaChanges/IncompleteRows.ts"
import { makeWarn } from "../../../src/events/events.ts"

let world: VirtualStore
let db: Database
let events: Array<{ field: string; key: unknown }>
const newProcess = () => world.process({ onEvent: (event) => event.type === "field-missing" && events.push(event) })
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = newProcess()
})
afterEach(() => world.close())

const define = (value, options = {}) => collection("rows", { key: [Number], value, ...options })
const store = (rows, options = {}) => db.in(define(unchecked(), options)).putMany(rows.map((row, id) => [[id], row]))
const priced = z.object({ name: z.string(), cents: z.number() })
const message =
  'the row [1] lacks the required field "cents". Add a default or a migration for it. db.checkIndexes(collection) finds all such rows'
const event = { type: "field-missing", collection: "rows", field: "cents", key: [1], message }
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

test.each(Object.keys(requiring))("each kind of read reports the field once: %s", async (name) => {
  await store(oneOld, { unique: ["name"] })
  for (const read of reads) {
    const rows = newProcess().in(define(requiring[name], { unique: ["name"] }))
    await read(rows)
    await read(rows)
    expect(events.splice(0), String(read)).toEqual([event])
  }
})

test("a watch reports the field", async () => {
  const watch = db.in(define(priced)).watch()
  await watch.ready
  await store(oneOld)
  for await (const { key } of watch) if (key[0] === 1) break
  expect(events).toEqual([event])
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

test.each(Object.keys(lenient))("a field that may be absent is not reported: %s", async (name) => {
  await store([{ name: "a" }])
  for (const [at, schema] of lenient[name].entries()) {
    await db
      .in(define(schema))
      .list({ sort: ["cents"] })
      .values()
    expect(await db.checkIndexes(define(schema))).not.toHaveProperty("missingFields")
    expect(events, `schema ${at}`).toEqual([])
  }
})

test("null, and the members of a union that are no objects, lack no field", async () => {
  await store([{ cents: null }, null, "text", [], new Date(0), new Map([["a", 1]])])
  const others = [z.null(), z.string(), z.array(z.string()), z.date(), z.map(z.string(), z.number())]
  const rows = db.in(define(z.union([z.object({ cents: z.number().nullable() }), ...others])))
  await rows.list({ sort: ["cents"] }).values()
  expect(events).toEqual([])
})

test("a row is checked after its migrations", async () => {
  await store([{ name: "a", price: 1 }])
  const up = ({ name, price }) => ({ name, cents: price })
  const down = ({ cents, name }) => ({ name, price: cents })
  const rows = db.in(define(priced, { migrations: [{ up, down }] }))
  await rows.put(1, { name: "b", cents: 2 })
  expect(await rows.list().sum("cents")).toBe(3)
  expect(events).toEqual([])
  await db.in(define(priced, { migrations: [{ up: ({ name }) => ({ name }), down }] })).get(1)
  expect(events).toEqual([event])
})

test("the check runs no refinement, and reports each field", async () => {
  await store([{}])
  let runs = 0
  expect(await db.in(define(priced.refine(() => ++runs))).get(0)).toEqual({})
  expect([runs, ...events.map(({ field }) => field)]).toEqual([0, "name", "cents"])
})

test("a long list checks a sample, and a sum checks every row", async () => {
  await store(Array.from({ length: 130 }, (_, id) => oneOld[id < 110 ? 0 : 1]))
  await db.in(define(priced)).list().values()
  for (const schema of [priced, requiring.valibot]) await newProcess().in(define(schema)).list().sum("cents")
  expect(events.map(({ key }) => key)).toEqual([[119], [110], [110]])
})

test("the event is a warning by default, and a listener that throws fails no read", async () => {
  await store(oneOld)
  using warning = spyOn(process, "emitWarning").mockImplementation(nothing)
  makeWarn()(event)
  const onEvent = () => {
    throw new Error("listener")
  }
  expect(await world.process({ onEvent }).in(define(priced)).list().values()).toEqual(oneOld)
  const texts = warning.mock.calls.map(([text]) => String(text))
  expect(texts).toEqual([`reefkv: rows: ${message}`, expect.stringContaining("onEvent threw")])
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
  await db.in(define(priced)).get(1)
  expect(events).toEqual([event])
})

test("a sum checks its field in every row, also if a migration makes it decode the whole row", async () => {
  const named = z.object({ cents: z.number(), tag: z.string().default("t") })
  await store(Array.from({ length: 102 }, (_, id) => (id === 101 ? {} : { cents: 1 })))
  await db
    .in(define(named, { migrations: [(row) => row] }))
    .list()
    .sum("cents")
  expect(events).toMatchObject([{ field: "cents", key: [101] }])
})
