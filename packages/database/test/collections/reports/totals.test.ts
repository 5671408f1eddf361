/** `sum`, `groupBy`, `join` and `migration`. The judge compares their answers with SQLite's. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import * as v from "valibot"
import { z } from "zod"
import { ciOrHunt } from "../../../../../scripts/sample.ts"
import { checkReports } from "../../../../../tests/product/checkReports.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, migration, unchecked } from "../../../../reefkv/src/index.ts"

const rows = collection("rows", { key: [Number], value: unchecked() })
const refusal = (reason: string, message: string) => ({ reason, message: expect.stringContaining(message) })
const rejection = (promise) => promise.then(expect.unreachable, (error) => error)

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const listOf = async (values: Array<unknown>) => {
  await db.in(rows).clear()
  await db.in(rows).putMany(values.map((value, id) => [id, value]))
  return db.in(rows).list()
}

test("a database, a snapshot, a transaction and a live query give the same reports", () =>
  checkReports(db, world.process()))

test("a live query of the first rows runs again when a row outside of them changes or expires", async () => {
  await listOf([{ n: 1 }, { n: 2 }, { n: 3 }])
  await db.in(rows).expire(2, "1m")
  const query = async (q) => {
    const { rows: top, total } = await q
      .in(rows)
      .list({ sort: ["n"], limit: 1 })
      .page({ total: true })
    return [top[0][1].n, total]
  }
  const results = db.live(query)[Symbol.asyncIterator]()
  expect((await results.next()).value).toEqual([1, 3])
  await db.in(rows).put(1, { n: 0 })
  expect((await results.next()).value).toEqual([0, 3])
  expect((await results.next()).value).toEqual([0, 2])
  await results.return()
})

test("unawaited calls of a transaction see the earlier writes, and not the later ones", async () => {
  const answers = await db.transaction((tx) => {
    const table = tx.in(rows)
    return Promise.all([
      table.put(1, { n: 1 }),
      table.list().sum("n"),
      table.list().groupBy(({ n }) => ({ n })),
      table.list({ sort: ["n"] }).values(),
      table.join([{ id: 1 }], { on: "id", as: "row" }),
      table.put(1, { n: 2 })
    ])
  })
  expect(answers.slice(1, -1)).toEqual([1, [{ n: 1, count: 1 }], [{ n: 1 }], [{ id: 1, row: { n: 1 } }]])
})

test("fields that are decoded alone have the values of an iteration", async () => {
  const numbers = fc.option(fc.integer({ min: -99, max: 99 }), { nil: undefined })
  const stored = fc.record(
    { a: numbers, b: fc.oneof(numbers, fc.constant(null)), other: fc.constantFrom("x", { a: 5 }, new Set([1])) },
    { requiredKeys: [], noNullPrototype: true }
  )
  const loose = { a: z.number().optional(), b: z.number().nullish() }
  const schemas = [
    unchecked(),
    z.object(loose),
    z.object({ ...loose, a: z.number().default(7) }),
    z.object({ ...loose, a: z.number().default(7) }).transform((row) => ({ ...row, b: row.a * 2 })),
    z.object({ ...loose, a: z.number().default(7) }).refine(async () => true),
    v.object({ a: v.optional(v.number(), 8), b: v.nullish(v.number(), 9) }),
    v.pipe(
      v.object({ a: v.optional(v.number()) }),
      v.transform(({ a }) => ({ a: (a ?? 0) + 1, b: 4 }))
    )
  ]
  const negate = (row) => ({ ...row, a: 0 - (row.a ?? 3) })
  let run = 0
  const written = fc.array(fc.record({ value: stored, isMigrated: fc.boolean(), expires: fc.boolean() }), {
    minLength: 6
  })
  await fc.assert(
    fc.property(written, fc.boolean(), async (all, filters) => {
      const name = `run ${run++}`
      const tableOf = (value, migrations) => db.in(collection(name, { key: [Number], value, migrations }))
      for (const migrations of [[], [negate]]) {
        for (const [id, { expires, isMigrated, value }] of all.entries()) {
          if (isMigrated !== migrations.length > 0) continue
          await tableOf(unchecked(), migrations).put(id, value, expires && id % 2 === 0 ? { ttl: "1s" } : {})
        }
      }
      world.block(1_100)
      const where = filters ? ({ a }) => a % 2 !== 0 : undefined
      for (const schema of schemas) {
        const table = tableOf(schema, [negate])
        const seen = await table.list({ where }).toArray()
        for (const field of ["a", "b"]) {
          expect(await table.list({ where }).sum(field)).toBe(seen.reduce((sum, [, row]) => sum + (row[field] ?? 0), 0))
          const placeOf = ([, row]) => row[field] ?? -1_000
          const expected = seen.toSorted((x, y) => placeOf(x) - placeOf(y))
          expect(await table.list({ where, sort: [field] }).toArray()).toEqual(expected)
        }
      }
    }),
    { numRuns: ciOrHunt(5, 15) }
  )
})

describe("sum", () => {
  test.each([
    [[], 0],
    [[null, undefined, 2], 2],
    [Array(10).fill(0.1), 1],
    [[1, 1e100, 1, -1e100], 2],
    [[1, Number.POSITIVE_INFINITY], Number.POSITIVE_INFINITY],
    [[1, Number.NaN], Number.NaN]
  ])("of %p is %p", async (numbers, expected) => {
    const list = await listOf(numbers.map((n) => ({ n })))
    expect([await list.sum("n"), await list.sum(({ n }) => n)]).toEqual([expected, expected])
  })

  test("refuses other types, and names the row and the field", async () => {
    for (const [n, type] of [
      ["1", "string"],
      [1n, "bigint"],
      [false, "boolean"],
      [new Date(), "Date"]
    ]) {
      const error = await rejection((await listOf([{ n: 1 }, { n }])).sum("n"))
      expect(error).toMatchObject({ reason: "invalid-value", key: [1] })
      expect(error.message).toBe(`rows[1]: sum of "n": only numbers can be summed, got ${type}`)
    }
    expect(await rejection(db.in(rows).list().sum())).toMatchObject(refusal("invalid-argument", "sum must be a field"))
  })

  test("sees no inherited field, and no field in a row that is not an object", async () => {
    const list = await listOf([{ constructor: 2 }, { a: new Set() }, {}, null, "text"])
    expect(await Promise.all(["constructor", "__proto__", "length"].map((name) => list.sum(name)))).toEqual([2, 0, 0])
  })
})

describe("groupBy", () => {
  test("one field has a sum, a minimum and a maximum, which skip null and keep their types", async () => {
    const list = await listOf([
      { team: "b", n: 2, at: new Date(5), text: "\uffff" },
      { team: "b", n: null, at: new Date(3), text: "😀" },
      { team: "b", n: -1, text: "a" },
      { team: null },
      {}
    ])
    const options = {
      sum: ["n"],
      min: { low: "n", first: "at" },
      max: { high: "n", text: "text", id: (_, [id]) => id }
    }
    expect(await list.groupBy(({ team }) => ({ team }), options)).toStrictEqual([
      { team: null, count: 2, n: 0, low: null, first: null, high: null, text: null, id: 4 },
      { team: "b", count: 3, n: 1, low: -1, first: new Date(3), high: 2, text: "😀", id: 2 }
    ])
    expect(await list.groupBy(() => ({}), { max: ["at"] })).toEqual([{ count: 5, at: new Date(5) }])
    expect(await (await listOf([])).groupBy(() => ({}))).toEqual([])
  })

  test("groups are equal as index values are", async () => {
    const bytes = Uint8Array.of(49)
    const list = await listOf([1, new Date(1), "1", 1n, bytes, Buffer.from(bytes), 0, -0, true, "true", "null", null])
    const expected = [null, bytes, "1", "null", "true", 1n, 0, 1, true].map((x, i) => ({
      x,
      count: [1, 6, 7].includes(i) ? 2 : 1
    }))
    expect(await list.groupBy((x) => ({ x }))).toEqual(expected)
    expect(await list.groupBy((x) => ({ x, y: "" }))).toEqual(expected.map((group) => ({ ...group, y: "" })))
    const pairs = await listOf([
      { a: "x2:", b: "y" },
      { a: "x", b: "2:y" },
      { b: "y", a: "x2:" }
    ])
    expect((await pairs.groupBy((row) => row)).map(({ count }) => count)).toEqual([1, 2])
  })

  test("groups are ordered by sort, and then by their fields", async () => {
    const list = await listOf([3, 1, 2, 2, 4, 4])
    const by = async (sort) => (await list.groupBy((n) => ({ n }), { sum: { all: (n) => n }, sort })).map(({ n }) => n)
    expect(await by([{ on: "count", reverse: true }])).toEqual([2, 4, 1, 3])
    expect(await by([(group) => -group.all])).toEqual([4, 2, 3, 1])
    expect(await rejection(by([() => Number.NaN]))).toMatchObject(refusal("invalid-value", "in the group (3): NaN"))
  })

  test("results named __proto__ and constructor are own properties", async () => {
    const list = await listOf([{ n: 1 }])
    for (const [field, sum] of [
      ["__proto__", "constructor"],
      ["constructor", "__proto__"]
    ]) {
      const [group] = await list.groupBy(({ n }) => ({ [field]: n }), { sum: [sum], sort: [sum] })
      expect(Object.entries(group)).toEqual([
        [field, 1],
        ["count", 1],
        [sum, 0]
      ])
    }
  })

  const byN = ({ n }) => ({ n })
  test.each([
    ["n", {}, "invalid-argument", "groupBy needs a function"],
    [async () => ({}), {}, "invalid-argument", "must be synchronous"],
    [byN, { avg: ["m"] }, "invalid-argument", "unknown option avg"],
    [byN, { sum: "m" }, "invalid-argument", "sum must be an array of field names"],
    [byN, { min: [() => 1] }, "invalid-argument", "min must be an array of field names"],
    [byN, { max: { top: 1 } }, "invalid-argument", 'max "top" must be a field name or a function'],
    [byN, { sum: ["m"], max: ["m"] }, "invalid-argument", 'the name "m" is used twice'],
    [byN, { sum: ["count"] }, "invalid-argument", 'the name "count" is used twice'],
    [byN, { min: ["n"] }, "invalid-argument", 'the name "n" is used twice'],
    [() => ({ count: 1 }), {}, "invalid-argument", 'the name "count" is used twice'],
    [byN, { sort: ["m"] }, "invalid-argument", 'sort names "m", but a group has only "n", "count"'],
    [({ n }) => n, {}, "invalid-value", "rows[0]: the function of groupBy must return an object"],
    [({ n }) => ({ [n]: 1 }), {}, "invalid-value", "rows[1]: the function of groupBy must return the same fields"],
    [({ tags }) => ({ tags }), {}, "invalid-value", 'rows[1]: groupBy "tags": a value of type Array has no order'],
    [byN, { max: ["tags"] }, "invalid-value", 'rows[1]: max of "tags": a value of type Array has no order'],
    [byN, { sum: ["tags"] }, "invalid-value", 'rows[1]: sum of "tags": only numbers']
  ])("bad input %# is refused", async (by, options, reason, message) => {
    const list = await listOf([{ n: 1 }, { n: 2, tags: [] }])
    expect(await rejection(list.groupBy(by, options))).toMatchObject(refusal(reason, message))
  })
})

describe("join", () => {
  const members = collection("members", { key: [String, Number], value: unchecked() })

  test("copies the objects, and reads each key once", async () => {
    const events = []
    const table = world.process({ slowMs: 0, onEvent: (event) => events.push(event) }).in(members)
    await db.in(members).put(["a", 1], "owner")
    const given = [{ team: "a", id: 1 }, { team: "a", id: 2 }, { team: null, id: 1 }, {}, { team: "a", id: 1, role: 0 }]
    given.push({ team: "a", id: null })
    const joined = await table.join(given.map(Object.freeze), { on: ["team", "id"], as: "role" })
    expect(joined).toStrictEqual(given.map((one, i) => ({ ...one, role: i % 4 === 0 ? "owner" : undefined })))
    expect(events).toMatchObject([{ call: "join", rowsRead: 1 }])
    expect(await table.join([], { on: ["team", "id"], as: "role" })).toEqual([])
  })

  test("field names are ordinary text", async () => {
    await listOf([{ isAdmin: true }])
    const joined = await db.in(rows).join([{ constructor: 0 }, {}], { on: "constructor", as: "__proto__" })
    expect(joined.map((one) => Object.entries(one).at(-1))).toEqual([
      ["__proto__", { isAdmin: true }],
      ["__proto__", undefined]
    ])
    expect(joined[0].isAdmin).toBeUndefined()
  })

  const options = { on: ["team", "id"], as: "role" }
  test.each([
    [{}, options, "invalid-argument", "join needs an array of objects"],
    [[[[1], {}]], options, "invalid-argument", "element 0 is of type Array. Pass the values()"],
    [[], { ...options, inner: true }, "invalid-argument", "unknown option inner"],
    [[], { ...options, on: "team" }, "invalid-argument", "a field for each part of the key [string, number]"],
    [[], { on: options.on }, "invalid-argument", "as must be the name"],
    [[{}, { team: "a", id: "1" }], options, "invalid-key", '"id" of element 1: expected a number, got string']
  ])("bad input %# is refused", async (given, how, reason, message) => {
    expect(await rejection(db.in(members).join(given, how))).toMatchObject(refusal(reason, message))
  })
})

test("migration returns its function, and checks its arguments", () => {
  const convert = (old) => String(old)
  expect(migration(z.number(), z.string(), convert)).toBe(convert)
  expect(() => migration(z.number(), convert)).toThrow("must be the Standard Schemas")
  expect(() => migration(z.number(), z.string())).toThrow("the third argument must be a function")
})
