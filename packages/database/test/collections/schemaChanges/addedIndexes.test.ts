/** Indexes that are added to a collection with rows, while programs that do not know them write. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import type { Kv } from "@reefkv/client"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { type Collection, CollectionError, collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { changeShape, readShape } from "../../../src/collections/shapes/storedShape.ts"
import { packKey, unpackKey } from "../../../src/format/key.ts"
import { indexOf, join, tuplesWith } from "../../../src/format/layout.ts"

interface User {
  email: string
  age?: number
}
const value = unchecked<User>()
const before = collection("users", { key: [Number], value })
const after = collection("users", { key: [Number], value, unique: ["email"], index: ["age"] })

let world: VirtualStore
let store: Kv
/** Two programs of one cluster, with an earlier and a newer version of the code. */
let older: Database
let newer: Database
let events: Array<string>
beforeEach(async () => {
  world = await virtualStore()
  store = world.store
  events = []
  const program = () => world.process({ leaseMs: 300, onEvent: ({ type }) => events.push(type) })
  older = program()
  newer = program()
})
afterEach(() => world.close())

const idsBy = async (db: Database, field: "email" | "age", wanted: string | number) =>
  (
    await db
      .in(after)
      .by(field, wanted as never)
      .toArray()
  ).map(([[id]]) => id)

/** The entries of the index as they are stored, `value → row`. */
const entries = async (field: string) => {
  const found = await store
    .snapshot()
    .scan(tuplesWith(indexOf("users", field)))
    .toArray()
  return found.map(([key, packed]) => `${unpackKey(key, [])[3]} → ${unpackKey(packed, ["number"])[0]}`).sort()
}
const expected = async (field: "email" | "age") =>
  (await older.in(before).list().toArray())
    .flatMap(([[id], user]) => (user[field] === undefined ? [] : `${user[field]} → ${id}`))
    .sort()

test("an added index has the rows from before, and searches find them also until it is whole", async () => {
  await older.transaction(async (tx) => {
    for (let id = 0; id < 300; id++) await tx.in(before).put([id], { email: `${id}@x.org`, age: id % 3 })
  })
  expect(await idsBy(newer, "email", "299@x.org")).toEqual([299])
  expect(await entries("email")).toEqual([])
  await newer.indexed(after)
  expect(await idsBy(newer, "email", "299@x.org")).toEqual([299])
  expect(await idsBy(newer, "age", 1)).toHaveLength(100)
  expect(await entries("email")).toEqual(await expected("email"))
  expect(events).toContain("indexes-filled")
  await older.in(before).put([299], { email: "new@x.org" })
  expect(await idsBy(newer, "email", "new@x.org")).toEqual([299])
  expect(await idsBy(newer, "email", "299@x.org")).toEqual([])
})

test("a program that only searches adds no index, and learns that it reads all rows", async () => {
  await older.in(before).put([1], { email: "ada@x.org", age: 36 })
  const { promise: reported, resolve } = Promise.withResolvers()
  const reader = world.process({ leaseMs: 300, onEvent: resolve })
  expect(await idsBy(reader, "email", "ada@x.org")).toEqual([1])
  expect(await idsBy(reader, "age", 36)).toEqual([1])
  expect(await reported).toMatchObject({ type: "index-unused", collection: "users", field: "email" })
  await world.clock.pause(2_000)
  expect(await readShape(store.snapshot(), "users")).toMatchObject({ unique: [], index: [], adding: [] })
})

test("a transaction that began before the index was known, and would commit after it was filled, runs again", async () => {
  await older.in(before).put([1], { email: "ada@x.org" })
  let attempts = 0
  await older.transaction(async (tx) => {
    attempts += 1
    await tx.in(before).put([2], { email: "bob@x.org" })
    await tx.in(before).delete(1)
    if (attempts === 1) await newer.indexed(after)
  })
  expect(attempts).toBe(2)
  expect(await idsBy(newer, "email", "bob@x.org")).toEqual([2])
  expect(await entries("email")).toEqual(["bob@x.org → 2"])
})

test("a program that does not know the index yet leaves no entry of a row that it deletes", async () => {
  await older.in(before).put([1], { email: "ada@x.org" })
  await newer.in(after).put([2], { email: "bob@x.org" })
  await older.in(before).delete(2)
  await newer.indexed(after)
  expect(await entries("email")).toEqual(["ada@x.org → 1"])
})

