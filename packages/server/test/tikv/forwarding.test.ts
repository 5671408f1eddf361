/** A store forwards calls with the header `tikv-forwarded-host`: only to stores of its cluster, and only what the caller may do. */

import { expect, test } from "bun:test"
import {
  drainOptions,
  GrpcCode,
  type GrpcError,
  makeGrpcChannel,
  makeTokenKeys,
  readTokenKeys,
  signToken
} from "@reefkv/rpc"
import { cdcpb, encodeMemcomparable, kvrpcpb, lastAcceptedIdIn, PERMISSION_DENIED, services } from "@reefkv/wire"
import { Deferred, Effect, Exit, Queue, Scope } from "effect"
import { Clients } from "../../src/access/Clients.ts"
import { makeForwardTargets } from "../../src/store/tikv/forwarding/ForwardTargets.ts"
import { bytes, makeStore, openBatch, run, text } from "../support/store.ts"

const { RawGet, RawPut } = services.Tikv.methods
const { privateKey, publicKey } = makeTokenKeys()

/** The leader allows everything, as it does for the certificate of another store. */
const open = Effect.gen(function* () {
  const raw = { apiVersion: "V1" } as const
  const leaderScope = yield* Scope.fork(yield* Effect.scope)
  const leader = yield* Scope.provide(makeStore({ raw }), leaderScope)
  const stopLeader = Scope.close(leaderScope, Exit.void)
  const addresses = [leader.channel.address]
  const rules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }
  const clients = new Clients(
    () => rules,
    () => 0
  )
  const proxy = yield* makeStore({ raw, clients, forwardTargets: yield* makeForwardTargets(() => addresses) })
  const token = signToken(privateKey, { sub: "shop", exp: 1_000, rights: { write: ["shop/"] } })
  const own = { headers: { authorization: `Bearer ${token}` } }
  const forwarded = { headers: { ...own.headers, "tikv-forwarded-host": leader.channel.address } }
  const put = (key: string) =>
    kvrpcpb.RawPutRequest.create({ context: leader.context(), key: bytes(key), value: bytes("v") })
  const valuesOf = (key: string) =>
    Effect.forEach([leader, proxy], ({ channel, context }) =>
      Effect.map(
        channel.unary(RawGet, kvrpcpb.RawGetRequest.create({ context: context(), key: bytes(key) }), own),
        ({ value }) => text(value)
      )
    )
  const atLeader = (key: string) =>
    Effect.map(
      leader.channel.unary(RawGet, kvrpcpb.RawGetRequest.create({ context: leader.context(), key: bytes(key) })),
      ({ value }) => text(value)
    )
  const openFeed = Effect.fnUntraced(function* (prefix: string) {
    const seen = yield* Queue.unbounded<cdcpb.ChangeDataEvent | GrpcError | undefined>()
    const offer = (one: cdcpb.ChangeDataEvent | GrpcError | undefined) => void Queue.offerUnsafe(seen, one)
    const [startKey, endKey] = [prefix, `${prefix}~`].map((key) => encodeMemcomparable(bytes(key)))
    proxy.channel
      .bidi(services.ChangeData.methods.EventFeed, { message: offer, ended: offer }, forwarded)
      .write(
        cdcpb.ChangeDataRequest.create({ regionId: 1, regionEpoch: leader.context().regionEpoch, startKey, endKey })
      )
    return yield* Queue.take(seen)
  })
  return { addresses, atLeader, forwarded, leader, openFeed, proxy, put, stopLeader, valuesOf }
})

test("a unary call runs on the other store, if the caller may make it", () =>
  run(
    Effect.gen(function* () {
      const { atLeader, forwarded, proxy, put, valuesOf } = yield* open
      yield* proxy.channel.unary(RawPut, put("shop/a"), forwarded)
      expect(yield* valuesOf("shop/a")).toEqual(["v", ""])
      const denied = yield* Effect.flip(proxy.channel.unary(RawPut, put("bill/a"), forwarded))
      expect([denied.code, yield* atLeader("bill/a")]).toEqual([GrpcCode.permissionDenied, ""])
    })
  ))

