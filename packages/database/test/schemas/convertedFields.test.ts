/** A field may convert its input if it cannot convert a value twice. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { readMessage } from "../../src/queues/definitions/queue.ts"
import { libraries } from "../collections/shapes/schemaLibraries.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const tableOf = (value) => db.in(collection("items", { key: [Number], value }))
const raw = () => tableOf(unchecked())
const [text, date] = ["2020-01-01", new Date("2020-01-01")]

const unions = {
  zod: { literal: z.literal, union: z.union },
  zod3: { literal: z3.literal, union: (members) => z3.discriminatedUnion("is", members) },
  valibot: { literal: v.literal, union: (members) => v.variant("is", members) },
  arktype: { literal: type.unit, union: ([a, b]) => a.or(b) },
  Effect: { literal: S.Literal, union: S.Union }
}

describe.each(Object.entries(libraries))("%s", (name, lib) => {
  const { array, number, object, standard, string, transformed, withDefault } = lib
  const { literal, union } = unions[name]
  const at = transformed(string, (given) => new Date(given))
  const phone = transformed(string, (given) => given || null)
  const cents = transformed(number, (euros) => euros * 100)
  const rowWith = (fields) => standard(object({ name: string, ...fields }))
  const tagged = (fields) =>
    standard(union([object({ is: literal("a"), ...fields }), object({ is: literal("b"), name: string })]))

  test("each write converts its input once, and keeps the converted fields that it does not touch", async () => {
    const table = tableOf(rowWith({ at, phone, lines: array(object({ at })) }))
    const input = { name: "a", at: text, phone: "", lines: [{ at: text }, { at: text }] }
    const row = { name: "a", at: date, phone: null, lines: [{ at: date }, { at: date }] }
    await table.put(1, input)
    await table.put(1, input)
    await table.insert(2, input)
    await table.putMany([[3, input]])
    await table.upsert(4, () => input)
    await table.load([[5, input]])
    expect(await table.list().values()).toEqual(Array(5).fill(row))
    expect(await table.patch(1, { name: "b" })).toEqual({ ...row, name: "b" })
    expect(await table.update(1, (old) => ({ ...old, name: "c" }))).toEqual({ ...row, name: "c" })
    expect(await table.upsert(1, (old) => ({ ...old, phone: "5" }))).toEqual({ ...row, name: "c", phone: "5" })
    expect(await table.patch(1, { at: "2021-01-01" })).toMatchObject({ at: new Date("2021-01-01") })
    await expect(table.update(1, (old) => ({ ...old, name: 1 }))).rejects.toThrow(/^items\[1\]: name: [^;]*$/)
    expect((await db.checkIndexes(collection("items", { key: [Number], value: rowWith({ at }) }))).faults).toBe(0)
  })

  test("a converted value is refused as input, and the error says what to pass", async () => {
    const table = tableOf(rowWith({ at }))
    await table.put(1, { name: "a", at: text })
    const remedy = "so pass its input (string), and not what a read returns"
    await expect(table.put(1, await table.get(1))).rejects.toThrow(remedy)
    await expect(table.update(1, (old) => ({ ...old, at: new Date(0) }))).rejects.toThrow(remedy)
  })

  test("writes keep undeclared fields, and compute nested ones, beside a converted field", async () => {
    const box = transformed(object({ count: number }), ({ count }) => ({ count, total: count * 2 }))
    const table = tableOf(rowWith({ at, box }))
    await raw().put(1, { name: "a", at: date, box: { count: 1, total: 2 }, plan: "paid" })
    await table.put(1, { name: "b", at: text, box: { count: 2 } })
    expect(await raw().get(1)).toEqual({ name: "b", at: date, box: { count: 2, total: 4 }, plan: "paid" })
    await table.update(1, (old) => ({ ...old, box: { count: 3 } }))
    expect(await raw().get(1)).toEqual({ name: "b", at: date, box: { count: 3, total: 6 }, plan: "paid" })
  })

  test("a conversion hides no field that converts twice", async () => {
    const input = { is: "a", name: "a", at: text, cents: 5 }
    for (const value of [rowWith({ at, cents }), tagged({ at, cents })])
      await expect(tableOf(value).put(1, input)).rejects.toThrow("cents: the schema changes its own output")
  })

  test("rows and messages with a converted field get new defaults", async () => {
    const fields = { at, size: withDefault(number, 1), lines: array(object({ at, size: withDefault(number, 2) })) }
    const stored = { is: "a", at: date, lines: [{ at: date }] }
    await raw().put(1, stored)
    const read = { is: "a", at: date, size: 1, lines: [{ at: date, size: 2 }] }
    for (const value of [standard(object({ is: string, ...fields })), tagged(fields)]) {
      expect(await tableOf(value).get(1)).toEqual(read)
      expect((await readMessage(queue("jobs", { value }), { value: stored })).value).toEqual(read)
    }
  })

  test("a message is converted, also in a member of a tagged union", async () => {
    for (const [i, value] of [rowWith({ at }), tagged({ at })].entries()) {
      const jobs = db.in(queue(`jobs${i}`, { value }))
      await jobs.send({ is: "a", name: "a", at: text })
      expect(await Array.fromAsync(jobs.waiting())).toMatchObject([{ value: { at: date } }])
    }
    const table = tableOf(tagged({ at, size: number }))
    await table.put(1, { is: "a", at: text, size: 1 })
    expect(await table.update(1, (old) => ({ ...old, size: 2 }))).toEqual({ is: "a", at: date, size: 2 })
  })

  test("an object with a transform must accept what it stores, because a read runs it", async () => {
    const value = standard(transformed(object({ at }), (row) => ({ ...row, isNew: true })))
    await expect(tableOf(value).put(1, { at: text })).rejects.toThrow("at: the schema refuses its own output")
  })
})

test.each([
  ["a codec", z.codec(z.iso.date(), z.date(), { decode: (given) => new Date(given), encode: String }), text, date],
  ["text of another format", z.iso.date().transform((day) => `${day}T00:00`), text, `${text}T00:00`],
  ["empty text that becomes undefined", z.string().transform((given) => given || undefined), "", undefined],
  ["a list", z.array(z.string()).transform((all) => all.map(Number)), ["1"], [1]],
  ["an object that becomes a list", z.object({ x: z.number() }).transform(({ x }) => [x]), { x: 1 }, [1]],
  ["parsed JSON", z.string().transform((json) => JSON.parse(json)), '{"a":1}', { a: 1 }],
  ["a record", z.record(z.string(), z.stringbool()), { a: "yes" }, { a: true }],
  ["a map", z.map(z.string(), z.stringbool()), new Map([["a", "no"]]), new Map([["a", false]])],
  ["an asynchronous transform", z.string().transform(async (given) => new Date(given)), text, date]
])("%s is converted", async (_, field, input, stored) => {
  const table = tableOf(z.object({ n: z.number(), field }))
  await table.put(1, { n: 1, field: input })
  expect(await table.update(1, (old) => ({ ...old, n: 2 }))).toEqual({ n: 2, field: stored })
})

test("Effect's and ArkType's own conversions pass", async () => {
  const ofEffect = S.toStandardSchemaV1(S.Struct({ n: S.FiniteFromString, at: S.optional(S.DateFromString) }))
  for (const value of [ofEffect, type({ n: "string.numeric.parse", "at?": "string.date.parse" })]) {
    await tableOf(value).put(1, { n: "1", at: text })
    expect(await tableOf(value).update(1, (old) => ({ ...old, n: "2" }))).toEqual({ n: 2, at: date })
  }
})

const isoDate = z.string().transform((given) => new Date(given))
test.each([
  [
    "a number that only leaves its range",
    z
      .number()
      .max(100)
      .transform((euros) => euros * 100),
    5
  ],
  ["a union without a tag", z.union([z.object({ at: isoDate }), z.object({ n: z.number() })]), { at: text }],
  ["a transform that throws", z.any().transform((given) => given.split(",")), "a,b"]
])("%s is no conversion", async (_, field, input) => {
  await expect(tableOf(z.object({ field })).put(1, { field: input })).rejects.toThrow("refuses its own output")
})
