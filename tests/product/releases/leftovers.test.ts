/**
 * What programs of early releases have left in a database, and the repairs that docs/guide/upgrade.md names.
 * Each sample is a closed directory, and was made once, by the calls that the comments describe. Releases 0.2 to 0.4
 * cannot open the files of 0.13, so their `makeDatabase` wrote to an open store of 0.13, as it would to a cluster.
 */
import { describe, expect, test } from "bun:test"
import { indexOf, packKey, tuplesWith } from "@reefkv/database"
import { z } from "zod"
import { collection, unchecked } from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { archivesOf } from "./archives.ts"
import { openSample } from "./openSample.ts"
import { shift } from "./unfinishedSample.ts"

useVirtualTime()

const define = (name: string, options = {}) => collection(name, { key: [Number], value: unchecked(), ...options })
const ids = async (list) => (await list.keys()).flat()
const pairsWith = (db, prefix: Uint8Array) => db.raw.snapshot().scan(tuplesWith(prefix)).toArray()
const outcomeOf = (call: Promise<unknown>) => call.catch((error) => error.reason ?? error)

/** In each collection, a program of 0.4 whose schema lacks `state` wrote row 1 before the index, and the others after it. */
describe("an index on a field with a default, after 0.4", () => {
  const archive = "8d504068/left-defaults"
  const value = z.object({ item: z.string(), state: z.string().default("open") })

  // 0.13 added the index of `beside`, and 0.4 that of `omitted`.
  test.each(["beside", "omitted"])("has all rows of %s after an upgrade and a repair", async (name) => {
    await using sample = await openSample(archive)
    const { db, events } = sample
    const orders = define(name, { value, index: ["state"] })
    await db.upgrade(orders)
    await db.checkIndexes(orders, { repair: true })
    expect(await db.checkIndexes(orders)).toMatchObject({ rows: 2, entries: 2, faults: 0 })
    expect(await ids(db.in(orders).by("state", "open"))).toEqual([1, 2])
    expect(events).not.toContain("index-unused")
  })

  test("is not trusted before the upgrade", async () => {
    await using sample = await openSample(archive)
    const orders = sample.db.in(define("beside", { value, index: ["state"] }))
    expect(await ids(orders.by("state", "open"))).toEqual([1, 2])
    expect(sample.events).toContain("index-unused")
  })

  test("gets the missing rows from the first write", async () => {
    await using sample = await openSample(archive)
    const orders = sample.db.in(define("omitted", { value, index: ["state"] }))
    await orders.put(3, { item: "cup" })
    await pause(60_000)
    expect(await ids(orders.by("state", "open"))).toEqual([1, 2, 3])
    expect(sample.events).not.toContain("index-unused")
  })

  // 0.4 added the unique index. Row 2 equals row 1.
  test("has a duplicate, which the check finds", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    const orders = define("duplicate", { value, unique: [["state", "item"]] })
    expect((await db.checkIndexes(orders)).examples).toMatchObject([
      { type: "duplicate", key: [2] },
      { type: "missing", key: [3] }
    ])
    expect(await db.checkIndexes(orders, { repair: true })).toMatchObject({ faults: 2, repaired: 1 })
    expect((await db.in(orders).getBy(["state", "item"], ["open", "pot"]))?.[0]).toEqual([3])
  })
})

const oslo = { address: { city: "Oslo" } }

describe.each(archivesOf("left-paths"))("%s", (archive) => {
  // The old release created the unique index and wrote rows 1 and 4. 0.13 wrote row 2, and row 3 with nested values.
  test.each(["a.b", "tags[]", "price[usd]", "list[0]"].map((name, i) => [name, `literal${i}`]))(
    "keeps its index on a property named %s",
    async (field, name) => {
      await using sample = await openSample(archive)
      const table = sample.db.in(define(name, { unique: [field] }))
      expect(await outcomeOf(table.put(5, { [field]: "z" }))).toBe("taken")
      expect(await ids(table.listBy(field))).toEqual([1, 2, 4])
    }
  )

  // The old release declared the index, and took the path for a property. It wrote rows 1 and 3, and 0.13 row 2.
  test("has an empty index under the name of a path, which is filled when it is dropped and added", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    const users = define("empty", { index: ["address.city"] })
    const entries = () => pairsWith(db, indexOf("empty", "address.city"))
    expect(await entries()).toEqual([])
    expect(await ids(db.in(users).by("address.city", "Oslo"))).toEqual([1, 2, 3])
    await db.dropIndex(define("empty"), "address.city")
    await db.indexed(users)
    expect(await entries()).toHaveLength(3)
  })

  // 0.13 added 2 with a ttl of a century. The old release added 1, and stored the total without the tag of an expiry.
  test("has added to counters, which still expire", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    expect([await db.total(["added"]), await db.total(["forgotten"])]).toEqual([3n, 3n])
    expect(await db.expiresIn(["added"])).toBeWithin(1, 36_600 * 86_400_000)
    advanceClock(db, "36600d")
    expect([await db.total(["added"]), await db.add(["added"], 1n, { ttl: "10s" })]).toEqual([0n, 1n])
    await pause(120_000)
    // These are the keys of counters, of the cleaner's list, and of the counters' expiries.
    for (const kind of [0, 2, 4]) expect(await pairsWith(db, packKey(["", kind]))).toEqual([])
  })
})

