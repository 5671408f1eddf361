/** The option `sort`. The judge compares its answers with SQLite's. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../../scripts/sample.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, type LiveTable, unchecked } from "../../../../reefkv/src/index.ts"
import { cursorOf } from "../../../src/collections/keys/cursors.ts"
import { sortedScope } from "../../../src/collections/ordering/sortCursors.ts"
import { queryByKeys } from "../../../src/collections/queries/queryByKeys.ts"
import { packKey } from "../../../src/format/key.ts"

const rows = collection("rows", { key: [Number], value: unchecked(), index: ["team"] })
const range = (length: number) => Array.from({ length }, (_, i) => i)
const ids = async (list) => (await list.keys()).flat()
const badArgument = (message: string) => ({ reason: "invalid-argument", message: expect.stringContaining(message) })
const thrownBy = async (call) => (async () => call())().then(expect.unreachable, (error) => error)

let world: VirtualStore
let db: Database
let table: LiveTable<[number], unknown, unknown, string>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  table = db.in(rows)
  await table.putMany(range(12).map((id) => [id, { id, team: id % 2, rank: id % 3 }]))
})
afterEach(() => world.close())

const sort = [{ on: "rank", reverse: true }, "team"]
const sorted = [2, 8, 5, 11, 4, 10, 1, 7, 0, 6, 3, 9]

const paged = async (open) => {
  const all = []
  for (let list = open(undefined); ; list = open(list.cursor)) {
    all.push(...(await list.keys()))
    // A cursor that does not advance would loop for ever.
    expect(all.length).toBeLessThanOrEqual(12)
    if (list.cursor === undefined) return all
  }
}

describe("order", () => {
  test("values of all types have the order of an index, also across cursors", async () => {
    const values = fc.oneof(
      fc.string({ unit: fc.constantFrom("a", "\0", "é", "\ufeff", "\uffff", "😀"), maxLength: 3 }),
      fc.double({ noNaN: true }),
      fc.bigInt({ min: -(2n ** 70n), max: 2n ** 70n }),
      fc.uint8Array({ maxLength: 2 }),
      fc.constantFrom(null, undefined, true, false, 0, -0, 0n, 1n, 1, new Date(1), new Date(-5), Uint8Array.of(0))
    )
    const mixed = db.in(collection("mixed", { key: [BigInt], value: unchecked(), index: [{ on: "v", nulls: true }] }))
    await fc.assert(
      fc.property(fc.array(values, { minLength: 12, maxLength: 12 }), async (all) => {
        await mixed.putMany(all.map((v, i) => [BigInt(i), { v }]))
        const expected = await mixed.listBy("v").keys()
        expect(await paged((cursor) => mixed.list({ sort: ["v"], limit: 1, cursor }))).toEqual(expected)
        expect(await mixed.list({ sort: [({ v }) => v] }).keys()).toEqual(expected)
      }),
      { numRuns: ciOrHunt(7, 25) }
    )
  })

  test("each method of each kind of list has the sorted rows", async () => {
    const lists = [
      (options) => table.list(options),
      (options) => table.listBy("team", options),
      (options) => table.byAny("team", [1, 0], options)
    ]
    const where = ({ id }) => id !== 5
    const kept = sorted.filter((id) => id !== 5)
    for (const open of lists) {
      const { cursor: afterTwo } = await open({ sort, limit: 2 }).page()
      for (const [cursor, offset, limit] of [
        [undefined, 0, undefined],
        [undefined, 2, 3],
        [afterTwo, 1, 3],
        [afterTwo, 0, 9],
        [afterTwo, 20, 3],
        [afterTwo, 0, 0]
      ]) {
        const rest = kept.slice((cursor ? 2 : 0) + offset)
        const expected = rest.slice(0, limit)
        const list = open({ sort, where, cursor, offset, limit })
        const page = await list.page({ total: true })
        expect([page.rows.map(([[id]]) => id), page.total]).toEqual([expected, 11])
        expect(page.cursor !== undefined).toBe(expected.length > 0 && expected.length < rest.length)
        for (const read of [() => list.toArray(), () => Array.fromAsync(list)])
          expect([await read(), list.cursor]).toEqual([page.rows, page.cursor])
        expect([await ids(list), list.cursor]).toEqual([expected, page.cursor])
        expect([(await list.values()).map(({ id }) => id), list.cursor]).toEqual([expected, page.cursor])
        expect([await list.first(), await list.count()]).toEqual([page.rows[0], expected.length])
        expect(await list.sum("id")).toBe(expected.reduce((a, b) => a + b, 0))
        expect((await list.groupBy(({ id }) => ({ id }))).map(({ id }) => id)).toEqual(
          expected.toSorted((a, b) => a - b)
        )
      }
    }
    expect(await ids(table.by("team", 1, { sort: [(_, [id]) => -id], limit: 2 }))).toEqual([11, 9])
    expect(await ids(table.listBy("team", { sort: [] }))).toEqual(range(12))
  })

  test("a loop that ends early leaves the cursor of its last row, which may be deleted", async () => {
    const list = table.list({ sort })
    for await (const [[id]] of list) if (id === 5) break
    await table.delete(5)
    expect(await ids(table.list({ sort, cursor: list.cursor }))).toEqual(sorted.slice(3))
  })

  test("a cursor holds a value that is longer than any key", async () => {
    const long = [({ id }) => `${"x".repeat(20_000)}${id % 10}`]
    expect(await paged((cursor) => table.list({ sort: long, limit: 5, cursor }))).toEqual(
      await table.list({ sort: long }).keys()
    )
  })

  test("the chosen rows come from the view in which they were sorted", async () => {
    await table.putMany(range(400).map((id) => [id, { rank: 399 - id }]))
    const seen = []
    for await (const [, { rank }] of table.list({ sort: ["rank"] })) if (seen.push(rank) === 1) await table.clear()
    expect(seen).toEqual(range(400))
  })

  test("field names are ordinary text", async () => {
    await table.putMany([
      [0, { constructor: 2, 'a"b': 1, "x.y": 2 }],
      [1, { constructor: 1, 'a"b': 2, x: { y: 3 } }],
      [2, { other: new Set() }]
    ])
    const by = (name) => ids(table.list({ to: 3, sort: [name] }))
    expect(await Promise.all(["constructor", 'a"b', "x.y", "__proto__", "toString"].map(by))).toEqual([
      [2, 1, 0],
      [2, 0, 1],
      [2, 0, 1],
      [0, 1, 2],
      [0, 1, 2]
    ])
  })

  test("options that inherit a method named sort give an unsorted list", async () => {
    class Request {
      limit = 2
      sort() {}
    }
    expect(await ids(table.list(new Request()))).toEqual([0, 1])
  })
})

describe("bad input", () => {
  test.each([
    [{ sort: "rank" }, "sort must be an array"],
    [{ sort: null }, "sort must be an array"],
    [{ sort: ["rank", 7] }, "sort[1] must be a field name or a function, got 7"],
    [{ sort: [{ reverse: true }] }, "sort[0].on must be a field name"],
    [{ sort: [["rank", "desc"]] }, "sort[0]: the options must be an object with on, reverse"],
    [{ sort: [{ on: "rank", desc: true }] }, "sort[0]: unknown option desc"],
    [{ sort: [{ on: "rank", reverse: "false" }] }, "sort[0].reverse must be a boolean"],
    [{ sort: [async () => 1] }, "sort[0] must be synchronous"],
    [{ sort: range(65).map(String) }, "at most 64 terms"],
    [{ sort: ["rank"], reverse: true }, "takes no reverse"]
  ])("%j is refused at once", async (options, message) => {
    expect(await thrownBy(() => table.list(options))).toMatchObject(badArgument(message))
  })

  test.each([
    [Number.NaN, "NaN has no order"],
    [new Date(Number.NaN), "an invalid date has no order"],
    [{}, "type Object has no order"],
    [[1], "type Array has no order"],
    ["\ud83d", "lone surrogate"]
  ])("the value %p is refused with its row, also outside of the page", async (value, message) => {
    const list = table.list({ sort: [({ id }) => (id === 7 ? value : id)], limit: 1 })
    const expected = { reason: "invalid-value", key: [7], message: expect.stringContaining(message) }
    expect(await thrownBy(list.toArray)).toMatchObject(expected)
  })

  test("an error names the field, or has the cause that a function has thrown", async () => {
    await table.put(3, { rank: [] })
    expect((await thrownBy(table.list({ sort }).first)).message).toStartWith('rows[3]: sort by "rank": a value of type')
    const cause = new Error("no rank")
    const throwing = () => {
      throw cause
    }
    expect(await thrownBy(table.list({ sort: [throwing] }).keys)).toMatchObject({ key: [0], cause })
    expect(await thrownBy(table.list({ sort: [() => Promise.reject(cause)] }).keys)).toMatchObject(
      badArgument("must be synchronous")
    )
  })

  test("a cursor of another list, a truncated one and a forged one are refused", async () => {
    const cursorFrom = async (list) => (await list.page()).cursor
    const cursor = await cursorFrom(table.list({ sort, limit: 1 }))
    const scope = sortedScope("rows", queryByKeys(rows, {}, undefined).scope, [sort[0], { on: "team", reverse: false }])
    const forged = (...parts) => cursorOf(scope, packKey(parts))
    expect(forged(4, 2, 4, 0, packKey([2]))).toBe(cursor)
    const wrong = [
      await cursorFrom(table.list({ limit: 1 })),
      await cursorFrom(table.list({ sort: ["rank", "team"], limit: 1 })),
      await cursorFrom(table.list({ sort: [sort[0], "id"], limit: 1 })),
      await cursorFrom(table.by("team", 0, { sort, limit: 1 })),
      ...range(cursor.length - 1).map((i) => cursor.slice(0, i + 1)),
      cursor.replace(/^[.~]+/, ""),
      forged(4, 2, packKey([2])),
      forged(4, Number.NaN, 4, 0, packKey([2])),
      forged(3, "x", 4, 0, packKey([2])),
      forged(2, 2, 4, 0, packKey([2])),
      forged(4, 2, 4, 0, packKey(["2"])),
      forged(4, 2, 4, 0, packKey([2]), 1),
      cursorOf(scope, Uint8Array.of(0x21, 0xff))
    ]
    for (const one of wrong)
      expect(await thrownBy(() => table.list({ sort, cursor: one }))).toMatchObject(badArgument("the cursor belongs"))
    expect(await thrownBy(() => table.list({ cursor }))).toMatchObject(badArgument("the cursor belongs"))
  })

  test("a sorted list does not write", async () => {
    const list = table.list({ sort, limit: 2 })
    for (const write of [() => list.delete(), () => list.patch({ rank: 0 }), () => list.update((row) => row)])
      expect(await thrownBy(write)).toMatchObject(badArgument("a list with sort cannot"))
    await db.transaction(async (tx) => tx.in(rows).deleteMany(await tx.in(rows).list({ sort, limit: 2 }).keys()))
    expect(await ids(table.list({ sort }))).toEqual(sorted.slice(2))
  })
})
