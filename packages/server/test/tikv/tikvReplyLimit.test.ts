/** The size limit of a reply for TiKV's clients, beside the one for ReefKV's own. */
import { expect, test } from "bun:test"
import { connect } from "node:http2"
import { defaultStoreConfig } from "@reefkv/core"
import { GrpcCode } from "@reefkv/rpc"
import { defaultStorageConfig } from "@reefkv/storage"
import { decode, encode, kvrpcpb, PAIR_BYTES, planFor, services, usualPlan } from "@reefkv/wire"
import { Effect } from "effect"
import { makeForwardTargets } from "../../src/store/tikv/forwarding/ForwardTargets.ts"
import { tikvReplyLimit } from "../../src/store/tikv/tikvReplyLimit.ts"
import { bytes, makeStore, run } from "../support/store.ts"

const mib = 1024 * 1024
const { BatchCommands, KvBatchGet, KvCommit, KvPrewrite, KvScan, RawBatchGet, RawPut, RawScan } = services.Tikv.methods
const limitWith = (plan) => tikvReplyLimit(plan, defaultStorageConfig.replyMaxBytes)

test("no setting of memory lowers the limit below the 64 MiB of release 0.7", () => {
  const table = [128, 208, 256, 400, 512, 640, 784, 1_024, 2_048, 1_048_576].map((memory) => [
    memory,
    limitWith(planFor(memory * mib)).bytes / mib
  ])
  expect(Object.fromEntries(table)).toEqual({
    128: 64,
    208: 64,
    256: 64,
    400: 64,
    512: 100,
    640: 144,
    784: 192,
    1024: 272,
    2048: 512,
    1048576: 512
  })
  expect(limitWith(planFor(256 * mib)).advice).toContain("`memory`")
  expect(limitWith(planFor(2_048 * mib)).advice).toContain("`raftstore.region-max-size`")
})

test("with default settings the largest region that does not split fits into one reply", () => {
  const { regionMaxBytes, regionMaxKeys, regionSplitBytes, regionSplitKeys } = defaultStoreConfig
  // A region is checked again after a 16th of the split size.
  const largest = regionMaxBytes + regionSplitBytes / 16 + (regionMaxKeys + regionSplitKeys / 16) * PAIR_BYTES
  expect(limitWith(usualPlan).bytes).toBeGreaterThan(largest)
})

/** Sends one message with exactly these headers. Returns the first response, or the status of a call without one. */
const call = (address: string, headers: object, { path, request, response }, fields: object) =>
  Effect.callback((resume) => {
    const session = connect(`http://${address}`)
    const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers })
    const body = encode(request, request.create(fields))
    const frame = Buffer.concat([Buffer.alloc(5), body])
    frame.writeUInt32BE(body.length, 1)
    const parts = []
    let status: object
    const onHeaders = (sent) => {
      status = { code: Number(sent["grpc-status"]), message: decodeURIComponent(sent["grpc-message"]) }
    }
    stream.on("response", onHeaders).on("trailers", onHeaders)
    stream.on("data", (part) => parts.push(part))
    stream.on("end", () => {
      session.close()
      resume(Effect.succeed(parts.length === 0 ? status : decode(response, Buffer.concat(parts).subarray(5))))
    })
    stream.end(frame)
  })

const keys = [..."abcdef"].map(bytes)
const value = new Uint8Array(300)
const reads = [
  ["rawScan", RawScan, (limit) => ({ limit })],
  ["scan", KvScan, (limit) => ({ limit, version: 20n })],
  ["rawBatchGet", RawBatchGet, (count) => ({ keys: keys.slice(0, count) })],
  ["batchGet", KvBatchGet, (count) => ({ keys: keys.slice(0, count), version: 20n })]
]

/** Two pairs fit into a reply to ReefKV's clients, and four into one to TiKV's. */
const withPairs = Effect.gen(function* () {
  const replyLimit = tikvReplyLimit({ cacheBytes: 700, batchShare: 1 }, 700)
  const store = yield* makeStore({ raw: { apiVersion: "DUAL", replyMaxBytes: 700 }, replyLimit })
  const context = store.context()
  const write = (method, fields) => store.channel.unary(method, method.request.create({ context, ...fields }))
  for (const key of keys) yield* write(RawPut, { key, value })
  const mutations = keys.map((key) => kvrpcpb.Mutation.create({ key, value }))
  yield* write(KvPrewrite, { mutations, primaryLock: keys[0], startVersion: 10n, lockTtl: 1_000 })
  yield* write(KvCommit, { keys, startVersion: 10n, commitVersion: 11n })
  /** The replies to a unary call and to a command of a batch. */
  const both = Effect.fnUntraced(function* (headers, [name, method, fieldsOf], fields, to = store.channel.address) {
    const request = method.request.create({ context, ...(typeof fields === "number" ? fieldsOf(fields) : fields) })
    const batch = { requests: [{ cmd: { case: name, value: request } }], requestIds: [1] }
    const { responses } = yield* call(to, headers, BatchCommands, batch)
    return [yield* call(to, headers, method, request), responses[0].cmd.value]
  })
  return { ...store, both }
})
const countIn = (reply) => (reply.pairs ?? reply.kvs).length

