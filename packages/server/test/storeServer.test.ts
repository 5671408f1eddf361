/**
 * Whole stores over sockets: a real scheduler with its PD port, real stores with their Raft groups, and gRPC clients.
 */
import { afterAll, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { defaultStoreConfig, headerOf, Router, type StoreConfig, StoreEvents } from "@reefkv/core"
import type { Engine, EngineError, RaftLog } from "@reefkv/engine"
import { MemoryDisk, MemoryEngine, MemoryRaftLog } from "@reefkv/engine-memory"
import { engineFactory } from "@reefkv/engine-sqlite"
import { type GrpcChannel, GrpcCode, makeGrpcChannel } from "@reefkv/rpc"
import { SchedulerService } from "@reefkv/scheduler"
import { kvrpcpb, metapb, services, tikvpb } from "@reefkv/wire"
import { Context, Deferred, Effect, Exit, Fiber, Layer, Queue, Scope } from "effect"
import { freePort } from "../../node/src/testing/freeAddresses.ts"
import { SchedulerServer, layer as schedulerLayer } from "../src/schedulerServer.ts"
import * as GrpcSchedulerClient from "../src/store/schedulerClient/GrpcSchedulerClient.ts"
import { StoreServer, type StoreServerOptions, layer as storeLayer } from "../src/storeServer.ts"
import { bytes, openBatch, run, text } from "./support/store.ts"

const { methods } = services.Tikv

/** Ten times faster than in production, so that elections and heartbeats fit into a test. */
const quick: StoreConfig = {
  ...defaultStoreConfig,
  raftTickMs: 10,
  heartbeatTicks: 2,
  electionTicks: 20,
  leaseMs: 150,
  regionHeartbeatIntervalMs: 50,
  storeHeartbeatIntervalMs: 50,
  splitCheckIntervalMs: 20
}

const memory = (disk = new MemoryDisk()) => Layer.merge(MemoryEngine.layer({ disk }), MemoryRaftLog.layer({ disk }))

const startScheduler = Effect.gen(function* () {
  const context = yield* Layer.build(
    schedulerLayer({ host: "127.0.0.1", port: 0 }).pipe(Layer.provide(MemoryEngine.layer()))
  )
  return { pd: Context.get(context, SchedulerServer), scheduler: Context.get(context, SchedulerService) }
})

const startStore = Effect.fnUntraced(function* (
  pdAddress: string,
  engine: Layer.Layer<Engine | RaftLog, EngineError>,
  options: Partial<StoreServerOptions> = {}
) {
  const events = yield* Queue.unbounded<string>()
  const built = yield* Layer.build(
    storeLayer({
      host: "127.0.0.1",
      port: 0,
      status: { host: "127.0.0.1", port: 0 },
      store: quick,
      gracefulShutdownMs: 1_000,
      ...options
    }).pipe(
      Layer.provide(GrpcSchedulerClient.layer({ endpoints: [pdAddress] })),
      Layer.provide(engine),
      Layer.provide(
        Layer.succeed(StoreEvents, {
          listening: () => true,
          emit: (event) => void Queue.offerUnsafe(events, event.type)
        })
      )
    )
  )
  const server = Context.get(built, StoreServer)
  const channel = yield* makeGrpcChannel(server.address)
  /** The next event of this type. */
  const awaitEvent = Effect.fnUntraced(function* (type: string) {
    while ((yield* Queue.take(events)) !== type) {}
  })
  return { server, channel, awaitEvent, router: Context.get(built, Router) }
})

/** The region of a key from PD, as a client gets it. */
const locate = Effect.fnUntraced(function* (pd: GrpcChannel, clusterId: bigint, key: Uint8Array) {
  for (;;) {
    const { region, leader } = yield* pd.unary(services.PD.methods.GetRegion, {
      header: { clusterId, senderId: 0n, callerId: "", callerComponent: "" },
      regionKey: key,
      needBuckets: false
    })
    if (region !== undefined && leader !== undefined) return { region, leader }
    yield* Effect.yieldNow
  }
})

const contextOf = (region: metapb.Region, peer: metapb.Peer, clusterId: bigint): kvrpcpb.Context =>
  kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer, clusterId })

