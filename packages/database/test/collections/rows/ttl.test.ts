/** Rows with a time to live. A snapshot of a later timestamp shows what will be seen then. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import type { Kv } from "@reefkv/client"
import { makeKv } from "@reefkv/client"
import { isOnTikv } from "../../../../../tests/product/tikv/target.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { clientsOfPart } from "../../../../embedded/src/inProcess/StorePart.ts"
import { collection, type Database, type Duration, unchecked } from "../../../../reefkv/src/index.ts"
import { deleteDue, type ExpiryList } from "../../../src/background/deleteDue.ts"
import { entriesOf } from "../../../src/collections/definitions/indexEntries.ts"
import { deleteExpired } from "../../../src/collections/rows/deleteExpired.ts"
import { findRow } from "../../../src/collections/rows/RowStore.ts"
import { writeRow } from "../../../src/collections/rows/writeRow.ts"
import { Shapes } from "../../../src/collections/shapes/shapes.ts"
import { packKey } from "../../../src/format/key.ts"
import { encodeRow, expiriesBetween, expiryKey, rowKeyOf } from "../../../src/format/layout.ts"
import { later, msOf } from "../../../src/format/timestamps.ts"
import { encodeValue } from "../../../src/format/values.ts"
import { pageBytesMax } from "../../../src/store/PageSize.ts"

interface Session {
  user: string
  token?: string
}
const sessions = collection("sessions", {
  key: [Number],
  value: unchecked<Session>(),
  unique: ["token"],
  index: ["user"]
})
const plain = collection("plain", { key: [Number], value: unchecked<unknown>() })
const minuteMs = 60_000

let world: VirtualStore
let store: Kv
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  store = world.store
  db = world.process()
})
afterEach(() => world.close())

const after = async (ms: number) => {
  if (!isOnTikv()) return db.snapshot({ timestamp: later(await store.snapshot().timestamp(), ms) })
  // TiKV has no snapshots in the future. No time has passed in these tests but here.
  world.block(ms - world.clock.nowMs())
  return db.snapshot()
}
/** Ends when a row that was written before with a TTL of 1 ms has expired. */
const expired = () => world.clock.pause(2)
const sweep = () =>
  deleteExpired(
    store,
    new Shapes(
      store,
      world.clock,
      100,
      () => {},
      () => {}
    ),
    0,
    () => false
  )
const storedKeys = async () => (await store.snapshot().scan().toArray()).length
const expiries = async () => (await store.snapshot().scan(expiriesBetween(0, 1e15)).toArray()).length

test("a row is returned until it expires, by every kind of read", async () => {
  await db.in(sessions).put([1], { user: "ada", token: "a" }, { ttl: "5m" })
  await db.in(sessions).insert([2], { user: "ada" }, { ttl: "1.5h" })
  await db.in(sessions).put([3], { user: "ada" })
  const seen = async (ms: number) => {
    const reader = (await after(ms)).in(sessions)
    const ids = (rows: ReadonlyArray<readonly [[number], Session]>) => rows.map(([[id]]) => id).join()
    return [
      ids(await reader.list().toArray()),
      ids(await reader.list({ limit: 1 }).toArray()),
      ids(await reader.list({ limit: 1, reverse: true }).toArray()),
      ids(await reader.by("user", "ada").toArray()),
      ids(await reader.by("user", "ada", { limit: 1 }).toArray()),
      ids(await reader.by("token", "a").toArray()),
      (await reader.getMany([[1], [2], [3]])).map((row) => (row === undefined ? 0 : 1)).join(""),
      (await reader.get(1))?.user
    ]
  }
  expect(await seen(0)).toEqual(["1,2,3", "1", "3", "1,2,3", "1", "1", "111", "ada"])
  expect(await seen(5 * minuteMs - 1_000)).toEqual(["1,2,3", "1", "3", "1,2,3", "1", "1", "111", "ada"])
  expect(await seen(5 * minuteMs + 1)).toEqual(["2,3", "2", "3", "2,3", "2", "", "011", undefined])
  expect(await seen(90 * minuteMs + 1)).toEqual(["3", "3", "3", "3", "3", "", "001", undefined])
})

