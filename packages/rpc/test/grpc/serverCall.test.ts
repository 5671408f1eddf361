/** Single calls with headers and messages that a client library would not send. */
import { describe, expect, test } from "bun:test"
import { deflateSync, gzipSync } from "node:zlib"
import { encode, kvrpcpb, services, tikvpb } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { type Binding, bidi, type Call, type Flow, unary } from "../../src/grpc/Binding.ts"
import { makeGrpcServer } from "../../src/grpc/GrpcServer.ts"
import { GrpcCode } from "../../src/grpc/GrpcStatus.ts"
import { Flag, Frame, frameBytesMax, receiveWindow } from "../../src/grpc/http2/frames.ts"
import { HpackDecoder } from "../../src/grpc/http2/HpackDecoder.ts"
import { headerBlock } from "../../src/grpc/http2/headerBlock.ts"
import { frame, framesOf, hello, turn, uint32, Wire, windowUpdate } from "./support/frames.ts"

const { Tikv } = services
const run = (body: Effect.Effect<void, never, Scope.Scope>) => Effect.runPromise(Effect.scoped(body))

type Headers = Readonly<Record<string, string>>

/** It closes before its server stops, which would wait a second for that. */
const openWire = Effect.acquireRelease(
  Effect.sync(() => new Wire()),
  (wire) => Effect.sync(() => wire.destroy())
)

/** A server with one connection, and functions that send calls as frames. */
const serve = (bindings: ReadonlyArray<Binding>, heldBytesMax = 1_000_000) =>
  Effect.gen(function* () {
    const server = yield* makeGrpcServer({ bindings, graceMs: 100, receiveBytesMax: 100_000, heldBytesMax })
    const wire = yield* openWire
    let nextId = 1
    server.accept(wire)
    wire.push(hello)
    const open = (path: string, headers: Headers = {}): number => {
      const id = nextId
      nextId += 2
      const list = {
        ":method": "POST",
        ":scheme": "http",
        ":path": path,
        "content-type": "application/grpc",
        ...headers
      }
      wire.push(frame(Frame.headers, Flag.endHeaders, id, headerBlock(Object.entries(list))))
      return id
    }
    const settle = Effect.promise(async () => {
      for (let i = 0; i < 4; i++) await turn()
    })
    const answered = (id: number) => {
      const decoder = new HpackDecoder()
      const headers = new Map<string, string>()
      for (const { flags, payload, stream, type } of framesOf(Buffer.concat(wire.written))) {
        if (type !== Frame.headers || stream !== id) continue
        for (const [name, value] of decoder.decode(payload, 65_536)) headers.set(name, value)
        if ((flags & Flag.endStream) !== 0) headers.set("end", "yes")
      }
      return Object.fromEntries(headers)
    }
    return {
      wire,
      stats: server.stats,
      open,
      settle,
      answered,
      data: (id: number, content: Uint8Array, end: boolean) =>
        wire.push(frame(Frame.data, end ? Flag.endStream : 0, id, content)),
      /** Sends a whole unary call and returns the response headers. */
      call: (path: string, headers: Headers, content: Uint8Array) =>
        Effect.gen(function* () {
          const id = open(path, headers)
          wire.push(frame(Frame.data, Flag.endStream, id, content))
          yield* settle
          return answered(id)
        })
    }
  })

const message = (bytes: Uint8Array, compressed = 0): Buffer =>
  Buffer.concat([Buffer.from([compressed]), uint32(bytes.length), Buffer.from(bytes)])
const key = new TextEncoder().encode("a key")
const requestBytes = encode(kvrpcpb.RawGetRequest, kvrpcpb.RawGetRequest.create({ key }))
const path = Tikv.methods.RawGet.path

const notingKeys = () => {
  const keys: Array<string> = []
  const calls: Array<Call> = []
  const binding = unary(Tikv.methods.RawGet, (request, reply, call) => {
    keys.push(Buffer.from(request.key).toString())
    calls.push(call)
    reply.send(kvrpcpb.RawGetResponse.create())
  })
  return { keys, calls, binding }
}

