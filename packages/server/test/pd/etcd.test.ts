/** etcd's services on the PD port: keys, transactions, leases, watches, members. Wire contract 2.7. */
import { describe, expect, test } from "bun:test"
import { etcdBytesMax, SAVED_SAFE_POINT_KEY } from "@reefkv/scheduler"
import { etcdserverpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { CLUSTER_ID, MEMBER_ID } from "./memoryScheduler.ts"
import { header, type RawStream, rawClient, withPd } from "./rawClient.ts"

const PD = services.PD.methods
const KV = services.KV.methods
const Lease = services.Lease.methods
const bytes = (text: string) => new TextEncoder().encode(text)
const textOf = (value: Uint8Array | undefined) => (value === undefined ? undefined : new TextDecoder().decode(value))
const range = (key: string, partial: Partial<etcdserverpb.RangeRequest> = {}) =>
  etcdserverpb.RangeRequest.create({ key: bytes(key), ...partial })
const put = (key: string, value: string, partial: Partial<etcdserverpb.PutRequest> = {}) =>
  etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value), ...partial })

describe("members and keys", () => {
  test("MemberList: a non-empty name and client URLs that can be reached, because the Go client uses them as endpoints", () =>
    withPd(async ({ client }) => {
      const reply = await client.unary(services.Cluster.methods.MemberList, { linearizable: true })
      expect(reply.members).toHaveLength(1)
      const member = reply.members[0]
      expect(member?.id).toBeGreaterThan(0)
      expect(member?.name).toBe("pd-test")
      expect(member?.isLearner).toBe(false)
      const followed = rawClient((member?.clientURLs[0] ?? "").replace("http://", ""))
      expect((await followed.unary(PD.IsBootstrapped, { header })).bootstrapped).toBe(true)
      followed.close()
    }))

  test("MemberList never returns an empty name, nor a list without any URL", () =>
    withPd(async ({ client, memory }) => {
      const list = services.Cluster.methods.MemberList
      await Effect.runPromise(memory.service.announce({ name: "", clientUrls: ["http://a:1"], peerUrls: [] }))
      expect((await client.unary(list, { linearizable: true })).members[0]?.name).toBe(`pd-${MEMBER_ID}`)
      await Effect.runPromise(memory.service.announce({ name: "x", clientUrls: [], peerUrls: [] }))
      expect((await client.refused(list, { linearizable: true })).code).toBe(14)
    }))

  test("Range of an absent key: no pairs, and no error (safe point 0)", () =>
    withPd(async ({ client }) => {
      const reply = await client.unary(KV.Range, range(SAVED_SAFE_POINT_KEY))
      expect([reply.kvs, reply.count, reply.more]).toEqual([[], 0, false])
      expect(reply.header?.revision).toBeGreaterThan(0)
    }))

  test("Range returns what Put wrote", () =>
    withPd(async ({ client }) => {
      const previous = await client.unary(KV.Put, { ...put("k", "2"), prevKv: true })
      expect(previous.prevKv).toBeUndefined()
      const again = await client.unary(KV.Put, { ...put("k", "3"), prevKv: true })
      expect(textOf(again.prevKv?.value)).toBe("2")
      expect(textOf((await client.unary(KV.Range, range("k"))).kvs[0]?.value)).toBe("3")
    }))

  test("ranges: end exclusive, a zero byte for no bound, limit with `more`, order, count only", () =>
    withPd(async ({ client }) => {
      for (const key of ["a", "b", "c", "\u00ff"]) await client.unary(KV.Put, put(key, `v${key}`))
      const keysOf = (reply: etcdserverpb.RangeResponse) => reply.kvs.map((kv) => textOf(kv.key))
      expect(keysOf(await client.unary(KV.Range, range("a", { rangeEnd: bytes("c") })))).toEqual(["a", "b"])
      const open = await client.unary(KV.Range, range("b", { rangeEnd: new Uint8Array([0]) }))
      expect(keysOf(open)).toEqual(["b", "c", "\u00ff"])
      const limited = await client.unary(
        KV.Range,
        range("a", { rangeEnd: new Uint8Array([0]), limit: 2, sortOrder: 2 })
      )
      expect([keysOf(limited), limited.more, limited.count]).toEqual([["\u00ff", "c"], true, 4])
      const counted = await client.unary(KV.Range, range("a", { rangeEnd: bytes("c"), countOnly: true }))
      expect([counted.kvs, counted.count]).toEqual([[], 2])
    }))

  test("every header has the ids of the cluster and the member, and the revision", () =>
    withPd(async ({ client }) => {
      const ids = { clusterId: CLUSTER_ID, memberId: MEMBER_ID, raftTerm: 1 }
      expect((await client.unary(KV.Put, put("a", "1"))).header).toEqual({ ...ids, revision: 2 })
      expect((await client.unary(KV.Range, range("a"))).header).toEqual({ ...ids, revision: 2 })
      const members = await client.unary(services.Cluster.methods.MemberList, { linearizable: true })
      expect(members.header).toEqual({ ...ids, revision: 2 })
    }))

  test("a rejected request has etcd's code and text, by which clients recognise the error", () =>
    withPd(async ({ client }) => {
      await client.unary(KV.Put, put("a", "1"))
      await client.unary(KV.Put, put("a", "2"))
      await client.unary(KV.Compact, { revision: 3, physical: false })
      const lost = await client.refused(KV.Put, put("a", "b", { lease: 5n }))
      expect(lost).toEqual({ code: 5, details: "etcdserver: requested lease not found" })
      const old = await client.refused(KV.Range, range("a", { revision: 2 }))
      expect(old).toEqual({ code: 11, details: "etcdserver: mvcc: required revision has been compacted" })
      expect(await client.refused(KV.Range, range(""))).toEqual({ code: 3, details: "etcdserver: key is not provided" })
    }))
})

