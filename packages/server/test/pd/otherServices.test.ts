/** The other services of the PD port: safe points, keyspaces, MetaStorage, health. Wire contract 2.3, 2.6. */
import { describe, expect, test } from "bun:test"
import { etcdserverpb, health, keyspacepb, meta_storagepb, pdpb, services } from "@reefkv/wire"
import { CLUSTER_ID } from "./memoryScheduler.ts"
import { header, withPd } from "./rawClient.ts"

const PD = services.PD.methods
const Keyspace = services.Keyspace.methods
const KV = services.KV.methods
const bytes = (text: string) => new TextEncoder().encode(text)
const textOf = (value: Uint8Array | undefined) => (value === undefined ? undefined : new TextDecoder().decode(value))
const nullScope = pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value: 0xffff_ffff } })
const put = (key: string, value: string) => etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value) })

describe("safe points", () => {
  test("GetGCState returns the requested keyspace scope: a reply without it crashes the Go client", () =>
    withPd(async ({ client }) => {
      const reply = await client.unary(
        PD.GetGCState,
        pdpb.GetGCStateRequest.create({ header, keyspaceScope: nullScope })
      )
      expect(reply.gcState?.keyspaceScope).toEqual(nullScope)
      expect(reply.gcState?.txnSafePoint).toBe(0n)
      const unscoped = await client.unary(PD.GetGCState, pdpb.GetGCStateRequest.create({ header }))
      expect(unscoped.gcState?.keyspaceScope).toBeDefined()
    }))

  test("AdvanceTxnSafePoint returns the old and the new value, and stops at a barrier", () =>
    withPd(async ({ client }) => {
      const advance = (target: bigint) =>
        client.unary(PD.AdvanceTxnSafePoint, { header, keyspaceScope: nullScope, target })
      const first = await advance(449_000_000_000_000_001n)
      expect([first.oldTxnSafePoint, first.newTxnSafePoint]).toEqual([0n, 449_000_000_000_000_001n])
      await client.unary(PD.SetGCBarrier, {
        header,
        keyspaceScope: nullScope,
        barrierId: "backup",
        barrierTs: 449_000_000_000_000_005n,
        ttlSeconds: 60n
      })
      const held = await advance(449_000_000_000_000_009n)
      expect(held.newTxnSafePoint).toBe(449_000_000_000_000_005n)
      expect(held.blockerDescription).toContain("backup")
      const ofKeyspace = pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value: 3 } })
      const target = 449_000_000_000_000_006n
      const scoped = { header, keyspaceScope: ofKeyspace, target }
      for (const refused of [
        await client.unary(PD.AdvanceTxnSafePoint, scoped),
        await client.unary(PD.AdvanceGCSafePoint, scoped)
      ]) {
        expect(refused.header?.error?.message).toContain("keyspace 3 has no safe points of its own")
      }
      const backwards = await advance(7n)
      expect(backwards.header?.error?.message).toContain("never falls")
      const state = await client.unary(
        PD.GetGCState,
        pdpb.GetGCStateRequest.create({ header, excludeGcBarriers: true })
      )
      expect(state.gcState?.txnSafePoint).toBe(449_000_000_000_000_005n)
      expect(state.gcState?.gcBarriers).toEqual([])
    }))

  test("UpdateGCSafePoint never decreases and returns the current value", () =>
    withPd(async ({ client }) => {
      const update = async (safePoint: bigint) =>
        (await client.unary(PD.UpdateGCSafePoint, { header, safePoint })).newSafePoint
      expect([await update(50n), await update(20n), await update(60n)]).toEqual([50n, 50n, 60n])
      expect((await client.unary(PD.GetGCSafePoint, { header })).safePoint).toBe(60n)
    }))

  test("UpdateServiceGCSafePoint returns the scheduler's answer", () =>
    withPd(async ({ client }) => {
      const update = (service: string, ttl: bigint, safePoint: bigint) =>
        client.unary(PD.UpdateServiceGCSafePoint, { header, serviceId: bytes(service), ttl, safePoint })
      await update("cdc", 60n, 30n)
      const reply = await update("br", 60n, 40n)
      expect([textOf(reply.serviceId), reply.minSafePoint]).toEqual(["cdc", 30n])
      expect((await update("cdc", 0n, 0n)).minSafePoint).toBe(40n)
    }))
})

