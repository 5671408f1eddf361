/** Errors name the program's lines, and slow calls give an event. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import {
  collection,
  connect,
  type Database,
  type DatabaseEvent,
  KvError,
  open,
  queue,
  unchecked
} from "../../../reefkv/src/index.ts"
import { withCaller } from "../../src/calls/callerStack.ts"
import { makeWarn } from "../../src/events/events.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"], index: ["team"] })
const notes = collection("notes", { key: [Number], value: unchecked() })
const mails = queue("mails", { value: unchecked() })

let world: VirtualStore
let db: Database
let events: Array<DatabaseEvent>
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ slowMs: 0, onEvent: (event) => event.type === "slow-call" && events.push(event) })
  await db.in(users).putMany(Array.from({ length: 30 }, (_, n) => [[n], { email: `${n}`, team: n % 3 }]))
  events.length = 0
})
afterEach(() => world.close())

const other = collection("users", { key: [String], value: unchecked() })
const never = () => new Promise(() => {})

test.each([
  ["insert", () => db.in(users).insert([1], {})],
  ["put", () => db.in(users).put([50], { email: "1" })],
  ["update", () => db.in(users).update([2], () => ({ email: "1" }))],
  ["putMany", () => db.in(users).putMany([[[50], { email: "1" }]])],
  ["get", () => db.in(other).get("a")],
  ["toArray", () => db.in(other).list().toArray()],
  ["a loop", () => db.in(other).list()[Symbol.asyncIterator]().next()],
  ["a snapshot", () => db.snapshot().in(other).count()],
  ["transaction", () => db.transaction(never, { timeoutMs: 100 })],
  ["indexed", () => db.indexed(other)],
  ["send", () => db.in(mails).send(1)],
  ["a raw call", () => db.raw.transaction(never, { timeoutMs: 100 })]
])("the error of %s has the function that awaited it", async (name, call) => {
  if (name === "send") await db.close()
  async function handleRequest() {
    await call()
  }
  expect((await handleRequest().catch((error) => error)).stack).toContain("handleRequest")
})

test("an error in a transaction stays one object, and names both the call and the transaction", async () => {
  let inner: unknown
  async function register(tx) {
    try {
      await tx.in(users).insert([1], {})
    } catch (error) {
      inner = error
      throw error
    }
  }
  async function handleRequest() {
    await db.transaction(register)
  }
  const error = await handleRequest().catch((thrown) => thrown)
  expect(error).toBe(inner)
  expect(error.stack).toMatch(/register[\s\S]*handleRequest/)
})

test("callers that share an error get only their own lines, and an error of the program stays as it is", async () => {
  const shared = Promise.reject(new KvError({ reason: "closed", code: "too-large", message: "over" }))
  async function firstCaller() {
    await withCaller(shared)
  }
  async function secondCaller() {
    await withCaller(shared)
  }
  const errors = await Promise.all([firstCaller().catch((error) => error), secondCaller().catch((error) => error)])
  expect(errors.map(({ stack }) => stack.match(/\w+(?<!with)Caller/g))).toEqual([["firstCaller"], ["secondCaller"]])
  expect(errors[1]).toBeInstanceOf(KvError)
  expect(errors[1]).toMatchObject({ reason: "closed", code: "too-large", message: "over" })
  const own = new Error("mine")
  const { stack } = own
  await expect(db.transaction(() => Promise.reject(own))).rejects.toBe(own)
  expect(own.stack).toBe(stack)
})

const reported = () =>
  events.splice(0).map(({ attempts, call, collection, rowsRead }) => `${collection} ${call} ${rowsRead} ${attempts}`)

test("each call counts its own rows, also beside others", async () => {
  const table = db.in(users)
  await Promise.all([table.get(1), table.getMany([[1], [2], [99]]), table.by("team", 1).toArray(), table.count()])
  expect(reported().sort()).toEqual(["users by.toArray 10 1", "users count 0 1", "users get 1 1", "users getMany 2 1"])
  await table.update([1], (row) => row)
  await db.snapshot().in(users).getBy("email", "4")
  await table.clear()
  expect(reported()).toEqual(["users update 1 1", "users getBy 1 1", "users clear 30 1"])
})

test("a transaction is one call, with its collections and attempts", async () => {
  const writer = world.process()
  let runs = 0
  await db.transaction(async (tx) => {
    const row = await tx.in(users).get(1)
    if (++runs === 1) await writer.in(users).put([1], { email: "new" })
    await tx.in(notes).put([1], row)
    await tx.in(users).delete(1)
    await world.clock.pause(100)
  })
  expect(events[0].ms).toBeWithin(200, 400)
  expect(reported()).toEqual(["users, notes transaction 4 2"])
})

test("counters, raw keys and snapshots are timed too", async () => {
  await db.add("visits", 1n)
  await db.total("visits")
  await db.snapshot().total("visits")
  await db.raw.put("a", "b")
  await db.raw.scan().toArray()
  await db.raw.snapshot().get("a")
  expect(events.map(({ call, collection }) => `${collection}.${call}`).join(" ")).toBe(
    "db.add db.total db.snapshot.total raw.put raw.scan.toArray raw.snapshot.get"
  )
})

test("an update reports its second attempt", async () => {
  const writer = world.process()
  await writer.in(users).update([2], (row) => row)
  await db.in(users).update([2], (row) => row)
  events.length = 0
  await Promise.all([writer, db].map((one) => one.in(users).update([1], (row) => ({ ...row, n: (row.n ?? 0) + 1 }))))
  expect(reported()).toEqual(["users update 2 2"])
})

test("only calls from slowMs on are reported, and the body of a loop does not count", async () => {
  const timed = world.process({ slowMs: 500, onEvent: (event) => events.push(event) })
  for await (const _ of timed.in(users).list()) await world.clock.pause(100)
  await timed.transaction(() => world.clock.pause(499))
  expect(reported()).toEqual([])
  await timed.in(users).update([1], (row) => {
    world.block(500)
    return row
  })
  for await (const _ of db.in(users).list({ limit: 5 })) break
  expect(reported()).toEqual(["users update 1 1", "users list 6 1"])
})

test("a loop is slow by the sum of its waits", async () => {
  const timed = world.process({ slowMs: 500, onEvent: (event) => events.push(event) })
  const where = () => {
    world.block(20)
    return true
  }
  await Array.fromAsync(timed.in(users).list({ where }))
  expect(reported()).toEqual(["users list 30 1"])
})

test("without onEvent, five slow calls of a collection are printed", () => {
  const printed = []
  const { emitWarning } = process
  process.emitWarning = (text) => printed.push(text)
  try {
    const warn = makeWarn(() => 0)
    for (let i = 0; i < 9; i++)
      warn({ type: "slow-call", collection: "users", call: "get", rowsRead: 1, attempts: 2, ms: 7 })
  } finally {
    process.emitWarning = emitWarning
  }
  expect([printed[0], printed.length]).toEqual(["reefkv: users: get took 7 ms; rows read: 1, attempts: 2", 6])
})

test.each([-1, "1s", Number.NaN])("slowMs %p is refused", async (slowMs) => {
  await expect(open({ slowMs })).rejects.toThrow("slowMs must be a non-negative number")
  await expect(connect("127.0.0.1:1", { slowMs })).rejects.toThrow("slowMs must be a non-negative number")
})