describe("headers", () => {
  test("deadline, metadata and peer of a call", () =>
    run(
      Effect.gen(function* () {
        const { binding, calls } = notingKeys()
        const { call } = yield* serve([binding])
        const before = Date.now()
        yield* call(path, { "grpc-timeout": "2S", "x-first": "1" }, message(requestBytes))
        yield* call(path, { "grpc-timeout": "500000u" }, message(requestBytes))
        yield* call(path, { "grpc-timeout": "soon" }, message(requestBytes))
        expect(calls[0]!.deadlineEpochMs! - before).toBeGreaterThanOrEqual(2_000)
        expect(calls[0]!.deadlineEpochMs! - Date.now()).toBeLessThanOrEqual(2_000)
        expect(calls[0]!.metadata("x-first")).toBe("1")
        expect(calls[0]!.metadata("x-second")).toBeUndefined()
        expect(calls[1]!.deadlineEpochMs! - Date.now()).toBeLessThanOrEqual(500)
        expect(calls[2]!.deadlineEpochMs).toBeUndefined()
      })
    ))

  test("a request that is not gRPC gets HTTP status 415", () =>
    run(
      Effect.gen(function* () {
        const { call } = yield* serve([notingKeys().binding])
        expect(yield* call(path, { "content-type": "application/json" }, message(requestBytes))).toEqual({
          ":status": "415",
          "content-type": "text/plain; charset=utf-8"
        })
        const proto = yield* call(path, { "content-type": "application/grpc+proto" }, message(requestBytes))
        expect(proto["grpc-status"]).toBe("0")
      })
    ))

  test("a status message is percent-encoded and truncated", () =>
    run(
      Effect.gen(function* () {
        const { call } = yield* serve([
          unary(Tikv.methods.RawGet, (_, reply) => reply.fail(GrpcCode.aborted, `50 % größer\n${"x".repeat(9_000)}`))
        ])
        const answer = yield* call(path, {}, message(requestBytes))
        expect(answer["grpc-status"]).toBe(String(GrpcCode.aborted))
        expect(answer["grpc-message"]).toStartWith("50 %25 gr%C3%B6%C3%9Fer%0Ax")
        expect(answer["grpc-message"]!.length).toBeLessThan(frameBytesMax)
      })
    ))
})

describe("requests", () => {
  test("compressed with gzip or deflate are accepted, other encodings fail with UNIMPLEMENTED", () =>
    run(
      Effect.gen(function* () {
        const { binding, keys } = notingKeys()
        const { call } = yield* serve([binding])
        yield* call(path, { "grpc-encoding": "gzip" }, message(gzipSync(requestBytes), 1))
        yield* call(path, { "grpc-encoding": "deflate" }, message(deflateSync(requestBytes), 1))
        // The header only names the encoding; each message says whether it is compressed.
        yield* call(path, { "grpc-encoding": "gzip" }, message(requestBytes))
        expect(keys).toEqual(["a key", "a key", "a key"])
        const other = yield* call(path, { "grpc-encoding": "snappy" }, message(requestBytes, 1))
        expect(other).toMatchObject({
          "grpc-status": String(GrpcCode.unimplemented),
          "grpc-accept-encoding": "identity,deflate,gzip"
        })
        const inherited = yield* call(path, { "grpc-encoding": "constructor" }, message(requestBytes, 1))
        expect(inherited["grpc-status"]).toBe(String(GrpcCode.unimplemented))
        const unnamed = yield* call(path, {}, message(requestBytes, 1))
        expect(unnamed["grpc-status"]).toBe(String(GrpcCode.internal))
        const broken = yield* call(path, { "grpc-encoding": "gzip" }, message(requestBytes, 1))
        expect(broken["grpc-status"]).toBe(String(GrpcCode.internal))
        const bomb = yield* call(path, { "grpc-encoding": "gzip" }, message(gzipSync(new Uint8Array(200_000)), 1))
        expect(bomb["grpc-status"]).toBe(String(GrpcCode.resourceExhausted))
        expect(keys.length).toBe(3)
      })
    ))

  test("a unary call with no request, two requests or an incomplete one fails", () =>
    run(
      Effect.gen(function* () {
        const { binding, keys } = notingKeys()
        const { call } = yield* serve([binding])
        for (const content of [
          Buffer.alloc(0),
          Buffer.concat([message(requestBytes), message(requestBytes)]),
          message(requestBytes).subarray(0, 7)
        ]) {
          expect((yield* call(path, {}, content))["grpc-status"]).toBe(String(GrpcCode.internal))
        }
        expect(keys).toEqual([])
      })
    ))
})

