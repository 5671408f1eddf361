/** Paths in sorts, sums and groups. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"

const on = "price.cents"
const rows = [{ price: { cents: 9 } }, { price: { cents: 1 } }, { price: {} }, { [on]: 5, price: { cents: 99 } }, {}]

let world: VirtualStore
beforeAll(async () => {
  world = await virtualStore()
})
afterAll(() => world.close())

const tableOf = (name, options) =>
  world.process().in(collection(name, { key: [Number], value: unchecked(), ...options }))
const filled = async (name, options = {}) => {
  const table = tableOf(name, options)
  await table.putMany([...rows.entries()])
  return table
}

test.each([
  ["plain", [], "sort all rows"],
  ["indexed", [{ on, nulls: true }], 'walk the index "price.cents"']
])("a sort of %s rows follows a path, unless the row has a field of that name", async (name, index, plan) => {
  const table = await filled(name, { index })
  expect((await table.list({ sort: [on] }).keys()).flat()).toEqual([2, 4, 1, 3, 0])
  const { cursor } = await table.find({}, { sort: [on], limit: 3 }).page()
  const rest = table.find({}, { sort: [on], cursor })
  expect([(await rest.keys()).flat(), (await rest.explain()).page]).toEqual([[3, 0], plan])
})

test("totals follow a path, and see nested defaults", async () => {
  const list = (await filled("totals")).list()
  expect(await list.sum(on)).toBe(15)
  expect(await list.groupBy(() => ({}), { sum: [on], min: { low: on }, max: { high: on }, sort: [on] })).toEqual([
    { count: 5, [on]: 15, low: 1, high: 9 }
  ])
  const value = z.looseObject({ price: z.object({ cents: z.int().default(100) }).optional() })
  expect(await tableOf("totals", { value }).list().sum(on)).toBe(115)
})

const declared = z.object({ [on]: z.int().optional(), price: z.any() })

test.each([
  ["object", declared],
  ["union", z.union([declared, z.string()])],
  ["transform", declared.transform((row) => row)]
])("a field that the schema (%s) declares is no path, also in rows that lack it", async (name, value) => {
  const table = tableOf(name, { value, index: [{ on, nulls: true }] })
  await table.putMany([...[{ [on]: 5, price: {} }, { price: { cents: 9 } }, { price: { cents: 5 } }].entries()])
  const sorted = async (equals) => (await table.find(equals, { sort: [on] }).keys()).flat()
  expect(await sorted({})).toEqual([1, 2, 0])
  expect(await sorted({ [on]: 5 })).toEqual([2, 0])
  expect(await table.list().groupBy(() => ({}), { max: [on] })).toEqual([{ count: 3, [on]: 5 }])

  const arrays = tableOf(`${name}Arrays`, { value })
  await arrays.put(0, { price: [{ cents: 1 }] })
  expect(await arrays.list().sum(on)).toBe(0)
  expect(await table.join(await arrays.list().values(), { on, as: "row" })).toEqual([{ price: [{ cents: 1 }] }])
})

test("a path finds the value that a transform has nested", async () => {
  const value = z.union([
    z.object({ [on]: z.int() }).transform((form) => ({ price: { cents: form[on] } })),
    z.object({ price: z.object({ cents: z.int() }) })
  ])
  const table = tableOf("forms", { value })
  await table.put(0, { [on]: 5 })
  expect(await table.list().sum(on)).toBe(5)
})

test("a path through an array is refused with the row's key", async () => {
  const table = tableOf("arrays", {})
  await table.put(7, { price: [{ cents: 1 }] })
  expect(
    await table
      .list()
      .sum(on)
      .catch((error) => error)
  ).toMatchObject({
    reason: "invalid-value",
    key: [7],
    message: expect.stringContaining('sum of "price.cents": the path meets an array')
  })
})
