/** A cluster that was given no API version: raw keys and transactions together, for our client and for those of TiKV. */
import { expect, test } from "bun:test"
import { makeGrpcChannel } from "@reefkv/rpc"
import {
  encodeMemcomparable,
  hasRoundBounds,
  isMemcomparable,
  isRoundedId,
  keyText,
  kvrpcpb,
  metapb,
  pdpb,
  services
} from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { readApiVersion } from "../src/clients/overNetwork.ts"
import { toText } from "../src/contract/Bytes.ts"
import { connect } from "../src/facade/connect.ts"
import { makeRealCluster, startRealStore, untilRegions } from "./RealCluster.ts"

const bytes = (text: string) => new Uint8Array(Buffer.from(text, "latin1"))
const long = "x".repeat(1_000)
const { PD, Tikv } = services

const start = async (options = {}, connectOptions = {}) => {
  const scope = Scope.makeUnsafe()
  const run = (effect) => Effect.runPromise(Scope.provide(effect, scope))
  const cluster = await run(makeRealCluster(1, options))
  const kv = await connect(cluster.address, connectOptions)
  const regionsAre = (count: number) =>
    run(untilRegions(cluster, (all) => all.length >= count && all.every(({ leader }) => leader !== undefined)))
  /** A new connection of a program that is not ours. */
  const foreign = async (address = cluster.address) => {
    const channel = await run(makeGrpcChannel(address))
    const header = pdpb.RequestHeader.create({ clusterId: cluster.scheduler.clusterId })
    return (method, fields) => run(channel.unary(method, method.request.create({ header, ...fields })))
  }
  const [{ address }] = await run(cluster.scheduler.getAllStores({ excludeTombstone: true }))
  const close = () => kv.close().then(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return { cluster, run, kv, regionsAre, foreign, store: await foreign(address), [Symbol.asyncDispose]: close }
}
const contextOf = ({ id, peers, regionEpoch }) => kvrpcpb.Context.create({ regionId: id, regionEpoch, peer: peers[0] })
const keysOf = async (scan) => (await scan.toArray()).map(([key]) => toText(key))

const names = ["a", "session:", "session:a1", "session:a5", "session:a9", "session:b", "z"]
/** Both kinds of each name, in regions of which two have no room for a transactional key. */
const cutAtRawKeys = async () => {
  const real = await start()
  for (const name of names) await real.kv.put(name, "raw")
  await real.kv.transaction((tx) => names.forEach((name) => void tx.put(name, long)))
  await real.run(real.kv.client.splitRegions(["m", "session:a1", "session:a5", "session:a9"]))
  await real.regionsAre(5)
  return real
}

test.each([{}, { apiVersion: "V1" }])(
  "neither kind sees or deletes the other, for a client with %j",
  async (options) => {
    await using real = await start({}, options)
    const { kv, store } = real
    const families = ["default", "lock", "write"]
    await Promise.all([kv.put("k", "raw", { ttlSeconds: 100 }), kv.transaction((tx) => tx.put("k", long))])
    expect(await real.run(readApiVersion({ endpoints: real.cluster.address }))).toBe("DUAL")
    expect(await kv.getTtl("k")).toBeGreaterThan(0)
    const stored = encodeMemcomparable(bytes("k"))
    for (const columnFamily of ["lock", "write"]) await kv.put(stored, columnFamily, { columnFamily })
    const rawValues = () =>
      Promise.all(
        families.map(async (columnFamily) =>
          (await kv.scan({ columnFamily }).toArray()).map(([, value]) => toText(value))
        )
      )
    expect(await rawValues()).toEqual([["raw"], ["lock"], ["write"]])
    expect((await real.run(kv.client.checksum({}))).totalKvs).toBe(1)
    expect(await kv.get("k", { columnFamily: "raw" }).catch(({ message }) => message)).toContain("invalid cf name")
    expect(await kv.transaction((tx) => tx.getString("k"))).toBe(long)

    const [{ region }] = await real.regionsAre(1)
    const range = { context: contextOf(region), startKey: bytes("a"), endKey: bytes("z") }
    for (const method of [Tikv.methods.KvDeleteRange, Tikv.methods.UnsafeDestroyRange]) {
      expect(await store(method, range)).toMatchObject({ error: "", regionError: undefined })
      expect(await kv.snapshot().get("k")).toBeUndefined()
      expect(await rawValues()).toEqual([["raw"], ["lock"], ["write"]])
      await kv.transaction((tx) => tx.put("k", long))
    }
    for (const columnFamily of families) await kv.deleteRange({ start: "a", end: "z" }, { columnFamily })
    expect(await rawValues()).toEqual([[], [], []])
    expect(await kv.snapshot().getString("k")).toBe(long)
  }
)

test("a raw split key begins its region, and our client scans both kinds in both directions", async () => {
  await using real = await cutAtRawKeys()
  const starts = (await real.run(real.kv.client.regions())).map(({ start }) => keyText(start))
  expect(starts).toEqual(["", "m", "session:a1", "session:a5", "session:a9"])
  await using fresh = await connect(real.cluster.address)
  for (const kv of [fresh, real.kv]) {
    for (const reads of [kv.snapshot(), kv]) {
      expect(await keysOf(reads.scan({ reverse: true }))).toEqual(names.toReversed())
      expect(await keysOf(reads.scan())).toEqual(names)
    }
  }
})

test("a watch has the commits of all regions, and no raw write", async () => {
  await using real = await cutAtRawKeys()
  const watch = real.kv.watch({ start: "a" })
  await watch.ready
  for (const name of names) await real.kv.put(name, "raw again", { columnFamily: "write" })
  for (const name of names) await real.kv.transaction((tx) => tx.put(name, "txn"))
  const seen = []
  for await (const { key, value } of watch) if (seen.push([toText(key), toText(value)]) === names.length) break
  expect(seen).toEqual(names.map((name) => [name, "txn"]))
})

test("raw keys with a long common prefix are split by size", async () => {
  await using real = await start({ store: { regionSplitBytes: 8_000, regionMaxBytes: 12_000 } })
  for (let i = 10; i < 50; i++) await real.kv.put(`session:of/user/${i}`, long)
  const [, second] = await real.regionsAre(3)
  expect(keyText(second.region.startKey)).toStartWith("session:of/user/")
})

test("a split at a raw key leaves a transactional key its lock and its versions", async () => {
  await using real = await start()
  await real.kv.transaction((tx) => tx.put("k", long))
  const stored = encodeMemcomparable(bytes("k"))
  await real.run(real.kv.client.splitRegions([Uint8Array.of(...stored, 1), Uint8Array.of(...stored, 2)]))
  expect((await real.regionsAre(2)).map(({ region }) => [...region.startKey])).toEqual([[], [...stored]])
  expect(await real.kv.snapshot().getString("k")).toBe(long)
})

test("a transactional client of TiKV gets only bounds that it can decode, without gaps", async () => {
  await using real = await cutAtRawKeys()
  const pd = await real.foreign()
  const first = encodeMemcomparable(bytes(""))
  const { regionMetas: all } = await pd(PD.methods.ScanRegions, { startKey: first, limit: 3 })
  expect(all.map(hasRoundBounds)).toEqual([true, true, true])
  expect(all.map(({ startKey }) => startKey).slice(1)).toEqual(all.map(({ endKey }) => endKey).slice(0, 2))
  expect(all[2].endKey).toHaveLength(0)
  const batch = await pd(PD.methods.BatchScanRegions, { ranges: [pdpb.KeyRange.create({ startKey: first })] })
  expect(batch.regions.map(({ region }) => region)).toEqual(all)
  expect((await pd(PD.methods.GetPrevRegion, { regionKey: all[2].startKey })).region).toEqual(all[1])
  expect((await pd(PD.methods.GetRegionByID, { regionId: all[1].id })).region).toEqual(all[1])
  const query = await pd(PD.methods.QueryRegion, { keys: [first], prevKeys: [all[2].startKey], ids: [all[2].id] })
  const queried = [...query.keyIdMap, ...query.prevKeyIdMap, all[2].id].map((id) => query.regionsById.get(id).region)
  expect(queried).toEqual(all)

  const version = await real.kv.snapshot().timestamp()
  const toEnd = { context: contextOf(all[0]), version, limit: 10, reverse: true, startKey: bytes("m") }
  expect((await real.store(Tikv.methods.KvScan, toEnd)).pairs.map(({ key }) => toText(key))).toEqual(["a"])
  const outside = await real.store(Tikv.methods.KvGet, { context: contextOf(all[0]), version, key: bytes("z") })
  expect(isMemcomparable(outside.regionError.keyNotInRegion.endKey)).toBe(true)
  const context = contextOf({ ...all[2], regionEpoch: { confVer: 1, version: 1 } })
  const stale = await real.store(Tikv.methods.KvGet, { context, version, key: bytes("z") })
  expect(stale.regionError.epochNotMatch.currentRegions).toContainEqual(all[2])
  expect(stale.regionError.epochNotMatch.currentRegions.every(hasRoundBounds)).toBe(true)
  const deleted = await real.store(Tikv.methods.KvDeleteRange, { context: contextOf(all[0]), endKey: bytes("m") })
  expect(deleted).toMatchObject({ error: "", regionError: undefined })
  expect(await keysOf(real.kv.snapshot().scan())).toEqual(names.slice(1))
})

test("a raw client of TiKV whose first key looks transactional cannot scan or delete a range with rounded bounds", async () => {
  await using real = await cutAtRawKeys()
  const pd = await real.foreign()
  const key = encodeMemcomparable(bytes("n"))
  const { region } = await pd(PD.methods.GetRegion, { regionKey: key })
  expect(isRoundedId(region.id)).toBe(true)
  const context = contextOf(region)
  expect(await real.store(Tikv.methods.RawGet, { context, key })).toMatchObject({
    regionError: undefined,
    notFound: true
  })
  const refusals = [
    await real.store(Tikv.methods.RawScan, { context, startKey: key, limit: 10 }),
    await real.store(Tikv.methods.RawDeleteRange, { context, startKey: key, endKey: bytes("session:a") }),
    await real.store(Tikv.methods.RawGet, { context, key: bytes("session:a5") })
  ]
  expect(await keysOf(real.kv.scan())).toEqual(names)
  await pd(PD.methods.GetRegion, { regionKey: bytes("a") })
  const exact = (await pd(PD.methods.GetRegion, { regionKey: key })).region
  expect(keyText(exact.endKey)).toBe("session:a1")
  for (const { regionError } of refusals) expect(regionError.epochNotMatch.currentRegions).toEqual([exact])
})

test.each(["DUAL", "V2", "V1"])("a new store takes the version %s of its cluster, and no other", async (apiVersion) => {
  await using real = await start({ apiVersion })
  const { address, scheduler } = real.cluster
  const { storeId } = await real.run(startRealStore(address, {}))
  expect((await real.run(scheduler.getStore(storeId))).store.apiVersion).toBe(apiVersion)
  const other = await real.run(Effect.flip(startRealStore(address, { apiVersion: "V1TTL" })))
  expect(other.message).toContain(`the cluster has API version ${apiVersion}`)
})

test("a new store asks the stores for their version if their records lack it", async () => {
  await using real = await start({ apiVersion: "V2" })
  const { address, scheduler, stores } = real.cluster
  const { store } = await real.run(scheduler.getStore(stores[0].storeId))
  await real.run(scheduler.putStore({ ...store, apiVersion: "" }))
  const { storeId } = await real.run(startRealStore(address, {}))
  expect((await real.run(scheduler.getStore(storeId))).store.apiVersion).toBe("V2")
})

test("a store that reports no API version cannot join a dual cluster", async () => {
  await using real = await start()
  const older = metapb.Store.create({ id: 900, address: "127.0.0.1:1" })
  const { message } = await real.run(Effect.flip(real.cluster.scheduler.putStore(older)))
  expect(message).toContain("the cluster has API version DUAL")
})