test("responses that wait for the client's window keep their own length", () =>
  run(
    Effect.gen(function* () {
      const binding = unary(Tikv.methods.RawGet, (request, reply) =>
        reply.send(
          kvrpcpb.RawGetResponse.create({ value: new Uint8Array(Number(Buffer.from(request.key).toString())) })
        )
      )
      const { call, settle, wire } = yield* serve([binding])
      // The first response fills the connection's window, so the others wait, with their prefixes.
      const sizes = [65_500, 30_000, 20_000, 10]
      for (const size of sizes) {
        const sized = kvrpcpb.RawGetRequest.create({ key: Buffer.from(String(size)) })
        yield* call(path, {}, message(encode(kvrpcpb.RawGetRequest, sized)))
      }
      wire.push(windowUpdate(0, 1_000_000))
      yield* settle
      const sent = framesOf(Buffer.concat(wire.written)).filter(({ type }) => type === Frame.data)
      const lengths = sizes.map((_, i) => {
        const content = Buffer.concat(sent.filter(({ stream }) => stream === 2 * i + 1).map(({ payload }) => payload))
        return { said: content.readUInt32BE(1), found: content.length - 5 }
      })
      for (const { found, said } of lengths) expect(said).toBe(found)
      expect(lengths.map(({ found }) => found > 0)).toEqual([true, true, true, true])
    })
  ))

test("a handler gets `cancelled` once if the server ends its stream because of an invalid request", () =>
  run(
    Effect.gen(function* () {
      let cancelled = 0
      const { answered, data, open, settle } = yield* serve([
        bidi(Tikv.methods.BatchCommands, () => ({
          message: () => {},
          halfClosed: () => {},
          cancelled: () => {
            cancelled++
          }
        }))
      ])
      const tooLarge = Buffer.concat([Buffer.from([0]), uint32(100_001)])
      const invalid = [tooLarge, message(requestBytes, 1), message(requestBytes).subarray(0, 7)]
      for (const [i, content] of invalid.entries()) {
        const id = open(Tikv.methods.BatchCommands.path)
        data(id, content, true)
        yield* settle
        expect([answered(id)["end"], cancelled]).toEqual(["yes", i + 1])
      }
    })
  ))

describe("a paused stream", () => {
  /** A handler that pauses at its first request. */
  const pausing = () => {
    const got: Array<number> = []
    let held: Flow | undefined
    let halfClosed = 0
    const binding = bidi(Tikv.methods.BatchCommands, (sink, flow) => ({
      message: (request) => {
        got.push(request.requestIds[0] ?? 0)
        if (held !== undefined) return
        held = flow
        flow.pause()
      },
      halfClosed: () => {
        halfClosed++
        setImmediate(() => sink.end())
      },
      cancelled: () => {}
    }))
    return { got, binding, resume: () => held?.resume(), pause: () => held?.pause(), halfClosed: () => halfClosed }
  }
  const batch = (id: number, bytes: number) =>
    message(
      encode(
        tikvpb.BatchCommandsRequest,
        tikvpb.BatchCommandsRequest.create({
          requests: [{ cmd: { case: "rawGet", value: kvrpcpb.RawGetRequest.create({ key: new Uint8Array(bytes) }) } }],
          requestIds: [id]
        })
      )
    )
  const streamPath = Tikv.methods.BatchCommands.path
  const updatesOf = (wire: Wire, id: number) =>
    framesOf(Buffer.concat(wire.written)).filter(({ stream, type }) => type === Frame.windowUpdate && stream === id)

  test("returns no bytes to the client's window until it resumes", () =>
    run(
      Effect.gen(function* () {
        const { binding, got, resume } = pausing()
        const { data, open, settle, wire } = yield* serve([binding])
        const id = open(streamPath)
        const count = Math.floor((receiveWindow - 100) / 15_000) - 1
        for (let i = 1; i <= count; i++) data(id, batch(i, 14_900), false)
        yield* settle
        expect(got).toEqual([1])
        expect(updatesOf(wire, id)).toEqual([])
        resume()
        yield* settle
        expect(got).toEqual(Array.from({ length: count }, (_, i) => i + 1))
        expect(updatesOf(wire, id).length).toBe(1)
        expect(updatesOf(wire, id)[0]!.payload.readUInt32BE(0)).toBeGreaterThan(receiveWindow / 2)
      })
    ))

  test("gets `halfClosed` once, after its last request, however often it pauses", () =>
    run(
      Effect.gen(function* () {
        const { binding, got, halfClosed, pause, resume } = pausing()
        const { answered, data, open, settle } = yield* serve([binding])
        const id = open(streamPath)
        for (let i = 1; i <= 3; i++) data(id, batch(i, 10), i === 3)
        yield* settle
        expect([got, halfClosed()]).toEqual([[1], 0])
        resume()
        pause()
        yield* settle
        expect([got, halfClosed()]).toEqual([[1, 2, 3], 0])
        resume()
        pause()
        resume()
        yield* settle
        expect(halfClosed()).toBe(1)
        expect(answered(id)).toMatchObject({ "grpc-status": "0", end: "yes" })
      })
    ))
})

