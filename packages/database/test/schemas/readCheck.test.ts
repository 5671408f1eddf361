/** A read checks basic types and required fields, and accepts whatever a rolling deploy may store. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { readMessage } from "../../src/queues/definitions/queue.ts"
import { readCheckOf } from "../../src/schemas/validation/readCheck.ts"
import { libraries } from "../collections/shapes/schemaLibraries.ts"

let world: VirtualStore
let db: Database
beforeAll(async () => {
  world = await virtualStore()
  db = world.process()
})
afterAll(() => world.close())

let collections = 0
/** Returns a function that defines versions of one new collection. */
const versions = () => {
  const name = `items${collections++}`
  return (value, options = {}) => collection(name, { key: [Number], value, ...options })
}

/** Leaves out the default or the null that a read gives the new field `b`. */
const asWritten = (read) => JSON.parse(JSON.stringify(read, (name, part) => (name === "b" && !part ? undefined : part)))

const ofZod = (lib) => ({
  date: lib.date(),
  literal: lib.literal,
  nullable: (inner) => inner.nullable(),
  record: (inner) => lib.record(lib.string(), inner),
  union: lib.union
})
const more = {
  zod: ofZod(z),
  zod3: ofZod(z3),
  valibot: {
    date: v.date(),
    literal: v.literal,
    nullable: v.nullable,
    record: (inner) => v.record(v.string(), inner),
    union: v.union
  },
  arktype: {
    date: type("Date"),
    literal: type.unit,
    nullable: (inner) => inner.or("null"),
    record: (inner) => type({ "[string]": inner }),
    union: (members) => members.reduce((a, b) => a.or(b))
  },
  Effect: {
    date: S.Date,
    literal: S.Literal,
    nullable: S.NullOr,
    record: (inner) => S.Record(S.String, inner),
    union: S.Union
  }
}

describe.each(Object.entries(libraries))("%s", (name, lib) => {
  const { array, number, object, optional, standard, string, transformed, withDefault } = lib
  const { date, literal, nullable, record, union } = more[name]
  const rowWith = (field) => standard(object({ name: string, field }))
  const card = object({ is: literal("card"), last4: number })
  const cash = object({ is: literal("cash") })
  const iban = object({ is: literal("iban"), last4: string })
  const versioned = (version, fields) => object({ is: literal("card"), version: literal(version), ...fields })

  test.each([
    ["text for a date", date, "2099-01-01", "field"],
    ["text for an optional number", optional(number), "1", "field"],
    ["text for a number with a default", withDefault(number, 1), "1", "field"],
    ["a number for an enum of texts", union([literal("a"), literal("b")]), 1, "field"],
    ["text for an object", object({ n: number }), "a", "field"],
    ["an object for a list", array(number), {}, "field"],
    ["a missing nested field", object({ net: number, tax: number }), { net: 1 }, "field.tax"],
    ["an element", array(object({ n: number })), [{ n: 1 }, { n: "2" }], "field.1.n"],
    ["a value of a record", record(number), { a: 1, b: "2" }, "field.b"],
    ["a member of a union", union([card, cash]), { is: "card", last4: "1" }, "field.last4"],
    ["a known version", union([versioned(1, { n: number }), cash]), { is: "card", version: 1 }, "field.n"],
    ["a missing version", union([versioned(1, {}), cash]), { is: "card" }, "field.version"],
    ["a missing tag", union([card, cash]), { last4: 1 }, "field.is"]
  ])("%s is a mismatch", (_, field, stored, path) => {
    for (const row of [
      { name: "a", field: stored },
      { field: stored, other: 1, name: "a" }
    ])
      expect(readCheckOf(rowWith(field))(row)?.path.join(".")).toBe(path)
  })

  const [a, b] = [object({ a: number }), object({ b: string })]
  const withB = (field) => object({ a: number, b: field })
  // Each change of the deploy guide: the older field, the newer field, and a value of each.
  const deploys = [
    ["an optional field is added", a, withB(optional(string)), { a: 1 }, { a: 1, b: "b" }],
    ["a field with a default is added", a, withB(withDefault(string, "")), { a: 1 }, { a: 1, b: "b" }],
    ["a nullable field is added", a, withB(nullable(string)), { a: 1 }, { a: 1, b: "b" }],
    ["an optional field is removed", withB(optional(string)), a, { a: 1, b: "b" }, { a: 1 }],
    ["a field becomes optional", withB(string), withB(optional(string)), { a: 1, b: "b" }, { a: 2, b: "c" }],
    ["an enum is extended", literal("a"), union([literal("a"), literal("b")]), "a", "b"],
    ["a union of types is extended", union([string, number]), union([string, number, a]), 1, { a: 1 }],
    [
      "a tagged union is extended",
      union([card, cash]),
      union([card, cash, iban]),
      { is: "cash" },
      { is: "iban", last4: "" }
    ],
    [
      "a union gets a member with a known tag and a second one",
      union([versioned(1, { last4: number }), cash]),
      union([versioned(1, { last4: number }), cash, versioned(2, { token: string })]),
      { is: "card", version: 1, last4: 1 },
      { is: "card", version: 2, token: "" }
    ],
    ["a union of objects gets a text", union([card, cash]), union([card, cash, string]), { is: "cash" }, "none"],
    ["a tagged object becomes a union", card, union([card, iban]), { is: "card", last4: 1 }, { is: "iban", last4: "" }],
    ["a union without a tag is extended", union([string, a]), union([string, a, b]), { a: 1 }, { b: "b" }],
    ["null is allowed", number, nullable(number), 1, null],
    ["null is allowed for an element", array(a), array(nullable(a)), [{ a: 1 }], [null]]
  ]
  test.each(deploys)("both versions read both rows and messages when %s", async (_, older, newer, ...values) => {
    const define = versions()
    const schemas = [rowWith(older), rowWith(newer)]
    const tables = schemas.map((schema) => db.in(define(schema)))
    for (const at of [0, 1]) await tables[at].put(at, { name: "a", field: values[at] })
    const rows = values.map((field) => ({ name: "a", field }))
    for (const at of [0, 1]) {
      expect(asWritten(await tables[at].find({ name: "a" }).values())).toEqual(rows)
      for (const value of rows)
        expect(asWritten(await readMessage(queue("jobs", { value: schemas[at] }), { value })).value).toEqual(value)
    }
  })

  test("a missing nullable field reads as null at any depth, also in writes and messages", async () => {
    const at = nullable(date)
    const parsed = nullable(transformed(string, (text) => new Date(text)))
    const pay = union([object({ is: literal("card"), at }), cash])
    const value = standard(object({ name: string, at, parsed, note: optional(at), lines: array(object({ at })), pay }))
    const stored = { name: "a", lines: [{}], pay: { is: "card" } }
    const read = { name: "a", at: null, parsed: null, lines: [{ at: null }], pay: { is: "card", at: null } }
    const define = versions()
    await db.in(define(unchecked())).putMany([1, 2, 3, 4].map((key) => [key, stored]))
    const table = db.in(define(value))
    expect(await table.find({ at: null }, { sort: ["at"] }).values()).toStrictEqual(Array(4).fill(read))
    expect((await readMessage(queue("jobs", { value }), { value: stored })).value).toStrictEqual(read)
    expect(await table.update(1, (row) => ({ ...row, name: "b" }))).toEqual({ ...read, name: "b" })
    expect(await table.patch(2, { name: "b" })).toEqual({ ...read, name: "b" })
    await table.put(3, await table.get(3))
    expect(await db.checkIndexes(define(value))).toMatchObject({ faults: 0, missingFields: { keys: [[4]] } })
  })
})

