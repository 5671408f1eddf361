/** Work on many rows is bounded by their bytes, not only by their number. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import type { Kv } from "@reefkv/client"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { keyvStore } from "../../../reefkv/src/keyv.ts"
import { observed } from "../observed.ts"

const count = 30
const data = "x".repeat(300_000)
/** The first request is for 8 to 10 rows, whose size is not known yet. A queue reads the messages that it takes twice. */
const rowsMax = 14

let world: VirtualStore
let db: Database
/** The most large rows that one transaction, or one `getMany`, has read. */
let most: number
beforeEach(async () => {
  world = await virtualStore()
  most = 0
  const measured = (reader, isSummed: boolean) => {
    let sum = 0
    return observed(reader, (_, { entries, values }) => {
      const all = [...values, ...(isSummed ? entries : entries.slice(0, 1)).map(([, value]) => value)]
      sum = (isSummed ? sum : 0) + all.filter((value) => (value?.length ?? 0) > data.length).length
      most = Math.max(most, sum)
    })
  }
  const { store } = world
  const transaction: Kv["transaction"] = (body, options) =>
    store.transaction((txn) => body(measured(txn, true)), options)
  db = world.process({}, { transaction, snapshot: (options) => measured(store.snapshot(options), false) })
})
afterEach(async () => {
  await world.close()
  expect(most).toBeGreaterThan(1)
  expect(most).toBeLessThanOrEqual(rowsMax)
})

const value = unchecked<{ data: string; kind: number }>()
const files = collection("files", { key: [Number], value })

test("filling an index, searching it, and deleting expired rows", async () => {
  for (let id = 0; id < count; id++) await db.in(files).put([id], { data, kind: 1 }, { ttl: "10s" })
  const indexed = collection("files", { key: [Number], value, index: ["kind"] })
  await db.indexed(indexed)
  expect(await db.in(indexed).by("kind", 1).toArray()).toHaveLength(count)
  await world.clock.pause(46_000)
  // Only the shape and the lock for filling are left.
  expect(await world.store.snapshot().scan().toArray()).toHaveLength(2)
})

test("clearing a cache", async () => {
  const cache = keyvStore(db)
  for (let id = 0; id < count; id++) await cache.set(`${id}`, data)
  await cache.clear()
  expect(await Array.fromAsync(cache.iterator())).toEqual([])
})

test("taking messages", async () => {
  const jobs = db.in(queue("jobs", { value: unchecked<string>() }))
  let handled = 0
  await using _ = jobs.consume(() => handled++, { concurrency: 100 })
  // An idle consumer must not conclude that messages are small.
  await world.clock.pause(11_000)
  await db.transaction((tx) =>
    Promise.all(Array.from({ length: count }, () => tx.in(queue("jobs", { value: unchecked() })).send(data)))
  )
  await world.clock.pause(6_000)
  expect(handled).toBe(count)
})
