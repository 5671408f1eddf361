/** The warning about a reference that is declared and not stored. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { UnstoredReferences } from "../../../src/collections/shapes/UnstoredReferences.ts"
import { KvError } from "../../../src/errors/errors.ts"
import { define, plainUsers, users, usersWith } from "./teams.ts"

let world: Awaited<ReturnType<typeof virtualStore>>
let db: ReturnType<typeof world.process>
let messages: Array<string>
const onEvent = (event) => event.type === "reference-not-stored" && messages.push(event.message)
beforeEach(async () => {
  world = await virtualStore()
  messages = []
  db = world.process({ onEvent })
})
afterEach(() => world.close())

const warning = expect.stringMatching(/"team" to teams.*db.checkReferences/)
const posts = define("posts", { index: ["user"], references: [{ on: "user", to: users }] })
const putOld = (id: number) => world.process().in(plainUsers).put(id, {})
const warnings = () => world.clock.pause(2_000).then(() => messages)

test("reads warn once", async () => {
  await putOld(1)
  await Promise.all([db.in(users).get(1), db.in(users).count(), db.in(usersWith()).find({}).keys()])
  expect(messages).toEqual([warning])
})

test.each([
  ["checkReferences", () => db.checkReferences(users)],
  ["indexed", () => db.indexed(users)],
  ["a write beside a read", () => Promise.all([db.in(users).get(1), db.in(users).put(2, {})])],
  ["a write of another program", () => world.process().in(users).put(2, {})]
])("no warning comes with %s", async (_, call) => {
  await putOld(1)
  await call()
  await db.in(users).get(1)
  expect(await warnings()).toEqual([])
})

test("a new collection gets no warning, even if a child has stored its shape", async () => {
  await db.in(users).get(1)
  await db.checkReferences(posts)
  await db.in(users).get(1)
  expect(await warnings()).toEqual([])
})

test("the search for a row makes no transaction or live query run again", async () => {
  await putOld(1)
  await db.checkReferences(posts)
  let runs = 0
  const query = (from) => {
    runs += 1
    return from.in(users).get(5)
  }
  const live = world.process({ onEvent }).live(query)[Symbol.asyncIterator]()
  await live.next()
  const next = live.next()
  const body = async (tx) => {
    await query(tx)
    await putOld(0)
    await tx.in(posts).put(1, {})
  }
  await db.transaction(body, { isolation: "serializable" })
  expect(await warnings()).toEqual([warning, warning])
  expect(runs).toBe(2)
  await Promise.all([live.return(), next])
})

test("a client that may not scan gets the warning and no error", async () => {
  const snapshot = () => {
    throw new KvError({ reason: "denied", code: "missing-right", message: "no right" })
  }
  new UnstoredReferences({ snapshot }, onEvent).onRead(users, { referencedBy: ["posts"] })
  expect(await warnings()).toEqual([warning])
})

test("a second reference gets the warning, and the stored one does not", async () => {
  await world.process().in(posts).put(1, {})
  const references = [
    { on: "user", to: users },
    { on: "up", to: "self" }
  ]
  await db.in(define("posts", { index: ["user", "up"], references })).get(1)
  expect(await warnings()).toEqual([expect.stringMatching(/^the reference on "up" to posts will/)])
})
