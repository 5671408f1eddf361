/** A store's port for clients with rights: each kind of request, by unary calls and in BatchCommands, and tokens that expire. */
import { describe, expect, test } from "bun:test"
import { type CallOptions, type GrpcChannel, GrpcCode, makeTokenKeys, readTokenKeys, signToken } from "@reefkv/rpc"
import { everyCommand } from "@reefkv/storage"
import {
  cdcpb,
  composeTimestamp,
  encodeMemcomparable,
  kvrpcpb,
  PERMISSION_DENIED,
  services,
  type tikvpb
} from "@reefkv/wire"
import { Deferred, Effect, Exit, Result } from "effect"
import { Client } from "../../src/access/Client.ts"
import { type Caller, Clients } from "../../src/access/Clients.ts"
import { bytes, makeStore, openBatch, run } from "../support/store.ts"

const { methods } = services.Tikv
const { KvPair, Mutation, Op } = kvrpcpb

const { privateKey, publicKey } = makeTokenKeys()
const header = (rights: object, exp = 1_000): CallOptions => ({
  headers: { authorization: `Bearer ${signToken(privateKey, { sub: "shop", exp, rights })}` }
})
const shop = header({ write: ["shop/"] })
const admin = header({ admin: true })

const open = Effect.fnUntraced(function* () {
  const wall = { ms: 0 }
  const rules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }
  const clients = new Clients(
    () => rules,
    () => wall.ms
  )
  return { wall, ...(yield* makeStore({ raw: { apiVersion: "V1" }, clients })) }
})

const safeTs = kvrpcpb.StoreSafeTSRequest.create()
const own = bytes("shop/a")
const foreign = bytes("bill/a")
const mutation = (key: Uint8Array) => Mutation.create({ op: Op.Put, key, value: bytes("v") })
const after = (key: Uint8Array): Uint8Array => bytes(`${new TextDecoder().decode(key)}~`)
const range = (key: Uint8Array) => ({ startKey: key, endKey: after(key) })
const reversed = (key: Uint8Array) => ({ startKey: after(key), endKey: key, reverse: true })
/** For a foreign key, a range that begins with the client's keys and ends with those of others. */
const wide = (key: Uint8Array) => ({ startKey: own, endKey: key === own ? after(own) : bytes("z") })

type Request = Readonly<Record<string, unknown>>
/** Requests that touch `key` in each way that the method knows, and apart from that only keys of the client. */
const touching: Readonly<Record<string, (key: Uint8Array) => ReadonlyArray<Request>>> = {
  RawGet: (key) => [{ key }],
  RawBatchGet: (key) => [{ keys: [own, key] }],
  RawPut: (key) => [{ key, value: own }],
  RawBatchPut: (key) => [{ pairs: [own, key].map((one) => KvPair.create({ key: one, value: own })) }],
  RawDelete: (key) => [{ key }],
  RawBatchDelete: (key) => [{ keys: [own, key] }],
  RawDeleteRange: (key) => [range(key), wide(key)],
  RawScan: (key) => [range(key), reversed(key), wide(key)].map((asked) => ({ ...asked, limit: 1 })),
  RawBatchScan: (key) => [{ ranges: [range(own), range(key)], eachLimit: 1 }],
  RawGetKeyTTL: (key) => [{ key }],
  RawCompareAndSwap: (key) => [{ key, value: own, previousNotExist: true }],
  RawChecksum: (key) => [{ ranges: [range(own), range(key)] }],
  KvGet: (key) => [{ key, version: 5n }],
  KvBatchGet: (key) => [{ keys: [own, key], version: 5n }],
  KvScan: (key) => [range(key), reversed(key), wide(key)].map((asked) => ({ ...asked, limit: 1, version: 5n })),
  KvPrewrite: (key) =>
    [
      { mutations: [mutation(own), mutation(key)], primaryLock: own },
      { mutations: [mutation(own)], primaryLock: key },
      { mutations: [mutation(own)], primaryLock: own, useAsyncCommit: true, secondaries: [key] }
    ].map((request) => ({ ...request, startVersion: 7n, lockTtl: 3_000 })),
  KvCommit: (key) => [{ keys: [own, key], startVersion: 7n, commitVersion: 8n }],
  KvBatchRollback: (key) => [{ keys: [own, key], startVersion: 9n }],
  KvCleanup: (key) => [{ key, startVersion: 9n }],
  KvCheckTxnStatus: (key) => [
    { primaryKey: key, lockTs: 9n, currentTs: 10n, rollbackIfNotExist: true },
    { primaryKey: key, lockTs: 9n, currentTs: 10n, verifyIsPrimary: true, forceSyncCommit: true }
  ],
  KvTxnHeartBeat: (key) => [{ primaryLock: key, startVersion: 9n }],
  KvPessimisticLock: (key) =>
    [
      { mutations: [mutation(own), mutation(key)], primaryLock: own },
      { mutations: [mutation(own)], primaryLock: key }
    ].map((request) => ({ ...request, startVersion: 20n, forUpdateTs: 20n, waitTimeout: -1n })),
  KVPessimisticRollback: (key) => [{ keys: [own, key], startVersion: 20n, forUpdateTs: 20n }],
  KvResolveLock: (key) => [{ keys: [own, key], startVersion: 9n }],
  KvScanLock: (key) => [range(key), wide(key)].map((asked) => ({ ...asked, maxVersion: 5n })),
  KvDeleteRange: (key) => [range(key), wide(key)],
  KvFlush: (key) =>
    [
      { mutations: [mutation(own), mutation(key)], primaryKey: own },
      { mutations: [mutation(own)], primaryKey: key }
    ].map((request) => ({ ...request, startTs: 30n, generation: 1 })),
  KvBufferBatchGet: (key) => [{ keys: [own, key], version: 30n }],
  KvRead: (key) =>
    [
      { keys: [own, key] },
      { ...range(key), limit: 1 },
      { ...wide(key), limit: 1 },
      { keys: [own], rowPrefix: key }
    ].map((asked) => ({ ...asked, version: 5n })),
  MvccGetByKey: (key) => [{ key }],
  ReadBlock: (key) => [range(key), wide(key)].map((asked) => ({ ...asked, ts: 5n }))
}
/** Only administrators, whatever the keys are. */
const forAdmins: Readonly<Record<string, Request>> = {
  GetLockWaitInfo: {},
  SplitRegion: { splitKeys: [own] },
  UnsafeDestroyRange: range(own),
  // The region has keys of others.
  MvccGetByStartTs: { startTs: 5n }
}
/** For all clients; see docs/internals/decisions/0022-rights.md. */
const forAll = ["KvCheckSecondaryLocks"]