describe("one store", () => {
  test("bootstraps, serves raw commands unary and in batches, splits, and reports its status", () =>
    run(
      Effect.gen(function* () {
        const { pd } = yield* startScheduler
        const { server, channel } = yield* startStore(pd.address, memory())
        const pdChannel = yield* makeGrpcChannel(pd.address)
        const { region, leader } = yield* locate(pdChannel, server.clusterId, bytes("k"))
        expect(leader.storeId).toBe(server.storeId)
        const context = contextOf(region, leader, server.clusterId)
        const put = yield* channel.unary(
          methods.RawPut,
          kvrpcpb.RawPutRequest.create({ context, key: bytes("k"), value: bytes("v"), ttl: 1_000 })
        )
        expect(put).toEqual({ regionError: undefined, error: "" })
        const swap = yield* channel.unary(
          methods.RawCompareAndSwap,
          kvrpcpb.RawCASRequest.create({ context, key: bytes("k"), previousValue: bytes("v"), value: bytes("w") })
        )
        expect(swap.succeed).toBe(true)
        const batch = yield* openBatch(channel)
        const count = 2_000
        for (let from = 0; from < count; from += 100) {
          batch.send(
            Array.from({ length: 100 }, (_, i) => {
              const key = bytes(`key${String(from + i).padStart(5, "0")}`)
              const value = kvrpcpb.RawPutRequest.create({ context, key, value: bytes("x".repeat(100)) })
              return [from + i, { case: "rawPut", value }] as const
            })
          )
        }
        const replies = yield* batch.take(count)
        expect(
          [...replies.values()].every((reply) => reply?.case === "rawPut" && reply.value.regionError === undefined)
        ).toBe(true)
        const scan = yield* channel.unary(methods.RawScan, kvrpcpb.RawScanRequest.create({ context, limit: 10_000 }))
        expect(scan.kvs.length).toBe(count + 1)
        // A long checksum continues on a snapshot of the real engine.
        const sum = yield* channel.unary(
          methods.RawChecksum,
          kvrpcpb.RawChecksumRequest.create({ context, ranges: [{ startKey: bytes(""), endKey: bytes("") }] })
        )
        expect(sum).toMatchObject({ totalKvs: count + 1, error: "", regionError: undefined })

        const split = yield* channel.unary(
          methods.SplitRegion,
          kvrpcpb.SplitRegionRequest.create({ context, splitKeys: [bytes("key01000")], isRawKv: true })
        )
        expect(split.regionError).toBeUndefined()
        expect(split.regions.length).toBe(2)
        const stale = yield* channel.unary(methods.RawGet, kvrpcpb.RawGetRequest.create({ context, key: bytes("k") }))
        expect(stale.regionError?.epochNotMatch?.currentRegions.length).toBe(2)
        const right = split.right ?? metapb.Region.create()
        const rightContext = contextOf(right, right.peers[0] ?? leader, server.clusterId)
        const rest = yield* channel.unary(
          methods.RawScan,
          kvrpcpb.RawScanRequest.create({ context: rightContext, startKey: bytes("key01000"), limit: 10_000 })
        )
        expect(rest.kvs.length).toBe(1_000)
        const wiped = yield* channel.unary(
          methods.RawDeleteRange,
          kvrpcpb.RawDeleteRangeRequest.create({ context: rightContext, startKey: bytes("key01000") })
        )
        expect(wiped).toEqual({ regionError: undefined, error: "" })
        const empty = yield* channel.unary(
          methods.RawScan,
          kvrpcpb.RawScanRequest.create({ context: rightContext, limit: 1 })
        )
        expect(empty.kvs).toEqual([])

        const http = (path: string) =>
          Effect.tryPromise(async () => {
            const response = await fetch(`http://${server.statusAddress}${path}`)
            return { status: response.status, body: await response.text() }
          })
        const config = JSON.parse((yield* http("/config")).body)
        expect(config.storage).toMatchObject({ "api-version": 1, "enable-ttl": true, engine: "memory" })
        expect(config.raftstore["raft-tick-ms"]).toBe(10)
        const status = (yield* http("/status")).body
        expect(status).toContain(`"cluster_id": ${server.clusterId},`)
        expect(JSON.parse(status)).toMatchObject({
          store_id: server.storeId,
          region_count: 2,
          leader_count: 2,
          serving: true
        })
        const metrics = (yield* http("/metrics")).body
        expect(metrics).toContain('tikv_raftstore_region_count{type="leader"} 2')
        // In batches, and one as a call.
        expect(metrics).toContain(`tikv_grpc_msg_duration_seconds_count{type="raw_put"} ${count + 1}\n`)
        const arrived = metrics.matchAll(/^reefkv_grpc_requests_total\{method="(?:RawPut|batch:rawPut)"\} (\d+)$/gm)
        expect([...arrived].reduce((sum, [, value]) => sum + Number(value), 0)).toBe(count + 1)
        expect(metrics).toMatch(/tikv_storage_engine_async_request_duration_seconds_count\{type="write"\} [1-9]/)
        expect(metrics).toMatch(/tikv_raftstore_append_log_duration_seconds_count [1-9]/)
        expect(metrics).toMatch(/tikv_raftstore_apply_log_duration_seconds_count [1-9]/)
        expect(metrics).toContain('tikv_raftstore_admin_cmd_total{type="batch-split",status="success"} 1\n')
        expect(metrics).toContain("tikv_raftstore_leader_missing 0\n")
        expect(metrics).toContain('reefkv_store_pending{what="proposals"} 0')
        const shown = JSON.parse((yield* http(`/region/${right.id}`)).body)
        expect(shown).toMatchObject({
          id: right.id,
          role: "leader",
          start_key: Buffer.from("key01000").toString("hex").toUpperCase()
        })
        expect(JSON.parse((yield* http("/regions")).body).count).toBe(2)
        expect((yield* http("/region/999999")).status).toBe(404)
        expect((yield* http("/region/x")).status).toBe(400)
        expect((yield* http("/nowhere")).status).toBe(404)
        const grpcPort = yield* Effect.tryPromise(() => fetch(`http://${server.address}/status`))
        expect(grpcPort.status).toBe(400)
      })
    ))

  // An undefined version is the default, which serves both kinds of keys, and changes the errors of transactions.
  test.each([
    ["KvScan", undefined],
    ["RawScan", undefined],
    ["KvScan", "V1"],
    ["RawScan", "V1TTL"]
  ])("long calls of %s wait for a slot, with the API version %s", (method, apiVersion) =>
    run(
      Effect.gen(function* () {
        const { pd } = yield* startScheduler
        const storage = { scanSliceEntries: 2, slicedReadsMax: 1 }
        const { server, channel } = yield* startStore(pd.address, memory(), { apiVersion, storage })
        const { region, leader } = yield* locate(yield* makeGrpcChannel(pd.address), server.clusterId, bytes("k"))
        const context = contextOf(region, leader, server.clusterId)
        const call = (name, fields) =>
          channel.unary(methods[name], methods[name].request.create({ context, ...fields }))
        const pairs = Array.from({ length: 200 }, (_, i) => ({ key: bytes(`k${i}`), value: bytes("v") }))
        if (method === "RawScan") yield* call("RawBatchPut", { pairs: pairs.map((one) => kvrpcpb.KvPair.create(one)) })
        else {
          const mutations = pairs.map((one) => kvrpcpb.Mutation.create(one))
          yield* call("KvPrewrite", { mutations, primaryLock: pairs[0].key, startVersion: 1n, lockTtl: 3_000 })
          yield* call("KvCommit", { keys: pairs.map(({ key }) => key), startVersion: 1n, commitVersion: 2n })
        }
        const scans = Array.from({ length: 5 }, () => call(method, { limit: 1_000, version: 3n }))
        const replies = yield* Effect.all(scans, { concurrency: "unbounded" })
        const outcomes = replies.map(({ kvs, pairs = kvs, regionError }) => regionError?.message ?? pairs.length)
        expect(outcomes).toEqual(Array(5).fill(200))
      })
    )
  )

  const directory = mkdtempSync(join(tmpdir(), "reefkv-"))
  afterAll(() => rmSync(directory, { recursive: true }))
  const engines = { memory: memory(), sqlite: engineFactory.layer({ directory }) }
  test.each(["memory", "sqlite"] as const)("keeps its data and its id after a restart: %s", (kind) =>
    run(
      Effect.gen(function* () {
        const { pd } = yield* startScheduler
        const pdChannel = yield* makeGrpcChannel(pd.address)
        const disk = engines[kind]
        const first = yield* Scope.make()
        const before = yield* startStore(pd.address, disk, { port: freePort() }).pipe(Scope.provide(first))
        const { clusterId, storeId } = before.server
        const { region, leader } = yield* locate(pdChannel, clusterId, bytes("k"))
        const context = contextOf(region, leader, clusterId)
        yield* before.channel.unary(
          methods.RawPut,
          kvrpcpb.RawPutRequest.create({ context, key: bytes("k"), value: bytes("kept") })
        )
        yield* Scope.close(first, Exit.void)
        const after = yield* startStore(pd.address, disk)
        expect(after.server).toMatchObject({ storeId, clusterId })
        let got = yield* after.channel.unary(methods.RawGet, kvrpcpb.RawGetRequest.create({ context, key: bytes("k") }))
        while (got.regionError?.notLeader !== undefined) {
          got = yield* after.channel.unary(methods.RawGet, kvrpcpb.RawGetRequest.create({ context, key: bytes("k") }))
        }
        expect([got.regionError, text(got.value)]).toEqual([undefined, "kept"])
      })
    )
  )

  test("a port in use fails the start before anything is written", () =>
    run(
      Effect.gen(function* () {
        const { pd, scheduler } = yield* startScheduler
        const port = Number(pd.address.split(":")[1])
        for (const options of [{ port }, { status: { host: "127.0.0.1", port } }]) {
          const failed = yield* Effect.flip(Effect.scoped(startStore(pd.address, memory(), options)))
          expect(failed).toMatchObject({ _tag: "ListenError", reason: "in-use", address: `127.0.0.1:${port}` })
        }
        expect(yield* scheduler.isBootstrapped).toBe(false)
      })
    ))

  test("closing ends open streams with UNAVAILABLE and frees the port", () =>
    run(
      Effect.gen(function* () {
        const { pd } = yield* startScheduler
        const pdChannel = yield* makeGrpcChannel(pd.address)
        const scope = yield* Scope.make()
        const disk = memory()
        const { server } = yield* startStore(pd.address, disk, { port: freePort() }).pipe(Scope.provide(scope))
        const { region, leader } = yield* locate(pdChannel, server.clusterId, bytes("k"))
        const context = contextOf(region, leader, server.clusterId)
        const other = yield* makeGrpcChannel(server.address)
        const batch = yield* openBatch(other)
        batch.send([[1, { case: "rawPut", value: kvrpcpb.RawPutRequest.create({ context, key: bytes("k") }) }]])
        yield* batch.take(1)
        yield* Scope.close(scope, Exit.void)
        expect((yield* Deferred.await(batch.ended))?.code).toBe(GrpcCode.unavailable)
        const again = yield* startStore(pd.address, disk, { port: Number(server.address.split(":")[1]) })
        expect(again.server).toMatchObject({ address: server.address, storeId: server.storeId })
      })
    ))
})