describe("limits of what clients can make the server hold", () => {
  test("many incomplete requests: above the limit the next one fails, and its bytes are released", () =>
    run(
      Effect.gen(function* () {
        const { answered, call, data, open, settle, stats } = yield* serve([notingKeys().binding], 20_000)
        const begin = message(new Uint8Array(16_000)).subarray(0, 15_005)
        const first = open(path)
        data(first, begin, false)
        const second = open(path)
        data(second, begin, false)
        yield* settle
        expect(answered(second)["grpc-status"]).toBe(String(GrpcCode.resourceExhausted))
        expect(answered(first)).toEqual({})
        expect(stats()).toMatchObject({ openCalls: 1, heldBytes: 16_000 })
        expect((yield* call(path, {}, message(requestBytes)))["grpc-status"]).toBe("0")
      })
    ))

  test("whole requests count too, until the client has ended its side", () =>
    run(
      Effect.gen(function* () {
        const { binding } = notingKeys()
        const { answered, data, open, settle, stats } = yield* serve([binding], 25_000)
        const large = message(
          encode(kvrpcpb.RawGetRequest, kvrpcpb.RawGetRequest.create({ key: new Uint8Array(15_000) }))
        )
        const [first, second] = [open(path), open(path)]
        data(first, large, false)
        yield* settle
        expect(stats().heldBytes).toBeGreaterThan(15_000)
        data(second, large, false)
        yield* settle
        expect(answered(second)["grpc-status"]).toBe(String(GrpcCode.resourceExhausted))
        data(first, new Uint8Array(0), true)
        yield* settle
        expect(answered(first)["grpc-status"]).toBe("0")
        expect(stats()).toMatchObject({ openCalls: 0, heldBytes: 0 })
      })
    ))

  test("a connection without preface and settings is closed at the deadline", () =>
    run(
      Effect.gen(function* () {
        const server = yield* makeGrpcServer({ bindings: [], graceMs: 0, greetingMs: 5 })
        const [silent, polite] = [yield* openWire, yield* openWire]
        server.accept(silent)
        server.accept(polite)
        silent.push(hello.subarray(0, 20))
        polite.push(hello)
        yield* Effect.callback<void>((resume) => {
          silent.on("close", () => resume(Effect.void))
        })
        expect(server.stats().connections).toBe(1)
        expect(polite.destroyed).toBe(false)
      })
    ))
})

test.each([
  ["a second request", message(requestBytes)],
  ["a request that is too large", Buffer.concat([Buffer.of(0), uint32(200_000)])],
  ["a request that cannot be decompressed", message(requestBytes, 1)]
])("a call that fails because of %s holds no memory afterwards", (_, fault) =>
  run(
    Effect.gen(function* () {
      const { call, stats } = yield* serve([notingKeys().binding])
      const incomplete = message(requestBytes).subarray(0, -1)
      for (const parts of [
        [message(requestBytes), fault],
        [message(requestBytes), fault, incomplete]
      ]) {
        expect((yield* call(path, {}, Buffer.concat(parts)))["grpc-status"]).not.toBe("0")
        expect(stats()).toMatchObject({ heldBytes: 0, openCalls: 0 })
      }
    })
  )
)