interface Sent {
  readonly method: { readonly path: string; readonly name: string }
  readonly batchCase: string | undefined
  readonly unary: (channel: GrpcChannel, request: Request, options: CallOptions) => Effect.Effect<string>
}
const showBigints = (_: string, value: unknown): unknown => (typeof value === "bigint" ? String(value) : value)
const textOfReply = (reply: unknown): string => JSON.stringify(reply, showBigints)

/** The text of the reply, or of the gRPC status. */
const commands: ReadonlyArray<Sent> = everyCommand((command, batch) => ({
  method: command.method,
  batchCase: batch?.case,
  unary: (channel, request, options) => {
    const { method } = command
    const full = { ...method.request.create({}), ...request } as Parameters<typeof command.needs>[0]
    return Effect.map(Effect.result(channel.unary(method, full, options)), (result) =>
      Result.isSuccess(result) ? textOfReply(result.success) : `${result.failure.code} ${result.failure.message}`
    )
  }
}))
const denied = `${GrpcCode.permissionDenied} ${PERMISSION_DENIED}the token "shop"`

describe("a token with rights for some keys", () => {
  test("is refused outside of them by every command, and served inside", () =>
    run(
      Effect.gen(function* () {
        const { channel, context } = yield* open()
        const asked = commands.flatMap(({ method: { name }, unary }) => {
          const forAdmin = forAdmins[name]
          const requests = touching[name]
          if (forAll.includes(name)) return []
          if (forAdmin !== undefined) return [{ name, unary, request: forAdmin, isDenied: true }]
          if (requests === undefined) throw new Error(`${name} needs an entry in this test`)
          return [foreign, own].flatMap((key) =>
            requests(key).map((request) => ({ name, unary, request, isDenied: key === foreign }))
          )
        })
        const answers = yield* Effect.forEach(
          asked,
          ({ request, unary }) => unary(channel, { ...request, context: context() }, shop),
          { concurrency: "unbounded" }
        )
        expect(answers.map((answer, i) => [asked[i]?.name, answer.startsWith(denied)])).toEqual(
          asked.map(({ isDenied, name }) => [name, isDenied])
        )
      })
    ))

  test("gets the same answers in BatchCommands, for each command of a message on its own", () =>
    run(
      Effect.gen(function* () {
        const { channel, context } = yield* open()
        const batch = yield* openBatch(channel, shop)
        const frame: Array<readonly [number, Parameters<typeof batch.send>[0][number][1]]> = []
        const isDenied = new Map<number, readonly [name: string, isDenied: boolean]>()
        for (const { batchCase, method } of commands) {
          const requests = touching[method.name]
          if (requests === undefined || batchCase === undefined) continue
          const base = Object.values(methods)
            .find(({ path }) => path === method.path)
            ?.request.create({})
          for (const key of [foreign, own]) {
            for (const request of requests(key)) {
              const id = frame.length + 1
              const value = { ...base, ...request, context: context() }
              frame.push([id, { case: batchCase, value } as unknown as tikvpb.BatchCommandsRequest_Request["cmd"]])
              isDenied.set(id, [method.name, key === foreign])
            }
          }
        }
        batch.send(frame)
        const replies = yield* batch.take(frame.length)
        for (const [id, [name, expected]] of isDenied) {
          expect([name, textOfReply(replies.get(id)).includes(PERMISSION_DENIED)]).toEqual([name, expected])
        }
      })
    ))

  test("may change all locks of a region only if it may write all keys of the region", () =>
    run(
      Effect.gen(function* () {
        const { channel, context } = yield* open()
        const split = kvrpcpb.SplitRegionRequest.create({
          context: context(),
          splitKeys: [bytes("shop/"), bytes("shop0")]
        })
        const { regions } = yield* channel.unary(methods.SplitRegion, split, admin)
        const resolve = (regionId: number, changed: Partial<kvrpcpb.Context> = {}) => {
          const request = kvrpcpb.ResolveLockRequest.create({
            context: { ...context(regions[0]?.id), ...changed },
            startVersion: 9n
          })
          return Effect.result(
            channel.unary(methods.KvResolveLock, { ...request, context: { ...request.context!, regionId } }, shop)
          )
        }
        const answers: Array<string> = []
        for (const region of regions) {
          const result = yield* resolve(region.id, { regionEpoch: region.regionEpoch, peer: region.peers[0] })
          answers.push(Result.isSuccess(result) ? "served" : result.failure.message.slice(0, PERMISSION_DENIED.length))
        }
        expect(answers).toEqual([PERMISSION_DENIED, "served", PERMISSION_DENIED])
        // The region may be on its way to this store.
        const unknown = yield* resolve(12_345)
        expect(Result.isSuccess(unknown) && unknown.success.regionError?.regionNotFound?.regionId).toBe(12_345)
      })
    ))

  test("cannot block a key of others by the rollback of a transaction that starts in the future", () =>
    run(
      Effect.gen(function* () {
        const { channel, clock, context } = yield* open()
        const inSeconds = (seconds: number) => composeTimestamp((clock.seconds + seconds) * 1_000, 0)
        const ask = (key: Uint8Array, ts: bigint) =>
          Effect.forEach(
            commands.filter(({ method }) => ["KvCheckTxnStatus", "KvCheckSecondaryLocks"].includes(method.name)),
            ({ unary }) => {
              const status = { primaryKey: key, lockTs: ts, verifyIsPrimary: true, rollbackIfNotExist: true }
              const request = { ...status, keys: [key], startVersion: ts, context: context() }
              return Effect.map(unary(channel, request, shop), (answer) => answer.startsWith(denied))
            }
          )
        expect(yield* ask(foreign, inSeconds(3_600))).toEqual([true, true])
        expect(yield* ask(foreign, inSeconds(1))).toEqual([false, false])
        expect(yield* ask(own, inSeconds(3_600))).toEqual([false, false])
        const prewrite = kvrpcpb.PrewriteRequest.create({
          context: context(),
          mutations: [mutation(foreign)],
          primaryLock: foreign,
          startVersion: inSeconds(2)
        })
        expect((yield* channel.unary(methods.KvPrewrite, prewrite, admin)).errors).toEqual([])
      })
    ))

  test("watches its own keys only", () =>
    run(
      Effect.gen(function* () {
        const { channel, context } = yield* open()
        const watch = Effect.fnUntraced(function* (start: string, end: string, options = shop) {
          const ended = yield* Deferred.make<string>()
          const say = (text: string) => Deferred.doneUnsafe(ended, Exit.succeed(text))
          const stream = channel.bidi(
            services.ChangeData.methods.EventFeed,
            { message: () => say("served"), ended: (error) => say(`${error?.code} ${error?.message}`) },
            options
          )
          const { regionEpoch, regionId } = context()
          const bound = (key: string) => (key === "" ? bytes("") : encodeMemcomparable(bytes(key)))
          const range = { startKey: bound(start), endKey: bound(end) }
          stream.write(cdcpb.ChangeDataRequest.create({ regionId, regionEpoch, requestId: 1, ...range }))
          const said = yield* Deferred.await(ended)
          stream.cancel()
          return said
        })
        expect(yield* watch("shop/", "shop0")).toBe("served")
        expect(yield* watch("", "")).toStartWith(`${denied} may not read all keys`)
        expect(yield* watch("shop/", "shop1")).toStartWith(denied)
      })
    ))
})

