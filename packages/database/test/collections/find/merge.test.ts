/** A walk merges the ranges of short lists. Its pages are those of `list({ where, sort })`, and it reads little more. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { ciOrHunt } from "../../../../../scripts/sample.ts"
import { seedOr } from "../../../../../scripts/testSeed.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { packKey } from "../../../src/format/key.ts"
import { rowKeyOf } from "../../../src/format/layout.ts"

let state = seedOr(1)
const random = (n) => {
  state = (state * 48_271) % 2_147_483_647
  return state % n
}
const pick = (values) => values[random(values.length)]
const some = (length, make) => Array.from({ length }, make)
const down = (on) => ({ on, reverse: true })

const domains = { org: () => random(3), status: () => random(4), "tags[]": () => random(4), rare: () => random(60) }
const rows = collection("rows", {
  key: [Number, Number],
  keyFields: ["org", "id"],
  value: unchecked(),
  index: [["status", "rank", "at"], ["org", "at"], ["tags[]", "status", "at"], "status", "rare"]
})
const notes = collection("notes", { key: [Number], value: unchecked() })
const newRow = (_, id) => {
  const tags = some(random(4), domains["tags[]"])
  return { org: random(3), id, status: random(4), rank: random(2), at: random(200), rare: random(60), tags }
}
const written = some(800, newRow).map((row) => [[row.org, row.id], row])

let world: VirtualStore
let db: Database
let rowsRead: number
beforeAll(async () => {
  world = await virtualStore()
  db = world.process({ slowMs: 0, onEvent: (event) => (rowsRead = event.rowsRead) })
  await db.in(rows).putMany(written.slice(20))
  await db.in(rows).putMany(written.slice(0, 20), { ttl: "1ms" })
  await world.clock.pause(2)
})
afterAll(() => world.close())

const shapes = [
  [["status"], undefined],
  [["status"], [down("rank"), "at"]],
  [["status"], ["rank", "status", "at"]],
  [["status"], [down("rank"), down("status"), down("at")]],
  [["status"], ["rank", down("status"), "at"]],
  [["status"], [down("rank"), down("at"), down("org"), down("id")]],
  [["status"], ["rank", "rare"]],
  [["org"], ["at"]],
  [["org"], [down("at")]],
  [["org"], [down("id")]],
  [["tags[]", "status"], ["at"]],
  [
    ["tags[]", "status"],
    [down("at"), "rank"]
  ]
]

/** Returns 1 if the query was merged. */
const check = async (table) => {
  const [fields, sort] = pick(shapes)
  const anyOf = Object.fromEntries(fields.map((field) => [field, some(2 + random(2), domains[field])]))
  if (random(5) === 0) anyOf.rare = some(3, domains.rare)
  const valuesOf = (row, field) => (field === "tags[]" ? row.tags : [row[field]])
  const own = random(5) === 0 ? (row) => row.id % 5 === 0 : undefined
  const where = (row) =>
    Object.keys(anyOf).every((on) => valuesOf(row, on).some((one) => anyOf[on].includes(one))) && (own?.(row) ?? true)
  let cursor: string | undefined
  for (let pages = 0; pages < 3; pages++) {
    const window = { sort, cursor, limit: pick([1, 3, 7, 70, 70, undefined]), offset: pick([0, 0, 5, 80]) }
    const total = random(4) === 0
    const expected = await table.list({ ...window, where }).page({ total })
    const page = await table.find({}, { ...window, anyOf, where: own }).page({ total })
    expect(page, Bun.inspect({ anyOf, own, window })).toEqual(expected)
    cursor = expected.cursor
  }
  return (await table.find({}, { anyOf, sort, limit: 3 }).explain()).page.startsWith("merge") ? 1 : 0
}

const checkAll = async (view) => {
  const queries = ciOrHunt(10, 150)
  let merges = 0
  for (let i = 0; i < queries; i++) merges += await check(view.in(rows))
  expect(merges).toBeGreaterThan(queries / 10)
  return "checked"
}

