/** The front notices what it must, and answers as TiKV and PD do. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { GrpcCode, makeGrpcChannel } from "@reefkv/rpc"
import { composeTimestamp, kvrpcpb, pdpb, services } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { toBytes, toText } from "../../src/contract/Bytes.ts"
import { connect } from "../../src/facade/connect.ts"
import { type MethodName, methods } from "./Behaviour.ts"
import { startTikv } from "./startTikv.ts"

const scope = Scope.makeUnsafe()
let tikv: Awaited<ReturnType<typeof startTikv>>
let direct: Awaited<ReturnType<typeof connect>>
let context: kvrpcpb.Context
let store: { id: number; address: string }

const send = (address: string, method, fields = {}, headers = {}) =>
  makeGrpcChannel(address).pipe(
    Effect.flatMap((channel) => channel.unary(method, method.request.create(fields), { headers })),
    Scope.provide(scope),
    Effect.catch(Effect.succeed),
    Effect.runPromise
  )
const askPd = (name: MethodName, fields = {}) =>
  send(tikv.address, methods[name], { header: pdpb.RequestHeader.create({ clusterId: context.clusterId }), ...fields })

const ask = (name: MethodName, fields = {}) =>
  tikv
    .call(methods[name].request.create({ context, ...fields }), { method: methods[name], storeId: store.id })
    .catch((e) => e)
const put = (key: string, value: string) => direct.transaction((tx) => tx.put(key, value))
const now = () => direct.snapshot().timestamp()

beforeAll(async () => {
  tikv = await startTikv({ splits: ["m"] })
  direct = await connect(tikv.cluster.address)
  context = kvrpcpb.Context.create({ clusterId: (await send(tikv.address, methods.GetMembers)).header.clusterId })
  const { leader, region } = await askPd("GetRegion", { regionKey: toBytes("z") })
  Object.assign(context, { regionId: region.id, regionEpoch: region.regionEpoch, peer: leader })
  store = (await askPd("GetAllStores")).stores[0]
}, 120_000)
afterAll(async () => {
  await direct.close()
  await Effect.runPromise(Scope.close(scope, Exit.void))
  await tikv.close()
})

test("replies lack ReefKV's fields", async () => {
  expect(store).toMatchObject({ apiVersion: "", run: undefined })
  expect(await askPd("IsBootstrapped")).toMatchObject({ bootstrapped: true, servesDual: false })
})

test("ReefKV's methods, fields, metadata and routes are forbidden", async () => {
  expect((await askPd("RaiseTimestamps")).code).toBe(GrpcCode.unimplemented)
  expect((await send(store.address, services.Backup.methods.ReadBlock)).code).toBe(GrpcCode.unimplemented)
  expect((await send(store.address, { ...methods.KvGet, path: "/tikvpb.Tikv/New" })).code).toBe(GrpcCode.unimplemented)
  await send(store.address, methods.RawGet, { context }, { "reefkv-new": "1" })
  expect((await ask("KvScan", { startKey: toBytes("m"), version: await now(), countLimit: 9 })).counted).toBeUndefined()
  await ask("RawGet", { context: { ...context, priority: 77 } })
  expect((await fetch(`http://${tikv.address}/reefkv/api/status`)).status).toBe(404)
  expect(tikv.takeForbidden()).toEqual([
    "the method /pdpb.PD/RaiseTimestamps",
    "the method /backuppb.Backup/ReadBlock",
    "the method /tikvpb.Tikv/New",
    "the metadata reefkv-new, in /tikvpb.Tikv/RawGet",
    "the field kvrpcpb.ScanRequest.count_limit, in KvScan",
    "the value 77 of kvrpcpb.Context.priority, in RawGet",
    expect.stringContaining("/reefkv/api/status")
  ])
})

test("requests that end a store, and raw TTLs, fail the test", async () => {
  await ask("KvGet", { key: toBytes("n"), version: (await now()) + composeTimestamp(3_600_000, 0) })
  await ask("RawGetKeyTTL", { key: toBytes("n") })
  expect((await ask("RawPut", { key: toBytes("n"), ttl: 5 })).error).toStartWith("ttl is not enabled")
  expect(tikv.assertNothingForbidden).toThrow(/in the future.*\nRawGetKeyTTL.*\na TTL/)
})

test("another API version is refused in TiKV's words", async () => {
  const { error } = await ask("KvGet", {
    context: { ...context, apiVersion: kvrpcpb.APIVersion.V2 },
    key: toBytes("x")
  })
  expect(error.abort).toBe("Error(ApiVersionNotMatched { cmd: get, storage_api_version: V1, req_api_version: V2 })")
})

test("a reverse scan without an upper bound finds nothing", async () => {
  await put("n", "1")
  const scan = { endKey: toBytes("m"), reverse: true, limit: 9, version: await now() }
  expect((await ask("KvScan", { ...scan, startKey: toBytes("o") })).pairs).toHaveLength(1)
  expect((await ask("KvScan", scan)).pairs).toEqual([])
})

test("a read during a commit in one phase gets the lock as the error of its reply", async () => {
  const [key, startVersion] = [toBytes("o"), await now()]
  const mutations = [kvrpcpb.Mutation.create({ key, value: key })]
  const prewrite = { mutations, primaryLock: key, startVersion, tryOnePc: true, lockTtl: 3_000 }
  const version = await now()
  // The front then has no reason to wait for a timestamp.
  await ask("KvGet", { key, version: startVersion })
  const [, during] = await Promise.all([ask("KvPrewrite", prewrite), ask("KvBatchGet", { keys: [key], version })])
  expect(during.error.locked.lockVersion).toBe(startVersion)
  tikv.hooks.meetMemoryLock()
  expect((await ask("KvGet", { key, version: await now() })).error.locked.lockVersion).toBe(startVersion)
  expect((await ask("KvGet", { key, version: await now() })).value).toEqual(key)
})

test("a pessimistic lock vanishes, and comes back with a late request", async () => {
  const [key, startVersion] = [toBytes("p"), await now()]
  const mutations = [kvrpcpb.Mutation.create({ key, op: kvrpcpb.Op.PessimisticLock })]
  await ask("KvPessimisticLock", {
    mutations,
    primaryLock: key,
    startVersion,
    forUpdateTs: startVersion,
    lockTtl: 3_000
  })
  const locks = async () =>
    (await ask("KvScanLock", { startKey: key, maxVersion: startVersion, limit: 9 })).locks.length
  const repeat = await tikv.hooks.losePessimisticLocks()
  expect(await locks()).toBe(0)
  await repeat()
  expect(await locks()).toBe(1)
  tikv.hooks.endLockWaits(1)
  const later = await now()
  const { errors } = await ask("KvPessimisticLock", {
    mutations,
    primaryLock: key,
    startVersion: later,
    forUpdateTs: later
  })
  expect(errors[0].locked.lockVersion).toBe(startVersion)
})

test("the safe point waits for services and does not fall, and a read below it gets what is left", async () => {
  await put("q", "old")
  await put("r", "same")
  const old = await now()
  await put("q", "new")
  const safePoint = await now()
  const update = (id: string, ts: bigint, ttl = 2n ** 63n - 1n) =>
    askPd("UpdateServiceGCSafePoint", { serviceId: toBytes(id), safePoint: ts, ttl })
  await update("backup", old, 600n)
  expect((await update("gc_worker", safePoint)).minSafePoint).toBe(old)
  await update("backup", 0n, 0n)
  expect((await update("gc_worker", safePoint)).minSafePoint).toBe(safePoint)
  expect((await update("gc_worker", old)).message).toContain("ErrDecreasingTxnSafePoint")
  await askPd("UpdateGCSafePoint", { safePoint })
  expect((await askPd("GetGCSafePoint")).safePoint).toBe(safePoint)
  expect((await ask("KvGet", { key: toBytes("q"), version: old })).notFound).toBe(true)
  const { pairs } = await ask("KvScan", { startKey: toBytes("q"), limit: 9, version: old })
  expect(pairs.map(({ value }) => toText(value))).toEqual(["same"])
})