test("a snapshot from before the index finds its rows", async () => {
  await older.in(before).put([1], { email: "ada@x.org" })
  const snapshot = newer.snapshot()
  await snapshot.timestamp()
  await newer.indexed(after)
  await newer.in(after).delete(1)
  const found = await snapshot.in(after).by("email", "ada@x.org").toArray()
  expect(found.map(([[id]]) => id)).toEqual([1])
})

test("an index that is added while both programs write is complete and has nothing else", async () => {
  let isWriting = true
  const writeOnAndOn = async (db: Database, definition: Collection<[number], User, User, never>, seed: number) => {
    for (let i = seed; isWriting; i += 7) {
      const id = i % 50
      if (i % 5 === 0) await db.in(definition).delete(id)
      else await db.in(definition).put([id], { email: `${id}/${i % 3}`, age: i % 4 })
      // Time passes only while all writers pause. Between the pauses they run at the same time as the filling.
      if (i % 4 === 0) await world.clock.pause(25)
    }
  }
  await older.transaction(async (tx) => {
    for (let id = 0; id < 400; id++) await tx.in(before).put([id], { email: `${id}/0`, age: 1 })
  })
  const writers = [1, 2, 3].map((seed) => writeOnAndOn(older, before, seed))
  writers.push(writeOnAndOn(newer, before, 4))
  await newer.indexed(after)
  isWriting = false
  await Promise.all(writers)
  expect(await entries("email")).toEqual(await expected("email"))
  expect(await entries("age")).toEqual(await expected("age"))
})

test("rows that do not fit a unique index are named, and writes are not refused because of it", async () => {
  await older.in(before).put([1], { email: "ada@x.org", age: 36 })
  await older.in(before).put([2], { email: "ada@x.org" })
  const error = await newer.indexed(after).catch((reason: unknown) => reason)
  expect(error).toBeInstanceOf(CollectionError)
  expect((error as Error).message).toBe("users[2]: the row [1] has the same email")
  // The other index is whole nevertheless.
  expect(await entries("age")).toEqual(["36 → 1"])
  expect(await idsBy(newer, "email", "ada@x.org")).toEqual([1, 2])
  await older.in(before).put([3], { email: "ada@x.org" })

  await older.in(before).delete(2)
  await older.in(before).delete(3)
  await newer.indexed(after)
  expect(await entries("email")).toEqual(["ada@x.org → 1"])
  await expect(older.in(before).put([2], { email: "ada@x.org" })).rejects.toThrow("the row [1] has the same email")
  expect(events).toContain("index-refused")
})

test("a row with the same value as one in an unfinished unique index does not take that row's entry with it", async () => {
  await older.in(before).put([1], { email: "ada@x.org" })
  await older.in(before).put([2], { email: "ada@x.org" })
  const shape = await readShape(store.snapshot(), "users")
  if (shape === undefined) throw new Error("the collection has no shape")
  await changeShape(store, "users", shape, { adding: [{ field: "email", unique: true, state: "writes" }] })
  // As after the page with the first row was filled.
  await store.transaction((txn) => txn.put(join(indexOf("users", "email"), packKey(["ada@x.org"])), packKey([1])))
  await newer.in(before).delete(2)
  expect(await entries("email")).toEqual(["ada@x.org → 1"])
})

test.each([
  ["of another type", { address: "ada@x.org" }],
  ["too long", "a".repeat(5_000)]
])("a row whose field is %s for an added index is named, and can be corrected or deleted", async (_, email) => {
  for (const id of [1, 2]) await older.in(before).put([id], { email: email as string })
  await older.in(before).put([3], { email: "eve@x.org" })
  const error = await newer.indexed(after).catch((reason: unknown) => reason)
  expect(error).toMatchObject({ name: "CollectionError", reason: "invalid-value", key: [1], field: "email" })
  expect(await idsBy(newer, "email", "eve@x.org")).toEqual([3])
  await newer.in(after).put([1], { email: "ada@x.org" })
  await newer.in(after).delete(2)
  await newer.indexed(after)
  expect(await entries("email")).toEqual(["ada@x.org → 1", "eve@x.org → 3"])
})

test.each([701, 1_999])(
  "the filling finds that row %d has the email of row 700, in its page or a later one",
  async (id) => {
    const rows = Array.from({ length: 2_000 }, (_, n) => [[n], { email: `${n === id ? 700 : n}@x` }] as const)
    await older.in(before).putMany(rows)
    expect(await newer.indexed(after).catch(String)).toContain(`users[${id}]: the row [700] has the same email`)
  }
)
