/** Blocks of a backup: the state at a timestamp, what has changed since an earlier one, and regions without writes. */
import { afterEach, expect, test } from "bun:test"
import { backuppb, decodeItems, encodeMemcomparable, kvrpcpb } from "@reefkv/wire"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { readBlock } from "../../src/backup/readBlock.ts"
import { rawDeleteRange } from "../../src/raw/deleteRange.ts"
import { rawPut } from "../../src/raw/put.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, makeWorld, putAll, text, type World } from "../support/world.ts"

const open: Array<World> = []
afterEach(async () => {
  for (const made of open.splice(0)) await made.close()
})
const txnWorld = async (): Promise<TxnWorld> => {
  const world = await makeTxnWorld()
  open.push(world)
  return world
}

type Part = Partial<backuppb.ReadBlockRequest>
const position = { regionId: 1, version: 1, term: 1, runId: 1, index: 0 }
const ask = (world: World, part: Part) => {
  world.router.history ??= () => ({ judge: () => "kept", position: () => position })
  return world.call(readBlock, backuppb.ReadBlockRequest.create({ context: world.context(), ...part }))
}

/** Undefined for a deleted key. */
type Changes = ReadonlyMap<string, string | undefined>

interface Found {
  readonly items: Changes
  readonly hasChangesOnly: boolean
  readonly mark: backuppb.RegionMark | undefined
  readonly blocks: number
}

/** All blocks, as a client reads them. */
const readAll = async (world: World, part: Part): Promise<Found> => {
  const items = new Map<string, string | undefined>()
  let mark: backuppb.RegionMark | undefined
  let startKey: Uint8Array = new Uint8Array()
  for (let blocks = 1; ; blocks++) {
    const reply = await ask(world, { ...part, startKey })
    expect([reply.regionError, reply.errors]).toEqual([undefined, []])
    const [decoded, used] = decodeItems(reply.items)
    expect([decoded.length, used]).toEqual([reply.count, reply.items.length])
    for (const { key, value } of decoded) items.set(text(key), value && text(value))
    mark ??= reply.mark
    if (reply.mark?.hasNewer && mark !== undefined) mark = { ...mark, hasNewer: true }
    startKey = reply.nextKey
    if (startKey.length === 0) return { items, hasChangesOnly: reply.hasChangesOnly, mark, blocks }
  }
}

const write = async (world: TxnWorld, ts: number, changes: Readonly<Record<string, string | undefined>>) => {
  expect((await world.prewrite(ts, changes)).errors).toEqual([])
  expect((await world.commit(ts, ts + 1, Object.keys(changes))).error).toBeUndefined()
}

/** Longer values are in the default family. */
const long = "long ".repeat(100)

test("a block has the state at the timestamp, and with a mark only what has changed since", async () => {
  const world = await txnWorld()
  await write(world, 10, { a: "1", b: long, c: "3", d: "4" })
  await write(world, 20, { b: undefined, c: "new" })
  const first = await readAll(world, { ts: 15n })
  expect([...first.items]).toEqual([
    ["a", "1"],
    ["b", long],
    ["c", "3"],
    ["d", "4"]
  ])
  expect(first.hasChangesOnly).toBe(false)
  expect(first.mark?.hasNewer).toBe(true)
  const next = await readAll(world, { ts: 30n, since: first.mark, sinceTs: 15n })
  expect([...next.items]).toEqual([
    ["b", undefined],
    ["c", "new"]
  ])
  expect(next.hasChangesOnly).toBe(true)
})

test("a region that has applied no writes since is not read", async () => {
  const world = await txnWorld()
  await write(world, 10, { a: "1" })
  const { mark } = await readAll(world, { ts: 15n })
  let scans = 0
  const { scan } = world.engine.latest
  world.engine.latest.scan = (...args) => {
    scans++
    scan.apply(world.engine.latest, args)
  }
  const again = await readAll(world, { ts: 30n, since: mark, sinceTs: 15n })
  expect([again.items.size, again.hasChangesOnly, scans]).toEqual([0, true, 0])
  await write(world, 40, { a: "2" })
  expect((await readAll(world, { ts: 50n, since: again.mark, sinceTs: 30n })).items.size).toBe(1)
})

