/** `deleteCounter`, `deleteCounters` and `counters`. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import type { Database } from "../../../reefkv/src/index.ts"
import { counterKey } from "../../src/format/layout.ts"
import { encodeValue } from "../../src/format/values.ts"

const key = ["requests", "ada"]

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const storedKeys = async () => (await world.store.snapshot().scan().toArray()).length
const addMany = (prefix: string, count: number, options?) =>
  db.transaction(async (tx) => {
    for (let i = 0; i < count; i++) await tx.add([prefix, i], BigInt(i), options)
  })
const deleters = {
  directly: () => db.deleteCounter(key),
  "in a transaction": () => db.transaction((tx) => tx.deleteCounter(key)),
  "by prefix": async () => (await db.deleteCounters({ prefix: key })) === 1
}

test.each(Object.keys(deleters))("a deletion removes all keys, and reports a live counter: %s", async (way) => {
  const remove = async () => [await deleters[way](), await storedKeys()]
  expect(await remove()).toEqual([false, 0])
  await db.add(key, 0n)
  expect(await remove()).toEqual([true, 0])
  await db.add(key, 1n, { ttl: "1s" })
  world.block(1_000)
  expect(await storedKeys()).toBe(3)
  expect(await remove()).toEqual([false, 0])
  await db.add(key, 1n, { ttl: "1s" })
  // A program without TTL support drops the mark.
  await world.store.transaction((txn) => txn.put(counterKey(key), encodeValue(5n)))
  expect(await remove()).toEqual([true, 0])
  await db.add(key, 7n)
  await world.clock.pause(120_000)
  expect([await db.total(key), await db.expiresIn(key)]).toEqual([7n, undefined])
})

test("a deletion keeps its place among batched additions", async () => {
  const add = (amount: bigint) => db.add(key, amount)
  const calls = [add(1n), add(2n), add(3n), db.deleteCounter(key), add(10n), add(20n), db.deleteCounter(key), add(5n)]
  expect(await Promise.all(calls)).toEqual([1n, 3n, 6n, true, 10n, 30n, true, 5n])
})

test("a transaction can delete a counter and add it again, and lists its own changes", async () => {
  await Promise.all([db.add(key, 5n, { ttl: "1s" }), db.add(["gone"], 1n)])
  const seen = await db.transaction((tx) =>
    Promise.all([
      tx.deleteCounter(key),
      tx.total(key),
      tx.add(key, 2n),
      tx.deleteCounter("gone"),
      tx.counters().toArray(),
      tx.add("later", 1n)
    ])
  )
  expect(seen).toEqual([true, 0n, 2n, true, [[key, 2n]], 1n])
  await world.clock.pause(120_000)
  expect([await db.total(key), await storedKeys()]).toEqual([2n, 2])
})

test("a transaction deletes a counter that was created after its start", async () => {
  let isFirst = true
  await db.transaction(async (tx) => {
    await tx.timestamp()
    if (isFirst) await world.process().add(key, 1n, { ttl: "1h" })
    isFirst = false
    expect(await tx.deleteCounter(key)).toBe(true)
  })
  expect(await storedKeys()).toBe(0)
})

test("a list has the keys with their types, in order, and a prefix is whole parts", async () => {
  const parts = [Uint8Array.of(0, 1), "x", -3n, 0n, 7n, 2n ** 53n + 1n, 2n ** 70n, -1.5, 7, true]
  for (const part of parts.toReversed()) await db.add(["a", part, 1n, 1], 1n)
  for (const other of ["A", "ab", "a\0", ""]) await db.add([other, 1], 1n)
  const long = ["a", true, "x".repeat(4_076)]
  await db.add(long, 1n)
  const keys = parts.map((part) => ["a", part, 1n, 1])
  keys.splice(-1, 0, long)
  expect(await db.counters({ prefix: ["a"] }).keys()).toEqual(keys)
  expect(await db.counters({ prefix: "a", reverse: true }).keys()).toEqual(keys.toReversed())
  expect(await db.deleteCounters({ prefix: ["a"] })).toBe(keys.length)
  expect((await db.counters().keys()).map(([first]) => first)).toEqual(["", "A", "a\0", "ab"])
})

test.each([false, true])("pages skip expired counters, and a snapshot stands still: reverse %p", async (reverse) => {
  await addMany("n", 300, { ttl: "1s" })
  const kept = [0, 1, 150, 298]
  for (const i of kept) await Promise.all([db.deleteCounter(["n", i]), db.add(["n", i], BigInt(i))])
  const before = db.snapshot()
  await before.timestamp()
  world.block(1_000)
  const first = await db.counters({ prefix: ["n"], limit: 2, reverse }).page()
  const second = await db.counters({ prefix: ["n"], limit: 2, reverse, cursor: first.cursor }).page()
  const rows = kept.map((i) => [["n", i], BigInt(i)])
  expect([...first.rows, ...second.rows]).toEqual(reverse ? rows.toReversed() : rows)
  expect(second.cursor).toBeUndefined()
  expect(await db.counters({ limit: 0 }).page()).toEqual({ rows: [], cursor: undefined })
  expect(() => db.counters({ prefix: ["m"], reverse, cursor: first.cursor })).toThrow("belongs to another list")
  expect([await db.deleteCounters({ prefix: ["n"] }), await storedKeys()]).toEqual([4, 0])
  expect(await Array.fromAsync(before.counters())).toHaveLength(300)
})

test("a serializable transaction conflicts with a new counter in its list", async () => {
  const book = (guest: number) =>
    db.transaction(
      async (tx) => {
        if ((await tx.counters({ prefix: ["seat"] }).keys()).length < 3) await tx.add(["seat", guest], 1n)
      },
      { isolation: "serializable" }
    )
  await Promise.all(Array.from({ length: 8 }, (_, guest) => book(guest)))
  expect(await db.counters().values()).toEqual([1n, 1n, 1n])
})

test("a live list follows additions, deletions and expiries", async () => {
  const results = db.live((q) => q.counters({ prefix: ["n"] }).values())[Symbol.asyncIterator]()
  const next = async () => (await results.next()).value
  expect(await next()).toEqual([])
  await db.add(["n", 1], 1n)
  expect(await next()).toEqual([1n])
  await db.add(["n", 2], 2n, { ttl: "5s" })
  expect(await next()).toEqual([1n, 2n])
  await db.deleteCounter(["n", 1])
  expect(await next()).toEqual([2n])
  const beforeMs = world.clock.nowMs()
  expect(await next()).toEqual([])
  expect(world.clock.nowMs() - beforeMs).toBeLessThan(6_000)
  await results.return?.()
})

test("deleteCounters refuses a prefix that could select too much", async () => {
  await db.add(key, 1n)
  for (const options of [undefined, {}, { prefix: undefined }, { prefix: [] }]) {
    await expect(db.deleteCounters(options)).rejects.toThrow("the prefix must have at least one part")
  }
  for (const prefix of [[undefined], ["requests", undefined], null]) {
    await expect(db.deleteCounters({ prefix })).rejects.toMatchObject({ reason: "invalid-key" })
    expect(() => db.counters({ prefix })).toThrow("a key part must be")
  }
  expect(() => db.counters({ limit: -1 })).toThrow("limit must be a non-negative integer")
  expect(await db.total(key)).toBe(1n)
})