test("TiKV's clients get larger replies, and above their limit an error that they do not retry", () =>
  run(
    Effect.gen(function* () {
      const { both } = yield* withPairs
      const message =
        "the reply would be over 1400 bytes; raise the store's setting `memory`, or ask for fewer pairs at once"
      for (const agent of ["grpc-go/1.79.3", "grpc-java-netty/1.48.0", "tonic/0.10.2", "grpc-c++/1.60", undefined]) {
        const headers = agent === undefined ? {} : { "user-agent": agent }
        for (const read of reads) {
          expect((yield* both(headers, read, 4)).map(countIn)).toEqual([4, 4])
          const [unary, batched] = yield* both(headers, read, 5)
          const refused = { regionError: { message, raftEntryTooLarge: {} } }
          expect(batched).toMatchObject(refused)
          // Python's raw scan would take any region error for an empty region.
          const isStatus = agent === "tonic/0.10.2" && read[1] === RawScan
          expect(unary).toMatchObject(isStatus ? { code: GrpcCode.resourceExhausted, message } : refused)
        }
      }
    })
  ))

test("ReefKV's clients keep the usual limit and its refusal", () =>
  run(
    Effect.gen(function* () {
      const { both } = yield* withPairs
      const agents = [{ "user-agent": "grpc-node-js/1.14.0" }, { "user-agent": "Deno grpc-node-js/1.14.0" }]
      for (const headers of [...agents, { "reefkv-drain": "1" }]) {
        for (const read of reads) {
          expect((yield* both(headers, read, 2)).map(countIn)).toEqual([2, 2])
          for (const { regionError } of yield* both(headers, read, 3))
            expect(regionError).toEqual({
              ...regionError,
              raftEntryTooLarge: undefined,
              message: "the reply would be over 700 bytes; ask for fewer pairs at once"
            })
        }
      }
    })
  ))

test("a store that forwards passes on a page's limit and its cut, and makes a refusal final for TiKV's clients", () =>
  run(
    Effect.gen(function* () {
      const { both, channel } = yield* withPairs
      const via = yield* makeStore({ forwardTargets: yield* makeForwardTargets(() => [channel.address]) })
      const headers = { "tikv-forwarded-host": channel.address, "user-agent": "grpc-go/1.79.3" }
      for (const read of reads) {
        for (const reply of yield* both(headers, read, { ...read[2](6), page: { bytes: 250 } }, via.channel.address))
          expect([countIn(reply), reply.cut !== undefined]).toEqual([1, true])
        for (const { regionError } of yield* both(headers, read, 3, via.channel.address))
          expect(regionError.raftEntryTooLarge).toBeDefined()
      }
    })
  ))

test.each([
  ["grpc-node-js/1.14.0", true, "a release of ReefKV before 0.14"],
  ["Deno grpc-node-js/1.14.0", true, "a release of ReefKV before 0.14"],
  ["reefkv/0.13.0 grpc-node-js/1.14.0", true, "ReefKV 0.13.0"],
  ["reefkv/0.14.0 grpc-node-js/1.14.0", true, undefined],
  ["Deno reefkv/0.14.0 grpc-node-js/1.14.0", true, undefined],
  ["grpc-node-js/1.14.0", false, undefined]
])("the client %s (with ReefKV's header: %p) is refused as %p", (agent, isOwn, runs) =>
  run(
    Effect.gen(function* () {
      const store = yield* makeStore()
      const headers = { "user-agent": agent, ...(isOwn && { "reefkv-drain": "1" }) }
      const value = kvrpcpb.RawGetRequest.create({ context: store.context(), key: bytes("a") })
      const answer = yield* call(store.channel.address, headers, BatchCommands, {
        requests: [{ cmd: { case: "rawGet", value } }],
        requestIds: [1]
      })
      const message = expect.stringContaining(`this client runs ${runs}, which cannot work with`)
      expect(answer).toMatchObject(runs === undefined ? { requestIds: [1] } : { code: GrpcCode.unimplemented, message })
    })
  )
)
