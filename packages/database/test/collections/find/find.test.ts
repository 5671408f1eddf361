/** `find` with bad input, with schemas, and beside other work. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, type LiveTable, unchecked } from "../../../../reefkv/src/index.ts"

const value = z.object({ team: z.int(), name: z.string(), extra: z.unknown().optional() })
const peopleWith = (index, options = {}) => collection("people", { key: [Number], value, index, ...options })
const people = peopleWith(["team"])
const range = (length) => Array.from({ length }, (_, i) => i)
const ids = async (list) => (await list.keys()).flat()
const thrownBy = async (call) => (async () => call())().then(expect.unreachable, (error) => error)
const badArgument = (message) => ({ reason: "invalid-argument", message: expect.stringContaining(message) })

let world: VirtualStore
let db: Database
let table: LiveTable<[number], unknown, unknown, string>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  table = db.in(people)
  await table.putMany(range(6).map((id) => [id, { team: id % 3, name: `n${id}` }]))
})
afterEach(() => world.close())

describe("bad input", () => {
  test("each mistake is refused, and the error names it", async () => {
    const { cursor } = await table.find({}, { sort: ["name"], limit: 1 }).page()
    for (const [equals, options, message] of [
      [{ team: undefined }, {}, '"team": a value is undefined'],
      [{ team: { from: 0 } }, {}, '"team": a value of type Object has no order'],
      [{ team: [1] }, {}, '"team": a value of type Array has no order'],
      [{ team: Number.NaN }, {}, '"team": NaN has no order'],
      [{ team: "1" }, {}, '"team": the schema has the type number, got string'],
      [undefined, {}, "the first argument must be a plain object"],
      [new URLSearchParams("team=1"), {}, "the first argument must be a plain object"],
      [Object.create({ team: 1 }), {}, "the first argument must be a plain object"],
      [Object.fromEntries(range(65).map((i) => [i, i])), {}, "at most 64 fields"],
      [{}, { from: new Date(0) }, "from must be a plain object"],
      [{}, { to: { team: null } }, '"team" in to: a bound cannot be null'],
      [{}, { anyOf: { name: "n1" } }, '"name" in anyOf: expected an array or a Set'],
      [{}, { anyOf: { team: [undefined] } }, '"team" in anyOf: a value is undefined'],
      [{}, { anyOf: { team: range(100_001) } }, '"team" in anyOf: at most 100000 values'],
      [{}, { startsWith: { name: 1 } }, '"name" in startsWith: expected a string'],
      [{}, { reverse: true }, "reverse"],
      [{}, { ignoreCase: true }, "ignoreCase must be an array of fields"],
      [{}, { ignoreCase: [1] }, "ignoreCase must contain the names of fields"],
      [{}, { cursor }, "the cursor belongs to another list"],
      [{}, { cursor, sort: ["team"] }, "the cursor belongs to another list"]
    ])
      expect(await thrownBy(() => table.find(equals, options))).toMatchObject(badArgument(message))
    expect(await thrownBy(() => table.find({}).explain({ total: 1 }))).toMatchObject(badArgument("total must be"))
  })

  test("the names of Object's own properties are ordinary fields", async () => {
    expect(await ids(table.find(JSON.parse('{"__proto__":1}')))).toEqual([])
    expect(await ids(table.find({ "constructor.name": "Object" }))).toEqual([])
    expect(await ids(table.find({ toString: null, "__proto__.x": null, team: 1 }))).toEqual([1, 4])
  })

  test("anyOf takes 100,000 values, and a value may be longer than any key", async () => {
    expect(await table.find({}, { anyOf: { team: new Set(range(100_000)) } }).count()).toBe(6)
    const words = collection("words", { key: [String], keyFields: ["a"], value: unchecked(), unique: ["b"] })
    await db.in(words).create({ a: "x", b: "x" })
    const long = "x".repeat(10_000)
    await db.transaction(async (tx) => {
      for (const field of ["a", "b"]) {
        expect(await ids(tx.in(words).find({ [field]: long }))).toEqual([])
        expect(await ids(tx.in(words).find({}, { anyOf: { [field]: [long, "x"] } }))).toEqual(["x"])
        expect(await ids(tx.in(words).find({}, { to: { [field]: long } }))).toEqual(["x"])
      }
    })
  })
})

test("a stored value without an order, or with another structure than the path, matches nothing", async () => {
  await table.patch(1, { extra: { a: 1 } })
  expect(await ids(table.find({ team: 1, extra: null }))).toEqual([4])
  expect(await ids(table.find({ team: 1, "extra[]": null }))).toEqual([4])
  expect(await ids(table.find({}, { from: { extra: "" } }))).toEqual([])
})

test("a row appears once, also if several values of anyOf find it", async () => {
  const tagged = collection("tagged", {
    key: [Number],
    value: z.object({ tags: z.array(z.string()), name: z.string(), n: z.int() }),
    index: [["tags[]", "n"], { on: ["name", "n"], ignoreCaseIn: ["name", "n"] }]
  })
  await db.in(tagged).put(1, { tags: ["a", "b"], name: "Ada", n: 0 })
  for (const anyOf of [{ "tags[]": ["a", "b"] }, { name: ["ada", "Ada"] }])
    expect(await db.transaction((tx) => ids(tx.in(tagged).find({}, { anyOf })))).toEqual([1])
  expect(await thrownBy(() => db.in(tagged).find({ tags: "a" }))).toMatchObject(
    badArgument('Its elements are "tags[]"')
  )
})

test("a list keeps its condition when the program reuses the bytes", async () => {
  await table.patch(1, { extra: Uint8Array.of(1) })
  const extra = Uint8Array.of(1)
  const list = table.find({}, { from: { extra } })
  extra[0] = 2
  expect(await ids(list)).toEqual([1])
})

test("the index of a renamed field gives the order and the cursors of the new name", async () => {
  const migration = {
    up: ({ team, ...row }) => ({ ...row, crew: team }),
    down: ({ crew, ...row }) => ({ ...row, team: crew }),
    renames: { team: "crew" }
  }
  const renamed = db.in(peopleWith(["crew"], { value: unchecked(), migrations: [migration] }))
  const options = { sort: [{ on: "crew", reverse: true }], offset: 1, limit: 2 }
  expect((await renamed.find({}, options).explain()).page).toBe('walk the index "crew" in reverse')
  expect(await renamed.find({}, options).page()).toEqual(await renamed.list(options).page())
})

test("a walk takes over if a sort would need too much memory", async () => {
  const long = "x".repeat(12 * 2 ** 20)
  for (const [reverse, expected] of [
    [false, [0, 3, 1, 4, 2, 5]],
    [true, [2, 5, 1, 4, 0, 3]]
  ]) {
    const options = { sort: [{ on: "team", reverse }, () => long], where: () => true }
    expect(await thrownBy(() => table.list(options).keys())).toMatchObject({ code: "too-large" })
    const { rows, total } = await table.find({}, options).page({ total: true })
    expect([rows.map(([[id]]) => id), total]).toEqual([expected, 6])
  }
})

test("conditions see migrations, and defaults at any depth", async () => {
  await table.patch(1, { extra: {} })
  const extra = z.object({ size: z.int().default(5) }).optional()
  const defaulted = db.in(peopleWith([], { value: value.extend({ plan: z.string().default("free"), extra }) }))
  expect(await ids(defaulted.find({ plan: "free", team: 1 }))).toEqual([1, 4])
  expect(await ids(defaulted.find({ "extra.size": 5 }))).toEqual([1])
  const migrated = db.in(peopleWith(["team"], { migrations: [(row) => ({ ...row, team: row.team + 1 })] }))
  expect(await ids(migrated.find({ team: 1 }))).toEqual([0, 3])
})

test("an index whose backfill has failed, or that another process has dropped, changes no answer", async () => {
  await table.patch(1, { extra: { has: "no order" } })
  const unfit = peopleWith([["team", "extra"]])
  expect(await thrownBy(() => db.indexed(unfit))).toMatchObject({ reason: "invalid-value" })
  expect(await ids(db.in(unfit).find({ team: 1 }))).toEqual([1, 4])
  expect((await table.find({ team: 2 }).explain()).page).toBe('walk the index "team"')
  await world.process().dropIndex(peopleWith([]), "team")
  expect(await ids(table.find({ team: 2 }))).toEqual([2, 5])
  expect((await table.find({ team: 2 }).explain()).page).toBe('walk all rows, testing "team"')
})

test("a cursor in a unique index finds a later row that has taken over its value", async () => {
  const named = peopleWith([], { unique: [{ on: "name", nulls: true }] })
  await db.indexed(named)
  const { cursor } = await db
    .in(named)
    .find({}, { sort: ["name"], limit: 1 })
    .page()
  await db.in(named).delete(0)
  await db.in(named).put(9, { team: 0, name: "n0" })
  expect(await ids(db.in(named).find({}, { sort: ["name"], cursor, limit: 2 }))).toEqual([9, 1])
})

test.each([
  ["a new match", 9, { team: 1, name: "n9" }, [2, 3]],
  ["a change of a tested field", 4, { team: 1, name: "other" }, [2, 1]],
  ["a row outside its range", 9, { team: 2, name: "n9" }, [2]]
])("a serializable transaction beside %s", async (_, key, row, expected) => {
  const totals = []
  const [read, written] = [Promise.withResolvers(), Promise.withResolvers()]
  const running = db.transaction(
    async (tx) => {
      const list = tx.in(people).find({ team: 1 }, { startsWith: { name: "n" }, limit: 1 })
      totals.push((await list.page({ total: true })).total)
      read.resolve()
      await written.promise
      await tx.in(people).put(100, { team: 7, name: "" })
    },
    { isolation: "serializable" }
  )
  await read.promise
  await world.process().in(people).put(key, row)
  written.resolve()
  await running
  expect(totals).toEqual(expected)
})

test("a live query follows its answer, and a snapshot keeps its own", async () => {
  const snapshot = db.snapshot()
  await snapshot.timestamp()
  const answers = []
  for await (const answer of db.live((q) => ids(q.in(people).find({ team: 1 }, { sort: ["name"] })))) {
    if (answers.push(answer) === 2) break
    await table.put(9, { team: 1, name: "a" })
  }
  expect(answers).toEqual([
    [1, 4],
    [9, 1, 4]
  ])
  expect(await ids(snapshot.in(people).find({ team: 1 }))).toEqual([1, 4])
})