test("after the deletion of a range, and for another epoch, a block has everything", async () => {
  const world = await txnWorld()
  await write(world, 10, { a: "1", b: "2", c: "3" })
  const { mark } = await readAll(world, { ts: 15n })
  const since = { ts: 30n, since: mark, sinceTs: 15n }
  await world.call(
    rawDeleteRange,
    kvrpcpb.RawDeleteRangeRequest.create({ context: world.context(), startKey: bytes("x"), endKey: bytes("y") })
  )
  const after = await readAll(world, since)
  expect([after.hasChangesOnly, after.items.size]).toEqual([false, 3])
  const other = { ...mark, regionEpoch: { confVer: 1, version: 2 } } as backuppb.RegionMark
  expect((await readAll(world, { ...since, since: other })).hasChangesOnly).toBe(false)
})

test.each(["lost", "unknown", "absent"])("with a mark whose history is %s, a block has everything", async (verdict) => {
  const world = await txnWorld()
  await write(world, 10, { a: "1", b: "2" })
  const { mark } = await readAll(world, { ts: 15n })
  if (verdict === "absent") mark.seen = undefined
  else world.router.history = () => ({ judge: () => verdict, position: () => position })
  const after = await ask(world, { ts: 30n, since: mark, sinceTs: 15n })
  expect(after).toMatchObject({ continuesMark: false, hasChangesOnly: false, count: 2 })
})

test("a lock that may commit before the timestamp is returned, and a later one is not", async () => {
  const world = await txnWorld()
  await write(world, 10, { a: "1" })
  await world.prewrite(20, { b: "2" })
  await world.prewrite(40, { c: "3" })
  const { errors, items } = await ask(world, { ts: 30n })
  expect(errors.map(({ locked }) => locked?.lockVersion)).toEqual([20n])
  expect(items.length).toBe(0)
  const context = { ...world.context(), resolvedLocks: [20n] }
  expect((await ask(world, { ts: 30n, context })).count).toBe(1)

  // A client without the right to write cannot remove the locks of committed transactions.
  await world.prewrite(21, { a: undefined, bb: long, z: "last" })
  const committed = { ...world.context(), committedLocks: [20n, 21n] }
  expect([...(await readAll(world, { ts: 30n, context: committed })).items]).toEqual([
    ["b", "2"],
    ["bb", long],
    ["z", "last"]
  ])
})

test("raw keys have their expiry, and blocks end after two mebibytes", async () => {
  const world = await makeWorld({ apiVersion: "V1TTL" })
  open.push(world)
  const value = new Uint8Array(2 * 700_000)
  for (const [key, ttl] of [
    ["a", 0],
    ["b", 50],
    ["c", 0]
  ] as const) {
    const request = { context: world.context(), key: bytes(key), value, ttl }
    await world.call(rawPut, kvrpcpb.RawPutRequest.create(request))
  }
  const first = await ask(world, { isRaw: true })
  expect(decodeItems(first.items)[0].map(({ expiresAt }) => expiresAt)).toEqual([0, world.clock.seconds + 50])
  expect(text(first.nextKey)).toBe("c")
  expect((await readAll(world, { isRaw: true })).blocks).toBe(2)
  expect((await readAll(world, { isRaw: true, since: first.mark })).items.size).toBe(0)

  await putAll(world, [["d", "new"]])
  const after = await readAll(world, { isRaw: true, since: first.mark, sinceTs: 1n })
  expect([after.items.size, after.hasChangesOnly]).toEqual([4, false])
})

