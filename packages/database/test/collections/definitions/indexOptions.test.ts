/** Indexes with `ignoreCase` and `nulls`. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { Stream } from "effect"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, type DatabaseEvent, unchecked } from "../../../../reefkv/src/index.ts"
import { readShape } from "../../../src/collections/shapes/storedShape.ts"
import { entryStart } from "../../../src/format/indexEntries.ts"
import { listCollections } from "../../../src/inspect/browse/collections.ts"
import { rowsIn } from "../../../src/inspect/browse/rows.ts"

let world: VirtualStore
let db: Database
let events: Array<DatabaseEvent>
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ onEvent: (event) => events.push(event) })
})
afterEach(() => world.close())

const define = (options: object = {}) => collection("users", { key: [Number], value: unchecked(), ...options }) as never
const table = (options: object = {}) => db.in(define(options)) as never as Record<string, (...args) => never>
const ids = (list) => Array.fromAsync(list, ([[id]]) => id)
const putAll = (rows: ReadonlyArray<object>, options = {}) =>
  table(options).putMany(rows.map((row, i) => [[i + 1], row]))
const anyCase = { on: "name", ignoreCase: true }
const storedIndexes = async () => (await world.run(listCollections(world.txn.snapshot())))[0]?.indexes

describe.each(["before", "after"])("%s the index is filled", (when) => {
  const start = async (options: object, rows: ReadonlyArray<object>) => {
    await putAll(rows)
    if (when === "after") await db.indexed(define(options))
    return table(options)
  }

  test("a search ignores the case of values and bounds, and rows keep their spelling", async () => {
    const names = ["bob", "Ada", "Straße", "E\u0301va", 7, "CY"]
    const users = await start({ unique: [anyCase] }, [...names.map((name) => ({ name })), {}])
    expect(await users.getBy("name", "STRASSE")).toEqual([[3], { name: "Straße" }])
    expect(await ids(users.by("name", "éVA"))).toEqual([4])
    expect(await ids(users.by("name", 7))).toEqual([5])
    expect(await ids(users.listBy("name"))).toEqual([2, 1, 6, 4, 3, 5])
    expect(await ids(users.listBy("name", { from: "B", to: "D" }))).toEqual([1, 6])
    expect(() => users.by("name", null)).toThrow("rows without name are not in its index")
  })

  test("the options apply to arrays and to several fields", async () => {
    const both = { ignoreCase: true, nulls: true }
    const index = [
      { on: "tags[]", ...both },
      { on: ["team", "home.city"], ignoreCaseIn: ["team", "home.city"], nulls: true }
    ]
    const users = await start({ index }, [
      { tags: ["X", "x", "Y"], team: "A", home: { city: "Oslo" } },
      { tags: [], home: { city: "OSLO" } },
      { tags: ["y", null], team: "a" },
      { team: null }
    ])
    expect(await ids(users.by("tags[]", "Y"))).toEqual([1, 3])
    expect(await ids(users.by("tags[]", null))).toEqual([2, 4])
    expect(await ids(users.listBy("tags[]"))).toEqual([2, 4, 1, 3])
    expect(await ids(users.by(["team", "home.city"], [null, "oslo"]))).toEqual([2])
    expect(await ids(users.listBy(["team", "home.city"], { prefix: ["A"] }))).toEqual([3, 1])
  })

  test("null is not below a bound, unless the list begins at null", async () => {
    const index = ["at", "days[]", ["at", "team"]].map((on) => ({ on, nulls: true }))
    const users = await start({ index }, [
      { at: 2, days: [2], team: 1 },
      { team: 1 },
      { at: 1, days: [1, 5] },
      { at: null, team: 2 }
    ])
    expect(await ids(users.listBy("at", { from: null, to: 2 }))).toEqual([2, 4, 3])
    expect(await ids(users.listBy("days[]", { to: 2 }))).toEqual([3])
    expect(await ids(users.listBy(["at", "team"], { to: [3] }))).toEqual([3, 1])
    expect(await ids(users.listBy(["at", "team"], { prefix: [2], to: [3] }))).toEqual([1])
    expect(await ids(users.listBy(["at", "team"], { prefix: [null], to: [null, 2] }))).toEqual([2])
    expect(await users.listBy("at", { to: 2 }).delete()).toBe(1)
    expect(await ids(users.list())).toEqual([1, 2, 4])
  })

  test("null is not below a bound in a later field either", async () => {
    const on = ["team", "at"]
    const rows = [{ at: 1 }, { at: null }, { at: 3 }, {}].map((row) => ({ team: "a", ...row }))
    const users = await start({ index: [{ on, nulls: true }] }, [...rows, { at: 1 }, {}])
    expect(await ids(users.listBy(on, { from: ["a"], to: ["a", 2] }))).toEqual([1])
    expect(await ids(users.listBy(on, { from: ["a", null], to: ["a", 2] }))).toEqual([2, 4, 1])
    expect(await ids(users.listBy(on, { prefix: ["a"], to: ["b", 2] }))).toEqual([2, 4, 1, 3])
    expect(await ids(users.listBy(on, { prefix: [null], to: [null, 2] }))).toEqual([5])
    expect(await users.listBy(on, { prefix: ["a"], to: ["a", 2] }).delete()).toBe(1)
  })

  test.each(["unique", "index"])("null sorts first in %s, on pages of any size", async (kind) => {
    const users = await start({ [kind]: [{ on: "at", nulls: true }] }, [{ at: 2 }, {}, { at: 1 }, { at: null }, {}])
    const paged = async (open: (options: object) => { cursor: string | undefined }, options: object) => {
      const found: Array<number> = []
      for (let list = open(options); ; list = open({ ...options, cursor: list.cursor })) {
        found.push(...(await ids(list)))
        if (list.cursor === undefined) return found
      }
    }
    for (const limit of [1, 2, 9]) {
      expect(await paged((options) => users.listBy("at", options), { limit })).toEqual([2, 4, 5, 3, 1])
      expect(await paged((options) => users.listBy("at", options), { limit, reverse: true })).toEqual([1, 3, 5, 4, 2])
      expect(await paged((options) => users.by("at", null, options), { limit })).toEqual([2, 4, 5])
    }
    expect(await users.by("at", null).count()).toBe(3)
    expect(() => users.by("at", undefined)).toThrow("search for null")
  })
})

test("a unique index refuses another spelling, and takes several nulls", async () => {
  const options = { unique: [{ ...anyCase, nulls: true }] }
  const users = table(options)
  await putAll([{ name: "Ada" }, {}, { name: null }], options)
  await expect(users.put([2], { name: "ADA" })).rejects.toMatchObject({
    reason: "taken",
    field: "name",
    message: "users[2]: the row [1] has the same name, ignoring case"
  })
  await expect(users.put([2], { name: "x".repeat(5_000) })).rejects.toMatchObject({ field: "name" })
  expect(await users.getBy("name", "x".repeat(5_000))).toBeUndefined()
  await expect(users.getBy("name", null)).rejects.toThrow("getBy needs a value for name")
  await users.put([1], { name: "ADA" })
  await users.put([2], { name: "Bob" })
  await users.delete(3)
  expect(await users.getBy("name", "ada")).toEqual([[1], { name: "ADA" }])
  expect(await ids(users.by("name", null))).toEqual([])
  expect(await db.checkIndexes(define(options))).toMatchObject({ entries: 2, faults: 0 })
})

test("a wrong declaration is refused", () => {
  const declare =
    (...index: Array<unknown>) =>
    () =>
      define({ index })
  expect(declare("name", anyCase)).toThrow("a field can have at most one index")
  expect(declare({ on: "name", ignorecase: true })).toThrow("unknown option ignorecase of an index")
  expect(declare({ nulls: true })).toThrow("must name its field or fields")
  expect(declare({ on: "name", nulls: "yes" })).toThrow("must be true or false")
  expect(declare({ on: ["name"], nulls: true })).toThrow("fields must name distinct fields")
  expect(() => define({ value: z.object({ a: z.object({}) }), index: [{ on: "a.b", nulls: true }] })).toThrow(
    "no field b"
  )
})

test("a plain index gets an option while both programs run, and is dropped afterwards", async () => {
  const [older, newer] = [{ unique: ["name"] }, { unique: [anyCase] }]
  await putAll([{ name: "Ada" }, { name: "ADA" }], older)
  await expect(db.indexed(define(newer))).rejects.toMatchObject({ reason: "taken", field: "name" })
  await expect(db.dropIndex(define(newer), "name")).rejects.toMatchObject({ reason: "taken" })
  expect(await storedIndexes()).toMatchObject([{ name: "name", isUnique: true }])
  await table(older).put([2], { name: "Bob" })
  await db.indexed(define(newer))
  await table(older).put([3], { name: "Cy" })
  await expect(table(older).put([4], { name: "cy" })).rejects.toMatchObject({ reason: "taken" })
  expect([await ids(table(older).by("name", "cy")), await ids(table(newer).by("name", "cy"))]).toEqual([[], [3]])
  expect([await db.dropIndex(define(newer), "name"), await db.dropIndex(define(newer), "name")]).toEqual([true, false])
  expect(await storedIndexes()).toMatchObject([{ fields: ["name"], options: ["ignoreCase"] }])
  expect(await ids(table(older).by("name", "Cy"))).toEqual([3])

  await db.indexed(define(older))
  expect([await db.dropIndex(define(older), "name"), await db.dropIndex(define(older), "name")]).toEqual([true, false])
  await expect(table(newer).put([4], { name: "cy" })).rejects.toThrow("its unique index was dropped")
  await table(older).put([4], { name: "cy" })
  expect(events.at(-1)).toMatchObject({ field: "name", message: expect.stringContaining("index of name was dropped") })
  expect(await db.checkIndexes(define(older))).toMatchObject({ entries: 4, faults: 0 })
})

test("an index with options becomes unique, and plain again", async () => {
  const on = { ...anyCase, nulls: true }
  await putAll([{ name: "Ada" }, {}, {}], { index: [on] })
  await db.indexed(define({ unique: [on] }))
  await expect(table({ index: [on] }).put([4], { name: "ada" })).rejects.toMatchObject({ field: "name" })
  expect(await db.dropIndex(define({ index: [on] }), "name")).toBe(true)
  await table({ index: [on] }).put([4], { name: "ada" })
  expect(await ids(table({ index: [on] }).by("name", "ADA"))).toEqual([1, 4])
})

test("a row that a read gives a default is not null", async () => {
  const index = [{ on: "state", ignoreCase: true, nulls: true }]
  const newer = { value: z.object({ state: z.string().nullable().default("Open") }), index }
  await putAll([{}, { state: null }])
  await db.indexed(define(newer))
  await table().put([3], {})
  expect(await ids(table(newer).by("state", null))).toEqual([2])
  expect(await ids(table(newer).by("state", "OPEN"))).toEqual([1, 3])
  expect(await table(newer).by("state", null).count()).toBe(1)
})

describe("a renamed field", () => {
  const migrations = [
    {
      up: ({ nick }) => (nick === undefined ? {} : { name: nick }),
      down: ({ name }) => (name === undefined ? {} : { nick: name }),
      renames: { nick: "name" }
    }
  ]
  const both = { ignoreCase: true, nulls: true }
  const newer = { unique: [{ on: "name", ...both }], migrations }

  test.each([
    [{ on: "nick", ...both }, 0],
    ["nick", 1]
  ])("stays unique in any case beside the index %j", async (older, migrations) => {
    await putAll([{ nick: "Ada" }, {}], { unique: [older] })
    // This converts the rows only if the old index has other options.
    await db.indexed(define(newer))
    expect(await readShape(world.store.snapshot(), define(newer).name)).toMatchObject({ migrations })
    const users = table(newer)
    await users.put([3], {})
    await expect(users.put([4], { name: "ada" })).rejects.toMatchObject({ reason: "taken", field: "name" })
    expect([await ids(users.by("name", "ADA")), await ids(users.by("name", null))]).toEqual([[1], [2, 3]])
    expect(events.flatMap((event) => (event.type === "index-unused" ? event.field : []))).toEqual([])
    await db.upgrade(define(newer))
    expect([await ids(users.by("name", "ADA")), await ids(users.by("name", null))]).toEqual([[1], [2, 3]])
    expect((await db.checkIndexes(define(newer))).faults).toBe(0)
  })
})

test("a check names the declared field, and repairs the entry", async () => {
  const options = { unique: [anyCase] }
  await putAll([{ name: "Ada" }], options)
  await world.store.transaction(async (txn) => txn.delete(entryStart("users", '["name"]/i', ["ada"])))
  const { examples } = await db.checkIndexes(define(options), { repair: true })
  expect(examples).toEqual([{ type: "missing", key: [1], field: "name", isRepaired: true }])
  expect(await ids(table(options).by("name", "ADA"))).toEqual([1])
})

test("the tools search such an index", async () => {
  await putAll([{ name: "Ada" }, {}, { name: "Null" }], { index: [{ ...anyCase, nulls: true }] })
  const found = async (value: string) => {
    const rows = rowsIn(world.txn.snapshot(), "users", { index: "name", values: [value] })
    return (await world.run(Stream.runCollect(rows))).map(({ key }) => key[0])
  }
  expect(await Promise.all(["ADA", "aD*", "null", '"NULL"'].map(found))).toEqual([[1], [1], [2, 3], [3]])
})

test.each(["snapshot", "serializable"] as const)("a %s transaction finds its own writes", async (isolation) => {
  const options = { unique: [{ ...anyCase, nulls: true }] }
  await putAll([{}, {}], options)
  const found = await db.transaction(
    async (tx) => {
      const users = tx.in(define(options)) as never as ReturnType<typeof table>
      await users.put([1], { name: "Ada" })
      await expect(users.put([2], { name: "ADA" })).rejects.toMatchObject({ reason: "taken" })
      return [await ids(users.by("name", "ada")), await ids(users.by("name", null))]
    },
    { isolation }
  )
  expect(found).toEqual([[1], [2]])
})
