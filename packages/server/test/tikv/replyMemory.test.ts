/** The memory for replies on real sockets. Its checks run when a test says so, so no test depends on the time. */
import { expect, test } from "bun:test"
import { connect as connectHttp2 } from "node:http2"
import { connect } from "node:net"
import { forwardedRead, GrpcCode, makeGrpcChannel, makeGrpcServer, reservedUnary, unary } from "@reefkv/rpc"
import { encode, kvrpcpb, ReplyMemory, STALLED_MS, services, stalledText } from "@reefkv/wire"
import { Deferred, Effect, Fiber, References, type Scope } from "effect"
import { makeHttpServer, text } from "../../src/port/HttpServer.ts"
import { listen } from "../../src/port/OnePort.ts"
import { bytes, makeStore, openBatch } from "../support/store.ts"

const { RawGet, RawPut, RawScan, RawCompareAndSwap } = services.Tikv.methods
const limitBytes = 1024 * 1024
const value = new Uint8Array(200_000).fill(7)

const run = <A, E>(body: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.runPromise(Effect.provideService(Effect.scoped(body), References.MinimumLogLevel, "Error"))
const pause = Effect.sleep(1)
const until = (holds: () => boolean) =>
  Effect.gen(function* () {
    while (!holds()) yield* pause
  })

const makeMemory = () => {
  let check: (() => void) | undefined
  const replies = new ReplyMemory(limitBytes, (ms, task) => {
    if (ms === 0) setImmediate(task)
    else check = task
  })
  const checkOnce = (): void => {
    const task = check
    check = undefined
    task?.()
  }
  /** Lets the time of a stall pass, again and again, until a call is cut off. */
  const untilCutOff = until(() => {
    for (let ms = 0; ms <= STALLED_MS; ms += 250) checkOnce()
    return replies.stats().cutOff > 0
  })
  const untilEmpty = until(() => replies.stats().usedBytes + replies.stats().waiting === 0)
  return { checkOnce, replies, untilCutOff, untilEmpty }
}

const withValues = Effect.gen(function* () {
  const memory = makeMemory()
  const store = yield* makeStore({ replies: memory.replies })
  const context = store.context()
  for (let i = 0; i < 8; i++)
    yield* store.channel.unary(RawPut, RawPut.request.create({ context, key: bytes(`k${i}`), value }))
  const get = RawGet.request.create({ context, key: bytes("k0") })
  const scan = RawScan.request.create({ context, startKey: bytes("k"), limit: 8 })
  return { ...memory, ...store, context, get, scan }
})

/** Opens calls that do not read their responses. */
const pausedCalls = Effect.fnUntraced(function* (port: number, path: string, body: Uint8Array, count: number) {
  const session = connectHttp2(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 0 } }).on("error", () => {})
  yield* Effect.addFinalizer(() => Effect.sync(() => session.destroy()))
  yield* Effect.callback<void>((resume) => void session.once("localSettings", () => resume(Effect.void)))
  const frame = Buffer.concat([Buffer.alloc(5), body])
  frame.writeUInt32BE(body.length, 1)
  const trailers: Array<object> = []
  for (let i = 0; i < count; i++) {
    const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" })
    stream.on("error", () => {}).on("trailers", (sent) => trailers.push(sent))
    stream.end(frame)
  }
  return { session, trailers }
})

test("concurrent scans that are larger than the budget all succeed", () =>
  run(
    Effect.gen(function* () {
      const { channel, scan, untilEmpty } = yield* withValues
      const all = yield* Effect.all(
        Array.from({ length: 5 }, () => channel.unary(RawScan, scan)),
        { concurrency: 5 }
      )
      expect(all.map(({ kvs }) => kvs.length)).toEqual([8, 8, 8, 8, 8])
      yield* untilEmpty
    })
  ))

test("a client that does not read holds only its share, and its disconnection releases everything", () =>
  run(
    Effect.gen(function* () {
      const { channel, get, port, replies, untilEmpty } = yield* withValues
      const { session } = yield* pausedCalls(port, RawGet.path, encode(RawGet.request, get), 30)
      yield* until(() => replies.stats().waiting === 28)
      expect(replies.stats().usedBytes).toBeLessThan(limitBytes / 2)
      expect((yield* channel.unary(RawGet, get)).value.length).toBe(value.length)
      session.destroy()
      yield* untilEmpty
    })
  ))

test("a stalled call ends with an error when another client needs its memory", () =>
  run(
    Effect.gen(function* () {
      const { channel, port, replies, scan, untilCutOff, untilEmpty } = yield* withValues
      const { trailers } = yield* pausedCalls(port, RawScan.path, encode(RawScan.request, scan), 1)
      yield* until(() => replies.stats().overflowBytes > 0)
      const other = yield* Effect.forkChild(channel.unary(RawScan, scan))
      yield* untilCutOff
      expect((yield* Fiber.join(other)).kvs.length).toBe(8)
      yield* until(() => trailers.length > 0)
      expect(trailers).toMatchObject([{ "grpc-status": `${GrpcCode.resourceExhausted}`, "grpc-message": stalledText }])
      yield* untilEmpty
    })
  ))