/** Starts three stores, and waits until the first region has a voter on each. */
const startThree = Effect.fnUntraced(function* (options: Partial<StoreServerOptions> = {}) {
  const { pd, scheduler } = yield* startScheduler
  const pdChannel = yield* makeGrpcChannel(pd.address)
  const outer = yield* Effect.scope
  const scopes = yield* Effect.forEach([1, 2, 3], () => Scope.fork(outer))
  const stores = []
  for (const scope of scopes) stores.push(yield* startStore(pd.address, memory(), options).pipe(Scope.provide(scope)))
  const clusterId = stores[0]?.server.clusterId ?? 0n
  let { region, leader } = yield* locate(pdChannel, clusterId, bytes("k"))
  while (region.peers.length < 3 || region.peers.some(({ role }) => role !== metapb.PeerRole.Voter)) {
    ;({ region, leader } = yield* locate(pdChannel, clusterId, bytes("k")))
  }
  const byId = new Map(stores.map((store, i) => [store.server.storeId, { ...store, scope: scopes[i] }]))
  const at = (peer: metapb.Peer) => {
    const found = byId.get(peer.storeId)
    if (found === undefined) throw new Error(`no store ${peer.storeId}`)
    return found
  }
  return { scheduler, clusterId, region, leader, at }
})

