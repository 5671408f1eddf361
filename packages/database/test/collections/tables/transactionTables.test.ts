/** A transaction makes each table once. A program must not notice that. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { packKey } from "../../../src/format/key.ts"
import { rowKeyOf } from "../../../src/format/layout.ts"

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

test("a replaced method of a queue changes only its own object", async () => {
  const mails = queue("mails", { value: unchecked<string>() })
  Object.assign(db.in(mails), { send: async () => "replaced" })
  expect(await db.in(mails).send("hello", { id: "first" })).toBe("first")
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

test("the methods of a raw transaction work through a proxy", async () => {
  await db.raw.transaction(async (real) => {
    const tx = new Proxy(real, {})
    await tx.lock(["a"])
    expect([await tx.getForUpdate("a"), await tx.getMany(["a"])]).toEqual([undefined, [undefined]])
  })
})

test("the function of a transaction receives nothing but tx", async () => {
  expect(await db.transaction((...args) => args.length)).toBe(1)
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

test("a table of a transaction has the methods of the database's table, except watch", async () => {
  const names = await db.transaction((tx) => Reflect.ownKeys(tx.in(notes)))
  expect(names).toEqual(Reflect.ownKeys(db.in(notes)).filter((name) => name !== "watch"))
})

test.each([
  [3, 10],
  [128, 10],
  [129, 10],
  [5, 100_000]
])(
  "a list of %d rows of %d bytes changes each once, after the earlier writes, and keeps its TTL",
  async (count, bytes) => {
    const rows = collection("rows", { key: [Number], value: unchecked(), index: ["n"] })
    const ids = Array.from({ length: count }, (_, id) => id)
    const text = "x".repeat(bytes)
    await db.in(rows).putMany(
      ids.map((id) => [[id], { n: id, text }]),
      { ttl: "1h" }
    )
    const changed = await db.transaction(async (tx) => {
      await tx.in(rows).patch([0], { n: -1 })
      return tx
        .in(rows)
        .listBy("n", { reverse: true })
        .update((row) => ({ ...row, n: row.n + 1_000 }))
    })
    expect(changed).toBe(count)
    expect(await db.in(rows).listBy("n").toArray()).toEqual(ids.map((id) => [[id], { n: (id || -1) + 1_000, text }]))
    expect(await db.in(rows).listBy("n").count()).toBe(count)
    expect(await db.in(rows).expiresIn(1)).toBeGreaterThan(3_500_000)
  }
)

test("a list migrates an old row before it changes it", async () => {
  const migrations = [{ up: (text) => text.toUpperCase(), down: (text) => text.toLowerCase() }]
  const newer = collection("notes", { key: [Number], value: unchecked<string>(), migrations })
  const key = rowKeyOf("notes", packKey([1]))
  const oldRow = await world.store.snapshot().get(key)
  await db.upgrade(newer)
  // As if the upgrade had not reached this row yet.
  await world.store.transaction((txn) => txn.put(key, oldRow ?? ""))
  await db.transaction((tx) =>
    tx
      .in(newer)
      .list()
      .update((text) => `${text}!`)
  )
  expect(await db.in(newer).get(1)).toBe("STORED!")
})
