/** A transaction makes each table once. A program must not notice that. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../../reefkv/test/virtualStore.ts"

const notes = collection("notes", { key: [Number], value: unchecked<string>() })

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(notes).put([1], "stored")
})
afterEach(() => world.close())

test("a replaced method changes only its own table", async () => {
  const read = await db.transaction((tx) => {
    Object.assign(tx.in(notes), { get: async () => "replaced" })
    return tx.in(notes).get(1)
  })
  expect(read).toBe("stored")
})

test("a copy and a proxy of a transaction have its signal, and the next transaction has another", async () => {
  const signalOf = () =>
    db.transaction((tx) => {
      expect({ ...tx }.signal).toBe(tx.signal)
      expect(new Proxy(tx, {}).signal).toBe(tx.signal)
      return tx.signal
    })
  expect(await signalOf()).not.toBe(await signalOf())
})

test("bytes that a transaction has returned share no memory with the store or with its own writes", async () => {
  const files = collection("files", { key: [Number], value: unchecked() })
  // The long value and the Buffer are decoded by the library.
  const values = () => [new Uint8Array(100).fill(1), new Uint8Array(40_000).fill(1), Buffer.alloc(2_000, 1)]
  const overwriteResults = async (table) => {
    for (const [id, value] of values().entries()) {
      const read = await table.get(id)
      read.fill(2)
      expect(await table.get(id)).toEqual(value)
    }
  }
  await db.transaction(async (tx) => {
    for (const [id, value] of values().entries()) await tx.in(files).put([id], value)
    await overwriteResults(tx.in(files))
  })
  await db.transaction((tx) => overwriteResults(tx.in(files)))
})