test("for random histories, a backup with the changes since is equal to a later backup", async () => {
  const change = fc.record({
    keys: fc.uniqueArray(fc.constantFrom("a", "b", "c", "d", "e"), { minLength: 1 }),
    value: fc.constantFrom("short", long, undefined),
    end: fc.constantFrom("commit", "commit", "commit", "roll back")
  })
  const history = fc.record({
    changes: fc.array(change, { minLength: 1, maxLength: 30 }),
    at: fc.tuple(fc.nat(), fc.nat())
  })
  await fc.assert(
    fc.property(history, async ({ at, changes }) => {
      const world = await makeTxnWorld()
      const end = changes.length * 10 + 10
      const [from = 0n, to = 0n] = at
        .map((place) => 1 + (place % end))
        .sort((a, b) => a - b)
        .map(BigInt)
      let before: Found | undefined
      for (const [i, { end, keys, value }] of changes.entries()) {
        const ts = (i + 1) * 10
        // The first backup is made in the middle of the history, or after its timestamp.
        if (ts > from + 30n) before ??= await readAll(world, { ts: from })
        await world.prewrite(ts, Object.fromEntries(keys.map((key) => [key, value && `${value} ${i}`])))
        if (end === "commit") await world.commit(ts, ts + 1, keys)
        else await world.rollback(ts, keys)
      }
      before ??= await readAll(world, { ts: from })
      const after = await readAll(world, { ts: to })
      const since = await readAll(world, { ts: to, since: before.mark, sinceTs: from })
      expect(since.hasChangesOnly).toBe(true)
      const together = new Map([...before.items, ...since.items])
      const alive = [...together].filter(([, value]) => value !== undefined).sort()
      expect(alive).toEqual([...after.items])
      const scanned = await world.scan(Number(to))
      expect([...after.items].map(([key, value]) => `${key}=${value}`)).toEqual([...scanned])
      await world.close()
    }),
    { numRuns: ciOrHunt(7, 25) }
  )
})

test("a prefix that is longer than a key leaves an empty key, and no other memory of the store in the block", async () => {
  const world = await txnWorld()
  await write(world, 10, { a: "1", b: "2" })
  const { mark } = await readAll(world, { ts: 15n })
  await write(world, 20, { a: undefined })
  const changes = await ask(world, { ts: 25n, sinceTs: 15n, since: mark, keyPrefixBytes: 100 })
  expect(changes.items.length).toBe(9)
  expect((await readAll(world, { ts: 25n, keyPrefixBytes: 100 })).items).toEqual(new Map([["", "2"]]))
})

test("a block that takes long ends early, also without items, and the next one goes on", async () => {
  const world = await txnWorld()
  const keys = Array.from({ length: 4_000 }, (_, i) => `key ${i}`)
  await write(world, 10, { a: "old", z: "old" })
  await write(world, 20, Object.fromEntries(keys.map((key) => [key, "new"])))
  // Each turn of the event loop takes three seconds.
  const { clock } = world
  const skipTime = () => {
    clock.ms += 3_000
    timer = setImmediate(skipTime)
  }
  let timer = setImmediate(skipTime)
  const found = await readAll(world, { ts: 15n }).finally(() => clearImmediate(timer))
  expect([...found.items.keys()]).toEqual(["a", "z"])
  expect(found.blocks).toBeGreaterThan(1)
})

test("a block continues after each slice of its scan, and after the many old versions of a key", async () => {
  const world = await makeTxnWorld({ scanSliceEntries: 32 })
  open.push(world)
  const keys = Array.from({ length: 100 }, (_, at) => `key ${String(at).padStart(3, "0")}`)
  await write(world, 10, Object.fromEntries(keys.map((key) => [key, "v"])))
  for (let version = 1; version <= 20; version++) await write(world, 10 + 2 * version, { [keys[0]!]: "v" })
  const { count, items } = await ask(world, { ts: 99n })
  expect([count, decodeItems(items)[0].map(({ key }) => text(key))]).toEqual([keys.length, keys])
})

test("with API V2, a restore can read back a raw range that ends at the encoded region bound of its source", async () => {
  const world = await makeWorld({ apiVersion: "V2", keyMaxBytes: 100 })
  open.push(world)
  const startKey = bytes("r\0\0\0")
  await world.call(
    rawPut,
    kvrpcpb.RawPutRequest.create({ context: world.context(), key: bytes("r\0\0\0a"), value: bytes("1") })
  )
  const endKey = Buffer.concat([startKey, encodeMemcomparable(bytes("k".repeat(95)))])
  expect(await ask(world, { isRaw: true, startKey, endKey })).toMatchObject({ count: 1, errors: [] })
})
