/** Input fields that the schema strips are neither traversed nor retained, and the stored result does not depend on that. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { batchInputBytesMax } from "../../../src/collections/bulk/LoadBatch.ts"
import { putValue } from "../../../src/collections/writes/putValue.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const define = (value) => collection("rows", { key: [Number], value })
const raw = () => db.in(define(unchecked()))
const titled = z.object({ title: z.string() })

describe.each([
  ["zod", titled],
  ["zod with a transform", z.object({ title: z.string().trim() })],
  ["valibot", v.object({ title: v.string() })],
  ["Effect", S.toStandardSchemaV1(S.Struct({ title: S.String }))]
])("%s", (_, schema) => {
  test("no write looks into a stripped field", async () => {
    let looks = 0
    const ownKeys = (target) => {
      looks += 1
      return Reflect.ownKeys(target)
    }
    const input = { title: "a", page: new Proxy({ html: "<p>" }, { ownKeys }) }
    const rows = define(schema)
    const table = db.in(rows)
    await raw().put([0], { title: "old", plan: "paid" })
    for (const write of [
      () => table.insert([1], input),
      () => table.put([1], input),
      () => table.put([0], input),
      () => table.insertMany([[[2], input]]),
      () => table.putMany([[[2], input]]),
      () => table.load([[[3], input]]),
      () => table.load([[[3], input]], { overwrite: true }),
      () => table.load([[[3], input]], { overwrite: true, fresh: true }),
      () => table.upsert([4], () => input),
      () => db.transaction((tx) => tx.in(rows).put([5], input)),
      () => db.in(queue("jobs", { value: schema })).send(input)
    ]) {
      await write()
      expect([String(write), looks]).toEqual([String(write), 0])
    }
    expect(await raw().list().values()).toEqual([{ title: "a", plan: "paid" }, ...Array(5).fill({ title: "a" })])
  })

  test("a checked row does not retain a stripped value", () => {
    const writer = { definition: define(schema), encode: () => new Uint8Array(1) }
    const checked = (mode) => putValue(writer, { mode }, { title: "a", html: "<p>" }, { collection: "rows" })
    for (const mode of ["insert", "put"])
      expect(checked(mode)).toEqual({ output: { title: "a" }, encoded: new Uint8Array(1) })
  })

  test("a put changes no stored unknown field, and removes one that is undefined", async () => {
    await raw().put([1], { title: "a", plan: { tier: 1 }, seats: 2, note: "n" })
    await db.in(define(schema)).put([1], { title: "b", plan: { tier: 9 }, note: undefined, other: 1 })
    expect(await raw().get(1)).toEqual({ title: "b", plan: { tier: 1 }, seats: 2 })
  })
})

test("a schema that uses or refuses undeclared fields gets their values", async () => {
  const passing = { "~standard": { ...titled["~standard"], validate: (value) => ({ value }) }, _zod: titled._zod }
  await raw().put([1], { title: "a", plan: "paid" })
  await db.in(define(passing)).put([1], { title: "b", plan: "paid", name: { first: "Ada" } })
  expect(await raw().get(1)).toEqual({ title: "b", plan: "paid", name: { first: "Ada" } })

  const renaming = z.preprocess((row) => ({ title: row.name ?? row.title }), titled)
  await db.in(define(renaming)).put([2], { name: "Ada" })
  expect(await raw().get(2)).toEqual({ title: "Ada" })

  const strict = db.in(define(v.strictObject({ title: v.string() })))
  for (const call of ["put", "insert"]) {
    await expect(strict[call]([3], { title: "a", name: "Ada" })).rejects.toMatchObject({
      reason: "invalid-value",
      issues: [{ path: [{ key: "name", value: "Ada" }] }]
    })
  }
})

test.each([
  { name: "texts", html: "x".repeat(batchInputBytesMax / 2) },
  { name: "bytes", html: new Uint8Array(batchInputBytesMax / 2) }
])("nested stripped $name end a batch of load only if the rows may replace stored ones", async ({ html }) => {
  const table = db.in(define(z.object({ page: titled })))
  const rows = [1, 2, 3, 4].map((id) => [[id], { page: { title: "a", html } }])
  const commitsOf = async (overwrite) => {
    const counts = []
    await table.load(rows, { overwrite, onProgress: (count) => void counts.push(count) })
    return counts
  }
  expect(await commitsOf(false)).toEqual([4])
  expect(await commitsOf(true)).toEqual([2, 4])
})
