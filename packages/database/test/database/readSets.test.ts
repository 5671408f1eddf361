/** A serializable transaction conflicts with the writes inside the bounds of its lists, and with no others. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
let collections = 0
beforeAll(async () => {
  world = await virtualStore()
  db = world.process()
})
afterAll(() => world.close())

const fill = async (options: object = {}) => {
  const rows = collection(`rows${collections++}`, { key: [Number], value: unchecked(), index: ["at", ["user", "at"]] })
  await db.in(rows).putMany(
    [10, 20, 30, 40, 50].map((at) => [[at], { user: "a", at }]),
    options
  )
  return rows
}

/** How often a transaction runs if `meanwhile` happens between `use` and its commit. */
const runsOf = async (rows, use, meanwhile): Promise<number> => {
  let runs = 0
  const hasUsed = Promise.withResolvers<void>()
  const written = hasUsed.promise.then(meanwhile)
  await db.transaction(
    async (tx) => {
      runs++
      await use(tx.in(rows))
      hasUsed.resolve()
      await written
      await tx.add(["written"], 1n)
    },
    { isolation: "serializable" }
  )
  return runs
}

const calls = {
  delete: (list) => list.delete(),
  patch: (list) => list.patch({ isSeen: true }),
  update: (list) => list.update((row) => row),
  toArray: (list) => list.toArray(),
  keys: (list) => list.keys(),
  count: (list) => list.count(),
  page: (list) => list.page({ total: true })
}

test.each([
  ["an empty range", "at", { from: 22, to: 28 }, 25],
  ["a range with rows", "at", { from: 15, to: 35 }, 25],
  ["an empty range of a second field", ["user", "at"], { prefix: ["a"], from: ["a", 22], to: ["a", 28] }, 25]
])("only a write inside %s is a conflict", async (_, fields, bounds, inside) => {
  for (const [name, call] of Object.entries(calls)) {
    const rows = await fill()
    const use = (table) => call(table.listBy(fields, bounds))
    const put = (...all: Array<number>) => db.in(rows).putMany(all.map((at) => [[at], { user: "a", at, isNew: true }]))
    expect([name, await runsOf(rows, use, () => put(1, 10, 50, 99))]).toEqual([name, 1])
    expect([name, await runsOf(rows, use, () => put(inside))]).toEqual([name, 2])
  }
})

test("a write behind the limit of a deletion is no conflict", async () => {
  const rows = await fill()
  const use = (table) => table.listBy("at", { to: 100, limit: 1 }).delete()
  expect(await runsOf(rows, use, () => db.in(rows).put([99], { at: 99 }))).toBe(1)
})

test("the expiry of a row outside the bounds is no conflict", async () => {
  const rows = await fill({ ttl: "1s" })
  const use = (table) => table.listBy("at", { to: 5 }).delete()
  expect(await runsOf(rows, use, () => world.clock.pause(1_500))).toBe(1)
})

test("the check of the bounds sees the writes of the transaction", async () => {
  const rows = collection("own", { key: [Number], value: unchecked(), index: ["at"] })
  const deleting = db.transaction(
    async (tx) => {
      await tx.in(rows).put([1], { at: new Date(5) })
      await tx.in(rows).listBy("at", { to: 9 }).delete()
    },
    { isolation: "serializable" }
  )
  expect(await deleting.catch(String)).toContain("to has the type number")
})
