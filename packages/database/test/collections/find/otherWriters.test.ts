/** A `find` in a transaction or a live query, beside steady writes of rows that it does not match. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

const notes = collection("notes", { key: [Number], value: unchecked() })
const range = (length) => Array.from({ length }, (_, i) => i)
const reverse = (on) => [{ on, reverse: true }]

let world: VirtualStore
let db: Database
let rowsRead: number
let tickets: Awaited<ReturnType<typeof filled>>
let nextId = 100_000

const ticket = (tenant, id, isOpen) => ({
  tenant,
  id,
  ...(isOpen && { status: "open", tags: ["x", "y"], kind: 1, level: 2, name: "Ada", due: id, code: `c${id}` })
})
const filled = async (name, rows, index, unique = []) => {
  const options = { key: [String, Number], keyFields: ["tenant", "id"], value: unchecked(), index, unique }
  const definition = collection(name, options)
  await db.in(definition).createMany(rows)
  return definition
}
beforeAll(async () => {
  world = await virtualStore()
  db = world.process({ slowMs: 0, onEvent: (event) => (rowsRead = event.rowsRead) })
  const rows = range(1_000).map((id) => ticket("a", id, id % 200 === 199))
  const index = ["status", "tags[]", ["kind", "level"], { on: "name", ignoreCase: true }, "due"]
  tickets = await filled("tickets", rows, index, ["code"])
})
afterAll(() => world.close())

/** Calls `write` between the reads and the commit of each run. */
const beside = async (write, read, options = {}) => {
  let runs = 0
  let asked = Promise.withResolvers()
  const run = async (tx) => {
    runs += 1
    const answer = await read(tx)
    await new Promise(asked.resolve)
    await tx.in(notes).put(0, runs)
    return answer
  }
  const ended = db
    .transaction(run, { isolation: "serializable", attempts: 8, ...options })
    .then((answer) => ({ answer, runs }))
  for (;;) {
    const next = await Promise.race([ended, asked.promise])
    if (typeof next !== "function") return next
    asked = Promise.withResolvers()
    await write(runs)
    next()
  }
}

/** Replaces the only ticket of a tenant whose key begins with the bytes of "a". */
const foreignWrite = async (definition) => {
  await db.in(definition).delete(["a\0", nextId])
  await db.in(definition).create(ticket("a\0", ++nextId, true))
}
const besideOtherTenant = (read, options) =>
  beside(
    () => foreignWrite(tickets),
    (tx) => read(tx.in(tickets)),
    options
  )
const isOwnAndOpen = ({ status, tenant }) => tenant === "a" && status === "open"

test.each([
  ["a value", { status: "open" }, {}, 1],
  ["a few values", {}, { anyOf: { status: ["open", "new"] } }, 1],
  ["many values", {}, { anyOf: { status: ["open", ...range(20)] } }, 1],
  ["elements", {}, { anyOf: { "tags[]": ["x", "y"] } }, 1],
  ["a compound index", { kind: 1, level: 2 }, {}, 1],
  ["an index that ignores case", { name: "Ada" }, {}, 1],
  ["a part of a compound index", { kind: 1 }, {}, 2],
  ["a range", {}, { from: { due: 0 } }, 2],
  ["a unique index", {}, { startsWith: { code: "c" } }, 2]
])("a search by %s commits beside another tenant", async (_, equals, options, runs) => {
  const read = (table) => table.find({ tenant: "a", ...equals }, options).keys()
  const answer = [199, 399, 599, 799, 999].map((id) => ["a", id])
  expect(await besideOtherTenant(read)).toEqual({ answer, runs })
  expect(await read(db.in(tickets))).toEqual(answer)
})

test.each([
  ["count", {}, (list) => list.count()],
  ["sum", {}, (list) => list.sum("id")],
  ["a sorted groupBy", { sort: reverse("due") }, (list, rank = 0) => list.groupBy(({ id }) => ({ id, rank: rank++ }))],
  ["a page with a total", { limit: 2, offset: 1 }, (list) => list.page({ total: true })],
  ["a reverse page", { limit: 4, sort: reverse("id") }, (list) => list.page()]
])("%s commits beside another tenant", async (_, options, call) => {
  const answer = await call(db.in(tickets).list({ ...options, where: isOwnAndOpen }))
  const by = (more) => besideOtherTenant((table) => call(table.find({ tenant: "a" }, { ...options, ...more })))
  expect(await by({ optional: { status: "open" } })).toEqual({ answer, runs: 1 })
  expect(await by({ from: { due: 0 } })).toEqual({ answer, runs: 2 })
})

