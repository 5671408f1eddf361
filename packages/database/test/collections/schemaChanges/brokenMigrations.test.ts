/** No repair, backfill or upgrade replaces a row by a broken result of its migration, so the migration can be corrected. */
import { describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Effect, Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import * as mini from "zod/mini"
import { z as z3 } from "zod/v3"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"
import { rowsOf, tuplesWith } from "../../../src/format/layout.ts"

const product = z.object({ name: z.string(), cents: z.int() })
const products = (options) => collection("products", { key: [String], value: product, ...options })
const older = products({ value: unchecked() })

const toCents = ({ price, ...rest }) => ({ ...rest, cents: Math.round(Number(price) * 100) })
const corrected = (row) => toCents({ ...row, price: row.price.replace(",", ".") })
const down = ({ cents, ...rest }) => ({ ...rest, price: (cents / 100).toFixed(2) })

const shop = async () => {
  const world = await virtualStore()
  const prices = { cup: "9.00", tea: "4,50", urn: "20.00" }
  const rows = Object.entries(prices).map(([name, price]) => [[name], { name, price }])
  await world.process().in(older).putMany(rows)
  const events = []
  const storedRows = () =>
    world.store
      .snapshot()
      .scan(tuplesWith(rowsOf("products")))
      .toArray()
  return { ...world, db: world.process({ onEvent: (event) => events.push(event) }), events, storedRows }
}

const fault = { type: "invalid", key: ["tea"], field: "cents", isRepaired: false }
const refusal = { name: "CollectionError", reason: "invalid-value", key: ["tea"], field: "cents" }

describe("a repair", () => {
  test.each([
    ["zod", product],
    ["zod mini", mini.object({ name: mini.string(), cents: mini.int() })],
    ["zod 3", z3.object({ name: z3.string(), cents: z3.number() })],
    ["valibot", v.object({ name: v.string(), cents: v.number() })],
    ["arktype", type({ name: "string", cents: "number" })],
    ["Effect", S.toStandardSchemaV1(S.Struct({ name: S.String, cents: S.Int }))]
  ])("leaves a broken row, stores the others, and completes after a correction: %s", async (_, value) => {
    await using world = await shop()
    const { db, storedRows } = world
    const [bad, good] = [toCents, corrected].map((up) => products({ value, migrations: [up] }))
    const before = await storedRows()
    expect(await db.checkIndexes(bad)).toMatchObject({ faults: 1, examples: [fault] })
    expect(await storedRows()).toEqual(before)

    expect(await db.checkIndexes(bad, { repair: true })).toMatchObject({ faults: 1, repaired: 0, examples: [fault] })
    const isUnchanged = async () => (await storedRows()).map((pair, i) => Bun.deepEquals(pair, before[i]))
    expect(await isUnchanged()).toEqual([false, true, false])

    expect(await db.checkIndexes(good, { repair: true })).toMatchObject({ faults: 0 })
    expect(await isUnchanged()).toEqual([false, false, false])
    expect(await db.in(good).get("tea")).toEqual({ name: "tea", cents: 450 })
  })

  test("notices a migration that changes its argument", async () => {
    await using world = await shop()
    const bad = products({ migrations: [(row) => Object.assign(row, toCents(row))] })
    expect((await world.db.checkIndexes(bad, { repair: true })).examples).toEqual([fault])
  })

  test("judges the result of the last migration", async () => {
    await using world = await shop()
    const mended = (row) => ({ ...row, cents: row.cents || 0 })
    expect((await world.db.checkIndexes(products({ migrations: [toCents, mended] }), { repair: true })).faults).toBe(0)
  })

  test("checks the very result that it stores", async () => {
    await using world = await shop()
    let runs = 0
    const unsteady = (row) => (row.name === "tea" && ++runs > 2 ? toCents(row) : corrected(row))
    expect((await world.db.checkIndexes(products({ migrations: [unsteady] }), { repair: true })).examples).toEqual([
      fault
    ])
  })

  test("does not excuse a broken result because another run changes nothing", async () => {
    await using world = await shop()
    let runs = 0
    const unsteady = (row) => (row.name !== "tea" || ++runs % 3 === 1 ? toCents(row) : row)
    await world.db.checkIndexes(products({ migrations: [unsteady] }), { repair: true })
    const stored = products({ value: unchecked(), migrations: [(row) => row] })
    expect(await world.db.in(stored).get("tea")).toEqual({ name: "tea", price: "4,50" })
  })

  test("stores an invalid row that the migration has not changed", async () => {
    await using world = await shop()
    const value = product.extend({ stock: z.int().default(0) })
    const same = products({ value, migrations: [(row) => ({ ...row, note: undefined })] })
    expect((await world.db.checkIndexes(same, { repair: true })).faults).toBe(0)
    const stored = products({ value: unchecked(), migrations: [() => "not stored"] })
    expect(await world.db.in(stored).get("tea")).toEqual({ name: "tea", price: "4,50", stock: 0 })
  })

  test.each([
    ["no schema", unchecked()],
    ["a schema that allows NaN", S.toStandardSchemaV1(S.Struct({ cents: S.Number }))],
    ["an optional field", product.partial()]
  ])("stores NaN with %s", async (_, value) => {
    await using world = await shop()
    const [bad, good] = [toCents, corrected].map((up) => products({ value, migrations: [up] }))
    expect((await world.db.checkIndexes(bad, { repair: true })).faults).toBe(0)
    expect((await world.db.in(good).get("tea")).cents).toBeNaN()
  })

  test.each([
    ["a default", product.extend({ stock: z.int().default(0) })],
    [
      "a default of Effect",
      S.toStandardSchemaV1(S.Struct({ stock: S.Int.pipe(S.withDecodingDefault(Effect.succeed(0))) }))
    ],
    ["a transform", product.transform((row) => ({ ...row, stock: 0 }))],
    [
      "a transform with a stated output",
      v.pipe(
        v.object({ cents: v.number() }),
        v.transform((row) => ({ ...row, stock: 0 })),
        v.object({ cents: v.number(), stock: v.number() })
      )
    ],
    ["an asynchronous default", v.objectAsync({ stock: v.optionalAsync(v.number(), async () => 0) })]
  ])("does not miss a field that comes from %s", async (_, value) => {
    await using world = await shop()
    expect((await world.db.checkIndexes(products({ value, migrations: [corrected] }), { repair: true })).faults).toBe(0)
  })

  test("does not require a field that only the output of a transform has", async () => {
    await using world = await shop()
    const value = product.transform((row) => ({ ...row, stock: 0 })).pipe(product.extend({ stock: z.int() }))
    const lacking = products({ value, migrations: [corrected] })
    expect(await world.db.in(lacking).get("cup")).toEqual({ name: "cup", cents: 900 })
    expect((await world.db.checkIndexes(lacking)).examples).toEqual([])
  })

  test("counts all broken rows, and lists 100 of them", async () => {
    await using world = await shop()
    await world.db.in(older).putMany(Array.from({ length: 150 }, (_, i) => [[`${i}`], { name: "", price: "?" }]))
    const { examples, faults } = await world.db.checkIndexes(products({ migrations: [toCents] }), { repair: true })
    expect([faults, examples.length]).toEqual([151, 100])
  })

  test("reports a broken value that is no object", async () => {
    await using world = await shop()
    const bad = products({ value: z.number(), migrations: [({ price }) => Number(price)] })
    expect((await world.db.checkIndexes(bad, { repair: true })).examples).toEqual([{ ...fault, field: undefined }])
  })
})

describe("a backfill", () => {
  const withoutNaN = (row) => ({ name: row.name, ...(toCents(row).cents && toCents(row)) })
  test.each([
    ["NaN in an index", { index: ["cents"] }, toCents],
    ["NaN in a unique index", { unique: ["cents"] }, toCents],
    ["a missing field in an index", { index: ["cents"] }, withoutNaN],
    ["a text in an index", { index: ["cents"] }, (row) => ({ ...toCents(row), cents: toCents(row).cents || row.price })]
  ])("refuses %s, and completes after a correction", async (_, indexes, up) => {
    await using world = await shop()
    await expect(world.db.indexed(products({ ...indexes, migrations: [up] }))).rejects.toMatchObject(refusal)
    const good = products({ ...indexes, migrations: [corrected] })
    await world.db.indexed(good)
    expect(await world.db.in(good).by("cents", 450).count()).toBe(1)
    expect(await world.db.checkIndexes(good)).toMatchObject({ entries: 3, faults: 0 })
  })

  test("refuses to store a row whose broken field has no index", async () => {
    await using world = await shop()
    const value = product.extend({ code: z.string() })
    const [bad, good] = [toCents, corrected].map((up) =>
      products({ value, index: ["code"], migrations: [(row) => ({ ...up(row), code: row.name })] })
    )
    await expect(world.db.indexed(bad)).rejects.toMatchObject(refusal)
    await world.db.indexed(good)
    expect(await world.db.in(good).get("tea")).toMatchObject({ cents: 450 })
  })

  test("refuses a broken element under an index on a path", async () => {
    await using world = await shop()
    const value = z.object({ lines: z.array(product) })
    const bad = products({ value, index: ["lines[].cents"], migrations: [(row) => ({ lines: [toCents(row)] })] })
    await expect(world.db.indexed(bad)).rejects.toMatchObject({ ...refusal, field: "lines.0.cents" })
  })

  test.each([
    ["price.cents", z.object({ price: z.object({ cents: z.int() }) }), (cents) => ({ price: { cents } }), "price"],
    ["price.ct", z.object({ "price.ct": z.int() }), (cents) => ({ "price.ct": cents }), "price.ct"]
  ])("refuses a row that has no entry in the index on %s", async (index, value, rowOf, field) => {
    await using world = await shop()
    const up = (row) => (row.name === "tea" ? {} : rowOf(toCents(row).cents))
    const indexing = world.db.indexed(products({ value, index: [index], migrations: [up] }))
    await expect(indexing).rejects.toMatchObject({ ...refusal, field })
  })

  test("refuses to store a generated default in a broken row", async () => {
    await using world = await shop()
    let next = 0
    const value = product.extend({ id: z.int().default(() => next++) })
    await expect(world.db.indexed(products({ value, migrations: [toCents] }))).rejects.toMatchObject(refusal)
    expect(await world.db.in(products({ migrations: [corrected] })).get("tea")).toMatchObject({ cents: 450 })
  })

  test("completes if it needs neither the broken field nor a write of the row", async () => {
    await using world = await shop()
    const before = await world.storedRows()
    const bad = products({ index: ["name"], migrations: [toCents] })
    await world.db.indexed(bad)
    expect(await world.db.checkIndexes(bad)).toMatchObject({ entries: 3, examples: [fault] })
    expect(await world.storedRows()).toEqual(before)
  })

  test("in the background reports the row, while reads and writes keep working", async () => {
    await using world = await shop()
    const table = world.db.in(products({ index: ["cents"], migrations: [toCents] }))
    await table.put("pot", { name: "pot", cents: 1 })
    await world.clock.pause(60_000, new AbortController().signal)
    const refused = world.events.filter(({ type }) => type === "index-refused" || type === "indexes-filled")
    expect(refused.map(({ error }) => error?.message)).toEqual([
      'products["tea"]: after the migrations, cents must be number, got NaN. The stored row is unchanged. Correct the migration or the row'
    ])
    expect([await table.by("cents", 900).count(), (await table.get("tea")).cents]).toEqual([1, Number.NaN])
  })
})

describe("a reversible migration", () => {
  test("is refused by upgrade before anything changes, and is upgraded after a correction", async () => {
    await using world = await shop()
    const [bad, good] = [toCents, corrected].map((up) => products({ index: ["cents"], migrations: [{ up, down }] }))
    const before = await world.storedRows()
    expect((await world.db.checkIndexes(bad, { repair: true })).examples).toEqual([fault])
    await expect(world.db.upgrade(bad)).rejects.toMatchObject(refusal)
    expect(await world.storedRows()).toEqual(before)
    await world.process().in(older).put("pot", { name: "pot", price: "1.00" })

    await world.db.upgrade(good)
    expect(await world.db.in(good).by("cents", 450).count()).toBe(1)
  })

  test("is not blamed for an indexed field that it keeps", async () => {
    await using world = await shop()
    await world.db.in(older).put("pot", { name: "pot", price: "1.00", shelf: 5 })
    const value = product.extend({ shelf: z.string().default("top") })
    const newer = products({ value, index: ["shelf"], migrations: [{ up: corrected, down, keeps: ["shelf"] }] })
    await world.db.indexed(newer)
    expect(await world.db.in(newer).by("shelf", "top").count()).toBe(3)
    await expect(world.db.in(newer).listBy("shelf").count()).rejects.toThrow("shelf must be string, but this row has")
  })

  test("does not stop a backfill that keeps the old form", async () => {
    await using world = await shop()
    const value = product.extend({ shelf: z.string().default("top") })
    const bad = products({ value, index: ["shelf"], migrations: [{ up: toCents, down, keeps: ["shelf"] }] })
    await world.db.indexed(bad)
    expect(await world.process().in(older).get("tea")).toEqual({ name: "tea", price: "4,50", shelf: "top" })
  })
})

test("a migrated value that is too long for a new index is refused by the backfill, and reported by a check", async () => {
  await using world = await shop()
  const { db } = world
  const labelled = (label) =>
    products({
      value: unchecked(),
      index: ["label"],
      migrations: [(row) => (row.name === "tea" ? { ...row, ...label } : row)]
    })
  const tooLong = labelled({ label: "x".repeat(5_000) })
  await expect(db.indexed(tooLong)).rejects.toMatchObject({ name: "CollectionError", key: ["tea"] })
  // This leaves the index as 0.14 did: complete, but without the row.
  await db.indexed(labelled({}))
  expect((await db.checkIndexes(tooLong)).examples).toMatchObject([{ type: "invalid", key: ["tea"] }])
})