test("a read that waits for memory ends before its deadline, and names the cause", () =>
  run(
    Effect.gen(function* () {
      const { channel, checkOnce, clock, context, port, replies, scan } = yield* withValues
      yield* pausedCalls(port, RawScan.path, encode(RawScan.request, scan), 1)
      yield* until(() => replies.stats().overflowBytes > 0)
      const late = yield* Effect.forkChild(
        channel.unary(RawScan, { ...scan, context: { ...context, maxExecutionDurationMs: 100 } })
      )
      yield* until(() => replies.stats().waiting === 1)
      clock.ms += 76
      checkOnce()
      expect((yield* Fiber.join(late)).regionError?.message).toContain("the server has no memory for the reply")
    })
  ))

test("a swap that waits for memory for the previous value writes once", () =>
  run(
    Effect.gen(function* () {
      const { channel, context, replies } = yield* withValues
      const others = replies.client("others", () => {}).account({ progress: () => undefined, cutOff() {} })
      others.reserve().take(2 * limitBytes)
      others.hold(limitBytes)
      const request = RawCompareAndSwap.request.create({
        context,
        key: bytes("k0"),
        previousValue: value,
        value: bytes("new")
      })
      const swap = yield* Effect.forkChild(channel.unary(RawCompareAndSwap, request))
      yield* until(() => replies.stats().waiting === 1)
      others.close()
      expect((yield* Fiber.join(swap)).succeed).toBe(true)
    })
  ))

test("a paused BatchCommands stream stays within its share, and gets all replies when it reads again", () =>
  run(
    Effect.gen(function* () {
      const { get, port, replies, untilEmpty } = yield* withValues
      const batch = yield* openBatch(yield* makeGrpcChannel(`127.0.0.1:${port}`))
      batch.stream.pause()
      batch.send(Array.from({ length: 40 }, (_, i) => [i + 1, { case: "rawGet", value: get }] as const))
      yield* until(() => replies.stats().waiting > 0)
      expect(replies.stats().usedBytes).toBeLessThan(limitBytes / 2)
      batch.stream.resume()
      const all = [...(yield* batch.take(40)).values()]
      expect(all.map((reply) => reply?.case === "rawGet" && reply.value.value.length)).toEqual(
        Array(40).fill(value.length)
      )
      batch.stream.end()
      expect(yield* Deferred.await(batch.ended)).toBeUndefined()
      yield* untilEmpty
    })
  ))

test.each(["local", "forwarded"])("large %s responses that become ready together wait for memory", (kind) =>
  run(
    Effect.gen(function* () {
      const { replies, untilEmpty } = makeMemory()
      const response = kvrpcpb.RawGetResponse.create({ value })
      const answers: Array<() => void> = []
      const later = (reply: { send(sent: typeof response): void }) => {
        answers.push(() => reply.send(response))
        return {}
      }
      const binding =
        kind === "local"
          ? reservedUnary(RawGet, (_, reply) => later(reply))
          : unary(RawGet, (_, reply, call) => forwardedRead(call, reply, later))
      const { port } = yield* (yield* makeGrpcServer({ bindings: [binding], graceMs: 0, replies })).listen(
        "127.0.0.1",
        0
      )
      const channel = yield* makeGrpcChannel(`127.0.0.1:${port}`)
      const calls = Array.from({ length: 12 }, () => channel.unary(RawGet, RawGet.request.create()))
      const all = yield* Effect.forkChild(Effect.all(calls, { concurrency: 12 }))
      yield* until(() => answers.length === 12)
      const answerAll = () => {
        for (const answer of answers.splice(0)) answer()
        return all.pollUnsafe() !== undefined
      }
      answerAll()
      expect(replies.stats().usedBytes).toBeLessThan(limitBytes / 2)
      yield* until(answerAll)
      expect((yield* Fiber.join(all)).map((one) => one.value.length)).toEqual(Array(12).fill(value.length))
      yield* untilEmpty
    })
  )
)

test("an HTTP client that does not read loses its connection when another one needs the memory", () =>
  run(
    Effect.gen(function* () {
      const { replies, untilCutOff, untilEmpty } = makeMemory()
      // More than the kernel takes.
      const body = "x".repeat(16 * 1024 * 1024)
      const http = yield* makeHttpServer(() => Effect.succeed(text(body)), { replies })
      const { port } = yield* listen({ host: "127.0.0.1", port: 0, onHttp: http.accept })
      const stalled = connect(port, "127.0.0.1")
        .on("error", () => {})
        .pause()
      yield* Effect.addFinalizer(() => Effect.sync(() => stalled.destroy()))
      stalled.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n")
      yield* until(() => replies.stats().overflowBytes > 0)
      const other = fetch(`http://127.0.0.1:${port}/`).then((response) => response.text())
      yield* untilCutOff
      expect((yield* Effect.promise(() => other)).length).toBe(body.length)
      yield* untilEmpty
    })
  ))