test("a narrowed index continues at any cursor, and has the transaction's own writes", async () => {
  await foreignWrite(tickets)
  for (const sort of [undefined, reverse("id")]) {
    for (const offset of [0, 500]) {
      const { cursor } = await db.in(tickets).list({ sort, offset, limit: 1 }).page()
      const window = { sort, cursor, limit: 2 }
      const expected = await db
        .in(tickets)
        .list({ ...window, where: isOwnAndOpen })
        .page()
      expect(await db.in(tickets).find({ tenant: "a", status: "open" }, window).page()).toEqual(expected)
    }
  }
  const deleteOwn = async (table) => {
    await table.create(ticket("a", 5_000, true))
    const keys = await table.find({ tenant: "a", status: "open" }).keys()
    await table.deleteMany(keys.slice(5))
    return keys.length
  }
  expect(await besideOtherTenant(deleteOwn)).toEqual({ answer: 6, runs: 1 })
})

const dueCount = (view, definition = tickets) =>
  view
    .in(definition)
    .find({ tenant: "a" }, { from: { due: 0 } })
    .count()

test("a narrowed index conflicts with each new match", async () => {
  const write = (run) => run <= 8 && db.in(tickets).create(ticket("a", 2_000 + run, true))
  const read = (tx) => tx.in(tickets).find({ tenant: "a", status: "open" }).count()
  const result = await beside(write, read, { attempts: 9 })
  await db.in(tickets).deleteMany(range(9).map((run) => ["a", 2_000 + run]))
  expect(result).toEqual({ answer: 13, runs: 9 })
})

test("a conflict at a written row keeps the cheap plan", async () => {
  await beside(() => {}, dueCount)
  const ofOneRun = rowsRead
  expect((await beside((run) => run === 1 && db.in(notes).put(0, -1), dueCount)).runs).toBe(2)
  expect(rowsRead).toBe(2 * ofOneRun)
})

test("an error names the index that ends the conflicts", async () => {
  const rows = range(1_000).map((id) => ticket("a", id, id === 0))
  const outcomeWith = async (name, index) => {
    const definition = await filled(name, rows, index)
    const write = () => db.in(definition).createMany([ticket("a", ++nextId, false), ticket("b", nextId, true)])
    return beside(write, (tx) => dueCount(tx, definition), { attempts: 2 }).catch((error) => error)
  }
  const { code, message, reason } = await outcomeWith("plain", ["due"])
  expect([reason, code]).toEqual(["conflict", "contention"])
  expect(message).toContain('the index ["tenant", "due"] of "plain"')
  expect(await outcomeWith("advised", ["due", ["tenant", "due"]])).toEqual({ answer: 1, runs: 1 })
})

test("a large first source is kept only after several conflicts", async () => {
  const large = await filled(
    "large",
    range(10_000).map((id) => ticket("a", id, id === 0)),
    ["due"]
  )
  const read = (tx) =>
    tx
      .in(large)
      .find({ tenant: "a" }, { from: { due: 0 } })
      .keys()
  expect(await beside(() => foreignWrite(large), read)).toEqual({ answer: [["a", 0]], runs: 4 })
}, 60_000)

test("the run that has reserved its reads keeps the plan, so it commits although both sources are busy", async () => {
  const busy = await filled(
    "busy",
    range(1_000).map((id) => ticket("a", id, id === 0)),
    ["due"]
  )
  let [runs, isOver] = [0, false]
  const run = async (tx) => {
    runs += 1
    await dueCount(tx, busy)
    await world.clock.pause(50)
    await tx.in(notes).put(0, runs)
  }
  const write = async () => {
    while (!isOver) {
      await world.clock.pause(20)
      await db.in(busy).createMany([ticket("a", ++nextId, false), ticket("b", nextId, true)])
    }
  }
  await Promise.all([db.transaction(run).finally(() => (isOver = true)), write()])
  expect(runs).toBe(3)
})