test.each([
  ["a default that zod does not validate", z.object({ seats: z.number() }).default({}), {}],
  ["a default of another type", z.number().default("none"), "none"],
  ["NaN", z.number(), Number.NaN],
  ["the result of a transform", z.string().transform(Number), 1],
  ["a field beside a catch-all", z.object({ a: z.number() }).catchall(z.number()), { a: 1, b: "b" }],
  ["a violated constraint", z.email(), "a"]
])("%s is no mismatch", (_, field, stored) => {
  expect(readCheckOf(z.object({ field }))({ field: stored })).toBeUndefined()
})

test("an instance of an error class is read and checked like an object", async () => {
  class Declined extends S.TaggedError()("Declined", { code: S.Number }) {}
  const value = S.toStandardSchemaV1(S.Struct({ error: Declined }))
  const table = db.in(versions()(value))
  await table.put(1, { error: { _tag: "Declined", code: 1 } })
  expect((await table.get(1)).error.code).toBe(1)
  const error = Object.assign(new Error(), { _tag: "Declined" })
  expect(readCheckOf(value)({ error })?.path).toEqual(["error", "code"])
})

test("a missing field does not read as null if valibot's default replaces null", () => {
  const checked = (field, row = {}) => readCheckOf(v.object({ field }))(row)?.found ?? row
  expect(checked(v.nullable(v.number(), 5))).toBe("undefined")
  expect(checked(v.nullable(v.number(), null))).toEqual({ field: null })
})

test("sets, maps, tuples and recursive schemas are checked", () => {
  const tree = z.object({ n: z.number(), next: z.array(z.lazy(() => tree)) })
  const pathIn = (schema, value) => readCheckOf(schema)(value)?.path
  expect(pathIn(z.set(z.number()), new Set([1, "2"]))).toEqual([1])
  expect(pathIn(z.map(z.string(), z.number()), new Map([["a", "1"]]))).toEqual(["a"])
  expect(pathIn(z.tuple([z.string(), z.number()]), ["a", "b"])).toEqual([1])
  expect(pathIn(tree, { n: 1, next: [{ n: 2, next: [{ next: [] }] }] })).toEqual(["next", 0, "next", 0, "n"])
})