test("an expired row does not exist for writes, and frees its unique values", async () => {
  await db.in(sessions).put([1], { user: "ada", token: "a" }, { ttl: "1ms" })
  await db.in(sessions).put([2], { user: "ada", token: "b" }, { ttl: "1ms" })
  await expired()
  expect(await db.in(sessions).update([1], (row) => row)).toBeUndefined()
  expect(await db.in(sessions).delete(2)).toBe(false)
  await db.in(sessions).insert([3], { user: "bob", token: "a" })
  await db.in(sessions).insert([1], { user: "eve" })
  expect(await db.in(sessions).by("user", "ada").toArray()).toEqual([])
  await sweep()
  expect((await db.in(sessions).list().toArray()).map(([[id]]) => id)).toEqual([1, 3])
  expect((await db.in(sessions).by("token", "a").toArray()).map(([[id]]) => id)).toEqual([3])
})

test("expired rows are deleted with their index entries; rows that were written again stay", async () => {
  await db.in(plain).put([0], "shape")
  await db.in(sessions).put([0], { user: "ada" })
  const before = await storedKeys()
  for (let id = 1; id <= 70; id++) await db.in(sessions).put([id], { user: "ada", token: `${id}` }, { ttl: "1ms" })
  await db.in(plain).put([1], "first", { ttl: "1ms" })
  await db.in(plain).put([1], "second")
  await db.in(plain).put([2], "first", { ttl: "1ms" })
  await db.in(plain).put([2], "second", { ttl: "1h" })
  await expired()
  await sweep()
  expect(await db.in(plain).getMany([[1], [2]])).toEqual(["second", "second"])
  expect(await expiries()).toBe(1)
  // The two rows of `plain`, and one expiry.
  expect(await storedKeys()).toBe(before + 3)
})

test("an entry that cannot be read fails the deletion, but keeps no other collection from being cleaned", async () => {
  await db.in(plain).put([1], "a", { ttl: "1ms" })
  const noTuple = Uint8Array.of(0xfe)
  await store.transaction((txn) => txn.put(expiryKey(1, "other", noTuple), noTuple))
  await expired()
  await expect(sweep()).rejects.toThrow("Invalid tuple data")
  expect(await expiries()).toBe(1)
})

test("expired rows are deleted in the background", async () => {
  await db.in(plain).put([1], "a", { ttl: "1s" })
  expect(await expiries()).toBe(1)
  await world.clock.pause(46_000)
  expect(await expiries()).toBe(0)
})

test("an update keeps the expiry, and a date is a value like others", async () => {
  const date = new Date(1_700_000_000_123)
  await db.in(plain).put([1], date)
  await db.in(plain).put([2], date, { ttl: "5m" })
  await db.in(plain).update([2], () => [date])
  expect(await db.in(plain).getMany([[1], [2]])).toEqual([date, [date]])
  expect(await (await after(5 * minuteMs + 1)).in(plain).getMany([[1], [2]])).toEqual([date, undefined])
})

test("nonsense is refused, and named", async () => {
  const put = (options: object) => db.in(plain).put([1], "a", options)
  const message = async (options: object) => put(options).catch((error: Error) => error.message)
  const units = 'like "500ms", "30s", "5m", "1.5h" or "7d"'
  expect(await message({ ttl: "5 minutes" })).toBe(`plain: ttl must be a duration ${units}, got "5 minutes"`)
  expect(await message({ ttl: 300 })).toBe(`plain: ttl must be a duration ${units}, got 300`)
  expect(await message({ ttl: "-5m" })).toContain('got "-5m"')
  expect(await message({ ttl: "0s" })).toContain("between 1ms and 365000d")
  expect(await message({ ttl: "1e9d" })).toContain("must be a duration")
  expect(await message({ ttlSeconds: 5 })).toBe("plain: unknown option ttlSeconds; valid options are fresh, ttl")
  expect(await db.in(plain).get(1)).toBeUndefined()
  // @ts-expect-error: a unit is absent
  const wrong: Duration = "300"
  expect<string>(wrong).toBe("300")
})

test("a deletion of many pages keeps the rows that were written again, and passes an unreadable entry", async () => {
  await db.in(sessions).put([-1], { user: "ada" })
  const before = await storedKeys()
  const ids = Array.from({ length: 200 }, (_, id) => id)
  const rowsOf = (some: Array<number>) =>
    some.map((id) => [[id], { user: "ada", token: `${id}` }] as [[number], Session])
  await db.in(sessions).putMany(rowsOf(ids), { ttl: "1ms" })
  await db.in(sessions).putMany(rowsOf([70, 150]))
  await expired()
  const noTuple = Uint8Array.of(0xfe)
  await store.transaction(async (txn) => txn.put(expiryKey(msOf(await txn.timestamp()) - 1, "z", noTuple), noTuple))
  const sweeping = deleteExpired(await remoteStore(), newShapes(), 0, () => false)
  await expect(sweeping).rejects.toThrow("Invalid tuple data")
  expect((await db.in(sessions).by("user", "ada").toArray()).map(([[id]]) => id)).toEqual([-1, 70, 150])
  // Two rows with two index entries each, and the unreadable entry.
  expect(await storedKeys()).toBe(before + 7)
})