test("merged pages are those of a sorted list", () => checkAll(db), 60_000)

test("merged pages have a transaction's own writes", async () => {
  await db.transaction(async (tx) => {
    await tx.in(rows).deleteMany(written.slice(40, 50).map(([key]) => key))
    for (const [key] of written.slice(20, 40)) await tx.in(rows).put(key, { ...newRow(0, key[1]), org: key[0] })
    await checkAll(tx)
  })
}, 60_000)

test("a transaction that has locked a row newer than its entries gets that row at its new position", async () => {
  const options = { anyOf: { org: [0, 1] }, sort: ["at"], limit: 60 }
  const [[key, first]] = await db.in(rows).find({}, options).toArray()
  const transaction = (body, given) =>
    world.store.transaction(async (txn) => {
      await txn.timestamp()
      await db.in(rows).put(key, { ...first, at: 199 })
      await txn.lock([rowKeyOf("rows", packKey(key))])
      return body(txn)
    }, given)
  // With a filter, the page needs several rounds of each range.
  const where = ({ id }) => id % 3 === first.id % 3
  const read = (tx) =>
    tx
      .in(rows)
      .find({}, { ...options, where, limit: 20 })
      .keys()
  const keys = await world.process({}, { transaction }).transaction(read, { isolation: "snapshot" })
  expect(keys).toEqual(await read(db))
})

test("a live query has the same pages", async () => {
  for await (const result of db.live(checkAll)) return expect(result).toBe("checked")
}, 60_000)

test.each([
  [{ status: [0, 1] }, ["rank", "at"], 70],
  [{ status: [0, 1] }, ["rank", "status", "at"], 70],
  [{ org: [0, 1] }, ["at"], 70],
  [{ "tags[]": [0, 1, 2, 3], status: [0, 1, 2, 3] }, ["at"], 200]
])("each page of %j by %j reads at most %d rows", async (anyOf, sort, rowsMax) => {
  let cursor: string | undefined
  do {
    cursor = (await db.in(rows).find({}, { anyOf, sort, cursor, limit: 25 }).page()).cursor
    expect(rowsRead).toBeLessThanOrEqual(rowsMax)
  } while (cursor !== undefined)
})

test("a range without matches is read only as far as the page, and where sees each row once", async () => {
  const seen = []
  const where = ({ id, status }) => seen.push(id) && status === 0
  const anyOf = { "tags[]": [0, 1], status: [0, 1] }
  expect(
    await db
      .in(rows)
      .find({}, { anyOf, sort: ["at"], limit: 5, where })
      .keys()
  ).toHaveLength(5)
  expect(rowsRead).toBeLessThan(100)
  expect(seen).toEqual([...new Set(seen)])
})

test("a sort function gets only the matching rows", async () => {
  const where = ({ rare }) => rare < 30
  const strict = (row) => (where(row) ? row.rare : {})
  const options = { anyOf: { org: [0, 1] }, sort: ["at", strict], limit: 25, where }
  const list = db.in(rows).find({}, options)
  expect((await list.explain()).page).toStartWith("merge")
  expect(await list.keys()).toHaveLength(25)
})

const tickets = collection("tickets", {
  key: [Number, Number],
  keyFields: ["org", "id"],
  value: unchecked(),
  index: [["status", "rank", "level"], { on: ["agent", "status", "rank"], ignoreCaseIn: ["agent"] }]
})
const newTicket = (_, id) => {
  const agent = pick(["Ann", "ANN", "ann", "Bob"])
  return { org: random(3), id, status: random(3), rank: random(5), level: random(3), agent }
}

