/** Reads with a `PageLimit`, whose pages add up to the full answer, and scans with a `ReplyLimit` above the usual one. */
import { expect, test } from "bun:test"
import { EMPTY, kvrpcpb, nextKey, pairBytes, ReplyMemory } from "@reefkv/wire"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { rawBatchGet } from "../src/raw/batchGet.ts"
import { rawPut } from "../src/raw/put.ts"
import { rawScan } from "../src/raw/scan.ts"
import { kvBatchGet } from "../src/txn/batchGet.ts"
import { kvRead } from "../src/txn/read.ts"
import { kvScan } from "../src/txn/scan.ts"
import { makeTxnWorld } from "./support/txns.ts"
import { bytes, makeWorld } from "./support/world.ts"

const keyOf = (i: number) => `k${1_000 + i}`
/** A value above 255 bytes is in the default family. */
const row = fc.record({
  size: fc.constantFrom(0, 9, 255, 256, 700, 5_000),
  kind: fc.constantFrom("put", "put", "put", "put", "absent", "locked")
})
const rows = fc.array(row, { maxLength: 90, size: "max" })
const pageBytes = fc.oneof(fc.integer({ min: 1, max: 1_000 }), fc.integer({ min: 1, max: 60_000 }))
const valueOf = (i: number, size: number) => String(i % 10).repeat(size)
const total = (pairs) => pairs.reduce((sum, pair) => sum + pairBytes(pair), 0)
const keyIn = (pair) => pair.error?.locked.key ?? pair.key

const ask = (world, command, fields) =>
  world.call(command, command.method.request.create({ context: world.context(), version: 50n, ...fields }))
const pairsIn = (reply) => reply.pairs ?? reply.kvs

const withRows = async (given, config = {}) => {
  const options = { scanSliceEntries: 50, ...config }
  const [txn, raw] = [await makeTxnWorld(options), await makeWorld(options)]
  const entries = (wanted) =>
    given.flatMap(({ kind, size }, i) => (kind === wanted ? [[keyOf(i), valueOf(i, size)]] : []))
  if (entries("put").length > 0) await txn.prewrite(10, Object.fromEntries(entries("put")), { tryOnePc: true })
  if (entries("locked").length > 0) await txn.prewrite(30, Object.fromEntries(entries("locked")))
  // The engine keeps the newest value of a key at hand. An older one is read later, together with others.
  const newer = entries("put").flatMap(([key], i) => (i % 3 === 0 ? [] : [[key, "newer"]]))
  if (newer.length > 0) await txn.prewrite(60, Object.fromEntries(newer), { tryOnePc: true })
  for (const [key, value] of entries("put")) await ask(raw, rawPut, { key: bytes(key), value: bytes(value) })
  return { txn, raw, [Symbol.asyncDispose]: async () => void (await Promise.all([txn.close(), raw.close()])) }
}

const checkSize = (reply, limit: number) => {
  const pairs = pairsIn(reply)
  expect(total(pairs.slice(0, -1))).toBeLessThan(2 * limit + 20 * pairs.length)
  if (reply.cut === undefined) expect(total(pairs)).toBeLessThan(limit)
  else expect(total(pairs)).toBeGreaterThanOrEqual(limit)
}

test("the pages of a scan add up to the scan without a limit, which is never cut", async () => {
  const property = fc.property(rows, pageBytes, fc.boolean(), fc.nat(3), async (given, limit, reverse, form) => {
    await using worlds = await withRows(given)
    for (const [world, command] of [
      [worlds.txn, kvScan],
      [worlds.raw, rawScan]
    ]) {
      const scan = { limit: 100, reverse, keyOnly: form === 0 }
      const whole = await ask(world, command, scan)
      expect(whole.cut).toBeUndefined()
      const found = []
      for (let startKey = EMPTY; ;) {
        const reply = await ask(world, command, { ...scan, startKey, page: { bytes: limit } })
        found.push(...pairsIn(reply))
        checkSize(reply, limit)
        if (reply.cut === undefined) break
        startKey = reverse ? keyIn(found.at(-1)) : nextKey(keyIn(found.at(-1)))
      }
      expect(found).toEqual(pairsIn(whole))
    }
  })
  await fc.assert(property, { numRuns: ciOrHunt(5, 15) })
})