describe("a client that is not known", () => {
  test("is refused by every method, with and without a token", () =>
    run(
      Effect.gen(function* () {
        const { channel, context } = yield* open()
        const get = kvrpcpb.RawGetRequest.create({ context: context(), key: own })
        for (const options of [
          {},
          { headers: { authorization: "Bearer garbage" } },
          { headers: { authorization: "" } }
        ]) {
          const failures = [
            yield* Effect.flip(channel.unary(methods.RawGet, get, options)),
            yield* Effect.flip(channel.unary(methods.GetStoreSafeTS, safeTs, options))
          ]
          expect(failures.map(({ code }) => code)).toEqual([GrpcCode.unauthenticated, GrpcCode.unauthenticated])
          const batch = yield* openBatch(channel, options)
          batch.send([[1, { case: "rawGet", value: get }]])
          expect((yield* Deferred.await(batch.ended))?.code).toBe(GrpcCode.unauthenticated)
        }
      })
    ))
})

describe("a token that expires while its stream is open", () => {
  test("gets the replies to accepted commands, and then UNAUTHENTICATED; later commands are not run", () =>
    run(
      Effect.gen(function* () {
        const { channel, context, router, wall } = yield* open()
        const batch = yield* openBatch(channel, shop)
        const put = (key: string) =>
          ({
            case: "rawPut",
            value: kvrpcpb.RawPutRequest.create({ context: context(), key: bytes(key), value: own })
          }) as const
        batch.send([[1, put("shop/1")]])
        yield* batch.take(1)
        router.hold()
        batch.send([[2, put("shop/2")]])
        // The answer to a later call proves that the store has the command.
        yield* channel.unary(methods.GetStoreSafeTS, safeTs, shop)
        wall.ms = 1_000_000
        batch.send([[3, put("shop/3")]])
        const failure = yield* Effect.flip(channel.unary(methods.GetStoreSafeTS, safeTs, shop))
        expect(failure).toMatchObject({
          code: GrpcCode.unauthenticated,
          message: expect.stringContaining("has expired")
        })
        router.release()
        expect((yield* Deferred.await(batch.ended))?.code).toBe(GrpcCode.unauthenticated)
        expect([...(yield* batch.take(2)).keys()]).toEqual([1, 2])
        const get = kvrpcpb.RawGetRequest.create({ context: context(), key: bytes("shop/3") })
        expect((yield* channel.unary(methods.RawGet, get, header({ admin: true }, 2_000))).notFound).toBe(true)
      })
    ))
})

