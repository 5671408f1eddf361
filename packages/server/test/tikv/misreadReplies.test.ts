/** TiKV's clients, known by their user agent, get errors in a form that they report. */
import { expect, test } from "bun:test"
import { Client, credentials, Metadata } from "@grpc/grpc-js"
import { GrpcCode } from "@reefkv/rpc"
import { decode, encode, kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { makeForwardTargets } from "../../src/store/tikv/forwarding/ForwardTargets.ts"
import { bytes, makeStore, run, text } from "../support/store.ts"

const { BatchCommands, KvCommit, KvPrewrite, RawBatchGet, RawPut, RawScan } = services.Tikv.methods
const agents = { go: "grpc-go/1.79.3", java: "grpc-java-netty/1.48.0", rust: "tonic/0.10.2", own: "" }
const undetermined = { _tag: "UndeterminedResult", message: "leadership was lost" }

for (const route of ["direct", "forwarded"]) {
  const open = Effect.gen(function* () {
    const store = yield* makeStore({ raw: { apiVersion: "DUAL", keyMaxBytes: 16, replyMaxBytes: 200 } })
    const { address } = store.channel
    const isDirect = route === "direct"
    const { channel } = isDirect
      ? store
      : yield* makeStore({ forwardTargets: yield* makeForwardTargets(() => [address]) })
    const metadata = new Metadata()
    if (!isDirect) metadata.set("tikv-forwarded-host", address)
    const context = store.context()
    /** Sends one message. A GrpcChannel cannot set its user agent. */
    const call = (client, { path, request, response }, fields) =>
      Effect.callback((resume) => {
        const grpc = new Client(channel.address, credentials.createInsecure(), {
          "grpc.primary_user_agent": agents[client]
        })
        const write = (message) => Buffer.from(encode(request, message))
        const read = (reply) => decode(response, reply)
        grpc.makeUnaryRequest(path, write, read, request.create(fields), metadata, (error, reply) => {
          grpc.close()
          resume(Effect.succeed(error === null ? reply : { code: error.code, message: error.details }))
        })
      })
    return {
      router: store.router,
      unary: (client, method, fields) => call(client, method, { context, ...fields }),
      batch: (client, name, method, fields) => {
        const cmd = { case: name, value: method.request.create({ context, ...fields }) }
        const frame = call(client, BatchCommands, { requests: [{ cmd }], requestIds: [1] })
        return Effect.map(frame, ({ responses }) => responses[0].cmd)
      }
    }
  })

  test(`client-go gets a failed RPC for a commit with an unknown result (${route})`, () =>
    run(
      Effect.gen(function* () {
        const { batch, router, unary } = yield* open
        const key = bytes("k")
        const mutations = [kvrpcpb.Mutation.create({ key, value: key })]
        for (const [name, method, fields] of [
          ["prewrite", KvPrewrite, { mutations, primaryLock: key, startVersion: 10n, lockTtl: 1_000 }],
          ["commit", KvCommit, { keys: [key], startVersion: 10n, commitVersion: 11n }]
        ]) {
          router.refuseNext("write", undetermined)
          expect(yield* batch("go", name, method, fields)).toBeUndefined()
          router.refuseNext("write", undetermined)
          expect((yield* unary("go", method, fields)).code).toBe(GrpcCode.unavailable)
          router.refuseNext("write", undetermined)
          expect((yield* batch("own", name, method, fields)).value.regionError.undeterminedResult).toBeDefined()
          router.refuseNext("write", undetermined)
          expect((yield* unary("rust", method, fields)).regionError?.undeterminedResult).toBeDefined()
          router.refuseNext("write", { _tag: "NotLeader", regionId: 1, leader: undefined })
          expect((yield* batch("go", name, method, fields)).value.regionError.notLeader).toBeDefined()
          expect((yield* batch("go", name, method, fields)).value.regionError).toBeUndefined()
        }
      })
    ))

  test(`a refused raw read is an error, and not a pair without a key (${route})`, () =>
    run(
      Effect.gen(function* () {
        const { batch, unary } = yield* open
        yield* unary("own", RawPut, { key: bytes("k"), value: bytes("v") })
        const get = { keys: [bytes("k"), bytes("long".repeat(9))] }
        const scan = { limit: 9, cf: "unknown" }
        const why = (yield* unary("own", RawBatchGet, get)).pairs[0].error.abort
        const refused = (message) => ({ code: GrpcCode.invalidArgument, message: expect.stringContaining(message) })
        for (const client of ["go", "java"]) expect(yield* unary(client, RawBatchGet, get)).toEqual(refused(why))
        expect((yield* unary("rust", RawBatchGet, get)).pairs[0].error.abort).toBe(why)
        for (const client of ["go", "java", "rust"]) {
          expect(yield* unary(client, RawScan, scan)).toEqual(refused("invalid cf name"))
          expect((yield* unary(client, RawScan, { limit: 9 })).kvs.map(({ key }) => text(key))).toEqual(["k"])
        }
        expect((yield* batch("go", "rawBatchGet", RawBatchGet, get)).value).toMatchObject({
          pairs: [],
          regionError: { message: why, raftEntryTooLarge: {} }
        })
        expect((yield* batch("go", "rawScan", RawScan, scan)).value.regionError.message).toContain("invalid cf name")
        expect((yield* batch("go", "rawScan", RawScan, { limit: 9 })).value.kvs).toHaveLength(1)
      })
    ))

  test(`Python's raw scan fails if its reply is too large or the store is busy (${route})`, () =>
    run(
      Effect.gen(function* () {
        const { router, unary } = yield* open
        const scan = (client) => unary(client, RawScan, { limit: 9 })
        router.refuseNext("read", { _tag: "ServerIsBusy", reason: "overloaded" })
        expect((yield* scan("rust")).code).toBe(GrpcCode.resourceExhausted)
        router.refuseNext("read", { _tag: "NotLeader", regionId: 1, leader: undefined })
        expect((yield* scan("rust")).regionError.notLeader).toBeDefined()
        for (const key of ["a", "b"]) yield* unary("own", RawPut, { key: bytes(key), value: new Uint8Array(150) })
        expect((yield* scan("rust")).code).toBe(GrpcCode.resourceExhausted)
        expect((yield* scan("own")).regionError.message).toContain("the reply would be over")
      })
    ))
}