test("both versions read all rows while a step or a reversible migration is deployed", async () => {
  const define = versions()
  const older = define(z.object({ mail: z.string(), at: z.string(), box: z.object({ fax: z.string().optional() }) }))
  const up = (row) => ({ ...row, at: new Date(row.at) })
  const down = (row) => ({ ...row, at: row.at.toISOString() })
  const newer = define(z.object({ email: z.string(), at: z.date(), box: z.object({}), endAt: z.date().nullable() }), {
    migrations: [{ rename: { mail: "email" } }, { drop: ["box.fax"] }, { up, down }]
  })
  const at = new Date(0)
  await db.in(older).put(1, { mail: "a", at: at.toISOString(), box: { fax: "1" } })
  await db.in(newer).put(2, { email: "a", at, box: {}, endAt: null })
  expect(await db.in(older).find({ mail: "a" }).values()).toHaveLength(2)
  const rows = Array(2).fill({ email: "a", at, box: {}, endAt: null })
  expect(await db.in(newer).list().values()).toEqual(rows)
  await db.upgrade(newer)
  expect(await db.in(newer).list().values()).toEqual(rows)
})

const coupon = (expiresAt) => z.object({ shop: z.string(), expiresAt })
const now = new Date("2027-01-01")

test.each([
  ["no index", {}],
  ["an index", { index: ["expiresAt"] }],
  ["a unique index", { unique: ["expiresAt"] }]
])("find fails at a value of the wrong type, until the row is corrected: %s", async (_, options) => {
  const define = versions()
  await db.in(define(coupon(z.string()), options)).put(1, { shop: "a", expiresAt: "2099-01-01" })
  const table = db.in(define(coupon(z.date()), options))
  const message = expect.stringContaining("expiresAt must be date, but this row has the type string. Add a migration")
  const refusal = { reason: "invalid-value", field: "expiresAt", key: [1], message }
  for (const bound of ["from", "to"]) {
    for (const call of ["values", "keys", "count", "delete"])
      await expect(table.find({}, { [bound]: { expiresAt: now } })[call]()).rejects.toMatchObject(refusal)
  }
  await expect(table.find({ expiresAt: new Date("2099-01-01") }).count()).rejects.toMatchObject(refusal)
  await expect(table.find({}, { sort: ["expiresAt"] }).keys()).rejects.toMatchObject(refusal)
  expect(await db.checkIndexes(define(coupon(z.date()), options))).toMatchObject({ missingFields: { keys: [[1]] } })
  await table.patch(1, { expiresAt: new Date("2099-01-01") })
  expect(await table.find({}, { from: { expiresAt: now } }).count()).toBe(1)
})

test("find fails at a wrong type that an index sorts after the right one", async () => {
  const [define, options] = [versions(), { index: ["expiresAt"] }]
  await db.in(define(coupon(z.number()), options)).put(1, { shop: "a", expiresAt: 2099 })
  const valid = db.in(define(coupon(z.string()), options)).find({}, { from: { expiresAt: "3000" } })
  await expect(valid.count()).rejects.toMatchObject({ reason: "invalid-value", field: "expiresAt" })
})

test("a row with an unknown tag needs the fields that all members require", () => {
  const member = (is) => z.object({ is: z.literal(is), name: z.string() })
  const check = readCheckOf(z.union([member("a"), member("b")]))
  expect(check({ is: "c", name: "" })).toBeUndefined()
  expect(check({ is: "c" })?.path).toEqual(["name"])
})

test("a find by the second field of an index neither returns nor deletes a row of the wrong type", async () => {
  const [define, options] = [versions(), { index: [["shop", "expiresAt"]] }]
  await db.in(define(coupon(z.string()), options)).put(1, { shop: "a", expiresAt: "2099-01-01" })
  const expired = db.in(define(coupon(z.date()), options)).find({ shop: "a" }, { to: { expiresAt: now } })
  await expect(expired.values()).rejects.toMatchObject({ reason: "invalid-value", field: "expiresAt" })
  await expect(expired.delete()).rejects.toMatchObject({ reason: "invalid-value", field: "expiresAt" })
})

test("a message of the wrong type is refused", async () => {
  const read = readMessage(queue("jobs", { value: coupon(z.date()) }), { value: { shop: "a", expiresAt: "" } })
  await expect(read).rejects.toThrow("expiresAt must be date, but this message has the type string")
})

test("onWrite stores no row that a read would refuse", async () => {
  const onWrite = (row) => ({ ...row, expiresAt: new Date(row.expiresAt) })
  const put = (expiresAt) => db.in(versions()(coupon(expiresAt), { onWrite })).put(1, { shop: "a", expiresAt: "2099" })
  await expect(put(z.string())).rejects.toThrow("expiresAt must be string, but onWrite returns date")
  await put(z.string().or(z.date()))
})
