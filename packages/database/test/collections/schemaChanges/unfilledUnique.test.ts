/** A field that a program declares unique gets no duplicate before its index is filled. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { clusterLeaseMs } from "../../../src/database/leases.ts"

const users = (options = {}) =>
  collection("users", { key: [Number], keyFields: ["id"], generate: "serial", value: unchecked(), ...options })
const [older, newer] = [users(), users({ unique: ["mail"] })]
const reasonOf = (call) =>
  call.then(
    () => "done",
    ({ reason }) => reason
  )

let world: VirtualStore
let db: Database
const start = (options = {}) => world.process({ leaseMs: clusterLeaseMs, ...options })
beforeEach(async () => {
  world = await virtualStore()
  db = start()
  await db.in(older).createMany(["a", "b", "c"].map((mail) => ({ mail })))
})
afterEach(() => world.close())

describe("with the leases of a cluster", () => {
  const row = (mail) => ({ id: 2, mail })
  test.each([
    ["insert", (table, mail) => table.insert(9, { id: 9, mail })],
    ["put", (table, mail) => table.put(2, row(mail))],
    ["putMany", (table, mail) => table.putMany([[2, row(mail)]])],
    ["patch", (table, mail) => table.patch(2, { mail })],
    ["upsert", (table, mail) => table.upsert(2, () => row(mail))],
    ["create", (table, mail) => table.create({ mail })],
    ["createMany", (table, mail) => table.createMany([{ mail }])],
    ["load", (table, mail) => table.load([row(mail)], { overwrite: true })],
    ["a list's patch", (table, mail) => table.list({ from: 3 }).patch({ mail })]
  ])("%s waits for the backfill", async (_, write) => {
    const calls = [write(db.in(newer), "a"), write(start().in(newer), "new")]
    expect(await Promise.all(calls.map(reasonOf))).toEqual(["taken", "done"])
  })

  test("a write waits for several indexes and a migration", async () => {
    const migrations = [(row) => ({ ...row, code: row.id, name: row.mail })]
    const table = db.in(users({ unique: ["mail", "code", "name"], index: ["id"], migrations }))
    expect(await reasonOf(table.create({ code: 3 }))).toBe("taken")
  })

  test("a write does not wait for the plain indexes of an earlier deploy", async () => {
    const index = ["p", "q", "r"]
    await db.in(users({ index })).create({})
    const table = start().in(users({ unique: ["mail"], index }))
    expect(await reasonOf(table.create({ mail: "new" }))).toBe("done")
  })

  test("a write waits until a new default of the field is stored", async () => {
    await db.in(newer).create({})
    await db.indexed(newer)
    const value = z.object({ id: z.number(), mail: z.string().default("none") })
    expect(await reasonOf(db.in(users({ unique: ["mail"], value })).create({ mail: "none" }))).toBe("taken")
  })

  test("a transaction is run again, even if its function catches the error", async () => {
    const outcomes = await db.transaction(async (tx) => [
      await reasonOf(tx.in(newer).create({ mail: "a" })),
      await reasonOf(tx.in(newer).create({ mail: "new" }))
    ])
    expect(outcomes).toEqual(["taken", "done"])
    expect(await db.in(newer).count()).toBe(4)
  })

  test("the limits of a transaction hold", async () => {
    const startMs = world.clock.nowMs()
    for (const options of [{ attempts: 1 }, { timeoutMs: 2_000 }]) {
      const creating = db.transaction((tx) => tx.in(newer).create({ mail: "new" }), options)
      await expect(creating).rejects.toThrow("until its unique index is filled")
    }
    expect(world.clock.nowMs() - startMs).toBeLessThan(3_000)
  })

  test("a follower of a group commit waits too", async () => {
    const table = db.in(users({ unique: ["mail"], groupCommit: true }))
    const calls = [{ age: 1 }, { mail: "a" }, { mail: "new" }].map((fields) => table.patch(2, fields))
    expect(await Promise.all(calls.map(reasonOf))).toEqual(["done", "taken", "done"])
  })

  test("a waiting create holds up neither other writes nor close", async () => {
    const startMs = world.clock.nowMs()
    const waiting = [db.in(newer).create({ mail: "x" }), db.transaction((tx) => tx.in(newer).create({ mail: "y" }))]
    const outcomes = Promise.all(waiting.map(reasonOf))
    await world.clock.pause(100)
    expect(await start().in(older).create({ mail: "z" })).toEqual({ id: 4, mail: "z" })
    expect(await db.in(newer).create({})).toEqual({ id: 5 })
    await db.in(newer).patch(1, { age: 1 })
    await db.close()
    expect(await outcomes).toEqual(["closed", "closed"])
    expect(world.clock.nowMs() - startMs).toBeLessThan(3_000)
  })
})

describe("if the stored rows have duplicates", () => {
  beforeEach(() => db.in(older).createMany(["a", "b"].map((mail) => ({ mail }))))

  test("a new value is refused until they are corrected", async () => {
    const table = db.in(newer)
    await expect(table.create({ mail: "new" })).rejects.toThrow("users[4]: the row [1] has the same mail")
    expect(await reasonOf(table.patch(3, { mail: "new" }))).toBe("other-shape")
    await table.patch(3, { age: 1 })
    expect(await reasonOf(table.patch(4, { mail: "c" }))).toBe("taken")
    await table.patch(4, { mail: "d" })
    await table.delete(5)
    expect([await reasonOf(table.create({ mail: "d" })), await reasonOf(table.create({ mail: "e" }))]).toEqual([
      "taken",
      "done"
    ])
  })

  test("two corrections cannot take the same value", async () => {
    const other = start()
    for (const one of [db, other]) expect(await reasonOf(one.indexed(newer))).toBe("taken")
    expect(await reasonOf(db.in(newer).list({ from: 4 }).patch({ mail: "x" }))).toBe("taken")
    const both = [db.in(newer).patch(4, { mail: "x" }), other.in(newer).patch(5, { mail: "x" })]
    expect((await Promise.all(both.map(reasonOf))).sort()).toEqual(["done", "taken"])
  })
})