// 0.13 indexed the paths of row 1. Then 0.2 deleted the row.
test("the entries that 0.2 has left in indexes on paths mislead no search, and a repair deletes them", async () => {
  await using sample = await openSample("646aee5a/left-paths")
  const { db } = sample
  const users = define("deleted", { unique: ["address.city"], index: ["tags[]"] })
  await db.in(users).put(1, { address: { city: "Rome" } })
  expect(await ids(db.in(users).by("tags[]", "a"))).toEqual([])
  await db.in(users).put(2, { ...oslo, tags: ["a"] })
  expect(await ids(db.in(users).listBy("address.city"))).toEqual([2, 1])
  expect(await db.checkIndexes(users, { repair: true })).toMatchObject({ faults: 1, repaired: 1 })
  expect(await db.checkIndexes(users)).toMatchObject({ entries: 3, faults: 0 })
})

// 0.3 wrote row 1. 0.13 added the index with row 2, and ended before it had filled it. Then 0.3 called `indexed`.
test("an index on a path that 0.3 has tried to fill is not taken for whole", async () => {
  await using sample = await openSample("4f46eaab/left-paths")
  const { db } = sample
  const users = define("unfilled", { index: ["address.city"] })
  expect(await ids(db.in(users).by("address.city", "Oslo"))).toEqual([1, 2])
  await db.indexed(users)
  expect(await db.checkIndexes(users)).toMatchObject({ entries: 2, faults: 0 })
})

/** 0.13 wrote three pairs of collections: the customers 1 to 4, and the invoices 1 to 3 of the customer with the same id. */
describe("references, after a rollback to 0.9", () => {
  const archive = "7d13fa79/left-orphans"
  const pairOf = (name: string) => {
    const customers = define(`${name}Customers`)
    const references = [{ on: "customer", to: customers }]
    return { customers, invoices: define(`${name}Invoices`, { index: ["customer"], references }) }
  }
  /** Its definitions have no references, so they cannot store one again that 0.9 has lost. */
  const expectEnforced = async (db, name: string) => {
    expect(await outcomeOf(db.in(define(`${name}Customers`)).delete(1))).toBe("has-children")
    expect(await outcomeOf(db.in(define(`${name}Invoices`)).put(99, { customer: 99 }))).toBe("missing-parent")
  }

  // 0.9 added a migration and an index to both collections, dropped an index, added invoice 4 and deleted invoice 2.
  test("have outlasted its changes of both shapes", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    const { customers, invoices } = pairOf("changed")
    await expectEnforced(db, "changed")
    expect(await outcomeOf(db.in(customers).delete(4))).toBe("has-children")
    expect(await db.in(customers).delete(2)).toBe(true)
    expect(await db.checkReferences(invoices)).toEqual({ rows: 3, missing: 0, orphans: [] })
  })

  test("let no parent be deleted until the index that it has dropped is filled again", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    const { customers, invoices } = pairOf("dropped")
    for (const id of [1, 4]) expect(await outcomeOf(db.in(customers).delete(id))).toBe("refused")
    await db.indexed(invoices)
    await expectEnforced(db, "dropped")
    expect(await db.in(customers).delete(4)).toBe(true)
  })

  // 0.9 deleted customer 2, gave invoice 3 to customer 30, and added invoices 4 to 6 for customers 4, 50 and null.
  test("have orphans, and checkReferences lists exactly those", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    const { customers, invoices } = pairOf("orphaned")
    await expectEnforced(db, "orphaned")
    const orphan = (id: number, customer: number) => ({ key: [id], parent: customers.name, parentKey: [customer] })
    expect(await db.checkReferences(invoices)).toMatchObject({
      rows: 6,
      missing: 3,
      orphans: [orphan(2, 2), orphan(3, 30), orphan(5, 50)]
    })
    await db.in(customers).put(2, {})
    await db.in(invoices).patch(3, { customer: 3 })
    await db.in(invoices).delete(5)
    expect(await db.checkReferences(invoices)).toEqual({ rows: 5, missing: 0, orphans: [] })
  })
})

/**
 * 0.12 wrote 300 rows with a unique position, of which only the last ten are neighbours. So its `upgrade` of one
 * collection, and its `downgrade` of the other, failed with `taken` after they had committed their first pages.
 */
test.each([
  ["upgrading", "upgrade", (id) => (id < 290 ? 10 * id : 5_000 + id) + 1],
  ["upgrading", "downgrade", (id) => (id < 290 ? 10 * id : 5_000 + id)],
  ["downgrading", "downgrade", (id) => (id < 290 ? 10 * id : 5_000 - id)]
])("a collection that 0.12 was stuck in %s is whole after %s", async (name, call, positionOf) => {
  await using sample = await openSample("644d2310/left-upgrades")
  const { db } = sample
  const shifted = define(name, { unique: ["at"], migrations: [shift] })
  await (call === "upgrade" ? db.upgrade(shifted) : db.downgrade(shifted, { migrations: 0 }))
  const slides = call === "upgrade" ? shifted : define(name, { unique: ["at"] })
  const rows = Array.from({ length: 300 }, (_, id) => [[id], { at: positionOf(id) }])
  expect(await db.in(slides).list().toArray()).toEqual(rows)
  expect(await db.checkIndexes(slides)).toMatchObject({ entries: 300, faults: 0 })
  expect(await outcomeOf(db.in(slides).insert(-1, { at: positionOf(295) }))).toBe("taken")
})