describe("three stores", () => {
  test(
    "a store without its two others says that it is not ready, and why",
    () =>
      run(
        Effect.gen(function* () {
          const { at, leader, region } = yield* startThree({ gracefulShutdownMs: 0 })
          const { statusAddress } = at(leader).server
          const ready = Effect.promise(async () => {
            const response = await fetch(`http://${statusAddress}/ready`)
            return { status: response.status, body: await response.json() }
          })
          expect(yield* ready).toEqual({ status: 200, body: { ready: true } })
          for (const peer of region.peers) {
            const { scope } = at(peer)
            if (peer.id !== leader.id && scope !== undefined) yield* Scope.close(scope, Exit.void)
          }
          let answer = yield* ready
          while (answer.status === 200) answer = yield* ready
          const reasons = [`regions without a leader: 1 (${region.id})`]
          expect(answer).toEqual({ status: 503, body: { ready: false, reasons } })
        })
      ),
    120_000
  )

  test(
    "writes are replicated, followers name the leader, and a write survives the loss of the leader",
    () =>
      run(
        Effect.gen(function* () {
          const { at, clusterId, leader, region, scheduler } = yield* startThree()
          const put = (peer: metapb.Peer, value: string) =>
            at(peer).channel.unary(
              methods.RawPut,
              kvrpcpb.RawPutRequest.create({
                context: contextOf(region, peer, clusterId),
                key: bytes("k"),
                value: bytes(value)
              })
            )
          const written = yield* put(leader, "1")
          expect(written).toEqual({ regionError: undefined, error: "" })
          const follower = region.peers.find(({ id }) => id !== leader.id) ?? leader
          expect((yield* put(follower, "x")).regionError?.notLeader?.leader?.id).toBe(leader.id)
          for (const flag of [{ replicaRead: true }, { staleRead: true }]) {
            const context = { ...contextOf(region, follower, clusterId), ...flag }
            const request = kvrpcpb.RawGetRequest.create({ context, key: bytes("k") })
            const replica = yield* at(follower).channel.unary(methods.RawGet, request)
            expect([replica.regionError, text(replica.value)]).toEqual([undefined, "1"])
          }

          const lost = at(leader).scope
          if (lost !== undefined) yield* Scope.close(lost, Exit.void)
          const left = region.peers.filter(({ id }) => id !== leader.id)
          // Clients try the known peers, the named leader first.
          let answer = yield* put(left[0] ?? leader, "2")
          for (let turn = 1; answer.regionError !== undefined; turn++) {
            const hint = answer.regionError.notLeader?.leader
            const next = left.find(({ id }) => id === hint?.id) ?? left[turn % 2] ?? leader
            answer = yield* put(next, "2")
          }
          let got: kvrpcpb.RawGetResponse | undefined
          for (const peer of left) {
            const response = yield* at(peer).channel.unary(
              methods.RawGet,
              kvrpcpb.RawGetRequest.create({ context: contextOf(region, peer, clusterId), key: bytes("k") })
            )
            if (response.regionError === undefined) got = response
          }
          expect(text(got?.value ?? bytes(""))).toBe("2")
          expect((yield* scheduler.stores).length).toBe(3)
        })
      ),
    120_000
  )
  test(
    "UnsafeDestroyRange, sent to all stores during a leader change, deletes the range on every replica",
    () =>
      run(
        Effect.gen(function* () {
          const { at, clusterId, leader, region } = yield* startThree({ apiVersion: "V1TTL" })
          const context = contextOf(region, leader, clusterId)
          const pairs = ["gone1", "gone2", "kept"].map((key) => kvrpcpb.KvPair.create({ key: bytes(key) }))
          for (const cf of ["default", "lock", "write"]) {
            const request = kvrpcpb.RawBatchPutRequest.create({ context, cf, pairs })
            expect((yield* at(leader).channel.unary(methods.RawBatchPut, request)).regionError).toBeUndefined()
          }
          const next = region.peers.find(({ id }) => id !== leader.id) ?? leader
          const header = headerOf(context, 0)
          const transfer = at(leader).router.adminEffect({ header, command: { type: "transferLeader", peer: next } })
          const destroy = (peer: metapb.Peer) =>
            at(peer).channel.unary(
              methods.UnsafeDestroyRange,
              kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey: bytes("gone"), endKey: bytes("gonf") })
            )
          const [answers] = yield* Effect.all([Effect.forEach(region.peers, destroy, { concurrency: 3 }), transfer], {
            concurrency: 2
          })
          expect(answers.map(({ error }) => error)).toEqual(["", "", ""])
          for (const peer of region.peers) {
            for (const cf of ["default", "lock", "write"]) {
              const own = { ...contextOf(region, peer, clusterId), replicaRead: true }
              const request = kvrpcpb.RawScanRequest.create({ context: own, cf, limit: 10 })
              const { kvs } = yield* at(peer).channel.unary(methods.RawScan, request)
              expect(kvs.map(({ key }) => text(key))).toEqual(["kept"])
            }
          }
        })
      ),
    120_000
  )
  test(
    "requests that wait for a lock get NotLeader once, as soon as their region has another leader",
    () =>
      run(
        Effect.gen(function* () {
          const lockWaitMs = 60_000
          const { at, clusterId, leader, region } = yield* startThree({ apiVersion: "V1", storage: { lockWaitMs } })
          const lockWith = (peer: metapb.Peer, startVersion: bigint) =>
            kvrpcpb.PessimisticLockRequest.create({
              context: contextOf(region, peer, clusterId),
              mutations: [kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key: bytes("k") })],
              primaryLock: bytes("k"),
              startVersion,
              forUpdateTs: startVersion,
              lockTtl: 60_000,
              waitTimeout: BigInt(lockWaitMs)
            })
          const { channel, router } = at(leader)
          expect((yield* channel.unary(methods.KvPessimisticLock, lockWith(leader, 10n))).errors).toEqual([])
          const batch = yield* openBatch(channel)
          const waiting = [20n, 30n, 40n].map((startVersion) => lockWith(leader, startVersion))
          batch.send(waiting.map((value, id) => [id, { case: "pessimisticLock", value }] as const))
          // An answer after the waits have begun.
          const info = kvrpcpb.GetLockWaitInfoRequest.create()
          while ((yield* channel.unary(methods.GetLockWaitInfo, info)).entries.length < 3) {}

          const next = region.peers.find(({ id }) => id !== leader.id) ?? leader
          const header = headerOf(contextOf(region, leader, clusterId), 0)
          yield* router.adminEffect({ header, command: { type: "transferLeader", peer: next } })
          const replies = yield* batch.take(3)
          // A wait that ran to its end would be answered with the lock, and without a region error.
          for (const reply of replies.values()) {
            if (reply?.case !== "pessimisticLock") throw new Error(`a reply of ${reply?.case}`)
            expect(reply.value.regionError?.notLeader?.regionId).toBe(region.id)
          }
          expect((yield* channel.unary(methods.GetLockWaitInfo, info)).entries).toEqual([])

          // The new leader has the lock. Its removal there answers the request that was sent again, and no earlier one.
          const again = yield* Effect.forkChild(at(next).channel.unary(methods.KvPessimisticLock, lockWith(next, 20n)))
          while ((yield* at(next).channel.unary(methods.GetLockWaitInfo, info)).entries.length < 1) {}
          const release = kvrpcpb.PessimisticRollbackRequest.create({
            context: contextOf(region, next, clusterId),
            startVersion: 10n,
            forUpdateTs: 10n,
            keys: [bytes("k")]
          })
          yield* at(next).channel.unary(methods.KVPessimisticRollback, release)
          expect((yield* Fiber.join(again)).errors[0]?.conflict?.conflictTs).toBe(10n)
          // `take` fails if an id is answered a second time.
          batch.send([[9, { case: "empty", value: tikvpb.BatchCommandsEmptyRequest.create() }]])
          expect((yield* batch.take(4)).get(9)?.case).toBe("empty")
        })
      ),
    120_000
  )
})
