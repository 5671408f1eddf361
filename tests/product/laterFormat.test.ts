/** A later release has raised the version in a collection's shape. Every reader must refuse it, and change nothing. */
import { expect, test } from "bun:test"
import { collectionNamed, listCollections } from "@reefkv/database"
import { Effect } from "effect"
import { openFiles } from "../../packages/ctl/test/transfer/files.ts"
import { decodeValue, encodeValue, shapeKey } from "../../packages/database/src/index.ts"
import { compareIndexes } from "../../packages/database/src/inspect/check/compareIndexes.ts"
import { collection, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { openSql } from "../../packages/reefkv/src/sql.ts"
import { virtualStore } from "./virtualStore.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["mail"] })
const others = collection("others", { key: [Number], value: unchecked() })
const mails = queue("mails", { value: unchecked() })
const refusal = /format version 2, and this release of ReefKV knows only version 1\. Upgrade ReefKV/

const changeShape = (store, name, change) =>
  store.transaction(async (txn) =>
    txn.put(shapeKey(name), encodeValue(change(decodeValue(await txn.get(shapeKey(name))))))
  )
const raiseVersion = (store, name) => changeShape(store, name, (shape) => ({ ...shape, version: 2 }))
const pairsOf = (store) => store.snapshot().scan().toArray()

const written = async () => {
  const world = await virtualStore()
  const db = world.process()
  await db.in(users).put([1], { mail: "ada" })
  await db.in(others).put([1], "one")
  await db.in(mails).send("hello")
  await db.close()
  return world
}

const calls = {
  get: (db) => db.in(users).get([1]),
  getBy: (db) => db.in(users).getBy("mail", "ada"),
  list: (db) => db.in(users).list().toArray(),
  find: (db) => db.in(users).find({ mail: "ada" }).toArray(),
  put: (db) => db.in(users).put([2], { mail: "bob" }),
  delete: (db) => db.in(users).delete([1]),
  clear: (db) => db.in(users).clear(),
  transaction: (db) => db.transaction((tx) => tx.in(users).patch([1], { mail: "eve" })),
  upgrade: (db) => db.upgrade(users),
  downgrade: (db) => db.downgrade(users, { migrations: 0 }),
  indexed: (db) => db.indexed(users),
  dropIndex: (db) => db.dropIndex(collection("users", { key: [Number], value: unchecked() }), "mail"),
  checkIndexes: (db) => db.checkIndexes(users, { repair: true }),
  send: (db) => db.in(mails).send("again"),
  purge: (db) => db.in(mails).purge()
}

test.each(Object.keys(calls))("%s refuses a later format", async (name) => {
  await using world = await written()
  for (const one of [users, mails]) await raiseVersion(world.store, one.name)
  const before = await pairsOf(world.store)
  const db = world.process()
  await expect(calls[name](db)).rejects.toMatchObject({
    reason: "other-shape",
    message: expect.stringMatching(refusal)
  })
  expect(await pairsOf(world.store)).toEqual(before)
  expect(await db.in(others).get([1])).toBe("one")
})

test.each(Object.keys(calls))("%s accepts a shape without a version, as another client may write it", async (name) => {
  await using world = await written()
  for (const one of [users, mails]) await changeShape(world.store, one.name, ({ version: _, ...shape }) => shape)
  await calls[name](world.process())
  expect(await world.process().in(others).get([1])).toBe("one")
})

test("a running program stops writing when its lease on the shape has ended", async () => {
  await using world = await written()
  const db = world.process({ leaseMs: 100 })
  await db.in(users).put([2], { mail: "bob" })
  await raiseVersion(world.store, "users")
  await world.clock.pause(100)
  await expect(db.in(users).put([3], { mail: "eve" })).rejects.toThrow(refusal)
})

test("expiry leaves the rows of a later format, and deletes those of other collections", async () => {
  await using world = await written()
  const first = world.process()
  await first.in(users).put([2], { mail: "bob" }, { ttl: "1s" })
  await first.in(others).put([2], "two", { ttl: "2s" })
  await first.close()
  await raiseVersion(world.store, "users")
  await world.clock.pause(3_000)
  const events = []
  await world
    .process({ onEvent: (event) => events.push(event) })
    .in(others)
    .get([1])
  await world.clock.pause(1_000)
  const texts = (await pairsOf(world.store)).map(([, value]) => Buffer.from(value).toString())
  expect(["bob", "two"].map((text) => texts.some((one) => one.includes(text)))).toEqual([true, false])
  expect(events).toMatchObject([{ type: "failed", error: { reason: "other-shape" } }])
})

test("the tools list a collection of a later format, but neither read nor repair it", async () => {
  await using world = await written()
  await raiseVersion(world.store, "users")
  const reads = world.txn.snapshot()
  expect((await Effect.runPromise(listCollections(reads))).map(({ name }) => name)).toEqual([
    "mails",
    "others",
    "users"
  ])
  await expect(Effect.runPromise(collectionNamed(reads, "users"))).rejects.toThrow(refusal)
  await expect(compareIndexes(world.store.transaction, "users", { repair: true })).rejects.toThrow(refusal)
})

test("an export and an import refuse a later format", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  await from.db.in(users).put([1], { mail: "ada" })
  const file = await from.exported("users")
  expect(await to.imported("users", file.replace('"version":1', '"version":2'))).toMatch(refusal)
  expect(await pairsOf(to.db.raw)).toEqual([])
  await raiseVersion(from.db.raw, "users")
  await expect(from.exported("users")).rejects.toThrow(refusal)
  await expect(from.imported("users", file)).rejects.toThrow(refusal)
})

test("SQL refuses a later format", async () => {
  await using world = await written()
  await raiseVersion(world.store, "users")
  await using sql = openSql(world.process(), [users])
  const count = async () => await sql`select count(*) from users`
  await expect(count()).rejects.toThrow(refusal)
})

test.each([0, 3, "1", null])("the version %j is unknown too", async (version) => {
  await using world = await written()
  await changeShape(world.store, "users", (shape) => ({ ...shape, version }))
  await expect(calls.get(world.process())).rejects.toThrow("knows only version 1")
})
