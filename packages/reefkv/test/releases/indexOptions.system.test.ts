/** Programs with a released package use the same store as one whose indexes have options. */
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test"
import { join } from "node:path"
import { collection, type Database, unchecked } from "../../src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const value = unchecked<Record<string, unknown>>()
const define = (options: object, make = collection) => make("users", { key: [Number], value, ...options })
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)
const withOptions = { unique: [{ on: "name", ignoreCase: true }], index: [{ on: "leftAt", nulls: true }] }

for (const release of ["646aee5a", "4f46eaab", "8d504068"]) {
  describe.skipIf(!hasCommit(release))(`a program of ${release}`, () => {
    let released: Record<string, (...args: Array<unknown>) => never>
    let world: VirtualStore
    let db: Database
    let old: Database
    beforeAll(async () => {
      const source = join(await checkoutOf(release), "packages/reefkv/src")
      const files = ["Database.ts", "collections/Collection.ts"]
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
    const expectRefused = async (table: ReturnType<typeof oldTable>) => {
      const refusal = release === "646aee5a" ? TypeError : "upgrade"
      await expect(table.put([9], { name: "ADA" })).rejects.toThrow(refusal)
      await expect(table.update([1], () => ({}))).rejects.toThrow(refusal)
      await expect(table.delete(1)).rejects.toThrow(refusal)
    }

    test("reads and searches, and writes again after the indexes are dropped", async () => {
      const plain = { unique: ["name"] }
      const table = oldTable(plain)
      await table.put([1], { name: "Ada" })
      await db.indexed(define(withOptions))
      await db.in(define(withOptions)).put([2], { name: "Bob" })
      await expectRefused(table)
      for (const reader of [table, oldTable(plain)]) {
        expect([await ids(reader.list()), await ids(reader.by("name", "Bob"))]).toEqual([[1, 2], [2]])
      }
      expect(await db.checkIndexes(define(withOptions))).toMatchObject({ entries: 6, faults: 0 })
      for (const field of ["name", "leftAt"]) await db.dropIndex(define(plain), field)
      // Release 646aee5a keeps a shape by the real clock, so only a new start makes it read the shape again.
      await old.close()
      old = start()
      await oldTable(plain).put([3], { name: "ADA" })
      expect(await ids(oldTable(plain).by("name", "ADA"))).toEqual([3])
    })

    test("adds an index of its own, and neither fills nor forgets those with options", async () => {
      await oldTable().put([1], { name: "Ada", age: 3 })
      // This program adds the indexes, and ends before it has filled them.
      const first = world.process({ leaseMs: 3_600_000 })
      await first.in(define(withOptions)).put([2], { name: "Bob" })
      await first.close()
      await world.clock.pause(100)
      await old.indexed(define({ index: ["age"] }, released.collection))
      expect(await ids(oldTable({ index: ["age"] }).by("age", 3))).toEqual([1])
      await expectRefused(oldTable())
      await db.indexed(define(withOptions))
      expect(await ids(db.in(define(withOptions)).by("leftAt", null))).toEqual([1, 2])
      expect(await db.checkIndexes(define(withOptions))).toMatchObject({ entries: 5, faults: 0 })
    })

    test.skipIf(release !== "8d504068")("keeps the guards when it removes the last index on a path", async () => {
      await db.in(define(withOptions)).putMany([
        [[1], { name: "Ada", tags: ["a"] }],
        [[2], { name: "Bob", tags: ["a"] }]
      ])
      await expect(old.indexed(define({ unique: ["tags[]"] }, released.collection))).rejects.toThrow("the same tags[]")
      await expectRefused(oldTable())
      expect(await db.checkIndexes(define(withOptions))).toMatchObject({ entries: 4, faults: 0 })
    })
  })
}
