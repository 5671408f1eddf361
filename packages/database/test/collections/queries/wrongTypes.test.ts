/** A search value of a type that the schema rules out sends the event `search-type-mismatch`, and the search still runs. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../../reefkv/test/virtualStore.ts"
import { makeWarn, mismatchWarningsMax } from "../../../src/events/events.ts"

let world: VirtualStore
let db: Database
let events: Array<{ collection: string; index: string; field: string; message: string }>
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ onEvent: (event) => void (event.type === "search-type-mismatch" && events.push(event)) })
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
/** The fields that were reported since the last call. */
const reported = () => events.splice(0).map(({ field }) => field)

test("each kind of value and bound is reported once per call, and the search keeps its result", async () => {
  const table = db.in(sales)
  for (const [search, field, count] of [
    [() => table.by("at", text), "at", 0],
    [() => table.by("at", new Uint8Array(1)), "at", 0],
    [() => table.by("cents", "100"), "cents", 0],
    [() => table.by("cents", 100n), "cents", 0],
    [() => table.by("isPaid", 1), "isPaid", 0],
    [() => table.by("shop.id", 1), "shop.id", 0],
    [() => table.by("tags[]", 1), "tags[]", 0],
    [() => table.by("ref", true), "ref", 0],
    [() => table.by("code", at), "code", 0],
    [() => table.by(["code", "at"], ["a", text]), "at", 0],
    [() => table.byAny("cents", [100, "1", "2"]), "cents", 1],
    [() => table.listBy("at", { from: text }), "at", 1],
    [() => table.listBy("at", { to: text }), "at", 0],
    [() => table.listBy("at", { from: text, to: text }), "at", 0],
    [() => table.listBy("at", { startsWith: "2026" }), "at", 0],
    [() => table.listBy(["code", "at"], { prefix: [1] }), "code", 0],
    [() => table.listBy(["code", "at"], { prefix: ["a"], startsWith: "2026" }), "at", 0],
    [() => table.listBy(["code", "at"], { prefix: ["a"], from: ["a", text] }), "at", 1]
  ]) {
    expect([String(search), await search().count(), reported()]).toEqual([String(search), count, [field]])
  }
  expect([await table.getBy("code", 1), reported()]).toEqual([undefined, ["code"]])
})

test("correct types, numbers for dates, null and undefined are not reported", async () => {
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
  expect([await table.getBy("code", "A"), reported()]).toEqual([[[1], sale], []])
})

test("transactions, snapshots and live queries report too", async () => {
  const count = (reader) => reader.in(sales).listBy("at", { from: text }).count()
  expect([await db.transaction(count), reported()]).toEqual([1, ["at"]])
  expect([await count(db.snapshot()), reported()]).toEqual([1, ["at"]])
  for await (const result of db.live(count)) {
    expect([result, reported()]).toEqual([1, ["at"]])
    break
  }
})

test("a date is not reported if the schema accepts any object", async () => {
  const value = type({ at: type("string").or({ "zone?": "string" }) })
  const table = db.in(collection("rows", { key: [Number], value, index: ["at"] }))
  await table.put([1], { at })
  expect([await table.by("at", at).count(), reported()]).toEqual([1, []])
})

test("the bounds of keys are refused instead", () => {
  expect(() => db.in(sales).list({ from: ["1"] })).toThrow(expect.objectContaining({ reason: "invalid-key" }))
})

test.each([
  ["zod 3", z3.object({ at: z3.date() }), ["at"]],
  ["zod's coercion", z.object({ at: z.coerce.date() }), ["at"]],
  ["valibot", v.object({ at: v.optional(v.date()) }), ["at"]],
  ["arktype", type({ at: "Date" }), ["at"]],
  ["Effect's conversion", S.toStandardSchemaV1(S.Struct({ at: S.DateFromString })), ["at"]],
  ["unchecked", unchecked(), []],
  ["an unknown type", z.object({ at: z.unknown() }), []],
  ["a transform", z.object({ at: z.date().transform(String) }), []],
  ["another library", { "~standard": { version: 1, vendor: "other", validate: (value) => ({ value }) } }, []]
])("the output type decides: %s", async (_, value, fields) => {
  const table = db.in(collection("rows", { key: [Number], value, index: ["at"] }))
  expect([await table.by("at", text).count(), reported()]).toEqual([0, fields])
})

test("the event names the index and the types, and not the value", () => {
  db.in(sales).listBy(["code", "at"], { to: ["a", "secret"] })
  expect(events).toMatchObject([{ collection: "sales", index: '["code","at"]', field: "at" }])
  expect(events[0].message).toContain("to has the type string, but the schema gives at the type date")
  expect(JSON.stringify(events)).not.toContain("secret")
})

test("a listener that throws does not fail the search", async () => {
  using printing = spyOn(process, "emitWarning").mockImplementation(() => {})
  const onEvent = () => {
    throw new Error("from the listener")
  }
  expect(await world.process({ onEvent }).in(sales).by("at", text).count()).toBe(0)
  expect(printing).toHaveBeenCalledTimes(1)
})

test("by default each index is printed once, and their number is bounded", () => {
  using printing = spyOn(process, "emitWarning").mockImplementation(() => {})
  const table = world.process({ onEvent: makeWarn() }).in(sales)
  for (const value of [text, true]) table.by("at", value)
  for (const value of [[1], ["a", text]]) table.by(["code", "at"], value)
  expect(printing.mock.calls).toEqual([
    [expect.stringContaining("reefkv: sales: in a search by at,")],
    [expect.stringContaining('reefkv: sales: in a search by ["code","at"],')]
  ])

  printing.mockClear()
  const warn = makeWarn()
  for (let i = 0; i < mismatchWarningsMax + 9; i++)
    warn({ type: "search-type-mismatch", collection: `rows${i}`, index: "at", field: "at", message: "" })
  expect(printing).toHaveBeenCalledTimes(mismatchWarningsMax + 1)
})