test("narrowing does not make a busy index replace a quiet one", async () => {
  const own = range(1_000).map((id) => ({ ...ticket("a", id, id === 0), customer: id % 50 }))
  const others = range(400).map((id) => ticket("b", id, true))
  const orders = await filled("orders", [...own, ...others], ["status", "customer", ["kind", "level"]])
  const write = () => db.in(orders).create({ ...ticket("a", ++nextId, true), customer: 99 })
  const count = (equals) => (tx) =>
    tx
      .in(orders)
      .find({ tenant: "a", ...equals })
      .count()
  expect(await beside(write, count({ status: "open", customer: 0 }))).toEqual({ answer: 1, runs: 1 })
  // The index is large, but its narrowed range is a small part of the first source.
  await db.transaction(count({ status: "open" }))
  expect(rowsRead).toBeLessThan(600)
})

test("a transaction leaves a narrowed first source that is small but busy", async () => {
  const own = range(20).map((id) => ({ ...ticket("b", id, true), customer: id }))
  const rows = [...range(600).map((id) => ticket("a", id, true)), ...own]
  const calls = await filled("calls", rows, [["kind", "level"], "customer"])
  const write = () => db.in(calls).create(ticket("b", ++nextId, true))
  const read = (tx) => tx.in(calls).find({ tenant: "b", kind: 1, level: 2, customer: 1 }).count()
  expect(await beside(write, read)).toEqual({ answer: 1, runs: 1 })
  const foreign = () => db.in(calls).create(ticket("A", ++nextId, true))
  expect(await beside(foreign, read)).toEqual({ answer: 1, runs: 2 })
})

test("a conflict that both sources have keeps the cheap plan, until another tenant causes one", async () => {
  const own = (run) => db.in(tickets).create(ticket("a", 4_000 + run, true))
  expect(await beside((run) => run === 1 && own(0), dueCount)).toEqual({ answer: 6, runs: 2 })
  expect(rowsRead).toBeLessThan(1_100)
  expect(await beside((run) => (run === 1 ? own(1) : foreignWrite(tickets)), dueCount)).toEqual({ answer: 7, runs: 4 })
  await db.in(tickets).deleteMany([0, 1].map((run) => ["a", 4_000 + run]))
})

test("a live query moves to the quiet source, and stays current on both", async () => {
  let runs = 0
  const query = async (view) => {
    runs += 1
    await view.in(notes).get(1)
    return dueCount(view)
  }
  const results = db.live(query)[Symbol.asyncIterator]()
  const rerunsBeside = async (write, times = 4) => {
    const before = runs
    for (const _ of range(times)) {
      await write()
      await world.clock.pause(1_000)
    }
    return runs - before
  }
  const create = (tenant, isOpen) => () => db.in(tickets).create(ticket(tenant, ++nextId, isOpen))
  expect((await results.next()).value).toBe(5)
  const second = results.next()
  // Another collection says nothing about the plan.
  expect(await rerunsBeside(() => db.in(notes).put(1, runs), 2)).toBe(2)
  expect(await rerunsBeside(create("a", false))).toBe(0)
  // Nor does a row that both sources have.
  expect(await rerunsBeside(() => db.in(tickets).patch(["a", 999], { note: runs }), 2)).toBe(2)
  expect(await rerunsBeside(create("a", false))).toBe(0)
  expect(await rerunsBeside(create("b", true))).toBe(1)
  await db.in(tickets).create(ticket("a", 3_000, true))
  expect((await second).value).toBe(6)
  const third = results.next()
  expect(await rerunsBeside(create("a", false))).toBe(0)
  await db.in(tickets).delete(["a", 3_000])
  expect((await third).value).toBe(5)
  await results.return()
})

test("of a key with three parts only the first ones narrow an index, and never a unique one", async () => {
  const key = { key: [String, String, Number], keyFields: ["tenant", "team", "id"] }
  const table = db.in(collection("tasks", { ...key, value: unchecked(), index: [["kind", "level"]], unique: ["code"] }))
  await table.createMany(range(8).map((id) => ({ ...ticket("ab"[id % 2], id, true), team: "xy"[id >> 2] })))
  expect(await table.find({ team: "x", kind: 1, level: 2 }).count()).toBe(4)
  expect(await table.find({ tenant: "a", code: "c2" }).keys()).toEqual([["a", "x", 2]])
})