test("GetAllKeyspacesGCStates: the shared state under the null keyspace, and each enabled keyspace without its own", () =>
  withPd(async ({ client, server }) => {
    const create = (name: string) =>
      fetch(`http://${server.address}/pd/api/v2/keyspaces`, { method: "POST", body: JSON.stringify({ name }) })
    await create("one")
    await create("two")
    await client.unary(Keyspace.UpdateKeyspaceState, {
      header,
      keyspace: { case: "id", value: 2 },
      state: keyspacepb.KeyspaceState.DISABLED
    })
    await client.unary(PD.AdvanceTxnSafePoint, { header, keyspaceScope: nullScope, target: 7n })
    const all = await client.unary(PD.GetAllKeyspacesGCStates, pdpb.GetAllKeyspacesGCStatesRequest.create({ header }))
    expect(all.gcStates.map((state) => [state.keyspaceScope?.keyspace?.value, state.txnSafePoint])).toEqual([
      [0xffff_ffff, 7n],
      [0, 0n],
      [1, 0n]
    ])
  }))

describe("timestamps outside of the stream", () => {
  test("GetMinTS returns a new timestamp", () =>
    withPd(async ({ client }) => {
      const first = (await client.unary(PD.GetMinTS, { header })).timestamp
      const second = (await client.unary(PD.GetMinTS, { header })).timestamp
      expect(first?.physical).toBeGreaterThan(0)
      expect([second?.physical, second?.logical]).toEqual([first?.physical, (first?.logical ?? 0) + 1])
    }))

  test("the external timestamp is 0 at first, only rises, and is never in the future", () =>
    withPd(async ({ client }) => {
      const get = async () => (await client.unary(PD.GetExternalTimestamp, { header })).timestamp
      const set = async (timestamp: bigint) =>
        (await client.unary(PD.SetExternalTimestamp, { header, timestamp })).header?.error?.message
      expect(await get()).toBe(0n)
      expect(await set(5n)).toBeUndefined()
      expect(await set(5n)).toContain("must be greater than 5")
      expect(await set(2n ** 63n)).toContain("above the current one")
      expect(await get()).toBe(5n)
    }))
})

describe("keyspaces", () => {
  const load = (name: string) => keyspacepb.LoadKeyspaceRequest.create({ header, name })

  test("DEFAULT has id 0 in the plain `id` field, is enabled, and is used for an empty name", () =>
    withPd(async ({ client }) => {
      for (const name of ["", "DEFAULT"]) {
        const reply = await client.unary(Keyspace.LoadKeyspace, load(name))
        expect(reply.header).toEqual({ clusterId: CLUSTER_ID, error: undefined })
        expect(reply.keyspace?.name).toBe("DEFAULT")
        expect(reply.keyspace?.state).toBe(keyspacepb.KeyspaceState.ENABLED)
        expect(reply.keyspace?.keyspace).toEqual({ case: "id", value: 0 })
      }
    }))

  test("regions are split where the keyspace begins and ends, before a client uses it", () =>
    withPd(async ({ client, memory }) => {
      await client.unary(Keyspace.LoadKeyspace, load("DEFAULT"))
      const hex = memory.splitKeys.map((key) => Buffer.from(key).toString("hex"))
      expect(hex).toEqual(["7200000000000000fb", "7200000100000000fb", "7800000000000000fb", "7800000100000000fb"])
    }))

  test("an unknown keyspace is ENTRY_NOT_FOUND(9) in the header", () =>
    withPd(async ({ client }) => {
      const reply = await client.unary(Keyspace.LoadKeyspace, load("nope"))
      expect(reply.header?.error?.type).toBe(9)
      expect(reply.keyspace).toBeUndefined()
    }))

  test("states change only along enabled ⇄ disabled → archived → tombstone, and DEFAULT never changes", () =>
    withPd(async ({ client, server }) => {
      const created = await fetch(`http://${server.address}/pd/api/v2/keyspaces`, {
        method: "POST",
        body: JSON.stringify({ name: "tenant_1", config: { gc_management_type: "unified" } })
      })
      expect(created.status).toBe(200)
      const loaded = (await client.unary(Keyspace.LoadKeyspace, load("tenant_1"))).keyspace
      expect(loaded?.keyspace).toEqual({ case: "id", value: 1 })
      expect(loaded?.config.get("gc_management_type")).toBe("unified")
      const move = (id: number, state: number) =>
        client.unary(Keyspace.UpdateKeyspaceState, { header, keyspace: { case: "id", value: id }, state })
      const { ENABLED, DISABLED, ARCHIVED, TOMBSTONE } = keyspacepb.KeyspaceState
      expect((await move(1, ARCHIVED)).header?.error?.message).toContain("cannot go from ENABLED to ARCHIVED")
      for (const state of [DISABLED, ENABLED, DISABLED, ARCHIVED, TOMBSTONE]) {
        expect((await move(1, state)).keyspace?.state).toBe(state)
      }
      expect((await move(1, ENABLED)).header?.error).toBeDefined()
      expect((await move(0, DISABLED)).header?.error?.message).toContain("DEFAULT")
      const again = await fetch(`http://${server.address}/pd/api/v2/keyspaces`, {
        method: "POST",
        body: JSON.stringify({ name: "tenant_1" })
      })
      expect([again.status, await again.json()]).toEqual([400, 'keyspace "tenant_1" already exists'])
      const all = await client.unary(Keyspace.GetAllKeyspaces, keyspacepb.GetAllKeyspacesRequest.create({ header }))
      expect(all.keyspaces.map(({ name }) => name)).toEqual(["DEFAULT", "tenant_1"])
    }))

  test("a client of another cluster is rejected", () =>
    withPd(async ({ client }) => {
      const refused = await client.refused(Keyspace.LoadKeyspace, keyspacepb.LoadKeyspaceRequest.create({ name: "" }))
      expect(refused.code).toBe(9)
    }))
})