test("a batch get covers exactly the keys that its cut names", async () => {
  const property = fc.property(rows, pageBytes, async (given, limit) => {
    await using worlds = await withRows(given)
    for (const [world, command] of [
      [worlds.txn, kvBatchGet],
      [worlds.raw, rawBatchGet]
    ]) {
      for (let keys = given.map((_, i) => bytes(keyOf(i))); keys.length > 0;) {
        const reply = await ask(world, command, { keys, page: { bytes: limit } })
        const count = reply.cut?.keys ?? keys.length
        expect(count).toBeGreaterThan(0)
        const plain = await ask(world, command, { keys: keys.slice(0, count) })
        expect([reply.pairs, undefined]).toEqual([plain.pairs, plain.cut])
        checkSize(reply, limit)
        keys = keys.slice(count)
      }
    }
  })
  await fc.assert(property, { numRuns: ciOrHunt(5, 15) })
})

test("KvRead marks a full page of entries, and ends its values early", async () => {
  const world = await makeTxnWorld()
  const names = Array.from({ length: 9 }, (_, i) => String(i))
  const writes = names.flatMap((name) => [
    [`i/${name}`, name],
    [`r/${name}`, name.repeat(1_000)]
  ])
  await world.prewrite(10, Object.fromEntries(writes), { tryOnePc: true })
  const read = async (fields) => {
    const { cut, pairs, values } = await ask(world, kvRead, { limit: 20, ...fields })
    return { isCut: cut !== undefined, pairs: pairs.length, values: values.map(({ length }) => length) }
  }
  const search = { startKey: bytes("i/"), endKey: bytes("i0"), rowPrefix: bytes("r/") }
  const list = { startKey: bytes("r/"), endKey: bytes("r0") }
  const page = kvrpcpb.PageLimit.create({ bytes: 2_500 })
  expect(await read(search)).toEqual({ isCut: false, pairs: 9, values: names.map(() => 1_000) })
  expect(await read({ ...search, page })).toEqual({ isCut: false, pairs: 9, values: [1_000, 1_000, 1_000] })
  const keys = ["r/0", "r/1", "r/2"].map(bytes)
  expect((await read({ ...search, keys, page })).values).toHaveLength(keys.length)
  expect(await read(list)).toEqual({ isCut: false, pairs: 9, values: [] })
  expect(await read({ ...list, page })).toEqual({ isCut: true, pairs: 3, values: [] })
  await world.close()
})

test("a scan above the usual limit is built in several event-loop ticks, and has all pairs", async () => {
  const large = Array(12).fill({ size: 700, kind: "put" })
  const property = fc.property(rows, fc.boolean(), async (others, reverse) => {
    const given = [...large, ...others, ...large, ...large]
    await using plain = await withRows(given)
    await using sliced = await withRows(given, { replyMaxBytes: 4_000, scanSliceEntries: 2_048 })
    for (const [kind, command] of [
      ["txn", kvScan],
      ["raw", rawScan]
    ]) {
      const world = sliced[kind]
      const account = new ReplyMemory(1e9, () => {}).client("test", () => {}).account({})
      const request = command.method.request.create({ context: world.context(), version: 50n, limit: 200, reverse })
      const { promise, resolve } = Promise.withResolvers()
      world.storage.run(command, request, 0, resolve, { reservation: account.reserve({ bytes: 1e6, advice: "" }) })
      expect(Bun.peek.status(promise)).toBe("pending")
      expect(pairsIn(await promise)).toEqual(pairsIn(await ask(plain[kind], command, { limit: 200, reverse })))
      expect((await ask(world, command, { limit: 200, reverse })).regionError.message).toContain("4000 bytes")
    }
  })
  await fc.assert(property, { numRuns: 8 })
})
