/** `allOf`, and counts by an index on an array. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database } from "../../../../reefkv/src/index.ts"

const posts = collection("posts", {
  key: [Number],
  value: z.object({
    at: z.int(),
    kind: z.int(),
    tags: z.array(z.string()).default([]),
    place: z.object({ city: z.int() })
  }),
  index: [["tags[]", "at"], ["kind", "tags[]"], "place.city"]
})
const postOf = (id) => {
  const tags = ["common", "common", ...(id % 2 ? ["odd"] : []), ...(id % 100 === 99 ? ["few"] : [])]
  return [id, { at: id, kind: id % 3, tags, place: { city: id % 4 } }]
}

let world: VirtualStore
let db: Database
let rowsRead: number
beforeAll(async () => {
  world = await virtualStore()
  db = world.process({ slowMs: 0, onEvent: (event) => (rowsRead = event.rowsRead) })
  await db.in(posts).putMany(Array.from({ length: 1_200 }, (_, id) => postOf(id)))
})
afterAll(() => world.close())

const find = (equals, options) => db.in(posts).find(equals, options)

test.each([
  [{ "tags[]": "odd" }, {}, 600],
  [{ "tags[]": "odd" }, { from: { at: 1_000 } }, 100],
  [{}, { allOf: { "tags[]": ["few"] } }, 12],
  [{}, { anyOf: { "tags[]": ["odd", "few", "none"] } }, 600],
  [{ kind: 0 }, { anyOf: { "tags[]": ["odd", "common"] } }, 400],
  [{ "tags[]": "odd" }, { anyOf: { kind: [0, 1] } }, 400],
  [{ "place.city": 1 }, {}, 300]
])("the count of %j with %j reads no rows", async (equals, options, count) => {
  expect([await find(equals, options).count(), rowsRead]).toEqual([count, 0])
  expect(await find(equals, { ...options, limit: 7 }).count()).toBe(7)
  expect((await find(equals, options).explain()).total).toStartWith("count the index")
})

test("a range of elements counts each row once", async () => {
  expect(await find({}, { from: { "tags[]": "a" } }).count()).toBe(1_200)
  expect(
    await db
      .in(posts)
      .listBy(["kind", "tags[]"], { prefix: [0] })
      .count()
  ).toBe(400)
  expect([await db.in(posts).by(["kind", "tags[]"], [0, "odd"]).count(), rowsRead]).toEqual([200, 0])
})

test("a count leaves out expired rows, and has a transaction's writes", async () => {
  const counts = (table) =>
    Promise.all([["odd"], ["odd", "few"]].map((tags) => table.find({}, { anyOf: { "tags[]": tags } }).count()))
  await db.in(posts).put(...postOf(1_299), { ttl: "1s" })
  expect(await counts(db.in(posts))).toEqual([601, 601])
  await world.clock.pause(1_001)
  expect(await counts(db.in(posts))).toEqual([600, 600])
  await db.transaction(async (tx) => {
    await tx.in(posts).put(...postOf(1_399))
    expect(await counts(tx.in(posts))).toEqual([601, 601])
    await tx.in(posts).deleteMany([1_299, 1_399])
  })
})

test.each([
  [{}, ["common", "odd", "few"]],
  [{}, new Set(["few", "common"])],
  [{ "tags[]": "common" }, ["few"]],
  [{ "tags[]": "few" }, ["common"]]
])("%j with all of %j reads the shortest range", async (equals, tags) => {
  const options = { allOf: { "tags[]": tags }, sort: ["at"], limit: 3 }
  for (const total of [false, true]) {
    expect((await find(equals, options).page({ total })).rows.map(([[id]]) => id)).toEqual([99, 199, 299])
    expect(rowsRead).toBeLessThanOrEqual(16)
  }
  // A transaction begins without counts, and changes to the shortest range.
  expect(await db.transaction((tx) => tx.in(posts).find(equals, options).count())).toBe(3)
  expect(rowsRead).toBeLessThan(300)
})

test("allOf takes the words of a long query", async () => {
  const tags = Array.from({ length: 200 }, (_, i) => `w${i}`)
  await db.in(posts).putMany([tags, tags.slice(0, -1)].map((tags, i) => [2_000 + i, { ...postOf(0)[1], tags }]))
  expect(await find({}, { allOf: { "tags[]": tags } }).delete()).toBe(1)
  expect(await find({}, { allOf: { "tags[]": ["W1", "w2"] }, ignoreCase: ["tags[]"] }).delete()).toBe(1)
})

test("allOf that ignores case counts two spellings of an element as one", async () => {
  await db.in(posts).put(2_000, { ...postOf(0)[1], tags: ["longest", "tea", "TEA"] })
  const list = (tags) => find({}, { allOf: { "tags[]": tags }, ignoreCase: ["tags[]"] })
  expect(await list(["longest", "tea", "jam"]).count()).toBe(0)
  expect(await list(["longest", "Tea"]).delete()).toBe(1)
})

test("an empty allOf matches every row, so a write refuses it", async () => {
  for (const [tags, problem] of [
    [[], "is empty"],
    [new Set(), "is empty"],
    [undefined, "undefined"]
  ]) {
    const list = find({}, { allOf: { "tags[]": tags } })
    expect(await list.count()).toBe(1_200)
    await expect(list.delete()).rejects.toThrow(problem)
  }
})

test.each([
  [{ "tags[]": "odd" }, { anyOf: { "tags[]": ["few"] } }, "Use allOf"],
  [{ "tags[]": "odd" }, { optional: { "tags[]": "few" } }, "Use allOf"],
  [{ "tags[]": "odd" }, { startsWith: { "tags[]": "f" } }, "Use allOf"],
  [{}, { allOf: { tags: ["odd"] } }, '"tags[]"'],
  [{}, { allOf: { "tags[]": "odd" } }, "expected an array or a Set"],
  [{}, { allOf: { "tags[]": [1] } }, "the schema has the type string"]
])("%j with %j is refused", (equals, options, problem) => {
  expect(() => find(equals, options)).toThrow(problem)
})

test("an empty anyOf beside another condition on the array matches no row", async () => {
  expect(await find({ "tags[]": "odd" }, { anyOf: { "tags[]": [] } }).count()).toBe(0)
})

test("bounds that exclude all values of anyOf match no row", async () => {
  expect(await find({}, { anyOf: { "tags[]": ["odd"] }, startsWith: { "tags[]": "f" } }).count()).toBe(0)
})