describe("MetaStorage", () => {
  const Get = services.MetaStorage.methods.Get
  /** The Go client sends no header. */
  const get = (key: string, partial: Partial<meta_storagepb.GetRequest> = {}) =>
    meta_storagepb.GetRequest.create({ key: bytes(key), ...partial })

  test("Get of a prefix without keys succeeds with no pairs: after an error a Go client needs 5 s to connect", () =>
    withPd(async ({ client }) => {
      const registry = `/ms/${CLUSTER_ID}/router/registry/`
      const reply = await client.unary(Get, get(registry, { rangeEnd: bytes(`/ms/${CLUSTER_ID}/router/registry0`) }))
      expect([reply.kvs, reply.count, reply.more]).toEqual([[], 0, false])
      expect(reply.header?.clusterId).toBe(CLUSTER_ID)
      expect(reply.header?.error).toBeUndefined()
    }))

  test("Get reads the same keys as etcd's Range, with its limit", () =>
    withPd(async ({ client }) => {
      for (const key of ["a/1", "a/2", "b"]) await client.unary(KV.Put, put(key, `v${key}`))
      const one = await client.unary(Get, get("a/1"))
      expect(one.kvs.map((kv) => [textOf(kv.key), textOf(kv.value)])).toEqual([["a/1", "va/1"]])
      const limited = await client.unary(Get, get("a/", { rangeEnd: bytes("a0"), limit: 1 }))
      expect([limited.kvs.map((kv) => textOf(kv.key)), limited.count, limited.more]).toEqual([["a/1"], 2, true])
    }))

  test("a request that etcd rejects has the error in its header", () =>
    withPd(async ({ client }) => {
      const reply = await client.unary(Get, get("a", { revision: 9 }))
      expect(reply.header?.error?.message).toBe("etcdserver: mvcc: required revision is a future revision")
      const put = meta_storagepb.PutRequest.create({ key: bytes("a"), lease: 5n })
      const refused = await client.unary(services.MetaStorage.methods.Put, put)
      expect(refused.header).toMatchObject({ clusterId: CLUSTER_ID, error: { type: 1 } })
    }))

  test("Watch sends the changes of Put and Delete; a compacted start revision ends it with the oldest one", () =>
    withPd(async ({ client }) => {
      const { Delete, Put, Watch } = services.MetaStorage.methods
      const watch = (startRevision: number) => {
        const stream = client.bidi(Watch)
        stream.send(
          meta_storagepb.WatchRequest.create({ key: bytes("a"), rangeEnd: bytes("b"), startRevision, prevKv: true })
        )
        stream.halfClose()
        return stream
      }
      await client.unary(Put, meta_storagepb.PutRequest.create({ key: bytes("a/1"), value: bytes("x") }))
      const stream = watch(2)
      expect((await stream.next())?.events.map(({ kv, type }) => [type, textOf(kv?.key)])).toEqual([[0, "a/1"]])
      const deleted = await client.unary(Delete, meta_storagepb.DeleteRequest.create({ key: bytes("a/1") }))
      expect([deleted.deleted, deleted.header?.revision]).toEqual([1, 3])
      expect((await stream.next())?.events.map(({ prevKv, type }) => [type, textOf(prevKv?.value)])).toEqual([[1, "x"]])
      stream.cancel()
      await client.unary(KV.Compact, { revision: 3, physical: false })
      const late = watch(2)
      expect(await late.next()).toMatchObject({ compactRevision: 3, header: { error: { type: 2 } } })
      expect((await late.status).code).toBe(11)
    }))
})

test("grpc.health.v1: the empty service is SERVING", () =>
  withPd(async ({ client }) => {
    const reply = await client.unary(services.Health.methods.Check, health.HealthCheckRequest.create())
    expect(reply.status).toBe(health.HealthCheckResponse_ServingStatus.SERVING)
  }))
