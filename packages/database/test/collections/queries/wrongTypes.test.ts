/** A search value of a type that the schema rules out is refused. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(sales).put([1], sale)
})
afterEach(() => world.close())

const sales = collection("sales", {
  key: [Number],
  value: z.object({
    at: z.date(),
    code: z.string(),
    cents: z.int().nullable(),
    isPaid: z.boolean(),
    shop: z.object({ id: z.bigint() }).optional(),
    tags: z.array(z.enum(["new", "old"])),
    ref: z.union([z.string(), z.number()])
  }),
  index: ["at", "isPaid", "shop.id", "tags[]", "ref", ["code", "at"], { on: "cents", nulls: true }],
  unique: [{ on: "code", ignoreCase: true }]
})
const at = new Date("2026-03-10")
const text = at.toISOString()
const sale = { at, code: "a", cents: 100, isPaid: true, shop: { id: 1n }, tags: ["new"], ref: 7 }
const refusal = (field: string) => ({
  reason: "invalid-argument",
  message: expect.stringContaining(`but the schema gives ${field} the type`)
})

test("each kind of value and bound is refused", async () => {
  const table = db.in(sales)
  for (const [search, field] of [
    [() => table.by("at", text), "at"],
    [() => table.by("at", new Uint8Array(1)), "at"],
    [() => table.by("cents", "100"), "cents"],
    [() => table.by("cents", 100n), "cents"],
    [() => table.by("isPaid", 1), "isPaid"],
    [() => table.by("shop.id", 1), "shop.id"],
    [() => table.by("tags[]", 1), "tags[]"],
    [() => table.by("ref", true), "ref"],
    [() => table.by("code", at), "code"],
    [() => table.by(["code", "at"], ["a", text]), "at"],
    [() => table.byAny("cents", [100, "1", "2"]), "cents"],
    [() => table.listBy("at", { from: text }), "at"],
    [() => table.listBy("at", { to: text }), "at"],
    [() => table.listBy("at", { from: text, to: text }), "at"],
    [() => table.listBy("at", { startsWith: "2026" }), "at"],
    [() => table.listBy(["code", "at"], { prefix: [1] }), "code"],
    [() => table.listBy(["code", "at"], { prefix: ["a"], startsWith: "2026" }), "at"],
    [() => table.listBy(["code", "at"], { prefix: ["a"], from: ["a", text] }), "at"]
  ]) {
    expect(search, String(search)).toThrow(expect.objectContaining(refusal(field)))
  }
  await expect(table.getBy("code", 1)).rejects.toMatchObject(refusal("code"))
})

test("correct types, numbers for dates, null and undefined are accepted", async () => {
  const table = db.in(sales)
  for (const [list, count] of [
    [table.by("at", at), 1],
    [table.by("at", at.getTime()), 1],
    [table.listBy("cents", { to: at }), 1],
    [table.by("cents", null), 0],
    [table.by("isPaid", true), 1],
    [table.by("shop.id", 1n), 1],
    [table.by("tags[]", "other"), 0],
    [table.byAny("ref", ["7", 7]), 1],
    [table.by(["code", "at"], ["a", null]), 0],
    [table.by(["code", "at"], ["a", undefined]), 0],
    [table.listBy("at", { from: undefined }), 1],
    [table.listBy("code", { startsWith: "A" }), 1]
  ]) {
    expect(await list.count()).toBe(count)
  }
  expect(await table.getBy("code", "A")).toEqual([[1], sale])
})

test("transactions, snapshots and live queries refuse it too", async () => {
  const count = async (reader) => reader.in(sales).listBy("at", { from: text }).count()
  await expect(db.transaction(count)).rejects.toMatchObject(refusal("at"))
  await expect(count(db.snapshot())).rejects.toMatchObject(refusal("at"))
  await expect(Array.fromAsync(db.live(count))).rejects.toMatchObject(refusal("at"))
})

test("a date is accepted if the schema accepts any object", async () => {
  const value = type({ at: type("string").or({ "zone?": "string" }) })
  const table = db.in(collection("rows", { key: [Number], value, index: ["at"] }))
  await table.put([1], { at })
  expect(await table.by("at", at).count()).toBe(1)
})

test("the bounds of keys are refused too", () => {
  expect(() => db.in(sales).list({ from: ["1"] })).toThrow(expect.objectContaining({ reason: "invalid-key" }))
})

test.each([
  ["zod 3", z3.object({ at: z3.date() }), true],
  ["zod's coercion", z.object({ at: z.coerce.date() }), true],
  ["valibot", v.object({ at: v.optional(v.date()) }), true],
  ["arktype", type({ at: "Date" }), true],
  ["Effect's conversion", S.toStandardSchemaV1(S.Struct({ at: S.DateFromString })), true],
  ["unchecked", unchecked(), false],
  ["an unknown type", z.object({ at: z.unknown() }), false],
  ["a transform", z.object({ at: z.date().transform(String) }), false],
  ["another library", { "~standard": { version: 1, vendor: "other", validate: (value) => ({ value }) } }, false]
])("the output type decides: %s", async (_, value, isRefused) => {
  const table = db.in(collection("rows", { key: [Number], value, index: ["at"] }))
  if (isRefused) expect(() => table.by("at", text)).toThrow(expect.objectContaining(refusal("at")))
  else expect(await table.by("at", text).count()).toBe(0)
})

test("the error names the index and the types, and not the value", () => {
  expect(() => db.in(sales).listBy(["code", "at"], { to: ["a", "secret"] })).toThrow(
    /^sales: in a search by \["code","at"\], to has the type string, but the schema gives at the type date\. Convert the value first$/
  )
})
