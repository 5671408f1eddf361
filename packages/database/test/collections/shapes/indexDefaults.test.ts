/** A search agrees with a list, whichever version of a schema has written the row. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type } from "arktype"
import { Effect, Schema } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { packKey } from "../../../src/format/key.ts"
import { allIndexesOf, gapsOf, join, rowsOf, tuplesWith } from "../../../src/format/layout.ts"
import { observed } from "../../observed.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const define = (value, options = {}) => collection("orders", { key: [Number], value, ...options })
const olderTable = () => world.process().in(define(unchecked()))
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)
const everything = () => world.store.snapshot().scan().toArray()
const gaps = (field) =>
  world.store
    .snapshot()
    .scan(tuplesWith(gapsOf("orders", field)))
    .toArray()
/** A program that fails if it scans the rows. */
const byIndexOnly = () =>
  world.process(
    {},
    {
      snapshot: (options) =>
        observed(world.store.snapshot(options), ({ page }) => expect(page?.range.start).not.toEqual(rowsOf("orders")))
    }
  )

const item = z.object({ item: z.string() })
const state = z.string().default("open")
const libraries = Object.entries({
  zod: (make) => item.extend({ state: z.any().default(make) }),
  zod3: (make) => z3.object({ item: z3.string(), state: z3.any().default(make) }),
  valibot: (make) => v.object({ item: v.string(), state: v.optional(v.any(), make) }),
  arktype: (make) => type({ item: "string", state: ["string | number | Date", "=", make] }),
  Effect: (make) =>
    Schema.toStandardSchemaV1(
      Schema.Struct({ item: Schema.String, state: Schema.Any.pipe(Schema.withDecodingDefault(Effect.sync(make))) })
    )
})
const computed = v.pipe(
  v.object({ item: v.string() }),
  v.transform((row) => ({ ...row, state: row.item.toLowerCase() }))
)

test.each([
  ...libraries.map(([name, schemaWith]) => [name, schemaWith(() => "open"), "state"]),
  ["catch", item.extend({ state: z.string().catch("open") }), "state"],
  ["fallback", v.object({ item: v.string(), state: v.fallback(v.string(), "open") }), "state"],
  ["coercion", item.extend({ state: z.coerce.string().prefault(["open"]) }), "state"],
  ["computed", computed, "state"],
  ["morph", type({ item: "string" }).pipe((row) => ({ ...row, state: "open" })), "state"],
  ["union", z.union([z.object({ other: z.number() }), item.extend({ state })]), "state"],
  [
    "asynchronous",
    v.objectAsync({ item: v.string(), state: v.optionalAsync(v.string(), async () => "open") }),
    "state"
  ],
  ["another library", { "~standard": { ...item.extend({ state })["~standard"], vendor: "other" } }, "state"],
  ["parent", item.extend({ at: z.object({ state }).prefault({}) }), "at.state"],
  ["array", item.extend({ tags: z.array(z.string()).default(["open", "a"]) }), "tags[]"],
  ["elements", item.extend({ lines: z.array(z.object({ state })) }), "lines[].state"]
])("the index has the rows of an older version: %s", async (_, value, field) => {
  const row = { item: "OPEN", lines: [{ state: "paid" }, {}] }
  const older = olderTable()
  await older.putMany([1, 2].map((id) => [[id], row]))
  const newer = define(value, { index: [field, ["item", field]] })
  await db.indexed(newer)
  await older.putMany([2, 3, 4].map((id) => [[id], row]))
  await older.delete(4)
  const table = byIndexOnly().in(newer)
  for (const count of [2, 0]) {
    expect(await gaps(field)).toHaveLength(count)
    expect(await ids(table.by(field, "open"))).toEqual([1, 2, 3])
    expect(await ids(table.by(["item", field], ["OPEN", "open"]))).toEqual([1, 2, 3])
    expect(await ids(table.listBy(["item", field], { reverse: true }))).toEqual([3, 2, 1])
    expect(await db.checkIndexes(newer)).toMatchObject({ rows: 3, faults: 0 })
    await db.indexed(newer)
  }
})

test("a row is still found by its default after a change of its expiry", async () => {
  const newer = define(item.extend({ state }), { index: ["state"] })
  await db.indexed(newer)
  await olderTable().put([1], { item: "tea" })
  for (const ttl of ["1h", null] as const) {
    await db.in(newer).expire([1], ttl)
    expect(await gaps("state")).toHaveLength(1)
    expect(await ids(byIndexOnly().in(newer).by("state", "open"))).toEqual([1])
  }
})

test("pages keep their order, and each version finds its own default", async () => {
  const versions = ["b", "d"].map((name) => define(z.object({ state: z.string().default(name) }), { index: ["state"] }))
  await db.indexed(versions[0])
  await olderTable().putMany(Array.from({ length: 200 }, (_, id) => [[id], { state: "abcde"[id % 7] }]))
  for (const [i, version] of versions.entries()) {
    const table = byIndexOnly().in(version)
    const sorted = (await db.in(version).list().toArray()).sort(([, a], [, b]) => a.state.localeCompare(b.state))
    expect(await table.listBy("state").toArray()).toEqual(sorted)
    const paged = []
    let cursor: string | undefined
    do {
      const page = table.listBy("state", { cursor, limit: 31, reverse: i === 1 })
      paged.push(...(await page.toArray()))
      cursor = page.cursor
    } while (cursor !== undefined)
    expect(paged).toEqual(i === 1 ? sorted.reverse() : sorted)
  }
})