test("the lock of a session: a transaction creates a key with a lease, and revoking the lease deletes it", () =>
  withPd(async ({ client }) => {
    const { id } = await client.unary(Lease.LeaseGrant, etcdserverpb.LeaseGrantRequest.create({ ttl: 60n }))
    const lock = () => {
      const { CREATE } = etcdserverpb.Compare_CompareTarget
      return client.unary(KV.Txn, {
        compare: [etcdserverpb.Compare.create({ key: bytes("lock"), target: CREATE })],
        success: [{ request: { case: "requestPut", value: put("lock", "mine", { lease: id }) } }],
        failure: [{ request: { case: "requestRange", value: range("lock") } }]
      })
    }
    expect((await lock()).succeeded).toBe(true)
    const second = await lock()
    const found = second.responses[0]?.response
    expect([second.succeeded, found?.case === "responseRange" && textOf(found.value.kvs[0]?.value)]).toEqual([
      false,
      "mine"
    ])
    expect((await client.unary(Lease.LeaseTimeToLive, { id, keys: true })).keys.map(textOf)).toEqual(["lock"])
    await client.unary(Lease.LeaseRevoke, { id })
    expect((await client.unary(KV.Range, range("lock"))).count).toBe(0)
  }))

test("LeaseKeepAlive: one reply for each request, in order; TTL 0 for an unknown lease; OK after a half-close", () =>
  withPd(async ({ client }) => {
    await client.unary(Lease.LeaseGrant, etcdserverpb.LeaseGrantRequest.create({ id: 7n, ttl: 60n }))
    const stream = client.bidi(Lease.LeaseKeepAlive)
    for (const id of [7n, 8n, 7n]) stream.send({ id })
    stream.halfClose()
    const replies = [await stream.next(), await stream.next(), await stream.next()]
    expect(replies.map((reply) => [reply?.id, reply?.ttl])).toEqual([
      [7n, 60n],
      [8n, 0n],
      [7n, 60n]
    ])
    expect((await stream.status).code).toBe(0)
  }))

