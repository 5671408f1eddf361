/** An insert outside a transaction lets the commit check that its row is new, with the results of one that reads first. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { InProcessLane } from "../../../../embedded/src/inProcess/InProcessLane.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"
import { packKey } from "../../../src/format/key.ts"
import { rowKeyOf } from "../../../src/format/layout.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"], index: ["name"] })
const outcome = (call) =>
  call.then(
    () => "done",
    (error) => error.reason
  )

afterEach(() => mock.restore())

const start = async (store, definition = users) => {
  const db = store.process({ leaseMs: 60_000 })
  await db.in(definition).insert(1, { email: "a" })
  return { table: db.in(definition) }
}

/** The store runs the next prewrite, and the client misses the answer. */
const loseAnswer = () => {
  const spy = spyOn(InProcessLane.prototype, "send").mockImplementation(function (ticket) {
    spy.mockRestore()
    expect(ticket.request.case).toBe("prewrite")
    this.send({ ...ticket, waiter: { onReply: () => ticket.waiter.onLost(undefined, true) } })
  })
}

test("a duplicate gets its error, also if its value has another problem, and writes nothing", async () => {
  await using store = await virtualStore()
  const { table } = await start(store)
  const name = "n".repeat(10_000)
  expect(await outcome(table.insert(1, { email: "b" }))).toBe("exists")
  expect(await outcome(table.insert(1, { email: "a" }))).toBe("exists")
  expect(await outcome(table.insert(1, { name }))).toBe("exists")
  expect(await outcome(table.insert(2, { name }))).toBe("invalid-value")
  expect(await outcome(table.insert(2, { email: "a" }))).toBe("taken")
  expect(await table.list().toArray()).toEqual([[[1], { email: "a" }]])
  expect(await table.getBy("email", "b")).toBeUndefined()
})

test("an expired row gives up its key and its unique value, and onWrite sees no stored row", async () => {
  await using store = await virtualStore()
  const onWrite = (value, stored) => ({ ...value, revision: (stored?.revision ?? 0) + 1 })
  const { table } = await start(
    store,
    collection("revised", { key: [Number], value: unchecked(), unique: ["email"], onWrite })
  )
  await table.insert(2, { email: "b" }, { ttl: "10ms" })
  await table.insert(3, { email: "c" }, { ttl: "10ms" })
  await store.clock.pause(20)
  await table.insert(2, { email: "c" })
  expect(await table.getBy("email", "c")).toEqual([[2], { email: "c", revision: 1 }])
  expect([await table.getBy("email", "b"), await table.count()]).toEqual([undefined, 2])
})

test("a duplicate does not wait for a transaction that has locked the row", async () => {
  await using store = await virtualStore()
  const { table } = await start(store)
  const locked = Promise.withResolvers()
  const inserted = locked.promise.then(() => outcome(table.insert(1, {})))
  await store.store.transaction(async (tx) => {
    locked.resolve(await tx.lock([rowKeyOf("users", packKey([1]))]))
    expect(await inserted).toBe("exists")
  })
})

test("of inserts that race for a key or a unique value, one wins", async () => {
  await using store = await virtualStore()
  await start(store)
  const race = async (insert) =>
    (await Promise.all([3, 4, 5].map((i) => outcome(insert(store.process().in(users), i))))).sort()
  expect(await race((table, i) => table.insert(2, { name: i }))).toEqual(["done", "exists", "exists"])
  expect(await race((table, i) => table.insert(i, { email: "b" }))).toEqual(["done", "taken", "taken"])
})

test.each([
  [2, "done"],
  [1, "exists"]
])("after a lost answer the insert of row %i ends as %s", async (id, expected) => {
  await using store = await virtualStore()
  const { table } = await start(store)
  loseAnswer()
  expect(await outcome(table.insert(id, { email: "b" }))).toBe(expected)
  expect(await table.count()).toBe(id)
})

test("an insert that arrives after another process has added a unique index obeys it", async () => {
  await using store = await virtualStore()
  const define = (unique) => collection("tags", { key: [Number], value: unchecked(), unique })
  const table = store.process().in(define([]))
  await table.insert(1, { name: "a" })
  const spy = spyOn(InProcessLane.prototype, "send").mockImplementation(function (ticket) {
    spy.mockRestore()
    expect(ticket.request.case).toBe("prewrite")
    void store
      .process()
      .indexed(define(["name"]))
      .then(() => this.send(ticket))
  })
  expect(await outcome(table.insert(2, { name: "a" }))).toBe("taken")
})

test("in a transaction a duplicate fails at its call, in the first run", async () => {
  await using store = await virtualStore()
  await start(store)
  const seen = []
  await store.process().transaction(async (tx) => {
    seen.push(await outcome(tx.in(users).insert(1, {})), await outcome(tx.in(users).insert(2, { email: "a" })))
  })
  expect(seen).toEqual(["exists", "taken"])
})
