/** Counters with a time to live. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { isOnTikv, notOnTikv } from "../../../../tests/product/tikv/target.ts"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { type Database, open } from "../../../reefkv/src/index.ts"
import { advanceClock } from "../../../reefkv/src/testing.ts"
import { counterKey } from "../../src/format/layout.ts"
import { later } from "../../src/format/timestamps.ts"

const key = ["requests", "ada"]
const ttl = "10s"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const storedKeys = async () => (await world.store.snapshot().scan().toArray()).length
const adders: Record<string, (db: Database) => Database["add"]> = {
  directly: (db) => db.add,
  "in a transaction": (db) => (key, amount, options) => db.transaction((tx) => tx.add(key, amount, options))
}

test.each(Object.keys(adders))("the ttl begins with the counter, and later calls do not extend it: %s", async (way) => {
  const add = adders[way]!(db)
  expect(await db.expiresIn(key)).toBeUndefined()
  expect(await add(key, 2n, { ttl })).toBe(2n)
  world.block(9_999)
  expect([await add(key, 1n, { ttl: "1h" }), await add(key, 1n)]).toEqual([3n, 4n])
  expect([await db.total(key), await db.expiresIn(key)]).toEqual([4n, 1])
  const before = db.snapshot({ timestamp: await db.snapshot().timestamp() })
  world.block(1)
  expect([await db.total(key), await db.expiresIn(key)]).toEqual([0n, undefined])
  expect([await before.total(key), await before.expiresIn(key)]).toEqual([4n, 1])
  expect([await add(key, 5n, { ttl: "2s" }), await db.expiresIn(key), await storedKeys()]).toEqual([5n, 2_000, 3])
  world.block(2_000)
  // Begun anew without a ttl, it is a counter like any other.
  expect([await add(key, 1n), await add(key, 1n, { ttl }), await db.expiresIn(key)]).toEqual([1n, 2n, undefined])
  expect(await world.store.snapshot().scan().toArray()).toEqual([
    [counterKey(key), Uint8Array.of(0x1b, 0, 0, 0, 0, 0, 0, 0, 2)]
  ])
})

test("a transaction sees its own counter, and one that fails leaves none", async () => {
  const failing = db.transaction(async (tx) => {
    await tx.add(key, 1n, { ttl })
    throw [await tx.add(key, 2n ** 70n), await tx.total(key), await tx.expiresIn(key)]
  })
  expect(await failing.catch((seen) => seen)).toEqual([2n ** 70n + 1n, 2n ** 70n + 1n, 10_000])
  expect(await storedKeys()).toBe(0)
})

test("a transaction that began before another one renewed the counter adds to the new counter", async () => {
  await db.add(key, 7n, { ttl: "1s" })
  world.block(1_000)
  const begun = Promise.withResolvers<void>()
  const renewed = begun.promise.then(() => db.add(key, 1n, { ttl }))
  const seen = await db.transaction(async (tx) => {
    await tx.total(key)
    begun.resolve()
    await renewed
    return [await tx.add(key, 1n, { ttl: "1s" }), await tx.expiresIn(key)]
  })
  expect(seen).toEqual([2n, 10_000])
})

test("callers in several processes get each number of a window once, also while windows end", async () => {
  const processes = [db, world.process(), world.process()]
  const sums: Array<bigint> = []
  const callers = Array.from({ length: 9 }, async (_, i) => {
    const add = Object.values(adders)[i < 6 ? 0 : 1]!(processes[i % 3]!)
    for (let call = 0; call < 12; call++) {
      sums.push(await add(key, 1n, { ttl: "50ms" }))
      await world.clock.pause(10 * (1 + (i % 2)))
    }
  })
  await Promise.all(callers)
  // A window is a run 1, 2, 3, …; a lost or repeated addition would make a number more frequent than the one before it.
  const times = (sum: bigint) => sums.filter((one) => one === sum).length
  expect(sums.filter((sum) => sum > 1n && times(sum) > times(sum - 1n))).toEqual([])
  expect(times(1n)).toBeGreaterThan(3)
  expect(times(1n)).toBeLessThanOrEqual(Math.floor(world.clock.nowMs() / 50) + 1)
})

test("calls that are written together count in one window, with the ttl of the first", async () => {
  const calls = () => Promise.all(Array.from({ length: 50 }, (_, i) => db.add(key, 1n, { ttl: `${i + 1}s` })))
  const expected = Array.from({ length: 50 }, (_, i) => BigInt(i + 1))
  expect([await calls(), await db.expiresIn(key)]).toEqual([expected, 1_000])
  world.block(1_000)
  expect(await calls()).toEqual(expected)
})

test("expired counters are deleted in the background, and only they", async () => {
  await db.transaction((tx) => Promise.all(Array.from({ length: 70 }, (_, id) => tx.add([id], 1n, { ttl }))))
  await db.add(["plain"], 1n)
  world.block(10_000)
  await db.add([3], 5n, { ttl: "1h" })
  await world.clock.pause(50_000)
  expect([await storedKeys(), await db.total([3]), await db.total(["plain"])]).toEqual([4, 5n, 1n])
  const timestamp = later(await db.snapshot().timestamp(), 3_600_000)
  // TiKV has no snapshots in the future.
  if (isOnTikv()) world.block(3_600_001)
  const inAnHour = db.snapshot({ timestamp })
  expect(await inAnHour.total([3])).toBe(0n)
})

notOnTikv("it opens an embedded store")("advanceClock ends a window", async () => {
  await using own = await open()
  await own.add(key, 1n, { ttl: "1h" })
  advanceClock(own, "59m")
  expect(await own.add(key, 1n, { ttl: "1h" })).toBe(2n)
  advanceClock(own, "1m")
  expect(await own.add(key, 1n, { ttl: "1h" })).toBe(1n)
})

test("wrong options are refused, and nothing is written", async () => {
  for (const add of Object.values(adders).map((of) => of(db))) {
    await expect(add(key, 1n, { ttl: "0s" })).rejects.toThrow("add: ttl must be a duration between 1ms")
    await expect(add(key, 1n, { ttl: 60 as never })).rejects.toThrow("add: ttl must be a duration")
    await expect(add(key, 1n, { tll: ttl } as never)).rejects.toThrow("unknown option tll")
    await expect(add(["k".repeat(4_078)], 1n, { ttl })).rejects.toThrow("with a ttl the key takes 4093 bytes")
  }
  expect(await storedKeys()).toBe(0)
  const [longest, longestWithTtl] = [["k".repeat(4_087)], ["k".repeat(4_077)]]
  expect([await db.add(longest, 1n), await db.total(longest)]).toEqual([1n, 1n])
  expect([await db.add(longestWithTtl, 1n, { ttl }), await db.total(longestWithTtl)]).toEqual([1n, 1n])
})

test.each([0, 10_000])(
  "reads after tx.add see that another process has removed the ttl: start at %i ms",
  async (ms) => {
    await db.add(key, 1n, { ttl })
    world.block(ms)
    const hasStarted = Promise.withResolvers()
    const recreated = hasStarted.promise.then(() => {
      world.block(10_000 - ms)
      return world.process().add(key, 10n)
    })
    const seen = await db.transaction(async (tx) => {
      await tx.total(["other"])
      hasStarted.resolve()
      await recreated
      return [await tx.add(key, 1n), await tx.total(key), await tx.expiresIn(key)]
    })
    expect(seen).toEqual([11n, 11n, undefined])
    expect([await db.total(key), await db.expiresIn(key)]).toEqual([11n, undefined])
  }
)