describe("maintenance and authentication", () => {
  const { Alarm, Status } = services.Maintenance.methods

  test("Status: one member, which leads and has applied everything; an alarm only while the server is full", () =>
    withPd(async ({ client, memory }) => {
      await client.unary(KV.Put, put("k", "0123456789"))
      const status = await client.unary(Status, {})
      expect(status).toMatchObject({
        leader: MEMBER_ID,
        raftIndex: 2,
        raftAppliedIndex: 2,
        errors: [],
        isLearner: false
      })
      expect(status.dbSize).toBeGreaterThan(10)
      const get = etcdserverpb.AlarmRequest.create()
      expect((await client.unary(Alarm, get)).alarms).toEqual([])
      Object.assign(memory.service.etcd, { liveBytes: () => etcdBytesMax })
      expect((await client.unary(Alarm, get)).alarms).toEqual([{ memberID: MEMBER_ID, alarm: 1 }])
      expect((await client.unary(Status, {})).errors).toEqual([`memberID:${MEMBER_ID} alarm:NOSPACE `])
      expect(await client.refused(Alarm, { ...get, action: 2 })).toMatchObject({ code: 12 })
    }))

  test("Authenticate fails with etcd's answer of a server without users, after which clients continue without a token", () =>
    withPd(async ({ client }) => {
      expect((await client.unary(services.Auth.methods.AuthStatus, {})).enabled).toBe(false)
      expect(await client.refused(services.Auth.methods.Authenticate, { name: "root", password: "x" })).toEqual({
        code: 9,
        details: "etcdserver: authentication is not enabled"
      })
    }))

  test("LeaseLeases has the ids of all leases", () =>
    withPd(async ({ client }) => {
      for (const id of [7n, 9n]) await client.unary(Lease.LeaseGrant, etcdserverpb.LeaseGrantRequest.create({ id }))
      expect((await client.unary(Lease.LeaseLeases, {})).leases).toEqual([{ id: 7n }, { id: 9n }])
    }))
})

describe("Watch", () => {
  type Stream = RawStream<etcdserverpb.WatchRequest, etcdserverpb.WatchResponse>
  const create = (stream: Stream, key: string, partial: Partial<etcdserverpb.WatchCreateRequest> = {}) =>
    stream.send({
      requestUnion: {
        case: "createRequest",
        value: etcdserverpb.WatchCreateRequest.create({ key: bytes(key), ...partial })
      }
    })

  test("many watches on one stream, with replay, progress and cancel", () =>
    withPd(async ({ client }) => {
      await client.unary(KV.Put, put("a", "1"))
      const stream = client.bidi(services.Watch.methods.Watch)
      create(stream, "a", { startRevision: 2 })
      expect(await stream.next()).toMatchObject({
        watchId: 0,
        created: true,
        header: { revision: 2, memberId: MEMBER_ID }
      })
      expect((await stream.next())?.events.map(({ kv }) => textOf(kv?.value))).toEqual(["1"])
      create(stream, "b")
      expect(await stream.next()).toMatchObject({ watchId: 1, created: true })
      await client.unary(KV.Put, put("b", "2"))
      expect(await stream.next()).toMatchObject({ watchId: 1, header: { revision: 3 }, events: [{ type: 0 }] })
      stream.send({ requestUnion: { case: "progressRequest", value: {} } })
      expect(await stream.next()).toMatchObject({ watchId: -1, events: [], header: { revision: 3 } })
      stream.send({ requestUnion: { case: "cancelRequest", value: { watchId: 1 } } })
      expect(await stream.next()).toMatchObject({ watchId: 1, canceled: true, compactRevision: 0 })
      stream.cancel()
    }))

  test("a client that reads slowly gets all events, in order", () =>
    withPd(async ({ client }) => {
      const stream = client.bidi(services.Watch.methods.Watch)
      create(stream, "big")
      await stream.next()
      const value = new Uint8Array(300_000)
      for (let at = 0; at < 30; at++) await client.unary(KV.Put, put("big", "", { value }))
      const revisions: Array<number> = []
      while (revisions.length < 30) {
        const response = await stream.next()
        revisions.push(...(response?.events ?? []).map(({ kv }) => kv?.modRevision ?? 0))
      }
      expect(revisions).toEqual(Array.from({ length: 30 }, (_, at) => at + 2))
      stream.cancel()
    }))

  test("when the scheduler stops, the stream ends with UNAVAILABLE: clients resume after no other status", async () => {
    let stream: Stream | undefined
    await withPd(async ({ client }) => {
      stream = client.bidi(services.Watch.methods.Watch)
      create(stream, "a")
      await stream.next()
      client.close()
    })
    expect((await stream?.status)?.code).toBe(14)
  })
})
