/** The default limits, to the byte, and invalid arguments, which are rejected and change nothing. */
import { afterEach, describe, expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { defaultStorageConfig, type StorageConfig } from "../src/command/StorageConfig.ts"
import { rawBatchDelete } from "../src/raw/batchDelete.ts"
import { rawBatchGet } from "../src/raw/batchGet.ts"
import { rawBatchPut } from "../src/raw/batchPut.ts"
import { rawChecksum } from "../src/raw/checksum.ts"
import { rawCompareAndSwap } from "../src/raw/compareAndSwap.ts"
import { rawDelete } from "../src/raw/delete.ts"
import { rawGet } from "../src/raw/get.ts"
import { rawGetKeyTtl } from "../src/raw/getKeyTtl.ts"
import { rawPut } from "../src/raw/put.ts"
import { rawBatchScan, rawScan } from "../src/raw/scan.ts"
import { bytes, makeWorld, putAll, text, type World } from "./support/world.ts"

const open: Array<World> = []
const world = async (config: Partial<StorageConfig> = {}): Promise<World> => {
  const made = await makeWorld(config)
  open.push(made)
  return made
}
afterEach(async () => {
  for (const made of open.splice(0)) await made.close()
})

const kib = 1024
const mib = 1024 * kib
const key = (length: number): Uint8Array => new Uint8Array(length).fill(0x6b)
const value = (length: number): Uint8Array => new Uint8Array(length).fill(0x76)

describe("limits", () => {
  test("every command accepts a key of 8 KiB and a value of 6 MiB, and rejects one byte more", async () => {
    expect([defaultStorageConfig.keyMaxBytes, defaultStorageConfig.valueMaxBytes]).toEqual([8 * kib, 6 * mib])
    const w = await world()
    const context = w.context()
    const put = (k: Uint8Array, v: Uint8Array) =>
      w.call(rawPut, kvrpcpb.RawPutRequest.create({ context, key: k, value: v }))
    expect(await put(key(8 * kib), value(6 * mib))).toEqual({ regionError: undefined, error: "" })
    const got = await w.call(rawGet, kvrpcpb.RawGetRequest.create({ context, key: key(8 * kib) }))
    expect(got.value.length).toBe(6 * mib)
    const writes = w.router.seen.write

    const longKey = key(8 * kib + 1)
    const longValue = value(6 * mib + 1)
    const tooLongKey = `max key size exceeded, size: ${8 * kib + 1}, limit: ${8 * kib}`
    const tooLongValue = `max value size exceeded, size: ${6 * mib + 1}, limit: ${6 * mib}`
    expect((await put(longKey, value(1))).error).toContain(tooLongKey)
    expect((await put(key(1), longValue)).error).toContain(tooLongValue)
    const pair = (k: Uint8Array, v: Uint8Array) => kvrpcpb.KvPair.create({ key: k, value: v })
    const batch = (pairs: Array<kvrpcpb.KvPair>) =>
      w.call(rawBatchPut, kvrpcpb.RawBatchPutRequest.create({ context, pairs }))
    expect((await batch([pair(key(1), value(1)), pair(longKey, value(1))])).error).toContain(tooLongKey)
    expect((await batch([pair(key(1), value(1)), pair(key(2), longValue)])).error).toContain(tooLongValue)
    const cas = await w.call(
      rawCompareAndSwap,
      kvrpcpb.RawCASRequest.create({ context, key: key(3), value: longValue, previousNotExist: true })
    )
    expect(cas.error).toContain(tooLongValue)
    const casKey = await w.call(
      rawCompareAndSwap,
      kvrpcpb.RawCASRequest.create({ context, key: longKey, value: value(1), previousNotExist: true })
    )
    expect(casKey.error).toContain(tooLongKey)
    expect(w.router.seen.write).toBe(writes)
    expect(w.storage.stats().latchedKeys).toBe(0)
    const left = await w.call(rawScan, kvrpcpb.RawScanRequest.create({ context, limit: 10, keyOnly: true }))
    expect(left.kvs).toHaveLength(1)
  })

  test("a batch whose raft entry would be too large fails with RaftEntryTooLarge and writes nothing", async () => {
    const w = await world()
    const pairs = ["a", "b", "c"].map((k) => kvrpcpb.KvPair.create({ key: bytes(k), value: value(3 * mib) }))
    const response = await w.call(rawBatchPut, kvrpcpb.RawBatchPutRequest.create({ context: w.context(), pairs }))
    expect(response.error).toBe("")
    expect(response.regionError?.raftEntryTooLarge?.regionId).toBe(1)
    expect(response.regionError?.raftEntryTooLarge?.entrySize).toBeGreaterThan(9 * mib)
    const scanned = await w.call(rawScan, kvrpcpb.RawScanRequest.create({ context: w.context(), limit: 10 }))
    expect(scanned.kvs).toEqual([])
  })
})

describe("the empty key: accepted in V1 and V1TTL, rejected in V2, because it has no mode byte", () => {
  const empty = new Uint8Array(0)
  const v = value(1)
  const pair = kvrpcpb.KvPair.create({ key: empty, value: v })
  /** Each command that has a key, in an order in which each finds data. Returns the errors and results. */
  const commands = {
    put: async ({ call, context }: World) =>
      call(rawPut, kvrpcpb.RawPutRequest.create({ context: context(), key: empty, value: v })),
    putForCas: async ({ call, context }: World) =>
      call(rawPut, kvrpcpb.RawPutRequest.create({ context: context(), key: empty, value: v, forCas: true })),
    batchPut: async ({ call, context }: World) =>
      call(rawBatchPut, kvrpcpb.RawBatchPutRequest.create({ context: context(), pairs: [pair] })),
    get: async ({ call, context }: World) => {
      const { error, value: found } = await call(
        rawGet,
        kvrpcpb.RawGetRequest.create({ context: context(), key: empty })
      )
      return { error, found }
    },
    batchGet: async ({ call, context }: World) => {
      const request = kvrpcpb.RawBatchGetRequest.create({ context: context(), keys: [empty, bytes("a")] })
      const { pairs } = await call(rawBatchGet, request)
      return { error: pairs[0]?.error?.abort ?? "", found: pairs[0]?.value }
    },
    compareAndSwap: async ({ call, context }: World) => {
      const request = { context: context(), key: empty, value: v, previousValue: v }
      const { error, previousValue } = await call(rawCompareAndSwap, kvrpcpb.RawCASRequest.create(request))
      return { error, found: previousValue }
    },
    delete: async ({ call, context }: World) =>
      call(rawDelete, kvrpcpb.RawDeleteRequest.create({ context: context(), key: empty })),
    batchDelete: async ({ call, context }: World) =>
      call(rawBatchDelete, kvrpcpb.RawBatchDeleteRequest.create({ context: context(), keys: [empty, bytes("a")] }))
  }

  for (const apiVersion of ["V1", "V1TTL", "V2"] as const) {
    test(apiVersion, async () => {
      const w = await world({ apiVersion })
      for (const [name, run] of Object.entries(commands)) {
        const answer: { readonly error: string; readonly found?: Uint8Array | undefined } = await run(w)
        const said = { name, error: answer.error, found: answer.found?.length ?? 1 }
        const refusal = expect.stringContaining("invalid key mode: the empty key")
        expect(said).toEqual(
          apiVersion === "V2" ? { name, error: refusal, found: expect.any(Number) } : { name, error: "", found: 1 }
        )
      }
      expect(w.router.seen.write > 0).toBe(apiVersion !== "V2")
    })
  }

  test("RawGetKeyTTL accepts it if TTLs are supported", async () => {
    const w = await world()
    await commands.put(w)
    const request = kvrpcpb.RawGetKeyTTLRequest.create({ context: w.context(), key: empty })
    expect(await w.call(rawGetKeyTtl, request)).toMatchObject({ error: "", notFound: false })
  })

  test("a long reverse scan returns it once, as the last key", async () => {
    const w = await world({ scanSliceEntries: 1 })
    await putAll(w, [
      ["", "1"],
      ["a", "2"],
      ["b", "3"]
    ])
    const scan = kvrpcpb.RawScanRequest.create({ context: w.context(), limit: 10, reverse: true })
    expect((await w.call(rawScan, scan)).kvs.map((kv) => text(kv.key))).toEqual(["b", "a", ""])
  })
})

describe("empty and reversed ranges", () => {
  const keysOf = (pairs: ReadonlyArray<kvrpcpb.KvPair>): Array<string> =>
    pairs.map((pair) => pair.error?.abort || text(pair.key))

  test("batchScan: an empty range returns nothing, a reversed one is rejected, in both directions", async () => {
    const w = await world()
    await putAll(
      w,
      [..."abcdef"].map((k) => [k, k] as const)
    )
    const scan = async (reverse: boolean, ...ranges: ReadonlyArray<readonly [string, string]>) =>
      w.call(
        rawBatchScan,
        kvrpcpb.RawBatchScanRequest.create({
          context: w.context(),
          eachLimit: 10,
          reverse,
          ranges: ranges.map(([startKey, endKey]) => ({ startKey: bytes(startKey), endKey: bytes(endKey) }))
        })
      )
    expect(keysOf((await scan(false, ["b", "b"], ["c", "e"])).kvs)).toEqual(["c", "d"])
    expect(keysOf((await scan(true, ["e", "c"])).kvs)).toEqual(["d", "c"])
    const [forward] = keysOf((await scan(false, ["a", "c"], ["e", "c"])).kvs)
    expect(forward).toContain("start key is after the end key")
    const [backward] = keysOf((await scan(true, ["c", "e"])).kvs)
    expect(backward).toContain("invalid range")
    expect((await scan(false)).kvs).toEqual([])
  })

  test("checksum over a reversed or an empty range", async () => {
    const w = await world()
    await putAll(w, [
      ["a", "1"],
      ["b", "2"]
    ])
    const checksum = (startKey: string, endKey: string) =>
      w.call(
        rawChecksum,
        kvrpcpb.RawChecksumRequest.create({
          context: w.context(),
          ranges: [{ startKey: bytes(startKey), endKey: bytes(endKey) }]
        })
      )
    expect((await checksum("b", "b")).totalKvs).toBe(0)
    expect((await checksum("b", "a")).error).toContain("start key is after the end key")
  })

  test("a limit of 0 in batchScan, and a negative one that a client put into the unsigned field", async () => {
    const w = await world()
    await putAll(w, [
      ["a", "1"],
      ["b", "2"]
    ])
    const scan = (eachLimit: number) =>
      w.call(
        rawBatchScan,
        kvrpcpb.RawBatchScanRequest.create({
          context: w.context(),
          eachLimit,
          ranges: [{ startKey: bytes("a"), endKey: bytes("") }]
        })
      )
    expect((await scan(0)).kvs).toEqual([])
    expect(keysOf((await scan(-1 >>> 0)).kvs)).toEqual(["a", "b"])
  })
})
