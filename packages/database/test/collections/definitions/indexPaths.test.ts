/** Indexes on nested fields and on the elements of arrays, and `getBy`. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import {
  type Collection,
  collection,
  type Database,
  type List,
  type LiveTable,
  unchecked
} from "../../../../reefkv/src/index.ts"
import { entriesPerRowMax } from "../../../src/format/indexEntries.ts"
import { indexOf, tuplesWith } from "../../../src/format/layout.ts"

interface Order {
  user?: string
  number?: number
  address?: { city?: string | null } | null
  tags?: Array<string | null> | Set<string>
  items?: Array<{ sku?: string; at?: Date }>
  parent?: Order
}
const key = [Number] as const
const value = unchecked<Order>()
const bare = collection("orders", { key, value })
const orders = collection("orders", {
  key,
  value,
  unique: ["number", "items[].sku", ["user", "number"]],
  index: ["address.city", "tags[]", ["user", "tags[]"]]
})

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const ids = async (list) => (await list.toArray()).map(([[id]]) => id)
const entryCount = async (name: string) =>
  (
    await world.store
      .snapshot()
      .scan(tuplesWith(indexOf("orders", name)))
      .toArray()
  ).length

describe.each(["ready", "being filled"])("getBy in an index that is %s", (state) => {
  beforeEach(async () => {
    // With this lease the filling does not begin during the test.
    if (state !== "ready") db = world.process({ leaseMs: 3_600_000 })
    const first = db.in(state === "ready" ? orders : bare)
    await first.put([1], { user: "ada", number: 10, items: [{ sku: "a" }, { sku: "b" }, { sku: "a" }] })
    await first.put([2], { user: "ada", number: 20 }, { ttl: "1ms" })
    world.block(2)
  })

  test("gives the key and the value, or undefined", async () => {
    const table = db.in(orders)
    expect(await table.getBy("number", 10)).toEqual([[1], (await table.get(1))!])
    expect((await table.getBy(["user", "number"], ["ada", 10]))?.[0]).toEqual([1])
    expect((await table.getBy("items[].sku", "b"))?.[0]).toEqual([1])
    expect([await table.getBy("number", 20), await table.getBy("number", 30)]).toEqual([undefined, undefined])
  })

  test("sees the writes of its transaction, and the moment of its snapshot", async () => {
    const before = db.snapshot({ timestamp: await db.snapshot().timestamp() })
    await db.transaction(async (tx) => {
      // A program that declares the unique index would wait for its filling.
      const writer = tx.in(state === "ready" ? orders : bare)
      await writer.put([1], { number: 11 })
      await writer.put([3], { number: 20 })
      expect(await tx.in(orders).getBy("number", 10)).toBeUndefined()
      expect(await tx.in(orders).getBy("number", 20)).toEqual([[3], { number: 20 }])
    })
    expect((await before.in(orders).getBy("number", 10))?.[0]).toEqual([1])
  })
})

test("getBy takes only unique indexes, with all their values", async () => {
  const table = db.in(orders)
  // @ts-expect-error: the index is not unique
  await expect(table.getBy("address.city", "Oslo")).rejects.toThrow(
    'there is no unique index on "address.city"; available: "number"'
  )
  // @ts-expect-error: a value is missing
  await expect(table.getBy(["user", "number"], ["ada"])).rejects.toThrow("a value for each field")
  // @ts-expect-error: several rows can lack the number
  await expect(table.getBy(["user", "number"], ["ada", null])).rejects.toThrow("a value for each field")
  // @ts-expect-error: a variable that was never set
  await expect(table.getBy("number", undefined)).rejects.toThrow("rows without number are not in its index")
})

test("the compiler knows the paths and the types of their values", async () => {
  const table = db.in(collection("types", { key, value, index: ["parent.parent.items[].at", "tags[]"] }))
  table.by("parent.parent.items[].at", new Date())
  // @ts-expect-error: the value is a date
  table.by("parent.parent.items[].at", "monday")
  // @ts-expect-error: the value is an element
  table.listBy("tags[]", { from: 1 })
  // @ts-expect-error: there is no such field
  collection("types", { key, value, index: ["address.town"] })
  // @ts-expect-error: an object has no order
  collection("types", { key, value, index: ["items[]"] })
  // @ts-expect-error: a path does not enter strings
  collection("types", { key, value, index: ["user.length"] })
  const both = collection("types", { key, value, unique: ["number"], index: ["user"] })
  const annotated: Collection<[number], Order, Order, "number" | "user"> = both
  const tables: Array<LiveTable<[number], Order, Order, "number" | "user">> = [db.in(both), db.in(annotated)]
  const found: readonly [[number], Order] | undefined = await tables[0]!.getBy("number", 1)
  expect(found).toBeUndefined()
})

test("searches agree with a plain model, before and after the indexes are filled", async () => {
  const letter = fc.constantFrom("", "a", "a\0", "b", "c")
  const tags = fc.oneof(
    fc.array(fc.option(letter), { maxLength: 5 }),
    fc.array(letter, { maxLength: 3 }).map((all) => new Set(all))
  )
  const address = fc.option(fc.record({ city: fc.option(letter) }, { requiredKeys: [] }))
  const order = fc.record({ user: fc.constantFrom("ada", "bob"), address, tags }, { requiredKeys: [] })
  const writes = await fc.sample(fc.tuple(fc.nat(24), fc.option(order)), { numRuns: 120 })
  const model = new Map<number, Order>()
  const write = async (table, some: typeof writes) => {
    for (const [id, next] of some) {
      await (next === null ? table.delete(id) : table.put([id], next))
      if (next === null) model.delete(id)
      else model.set(id, next)
    }
  }
  const tagsOf = (row: Order) => [...(row.tags ?? [])]
  const expected = (valuesOf, from: string, to: string) =>
    [...model]
      .map(([id, row]) => [
        valuesOf(row)
          .filter((one) => one != null && one >= from && one < to)
          .sort()[0],
        id
      ])
      .filter(([lowest]) => lowest !== undefined)
      .sort(([a, i], [b, j]) => (a === b ? i - j : a < b ? -1 : 1))
      .map(([, id]) => id)
  const compare = async (table) => {
    for (const [i, [from, to]] of [
      ["", "z"],
      ["a\0", "c"],
      ["b", "b\0"]
    ].entries()) {
      const searches: Array<[(options) => List<[number], Order>, (row: Order) => unknown]> = [
        [(options) => table.listBy("address.city", { from, to, ...options }), (row) => [row.address?.city]],
        [(options) => table.listBy("tags[]", { from, to, ...options }), tagsOf],
        [
          (options) => table.listBy(["user", "tags[]"], { from: ["ada", from], to: ["ada", to], ...options }),
          (row) => (row.user === "ada" ? tagsOf(row) : [])
        ]
      ]
      for (const [search, valuesOf] of searches) {
        const all = expected(valuesOf, from!, to!)
        expect([await ids(search({})), await search({}).count()]).toEqual([all, all.length])
        for (const reverse of [false, true]) {
          const found: Array<number> = []
          let cursor: string | undefined
          do {
            const page = search({ limit: 4 - i, reverse, cursor })
            found.push(...(await ids(page)))
            cursor = page.cursor
          } while (cursor !== undefined)
          expect(found).toEqual(reverse ? all.toReversed() : all)
        }
      }
    }
    expect(await ids(table.by("tags[]", "a"))).toEqual(expected(tagsOf, "a", "a\0"))
    expect(await table.by(["user", "tags[]"], ["ada"]).count()).toBe(expected((row) => [row.user], "ada", "b").length)
  }
  await write(db.in(bare), writes.slice(0, 60))
  const unfilled = db.snapshot({ timestamp: await db.snapshot().timestamp() })
  await db.indexed(orders)
  await compare(unfilled.in(orders))
  await compare(db.in(orders))
  await write(db.in(orders), writes.slice(60, 90))
  // A program without the indexes in its definition keeps them too.
  await write(db.in(bare), writes.slice(90))
  await compare(db.in(orders))
  const elements = [...model.values()].flatMap((row) => [...new Set(tagsOf(row))].filter((tag) => tag !== null))
  expect(elements.length).toBeGreaterThan(15)
  expect(await entryCount("tags[]")).toBe(elements.length)
})

test("no two rows share an element of a unique index, unless one has expired", async () => {
  const table = db.in(orders)
  const items = (...skus: Array<string>) => ({ items: skus.map((sku) => ({ sku })) })
  await table.put([1], items("a", "b", "c"), { ttl: "1s" })
  await expect(table.put([2], items("d", "b"))).rejects.toMatchObject({ reason: "taken", field: "items[].sku" })
  const twice = table.putMany([
    [[3], items("x", "y")],
    [[4], items("y")]
  ])
  await expect(twice).rejects.toMatchObject({ reason: "taken" })
  expect(await entryCount("items[].sku")).toBe(3)
  world.block(1_000)
  await table.put([2], items("a", "b"))
  expect([await ids(table.listBy("items[].sku")), await entryCount("items[].sku")]).toEqual([[2], 2])
})

test("a plain index on an array becomes unique", async () => {
  const unique = collection("orders", { key, value, unique: ["tags[]"] })
  const plain = db.in(collection("orders", { key, value, index: ["tags[]"] }))
  await plain.put([1], { tags: ["a", "b", "a"] })
  await db.indexed(unique)
  await expect(db.in(unique).put([2], { tags: ["c", "b"] })).rejects.toMatchObject({ reason: "taken" })
  expect((await db.in(unique).getBy("tags[]", "b"))?.[0]).toEqual([1])
})

test("a row has a bounded number of entries", async () => {
  const tags = Array.from({ length: entriesPerRowMax }, (_, i) => String(i))
  const table = db.in(collection("orders", { key, value, index: ["tags[]"] }))
  await expect(table.put([1], { tags: [...tags, "x"] })).rejects.toThrow("can have 1000 different values in it at most")
  await table.put([1], { tags: [...tags, ...tags] })
  expect([await ids(table.listBy("tags[]", { limit: 1, reverse: true })), await entryCount("tags[]")]).toEqual([
    [1],
    1_000
  ])
})

test("indexes on paths follow defaults and migrations", async () => {
  const item = z.object({ name: z.string() })
  const index = ["items[].name"] as const
  await db
    .in(collection("orders", { key, value: z.object({ items: z.array(item) }), index }))
    .put([1], { items: [{ name: "pen" }] })
  const withUnit = z.object({ items: z.array(item.extend({ unit: z.string().default("piece") })) })
  const second = collection("orders", { key, value: withUnit, index: [...index, "items[].unit"] })
  const migrations = [(old: z.infer<typeof withUnit>) => ({ items: [...old.items, { name: "box" }] })]
  const third = collection("orders", { key, value: withUnit, index: [...index, "items[].unit"], migrations })
  for (const [next, field, wanted] of [
    [second, "items[].unit", "piece"],
    [third, "items[].name", "box"]
  ] as const) {
    expect(await ids(db.in(next).by(field, wanted))).toEqual([1])
    await db.indexed(next)
    expect(await ids(db.in(next).by(field, wanted))).toEqual([1])
  }
})

describe("a wrong path", () => {
  const schema = z.object({
    name: z.string(),
    address: z.object({ city: z.string() }).optional(),
    tags: z.set(z.string()),
    items: z.array(z.object({ sku: z.string() })).default([]),
    extra: z.looseObject({}),
    parsed: z.string().transform((text) => JSON.parse(text))
  })
  const use = async (value, fields) => db.in(collection("orders", { key, value, index: [fields] as never })).delete(1)
  const storedKeys = async () => (await world.store.snapshot().scan().toArray()).length

  test.each([
    ["address.town", "address has no field town; available: city"],
    ["nmae", "the schema has no field nmae"],
    ["address", "it is an object, which has no order"],
    ["tags", 'it is an array; an index on its elements is "tags[]"'],
    ["items.sku", "items is an array; its elements are items[]"],
    ["name[]", "name is not an array"],
    ["name.length", "name has no fields"]
  ])("is refused if the schema shows it: %s", async (path, problem) => {
    await expect(use(schema, path)).rejects.toThrow(problem)
    expect(await storedKeys()).toBe(0)
  })

  test("is refused by its syntax with any schema", async () => {
    for (const any of [schema, value]) {
      for (const path of ["", "a..b", ".a", "a.", "[]", "tags[", "tags]", "tags[0]", "tags[*]", "items[]sku"]) {
        await expect(use(any, path)).rejects.toThrow("a path has names with dots between them")
      }
      await expect(use(any, "address.__proto__.x")).rejects.toThrow("cannot have a property __proto__")
      await expect(use(any, ["tags[]", "items[].sku"])).rejects.toThrow("can have at most one array")
    }
    expect(await storedKeys()).toBe(0)
  })

  test("is not assumed for the name of a property that the first row has", async () => {
    const table = db.in(collection("parts", { key, value: unchecked(), index: ["No."] }))
    expect(await table.get(1)).toBeUndefined()
    await table.put([1], { "No.": 7 })
    expect(await table.by("No.", 7).count()).toBe(1)
  })

  test("is not assumed where the schema lets any field through", async () => {
    expect([await use(schema, "extra.a.b"), await use(schema, "parsed.a[]")]).toEqual([false, false])
  })

  test.each([
    ["items.sku", { items: [] }, "items is of type Array; its elements are items[]"],
    ["tags[]", { tags: "a" }, "tags must be an array or a Set, got string"],
    ["tags", { tags: ["a"] }, "An index on its elements is tags[]"]
  ])("is refused with the first row that shows it: %s", async (field, row, problem) => {
    const table = db.in(collection("orders", { key, value, index: [field as never] }))
    const refusal = { reason: "invalid-value", field, message: expect.stringContaining(problem) }
    await expect(table.put([1], row as Order)).rejects.toMatchObject(refusal)
    expect(await table.count()).toBe(0)
  })

  test("finds nothing in prototypes", async () => {
    const index = ["constructor", "constructor.name", "address.toString.name", "user.length"] as Array<never>
    await db.in(collection("orders", { key, value, index })).put([1], { user: "ada", address: {} })
    expect(await Promise.all(index.map(entryCount))).toEqual([0, 0, 0, 0])
  })
})
