/** Indexes on dates and on several fields, with ranges, reverse, limits and cursors. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, type FindOptions, type List, unchecked } from "../../../../reefkv/src/index.ts"
import { observed } from "../../observed.ts"

interface Post {
  user: string
  at?: Date
  slug?: string
  tags?: Array<string>
}
const value = unchecked<Post>()
const key = [Number] as const
const indexes = { unique: ["slug", ["user", "at"]], index: ["at", ["at", "user"]] } as const
const posts = collection("posts", { key, value, ...indexes })
const day = (n: number) => new Date(n * 86_400_000)

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const ids = async (list: List<[number], Post>) => (await list.toArray()).map(([[id]]) => id)
const paged = async (limit: number, reverse: boolean, search: (options: FindOptions) => List<[number], Post>) => {
  const found: Array<number> = []
  let cursor: string | undefined
  do {
    const page = search({ limit, reverse, cursor })
    found.push(...(await ids(page)))
    cursor = page.cursor
  } while (cursor !== undefined)
  return found
}

const rows: Array<[[number], Post]> = [
  [[1], { user: "bob", at: day(2), slug: "d" }],
  [[2], { user: "ada", at: day(3), slug: "c" }],
  [[3], { user: "ada", at: day(-1), slug: "b" }],
  [[4], { user: "ada", at: day(2), slug: "a" }],
  [[5], { user: "ada" }],
  [[6], { user: "ada" }],
  [[7], { user: "ada\0", at: day(0) }]
]

describe.each(["ready", "being filled"])("an index that is %s", (state) => {
  beforeEach(async () => {
    // With this lease the filling does not begin during the test.
    if (state !== "ready") db = world.process({ leaseMs: 3_600_000 })
    const first = db.in(state === "ready" ? posts : collection("posts", { key, value }))
    await first.putMany(rows)
    await first.put([8], { user: "ada", at: day(1), slug: "bb" }, { ttl: "1ms" })
    world.block(2)
  })

  test("finds values and ranges", async () => {
    const table = db.in(posts)
    expect(await ids(table.by("at", day(2)))).toEqual([1, 4])
    expect(await ids(table.listBy("at", { from: day(0), to: day(3) }))).toEqual([7, 1, 4])
    expect(await ids(table.listBy("at", { from: day(3), to: day(0) }))).toEqual([])
    expect(await ids(table.listBy("at", { reverse: true, limit: 2 }))).toEqual([2, 4])
    expect(await ids(table.listBy("slug", { from: "b", to: "d" }))).toEqual([3, 2])
    expect(await ids(table.by(["user", "at"], ["ada"]))).toEqual([5, 6, 3, 4, 2])
    expect(await ids(table.by(["user", "at"], ["ada", day(2)]))).toEqual([4])
    expect(await ids(table.listBy(["user", "at"], { prefix: ["ada"], from: ["ada", day(0)] }))).toEqual([4, 2])
    expect(await ids(table.by(["at", "user"], [day(2)]))).toEqual([4, 1])
    expect([await table.listBy("at").count(), await table.listBy("at", { limit: 2 }).count()]).toEqual([5, 2])
  })

  test("pages have each row once, in both directions", async () => {
    const table = db.in(posts)
    const searches: Array<[Array<number>, (options: FindOptions) => List<[number], Post>]> = [
      [[3, 7, 1, 4, 2], (options) => table.listBy("at", options)],
      [[4, 3, 2, 1], (options) => table.listBy("slug", options)],
      [[5, 6, 3, 4, 2, 7, 1], (options) => table.by(["user", "at"], [], options)]
    ]
    for (const [expected, search] of searches) {
      for (const limit of [1, 3]) {
        expect(await paged(limit, false, search)).toEqual(expected)
        expect(await paged(limit, true, search)).toEqual(expected.toReversed())
      }
    }
  })
})

test("indexes that are added get the rows from before, and a cursor outlasts their filling", async () => {
  await db.in(collection("posts", { key, value })).putMany(rows)
  const first = db.in(posts).by(["user", "at"], ["ada"], { limit: 3, reverse: true })
  expect(await ids(first)).toEqual([2, 4, 3])
  await db.indexed(posts)
  expect(await ids(db.in(posts).by(["user", "at"], ["ada"], { reverse: true, cursor: first.cursor }))).toEqual([6, 5])
})

test("after random writes an index has the rows in the order of its fields", async () => {
  const post = fc.record({ user: fc.constantFrom("", "a", "ab"), at: fc.integer({ min: -2, max: 2 }).map(day) })
  const writes = await fc.sample(fc.tuple(fc.nat(20), fc.option(post)), { numRuns: 80 })
  const table = db.in(collection("posts", { key, value, index: [["user", "at"]] }))
  for (const [id, next] of writes) await (next === null ? table.delete(id) : table.put([id], next))
  const sorted = (await table.list().toArray()).toSorted(
    ([, a], [, b]) => a.user.localeCompare(b.user) || Number(a.at) - Number(b.at)
  )
  expect(sorted.length).toBeGreaterThan(10)
  expect(await table.by(["user", "at"], []).toArray()).toEqual(sorted)
})

test("the newest rows are found without reading the others", async () => {
  const scans: Array<number | undefined> = []
  const snapshot = (options) => observed(world.store.snapshot(options), ({ page }) => page && scans.push(page.limit))
  await db.in(posts).putMany(Array.from({ length: 100 }, (_, id) => [[id], { user: "ada", at: day(id) }]))
  const newest = world.process({}, { snapshot }).in(posts).listBy("at", { reverse: true, limit: 2 })
  expect([await ids(newest), scans]).toEqual([[99, 98], [3]])
})

test("a combination is unique", async () => {
  await db.in(posts).putMany(rows)
  await expect(db.in(posts).put([9], { user: "ada", at: day(2) })).rejects.toMatchObject({
    reason: "taken",
    message: "posts[9]: the row [4] has the same user and at"
  })
})

test.each([
  [new Date(Number.NaN), "an invalid date has no order"],
  [Number.NaN, "NaN has no order"],
  [[1], "a value of type Array cannot be sorted; an index takes numbers"],
  [new Map(), "a value of type Map cannot be sorted"]
])("a value without an order is refused, and nothing is written: %#", async (at, problem) => {
  const error = { name: "CollectionError", reason: "invalid-value", field: "at" }
  await expect(db.in(posts).put([1], { user: "ada", at: at as Date })).rejects.toMatchObject(error)
  expect(() => db.in(posts).listBy("at", { from: at as Date })).toThrow(`index on "at": ${problem}`)
  expect(await db.in(posts).count()).toBe(0)
})

test("wrong fields and values are errors of the compiler and of the program", async () => {
  const table = db.in(posts)
  // @ts-expect-error: an array has no order
  collection("other", { key, value, index: [["user", "tags"]] })
  // @ts-expect-error: there is no such field
  collection("other", { key, value, index: [["user", "time"]] })
  // @ts-expect-error: one field needs no array
  expect(() => collection("other", { key, value, index: [["user"]] })).toThrow("fields must name distinct fields")
  // @ts-expect-error: there is no such index
  expect(() => table.by(["user", "slug"], ["ada"])).toThrow(
    'there is no index on ["user","slug"]; available: "slug", ["user","at"]'
  )
  // @ts-expect-error: the values are an array
  expect(() => table.by(["user", "at"], "ada")).toThrow("takes an array of up to 2 values")
  // @ts-expect-error: the second value is a date
  table.by(["user", "at"], ["ada", "monday"])
  // @ts-expect-error: the bound is a date
  table.listBy("at", { from: "monday" })
  // @ts-expect-error: the value is a string
  table.by("slug", new Date())
  // @ts-expect-error: there is no such bound
  expect(() => table.listBy("at", { since: day(1) })).toThrow("unknown option since")
  // @ts-expect-error: an object from a request must not become a range
  expect(() => table.by("slug", { from: "" })).toThrow("a value of type Object cannot be sorted")
  await table.putMany(rows)
  const page = table.listBy("slug", { limit: 1 })
  await page.toArray()
  for (const cursor of [page.cursor, "zzz"]) {
    expect(() => table.by("slug", "c", { cursor })).toThrow("the cursor belongs to another list")
    expect(() => table.by(["user", "at"], [], { cursor })).toThrow("the cursor belongs to another list")
  }
})
