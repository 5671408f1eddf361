/** Programs with a released package use the same store as one with indexes on paths and with counters that expire. */
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test"
import { join } from "node:path"
import { indexOf, tuplesWith } from "@reefkv/format"
import { z } from "zod"
import { collection, type Database, unchecked } from "../../src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const key = [Number] as const
const value = unchecked<Record<string, unknown>>()
const define = (options: object, make = collection) => make("users", { key, value, ...options })
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)

for (const release of ["646aee5a", "4f46eaab"]) {
  describe.skipIf(!hasCommit(release))(`a program of ${release}`, () => {
    let released: Record<string, (...args: Array<unknown>) => never>
    let world: VirtualStore
    let db: Database
    let old: Database
    beforeAll(async () => {
      const source = join(await checkoutOf(release), "packages/reefkv/src")
      const files = ["Database.ts", "collections/Collection.ts", "collections/deleteExpired.ts"]
      released = Object.assign({}, ...(await Promise.all(files.map((file) => import(join(source, file))))))
    }, 120_000)
    const start = () =>
      released.makeDatabase(
        { ...world.store, close: async () => {} },
        { leaseMs: 100, onEvent: () => {}, clock: world.clock }
      )
    beforeEach(async () => {
      world = await virtualStore()
      db = world.process()
      old = start()
    })
    afterEach(async () => {
      await old.close()
      await world.close()
    })
    const oldTable = (options = {}) => old.in(define(options, released.collection))

    test("reads a collection with an index on a path, and cannot make a search wrong", async () => {
      const ada = { address: { city: "Oslo" }, tags: ["a"] }
      await oldTable().put([1], ada)
      const users = define({ unique: ["address.city"], index: ["tags[]"] })
      await db.indexed(users)
      // Each release fails in its own way on the definition that today's code has stored.
      const refusal = /__proto__ has an index|upgrade_reefkv_to_write/
      await expect(oldTable().put([2], ada)).rejects.toThrow(refusal)
      await expect(oldTable().update([1], () => ({}))).rejects.toThrow(refusal)
      expect(await oldTable().list().toArray()).toEqual([[[1], ada]])
      expect(await db.in(users).getBy("address.city", "Oslo")).toEqual([[1], ada])
      if (release === "646aee5a") expect(await oldTable().delete(1)).toBe(true)
      else await expect(oldTable().delete(1)).rejects.toThrow("upgrade_reefkv")
      await db.in(users).put([1], { address: { city: "Rome" } })
      expect(await ids(db.in(users).by("tags[]", "a"))).toEqual([])
      await db.in(users).put([2], ada)
      expect(await ids(db.in(users).listBy("address.city"))).toEqual([2, 1])
      for (const name of ["address.city", "tags[]"]) await db.dropIndex(define({}), name)
      await world.clock.pause(100)
      await oldTable().put([3], ada)
    })

    test.skipIf(release === "646aee5a")("does not make an index on a path whole without its entries", async () => {
      await oldTable().put([1], { address: { city: "Oslo" } })
      const index = ["address.city"]
      // This program adds the index, and ends before it has filled it.
      const first = world.process({ leaseMs: 3_600_000 })
      await first.in(define({ index })).put([2], { address: { city: "Oslo" } })
      await first.close()
      await old.indexed(define({ index }, released.collection))
      expect(await ids(db.in(define({ index })).by("address.city", "Oslo"))).toEqual([1, 2])
      await db.indexed(define({ index }))
      expect(await ids(db.in(define({ index })).by("address.city", "Oslo"))).toEqual([1, 2])
    })

    test.each(["a.b", "tags[]", "price[usd]", "list[0]"])("shares its index on a property named %s", async (name) => {
      const options = { unique: [name] }
      await oldTable(options).put([1], { [name]: "x" })
      await db.in(define(options)).put([2], { [name]: "y" })
      await db.in(define(options)).put([3], { a: { b: "x" }, tags: ["x"] })
      await oldTable(options).put([4], { [name]: "z" })
      await expect(db.in(define(options)).put([5], { [name]: "z" })).rejects.toMatchObject({ reason: "taken" })
      expect(await ids(db.in(define(options)).listBy(name))).toEqual([1, 2, 4])
      expect(await ids(oldTable(options).by(name, "y"))).toEqual([2])
    })

    test("writes a collection that a newer one has created, if the schema has the property with the dot", async () => {
      const options = { value: z.object({ "a.b": z.string() }), index: ["a.b"] }
      await db.in(define(options)).put([1], { "a.b": "x" })
      await oldTable(options).put([2], { "a.b": "x" })
      expect(await ids(db.in(define(options)).by("a.b", "x"))).toEqual([1, 2])
    })

    test("has stored an empty index under the name of a path, and a newer one finds the rows", async () => {
      const options = { index: ["address.city"] }
      await oldTable(options).put([1], { address: { city: "Oslo" } })
      await db.in(define(options)).put([2], { address: { city: "Oslo" } })
      await oldTable(options).put([3], { address: { city: "Oslo" } })
      expect(await ids(db.in(define(options)).by("address.city", "Oslo"))).toEqual([1, 2, 3])
      await db.dropIndex(define({}), "address.city")
      await db.indexed(define(options))
      const entries = await world.store
        .snapshot()
        .scan(tuplesWith(indexOf("users", "address.city")))
        .toArray()
      expect(entries).toHaveLength(3)
    })

    test("reads a counter with a ttl and adds to it, and the counter still expires", async () => {
      const keys = [["read"], ["added"], ["forgotten"]]
      for (const one of keys) await db.add(one, 2n, { ttl: "10s" })
      expect([await old.total(["read"]), await old.add(["added"], 1n), await old.add(["forgotten"], 1n)]).toEqual([
        2n,
        3n,
        3n
      ])
      expect([await db.total(["added"]), await db.expiresIn(["added"])]).toEqual([3n, 10_000])
      world.block(10_000)
      // Its cleaner of expired rows. The last argument is a signal in one release and a function in the other.
      await released.deleteExpired(world.store, { find: async () => undefined }, 0, () => false)
      expect([await db.total(["added"]), await db.add(["added"], 1n, { ttl: "10s" })]).toEqual([0n, 1n])
      await world.clock.pause(120_000)
      expect(await world.store.snapshot().scan().toArray()).toEqual([])
    })
  })
}