describe("rights that change while a watch is open", () => {
  /** Changes the rights of a watcher of `shop/`, and writes a key there. Returns what the watcher receives. */
  const afterChangeTo = Effect.fnUntraced(function* (read: string) {
    const rules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }
    let watcher = Client.ofCertificate("shop", { read: ["shop/"] })
    // Rights of a token never change, and this port has no TLS: a call without a token stands for a certificate.
    class WithCertificate extends Clients {
      override of(caller: Caller): Client | string {
        return caller.metadata("authorization") === undefined ? watcher : super.of(caller)
      }
    }
    const clients = new WithCertificate(
      () => rules,
      () => 0
    )
    const { channel, context } = yield* makeStore({ raw: { apiVersion: "V1" }, clients })
    const initialized = yield* Deferred.make<void>()
    const outcome = yield* Deferred.make<string>()
    const say = (text: string) => Deferred.doneUnsafe(outcome, Exit.succeed(text))
    const stream = channel.bidi(services.ChangeData.methods.EventFeed, {
      message: ({ events }) => {
        Deferred.doneUnsafe(initialized, Exit.void)
        const rows = events.flatMap(({ event }) => (event?.case === "entries" ? event.value.entries : []))
        if (rows.some(({ key }) => key.length > 0)) say("the change")
      },
      ended: (error) => say(`${error?.code} ${error?.message}`)
    })
    const { regionEpoch, regionId } = context()
    const range = { startKey: encodeMemcomparable(bytes("shop/")), endKey: encodeMemcomparable(bytes("shop0")) }
    stream.write(cdcpb.ChangeDataRequest.create({ regionId, regionEpoch, requestId: 1, ...range }))
    yield* Deferred.await(initialized)
    watcher = Client.ofCertificate("shop", { read: [read] })
    const prewrite = { context: context(), mutations: [mutation(own)], primaryLock: own, startVersion: 7n }
    yield* channel.unary(methods.KvPrewrite, kvrpcpb.PrewriteRequest.create(prewrite), admin)
    const received = yield* Deferred.await(outcome)
    stream.cancel()
    return received
  })

  test("end it if they do not have its keys any more", async () => {
    expect(await run(afterChangeTo("prices/"))).toStartWith(
      `${GrpcCode.permissionDenied} ${PERMISSION_DENIED}the certificate of "shop" may not read`
    )
    expect(await run(afterChangeTo("s"))).toBe("the change")
  })
})