test("an index from before the default gains the rows, and an optional field has no gaps", async () => {
  const older = world.process().in(define(type({ "state?": "string" }), { index: ["state"] }))
  await older.put([1], {})
  expect(await gaps("state")).toEqual([])
  const newer = define(type({ state: "string = 'open'" }), { index: ["state"] })
  expect(await ids(db.in(newer).by("state", "open"))).toEqual([1])
  await db.indexed(newer)
  await older.put([2], {})
  expect(await ids(db.in(newer).by("state", "open"))).toEqual([1, 2])
  await world.clock.pause(100)
  expect(await gaps("state")).toEqual([])
})

test("the gaps of a renamed field are found", async () => {
  await db.indexed(define(z.object({ state }), { index: ["state"] }))
  await olderTable().put([1], {})
  const migrations = [
    { up: (row) => ({ step: row.state }), down: (row) => ({ state: row.step }), renames: { state: "step" } }
  ]
  const renamed = define(z.object({ step: state }), { index: ["step"], migrations })
  expect(await ids(byIndexOnly().in(renamed).by("step", "open"))).toEqual([1])
})

test.each(libraries)("a default in a unique index binds the older version: %s", async (_, schemaWith) => {
  const newer = define(
    schemaWith(() => "open"),
    { unique: [["item", "state"]] }
  )
  await db.indexed(newer)
  const older = olderTable()
  await older.put([1], { item: "tea" })
  for (const table of [older, db.in(newer)])
    await expect(table.put([2], { item: "tea" })).rejects.toMatchObject({ reason: "taken" })
})

test("an older version that indexes a unique field cannot leave it to the newer default", async () => {
  const unique = ["state"]
  const older = world.process().in(define(item.extend({ state: z.string().optional() }), { unique }))
  await db.indexed(define(item.extend({ state }), { unique }))
  await expect(older.put([1], { item: "tea" })).rejects.toMatchObject({ reason: "invalid-value", field: "state" })
  expect(await older.count()).toBe(0)
})

test("a check reports a row whose default is not in a unique index, also if the row is listed as a gap", async () => {
  const newer = define(item.extend({ state }), { unique: ["state"] })
  const packed = packKey([1])
  const key = join(rowsOf("orders"), packed)
  await olderTable().put([1], { item: "tea" })
  const withoutState = await world.store.snapshot().get(key)
  await db.indexed(newer)
  await world.store.transaction(async (txn) => {
    for (const [entry] of await txn.scan(tuplesWith(allIndexesOf("orders"))).toArray()) txn.delete(entry)
    txn.put(key, withoutState)
    txn.put(join(gapsOf("orders", "state"), packed), packed)
  })
  expect((await db.checkIndexes(newer, { repair: true })).examples).toMatchObject([{ type: "missing", key: [1] }])
  await expect(db.in(newer).put([2], { item: "pot" })).rejects.toMatchObject({ reason: "taken" })
})

test.each([true, false])(
  "a row without a computed unique field is refused until the upgrade; old rows: %p",
  async (hasRows) => {
    const older = define(unchecked())
    if (hasRows) await db.in(older).put([1], { item: "Tea" })
    await db.indexed(define(computed, { unique: ["state"] }))
    await expect(db.in(older).put([2], { item: "TEA" })).rejects.toMatchObject({
      reason: "invalid-value",
      field: "state"
    })
    await db.upgrade(older)
    await db.in(older).put([2], { item: "TEA" })
  }
)

test("a search and a check store nothing", async () => {
  await olderTable().put([1], { item: "tea" })
  const before = await everything()
  const preview = define(item.extend({ state }), { index: ["state"] })
  expect(await ids(db.in(preview).by("state", "open"))).toEqual([1])
  await db.checkIndexes(preview)
  await world.clock.pause(5_000)
  expect(await everything()).toEqual(before)
})

test("the search of an older program does not miss a row of a newer form within its lease", async () => {
  const older = world.process().in(define(unchecked(), { index: ["mail"] }))
  await older.put([1], { mail: "a" })
  expect(await ids(older.by("mail", "a"))).toEqual([1])
  await db.in(define(unchecked(), { migrations: [({ mail }) => ({ email: mail })] })).put([1], { email: "a" })
  await expect(ids(older.by("mail", "a"))).rejects.toMatchObject({ reason: "other-shape" })
})

test("only a repair stores a generated value, and the row keeps its TTL", async () => {
  let count = 0
  const orders = define(item.extend({ number: z.number().default(() => ++count) }))
  const older = olderTable()
  await older.put([1], { item: "tea" }, { ttl: "1h" })
  expect(await db.checkIndexes(orders)).toMatchObject({ faults: 1, repaired: 0 })
  expect(await older.get(1)).toEqual({ item: "tea" })
  await db.checkIndexes(orders, { repair: true })
  expect(await older.get(1)).toEqual({ item: "tea", number: expect.any(Number) })
  world.block(3_601_000)
  expect(await older.get(1)).toBeUndefined()
})
