/** What totals read, and what a transaction or a live query reads and depends on once it has left its first plan. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { SourceReader } from "../../../src/collections/find/SourceReader.ts"
import { packKey } from "../../../src/format/key.ts"
import { rowKeyOf } from "../../../src/format/layout.ts"

const invoices = collection("invoices", {
  key: [String, Number],
  keyFields: ["tenant", "id"],
  value: unchecked(),
  index: ["customer"]
})
const notes = collection("notes", { key: [Number], value: unchecked() })
const range = (length) => Array.from({ length }, (_, i) => i)
/** Each test that writes has its own customer above 30, who has 20 invoices. */
const listOf = (view, customer) => view.in(invoices).find({ tenant: "a", customer })

let world: VirtualStore
let db: Database
let rowsRead: number
beforeAll(async () => {
  world = await virtualStore()
  db = world.process({ slowMs: 0, onEvent: (event) => (rowsRead = event.rowsRead) })
  await db.in(invoices).createMany(range(1_000).map((id) => ({ tenant: "a", id, customer: id % 50, cents: 1 })))
})
afterAll(() => world.close())

const put = (view, id, customer) => view.in(invoices).put(["a", id], { tenant: "a", id, customer, cents: 1 })

/** Commits `write` after the first run of a serializable transaction has read. Returns the answer of each run. */
const answersBeside = async (read, write) => {
  const answers = []
  const [paused, written] = [Promise.withResolvers(), Promise.withResolvers()]
  const run = async (tx) => {
    answers.push(await read(tx))
    paused.resolve()
    await written.promise
    await tx.in(notes).put(0, 0)
  }
  const running = db.transaction(run, { isolation: "serializable" })
  await paused.promise
  await write()
  written.resolve()
  await running
  return answers
}

test.each([
  ["values", 31, async (list) => (await list.values()).length],
  ["count", 32, (list) => list.count()],
  ["sum", 33, (list) => list.sum("cents")],
  ["total", 34, async (list) => (await list.page({ total: true })).total]
])(
  "%s conflicts with a new match, but not with a row that only the estimate has counted",
  async (_, customer, call) => {
    const beside = (write) => answersBeside((tx) => call(listOf(tx, customer)), write)
    expect(await beside(() => put(db, 530 + customer / 100, 99))).toEqual([20])
    expect(await beside(() => put(db, 2_000 + customer, customer))).toEqual([20, 21])
  }
)

test("a live query runs again for a new match, but not for a row that only the estimate has counted", async () => {
  const sums = []
  const query = async (view) => sums.push(await listOf(view, 35).sum("cents"))
  const results = db.live(query)[Symbol.asyncIterator]()
  await results.next()
  // A query runs again only while its next result is awaited.
  const second = results.next()
  await put(db, 530.5, 99)
  await world.clock.pause(1_000)
  await put(db, 2_035, 35)
  await second
  await results.return()
  expect(sums).toEqual([20, 21])
})

test("the second plan has the transaction's writes", async () => {
  const keys = await db.transaction(async (tx) => {
    await put(tx, 986, 99)
    await put(tx, 2_036, 36)
    return listOf(tx, 36).keys()
  })
  expect(keys.map(([, id]) => id)).toEqual([...range(19).map((i) => 36 + 50 * i), 2_036])
  expect(rowsRead).toBeLessThan(600)
})

test("a locked row that is newer than its index entries is matched by its value", async () => {
  const transaction = (body, options) =>
    world.store.transaction(async (txn) => {
      await txn.timestamp()
      await put(db, 987, 38)
      await txn.lock([rowKeyOf("invoices", packKey(["a", 987]))])
      return body(txn)
    }, options)
  const body = async (tx) => ({
    gained: await listOf(tx, 38).sum("cents"),
    lost: await tx.in(invoices).find({ customer: 37, cents: 1 }).sum("cents")
  })
  const sums = await world.process({}, { transaction }).transaction(body, { isolation: "snapshot" })
  expect(sums).toEqual({ gained: 21, lost: 19 })
})

test("a plan that rejects few rows estimates nothing", async () => {
  using counts = spyOn(SourceReader.prototype, "count")
  await db.transaction((tx) =>
    tx
      .in(invoices)
      .find({ tenant: "a" }, { from: { customer: 5 } })
      .values()
  )
  expect(counts).not.toHaveBeenCalled()
})

test("a total reads each row once, unless the order decides which rows count", async () => {
  const find = (options) => db.in(invoices).find({}, { to: { customer: 10 }, ...options })
  expect([await find().sum("cents"), rowsRead]).toEqual([200, 200])
  expect([await find({ sort: ["cents"] }).groupBy(() => ({})), rowsRead]).toEqual([[{ count: 200 }], 200])
  expect(await find({ limit: 3 }).sum("id")).toBe(3)
  expect(await find({ offset: 198 }).sum("id")).toBe(958 + 959)
  expect(await find({ cursor: (await find({ limit: 198 }).page()).cursor }).sum("id")).toBe(958 + 959)
})

test("a total that leaves a wide range of an index for the table counts each row once", async () => {
  expect(
    await db
      .in(invoices)
      .find({}, { to: { customer: 30 } })
      .sum("cents")
  ).toBe(600)
})

test("a change of plan gives the program's functions no row twice", async () => {
  const callsOf = async (use) => {
    let calls = 0
    await use(() => ++calls)
    return calls
  }
  const wide = db.in(invoices).find({}, { to: { customer: 30 } })
  expect(await callsOf((counted) => wide.sum(counted))).toBe(600)
  await db.transaction(async (tx) => {
    expect(await callsOf((counted) => listOf(tx, 7).sum(counted))).toBe(20)
    const find = (where) => tx.in(invoices).find({ tenant: "a", customer: 7 }, { where, sort: ["cents"] })
    expect(await callsOf((where) => find(where).count())).toBe(20)
    expect(await callsOf((where) => find(where).values())).toBe(20)
  })
})

test("an index that covers many values is counted", async () => {
  const find = (limit) => db.in(invoices).find({}, { anyOf: { customer: range(30) }, limit })
  expect([await find().count(), rowsRead]).toEqual([600, 0])
  expect((await find(3).page({ total: true })).total).toBe(600)
  expect(rowsRead).toBeLessThan(10)
})

test("a transaction keeps a wide index, although the whole table would be cheaper", async () => {
  const points = collection("points", { key: [Number], value: unchecked(), index: ["x", "y"] })
  await db.in(points).putMany(range(1_500).map((id) => [id, { x: id, y: 1_499 - id }]))
  const list = (tx) => tx.in(points).find({}, { to: { x: 1_300, y: 1_300 } })
  const writeOutside = () => db.in(points).put(2_000, { x: 2_000, y: 2_000 })
  expect(await answersBeside((tx) => list(tx).count(), writeOutside)).toEqual([1_100])
})

test("a transaction keeps a source that it has nearly read", async () => {
  const list = (tx) => tx.in(invoices).find({ tenant: "a", customer: 7 }, { to: { id: 140 } })
  expect([await db.transaction((tx) => list(tx).sum("cents")), rowsRead]).toEqual([3, 140])
})