test.each([
  ["small rows are prefetched from the second page on", -1, [64, 250], 186],
  ["a large row in the first page prevents the prefetch", 3, [0, 0], 0],
  ["a later large row ends the prefetch, after at most eight keys that are not used", 74, [64, 75], 16]
])("in a deletion, %s", async (_, largeId, [from, to], keysAsked) => {
  const ids = Array.from({ length: 250 }, (_, id) => id)
  let asked = 0
  await store.transaction((txn) => {
    for (const id of ids) {
      txn.put(Uint8Array.of(0xf0, id), Uint8Array.of(id))
      txn.put(expiryKey(1, "other", Uint8Array.of(id)), Uint8Array.of(id))
    }
  })
  const seen: Array<number | undefined> = []
  const list: ExpiryList<Uint8Array | undefined> = {
    between: expiriesBetween,
    ownerOf: () => "other",
    prefetch: (txn, entries) => {
      asked += entries.length
      return txn.getMany(entries.map(([, value]) => Uint8Array.of(0xf0, ...value)))
    },
    remove: (txn, entry, [id], prefetched) => {
      if (prefetched !== undefined) seen.push(prefetched[0])
      txn.delete(entry)
      return id === largeId ? pageBytesMax : 0
    }
  }
  await deleteDue(await remoteStore(), list, 0, () => false)
  expect([seen, asked, await expiries()]).toEqual([ids.slice(from, to), keysAsked, 0])
})

test.each([
  ["an embedded", async () => store],
  ["a remote", () => remoteStore()]
])("a deletion in %s store spares the unique entries that other rows own", async (_, storeOf) => {
  const rows = Array.from({ length: 200 }, (_, id): [number, Session] => [id, { user: "ada", token: `${id}` }])
  await db.in(sessions).putMany(rows, { ttl: "1ms" })
  await db.in(sessions).put(1_000, { user: "bob", token: "live" })
  const { target } = (await newShapes().find("sessions"))!
  const token = target.indexes.find(({ isUnique }) => isUnique)!
  await expired()
  // As after an earlier release has filled the index, these rows lack their entries. The owner of each value is a live
  // row, an earlier expired row, and a later one.
  await store.transaction(async (txn) => {
    for (const [id, taken] of [
      [100, "live"],
      [106, "105"],
      [108, "109"]
    ] as const) {
      const packed = packKey([id])
      const row = (await findRow(txn, "sessions", packed))!
      txn.put(rowKeyOf("sessions", packed), encodeRow({ ...row, encoded: encodeValue({ user: "ada", token: taken }) }))
      txn.delete(entriesOf("sessions", token, { token: `${id}` }, packed)[0]!)
    }
  })
  await deleteExpired(await storeOf(), newShapes(), 0, () => false)
  expect(await db.checkIndexes(sessions)).toMatchObject({ rows: 1, entries: 2, faults: 0 })
})

test("an update of a row that has not expired leaves its unchanged index entries alone", async () => {
  await db.in(sessions).put([1], { user: "ada", token: "a" }, { ttl: "5m" })
  const { target } = (await newShapes().find("sessions"))!
  const packed = packKey([1])
  const written: Array<Uint8Array> = []
  await store.transaction(async (txn) => {
    const row = await findRow(txn, "sessions", packed)
    const note = (key: Uint8Array) => void written.push(key)
    const recording = { get: txn.get, timestamp: txn.timestamp, put: note, delete: note }
    await writeRow(recording, target, { packed, previous: row, next: row })
    expect(written).toEqual([expiryKey(row!.expiresMs, "sessions", packed), rowKeyOf("sessions", packed)])
  })
})

const newShapes = () =>
  new Shapes(
    store,
    world.clock,
    100,
    () => {},
    () => {}
  )

/** A client that sends requests, as to a store in another process. */
const remoteStore = async () => {
  if (isOnTikv()) return store
  const [part] = world.parts
  const stores = { ...part.stores, readNow: undefined }
  return makeKv(await world.run(clientsOfPart({ ...part, stores }, {})), async () => {})
}