test("a scan that would show only the caller's own expiries is not forwarded, because the other store would show all", () =>
  run(
    Effect.gen(function* () {
      const { forwarded, leader, proxy } = yield* open
      const expiries = { startKey: Uint8Array.of(2, 0, 0x15, 2), endKey: Uint8Array.of(2, 0, 0x15, 2, 0xff) }
      const scan = kvrpcpb.ScanRequest.create({ context: leader.context(), ...expiries, limit: 9, version: 1n })
      const { KvScan } = services.Tikv.methods
      const { authorization } = forwarded.headers
      expect((yield* proxy.channel.unary(KvScan, scan, { headers: { authorization } })).pairs).toEqual([])
      expect((yield* Effect.flip(proxy.channel.unary(KvScan, scan, forwarded))).code).toBe(GrpcCode.permissionDenied)
    })
  ))

test("the commands of a stream run there too, and it ends when the other store stops", () =>
  run(
    Effect.gen(function* () {
      const { atLeader, forwarded, proxy, put, stopLeader, valuesOf } = yield* open
      const batch = yield* openBatch(proxy.channel, forwarded)
      batch.send(["shop/a", "bill/a"].map((key, i) => [7 + i, { case: "rawPut", value: put(key) }]))
      const replies = yield* batch.take(2)
      expect([replies.get(7).value.error, yield* valuesOf("shop/a")]).toEqual(["", ["v", ""]])
      expect(replies.get(8).value.error).toStartWith(PERMISSION_DENIED)
      expect(yield* atLeader("bill/a")).toBe("")
      yield* stopLeader
      expect(yield* Deferred.await(batch.ended)).toMatchObject({ code: GrpcCode.unavailable })
    })
  ))

test("so does a change feed", () =>
  run(
    Effect.gen(function* () {
      const { leader, openFeed } = yield* open
      expect(yield* openFeed("shop/")).toMatchObject({ events: [{ regionId: 1 }] })
      expect(leader.tikv.counters().get("EventFeed")).toBe(1)
      expect(yield* openFeed("bill/")).toMatchObject({ code: GrpcCode.permissionDenied })
    })
  ))

test("a call for a whole region is not forwarded if its epoch is not the one whose range was checked", () =>
  run(
    Effect.gen(function* () {
      const { forwarded, leader, proxy } = yield* open
      const context = { ...leader.context(), regionEpoch: { confVer: 1, version: 2 } }
      const { KvResolveLock } = services.Tikv.methods
      const reply = yield* proxy.channel.unary(KvResolveLock, KvResolveLock.request.create({ context }), forwarded)
      expect(reply.regionError?.epochNotMatch).toEqual({ currentRegions: [] })
    })
  ))

test("nothing is sent to an address that no store of the cluster has", () =>
  run(
    Effect.gen(function* () {
      const { addresses, atLeader, forwarded, leader, openFeed, proxy, put } = yield* open
      addresses.length = 0
      const refusal = { code: GrpcCode.unavailable, message: expect.stringContaining("not the address of a store") }
      expect(yield* Effect.flip(proxy.channel.unary(RawPut, put("shop/a"), forwarded))).toMatchObject(refusal)
      const batch = yield* openBatch(proxy.channel, forwarded)
      batch.send([[1, { case: "rawPut", value: put("shop/a") }]])
      expect(yield* Deferred.await(batch.ended)).toMatchObject(refusal)
      expect(yield* openFeed("shop/")).toMatchObject(refusal)
      expect([leader.tikv.counters().size, yield* atLeader("shop/a")]).toEqual([0, ""])
    })
  ))

test.each(["direct", "forwarded"])("a store that stops names its last command, and runs no later one (%s)", (way) =>
  run(
    Effect.gen(function* () {
      const { forwarded, leader, proxy, put, stopLeader } = yield* open
      const seen = yield* Queue.unbounded()
      const offer = (one) => void Queue.offerUnsafe(seen, one)
      const channel = yield* makeGrpcChannel((way === "direct" ? leader : proxy).channel.address)
      const headers = { ...(way === "forwarded" && forwarded.headers), ...drainOptions.headers }
      const stream = channel.bidi(services.Tikv.methods.BatchCommands, { message: offer, ended: offer }, { headers })
      const requests = [{ cmd: { case: "rawPut", value: put("shop/a") } }]
      stream.write({ requests, requestIds: [7], clientSendTimeNs: 0n })
      expect((yield* Queue.take(seen)).requestIds).toEqual([7])
      yield* Effect.forkScoped(Effect.uninterruptible(stopLeader))
      expect(lastAcceptedIdIn(yield* Queue.take(seen))).toBe(7)
      stream.write({ requests, requestIds: [8], clientSendTimeNs: 0n })
      stream.end()
      expect((yield* Queue.take(seen)).code).toBe(GrpcCode.unavailable)
    })
  )
)