test.each([
  ["a sort by the list's field after one that the index lacks", { status: [0, 1] }, ["rank", "agent", "status"]],
  ["an equality on a later field of the index", { level: [1], status: [0, 1] }, ["rank"]],
  ["an equality on a sorted field of the index", { level: [1], status: [0, 1] }, ["level", "rank"]],
  ["one spelling in an index that ignores case", { agent: ["Ann"], status: [0, 1] }, ["agent", "rank"]],
  ["a spelling for each range", { agent: ["Ann", "ANN"], status: [0, 1] }, [down("agent"), down("rank")]]
])("a merge keeps the order with %s", async (_, anyOf, sort) => {
  const table = db.in(tickets)
  if ((await table.count()) === 0) await table.createMany(some(400, newTicket))
  const where = (row) => Object.keys(anyOf).every((on) => anyOf[on].includes(row[on]))
  const expected = await table.list({ where, sort }).keys()
  // A transaction does not count, so it keeps the merge although a sort of so few rows would be cheaper.
  await db.transaction(async (tx) => {
    const find = (window) => tx.in(tickets).find({}, { anyOf, sort, ...window })
    expect((await find({ limit: 5 }).explain()).page).toStartWith("merge")
    const found = []
    let cursor: string | undefined
    do {
      const page = await find({ limit: 5, cursor }).page()
      found.push(...page.rows.map(([key]) => key))
      cursor = page.cursor
    } while (cursor !== undefined && found.length <= expected.length)
    expect(found).toEqual(expected)
  })
})

test.each([
  ["the key", ["team", "id"]],
  ["the row", undefined]
])("ranges that differ only in case have each row once, with the spelling in %s", async (name, keyFields) => {
  const index = [{ on: ["team", "status"], ignoreCaseIn: ["team"] }]
  const table = db.in(collection(name, { key: [String, Number], keyFields, value: unchecked(), index }))
  const teams = ["red", "RED", "Red", "blue"]
  const rowOf = (_, id) => ({ team: teams[id % 4], id, status: id % 15 })
  await table.putMany(some(120, rowOf).map((row) => [[row.team, row.id], row]))
  const list = table.find({}, { anyOf: { team: ["red", "RED"], status: [0, 1] } })
  expect((await list.explain()).total).toContain("at 4 values")
  expect(await list.count()).toBe(8)
})

test("more than 16 ranges are not merged", async () => {
  const planOf = async (length) => {
    const anyOf = { status: some(length, (_, i) => i) }
    return (
      await db
        .in(rows)
        .find({}, { anyOf, sort: ["rank", "at"], limit: 3 })
        .explain()
    ).page
  }
  expect(await planOf(16)).toBe('merge the index ["status", "rank", "at"] at 16 values')
  expect(await planOf(17)).toStartWith("sort")
})

const firstPageIn = (view) =>
  view
    .in(rows)
    .find({}, { anyOf: { org: [0, 1] }, sort: ["at"], limit: 5 })
    .keys()
const insert = (id, at) => db.in(rows).put([1, id], { ...newRow(0, id), org: 1, at })

test("a serializable page conflicts with an insert into it, and not with one far behind it", async () => {
  const runsWith = async (id, at) => {
    let runs = 0
    await db.transaction(async (tx) => {
      await firstPageIn(tx)
      if (runs++ === 0) await db.outside(() => insert(id, at))
      await tx.in(notes).put(0, runs)
    })
    return runs
  }
  expect([await runsWith(1_000, 150), await runsWith(1_001, -1)]).toEqual([1, 2])
})

test("a live page runs again for an insert into it, and not for one far behind it", async () => {
  // The deletion of the expired rows would cause a run of its own.
  await db.in(rows).deleteMany(written.slice(0, 20).map(([key]) => key))
  let runs = 0
  const results = db.live((view) => ++runs && firstPageIn(view))[Symbol.asyncIterator]()
  await results.next()
  const second = results.next()
  await insert(1_002, 150)
  await world.clock.pause(1_000)
  expect(runs).toBe(1)
  await insert(1_003, -2)
  expect([(await second).value[0], runs]).toEqual([[1, 1_003], 2])
  await results.return()
})
