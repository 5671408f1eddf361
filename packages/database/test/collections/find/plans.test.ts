/** What `find` reads, and what `explain` says of it. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type DatabaseEvent, type LiveTable, unchecked } from "../../../../reefkv/src/index.ts"
import { conditionsOf } from "../../../src/collections/find/conditions.ts"
import { planPage } from "../../../src/collections/find/plan.ts"
import { sourcesOf } from "../../../src/collections/find/Source.ts"
import { termsOf } from "../../../src/collections/ordering/terms.ts"

const bookings = collection("bookings", {
  key: [Number],
  keyFields: ["id"],
  value: unchecked(),
  unique: ["code"],
  index: ["status", "at", "customer", ["studio", "at"], "era", "paidAt"]
})
const newest = [{ on: "at", reverse: true }]

let world: VirtualStore
let event: DatabaseEvent
let table: LiveTable<[number], unknown, unknown, string>
beforeAll(async () => {
  world = await virtualStore()
  table = world.process({ slowMs: 0, onEvent: (sent) => (event = sent) }).in(bookings)
  const rowOf = (id) => ({
    id,
    code: `c${id}`,
    status: id % 3,
    at: id,
    customer: id % 200,
    studio: id % 4,
    era: id < 300 ? "old" : "new",
    paidAt: id < 3 ? id : null,
    note: id % 7
  })
  await table.putMany(Array.from({ length: 2_000 }, (_, id) => [id, rowOf(id)]))
})
afterAll(() => world.close())

test.each([
  [{ id: 7 }, {}, 'walk the key "id"', [7], 1],
  [{}, { from: { id: 1_500 } }, 'walk the key "id"', [1_500, 1_501, 1_502], 4],
  [{}, { anyOf: { id: [9, 5_000, 4] } }, 'sort the key "id" at 3 values', [4, 9], 4],
  [{ code: "c5", status: 2 }, { sort: newest }, 'sort the index "code", testing "status"', [5], 2],
  [{ status: 1 }, { offset: 500 }, 'walk the index "status"', [1_501, 1_504, 1_507], 4],
  [{ studio: 1 }, { sort: newest }, 'walk the index ["studio", "at"] in reverse', [1_997, 1_993, 1_989], 5],
  [{}, { sort: ["at"] }, 'walk the index "at"', [0, 1, 2], 4],
  [{}, { sort: ["paidAt"] }, "sort all rows", [3, 4, 5], 2_004],
  [{}, { sort: [{ on: "paidAt", reverse: true }], offset: 2 }, 'walk the index "paidAt" in reverse', [0, 3, 4], 20],
  [{}, { sort: [{ on: "status", reverse: true }] }, 'walk the index "status" in reverse', [2, 5, 8], 100],
  [{ customer: 5 }, { sort: newest }, 'sort the index "customer"', [1_805, 1_605, 1_405], 14],
  [{ customer: 5, status: 2 }, {}, 'walk the index "customer", testing "status"', [5, 605, 1_205], 10],
  [{ status: 0 }, { sort: newest }, 'walk the index "at" in reverse, testing "status"', [1_998, 1_995, 1_992], 300],
  [{}, { sort: newest, offset: 1_500 }, 'walk the index "at" in reverse', [499, 498, 497], 6],
  [{}, { sort: newest, offset: 2_000 }, 'walk the index "at" in reverse', [], 0],
  [{}, { sort: [{ on: "status", reverse: true }], offset: 667 }, 'walk the index "status" in reverse', [4, 7, 10], 120],
  [
    {},
    { anyOf: { status: [2, 1] }, sort: ["status"], offset: 666 },
    'walk the index "status" at 2 values',
    [1_999, 2, 5],
    6
  ],
  // The offset reaches beyond a group of ties that needs a sort of its own.
  [
    {},
    { from: { era: "" }, sort: [{ on: "era", reverse: true }, "at"], offset: 301, where: () => true },
    'walk the index "era" in reverse, testing where',
    [301, 302, 303],
    2_700
  ],
  // All matches are at the far end of the walk, so it gives up.
  [{ era: "old" }, { sort: newest }, 'walk the index "at" in reverse, testing "era"', [299, 298, 297], 1_000],
  [{ status: 0 }, { anyOf: { status: [1] } }, "read nothing, because no value meets the conditions", [], 0]
])("%j with %j: %s", async (equals, options, plan, ids, rowsReadMax) => {
  const list = table.find(equals, { ...options, limit: 3 })
  expect((await list.explain()).page).toBe(plan)
  expect(event).toMatchObject({ call: "find.explain", rowsRead: 0 })
  expect((await list.values()).map(({ id }) => id)).toEqual(ids)
  expect(event.rowsRead).toBeLessThanOrEqual(rowsReadMax)
})

test.each([
  [{}, undefined, 6],
  [{ status: 1 }, undefined, 6],
  [{ studio: 1 }, ["at"], 6],
  [{}, newest, 6],
  [{}, ["code"], 6],
  [{}, [{ on: "status", reverse: true }], 120]
])("a cursor seeks in %j, sorted by %j", async (equals, sort, rowsReadMax) => {
  const { cursor } = await table.find(equals, { sort, offset: 400, limit: 1 }).page()
  const expected = await table.find(equals, { sort, offset: 401, limit: 3 }).page()
  expect(await table.find(equals, { sort, cursor, limit: 3 }).page()).toEqual(expected)
  expect(event.rowsRead).toBeLessThanOrEqual(rowsReadMax)
})

test("the keys of an indexed value need no rows", async () => {
  const list = table.find({ status: 1 }, { limit: 2 })
  expect(await list.keys()).toEqual([[1], [4]])
  expect(event.rowsRead).toBe(0)
  expect(list.cursor).toBe((await table.list({ limit: 5 }).page()).cursor)
})

test("a transaction and a live query plan without counts", async () => {
  const db = world.process()
  const planIn = async (view) =>
    (await view.in(bookings).find({ status: 0 }, { sort: newest, limit: 3 }).explain()).page
  expect(await db.transaction(planIn)).toBe('sort the index "status"')
  for await (const plan of db.live(planIn)) return expect(plan).toBe('sort the index "status"')
})

test("a total is a count if an index covers the conditions, and else takes one pass with the page", async () => {
  const covered = table.find({ status: 0 }, { sort: newest, limit: 3 })
  expect((await covered.explain({ total: true })).total).toBe('count the index "status"')
  expect((await covered.page({ total: true })).total).toBe(667)
  expect(event.rowsRead).toBeLessThan(40)
  const scanned = table.find({ note: 0 }, { sort: newest, limit: 3 })
  expect(await scanned.explain({ total: true })).toMatchObject({
    page: 'sort all rows, testing "note"',
    total: "count in the same pass as the page"
  })
  expect((await scanned.page({ total: true })).total).toBe(286)
  expect(event.rowsRead).toBe(2_004)
})

test.each([
  [{ status: 1 }, [], true],
  [{ studio: 1 }, ["at"], true],
  [{}, newest, true],
  [{ status: 1, customer: 2 }, newest, false]
])("the plan of %j, sorted by %j, counts nothing", (equals, sort, mayCount) => {
  const sources = sourcesOf(bookings, conditionsOf(bookings, equals, {}), termsOf("bookings", sort))
  expect(planPage({ sources, mayCount, hasTotal: false, hasWhere: false }, 20).next().done).toBe(true)
})

test.each([
  [{ note: 1 }, {}, "note"],
  [{ note: null }, {}, { on: "note", nulls: true }],
  [{ status: 1 }, { sort: newest }, ["status", "at"]],
  [{ status: 1, studio: 2 }, { from: { at: 5 }, sort: ["at", "id"] }, ["status", "studio", "at"]],
  [{ status: 1 }, { from: { note: 5 }, sort: newest }, ["status", "note"]],
  [{}, { sort: ["at"] }, { on: "at", nulls: true }],
  [{}, { sort: [{ on: "status", reverse: true }, ...newest] }, ["status", "at"]],
  [{}, { anyOf: { status: [1, 2] }, sort: [{ on: "note", reverse: true }] }, ["status", "note"]],
  [{}, { anyOf: { status: [1, 2] }, sort: newest }, ["status", "at"]],
  [{ status: 1 }, { sort: [{ on: "note", reverse: true }, "at"] }, ["status", "note", "at"]],
  [{}, { sort: newest }, undefined],
  [{}, { sort: ["id"] }, undefined],
  [{ studio: 1 }, { sort: newest }, undefined],
  [{ code: "c1", note: 1 }, { sort: newest }, undefined]
])("%j with %j lacks the index %j, as its slow-call event says too", async (equals, options, missingIndex) => {
  const list = table.find(equals, { ...options, limit: 3 })
  const explained = await list.explain()
  expect(explained.missingIndex).toEqual(missingIndex)
  await list.page()
  expect(event.advice).toBe(explained.advice)
  expect("advice" in event).toBe(missingIndex !== undefined)
})

test("the advice never asks for a second index on the same fields", async () => {
  const { advice } = await table.find({}, { sort: ["code"] }).explain()
  expect(advice).toBe('adding nulls: true to the index "code" of "bookings" would cover this query')
  const users = collection("users", { key: [Number], value: unchecked(), unique: [{ on: "email", ignoreCase: true }] })
  const list = world
    .process()
    .in(users)
    .find({}, { startsWith: { email: "a" } })
  expect((await list.explain()).advice).toBeUndefined()
})
