/**
 * After many calls that end in every possible way, neither channel nor server may hold anything of them. A leak changes no
 * answer, so no other test finds it.
 */

import { expect, test } from "bun:test"
import type { Socket } from "node:net"
import { type Codec, encode, kvrpcpb, services, tikvpb, WireError } from "@reefkv/wire"
import { Effect, Exit, Fiber, Scope } from "effect"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { bidi, clientStream, unary } from "../../src/grpc/Binding.ts"
import { makeEffectBinder } from "../../src/grpc/effectHandlers.ts"
import { channelWindowBytes, type GrpcChannel, makeGrpcChannel } from "../../src/grpc/GrpcChannel.ts"
import { listenTcp, makeGrpcServer } from "../../src/grpc/GrpcServer.ts"
import { GrpcCode, type GrpcError } from "../../src/grpc/GrpcStatus.ts"
import { makeHealth } from "../../src/grpc/Health.ts"
import { turn } from "./support/frames.ts"

const { Health, Tikv } = services
const { BatchCommands, BatchRaft, KvCommit, KvGet, RawGet } = Tikv.methods

/** How many calls of each kind run at the same time. */
const callsOfEach = 20
/** How long one side may take to notice the end of a call by the other. */
const noticeMs = scaled(30_000)
const soon = { timeoutMs: 30 }

// ---- the server does what its requests ask for

const keyOf = (length: number) => kvrpcpb.RawGetRequest.create({ key: new Uint8Array(length) })
const refused = keyOf(0)
const answered = keyOf(1)
const ignored = keyOf(2)

const frameOf = (wish: number) => tikvpb.BatchCommandsRequest.create({ requestIds: [wish] })
const echoed = frameOf(1)
const failed = frameOf(2)
const floods = frameOf(3)
/** Larger than the client's windows. */
const flood = tikvpb.BatchCommandsResponse.create({
  responses: [
    { cmd: { case: "rawGet", value: kvrpcpb.RawGetResponse.create({ value: new Uint8Array(channelWindowBytes) }) } }
  ]
})

const makeServer = Effect.gen(function* () {
  let handlers = 0
  const binder = yield* makeEffectBinder()
  const server = yield* makeGrpcServer({
    graceMs: 50,
    bindings: [
      unary(RawGet, ({ key }, reply) => {
        if (key.length === refused.key.length) reply.fail(GrpcCode.invalidArgument, "no key")
        if (key.length === answered.key.length) reply.send(kvrpcpb.RawGetResponse.create())
      }),
      bidi(BatchCommands, (sink) => ({
        message: ({ requestIds }) => {
          if (requestIds[0] === failed.requestIds[0]) sink.fail(GrpcCode.internal, "as asked")
          else sink.write(requestIds[0] === floods.requestIds[0] ? flood : tikvpb.BatchCommandsResponse.create())
        },
        halfClosed: () => sink.end(),
        cancelled: () => {}
      })),
      clientStream(BatchRaft, (reply) => ({
        message: () => {},
        halfClosed: () => reply.send({}),
        cancelled: () => {}
      })),
      binder.unary(KvGet, () => {
        handlers++
        return Effect.onExit(Effect.never, () => Effect.sync(() => handlers--))
      }),
      ...makeHealth([]).bindings
    ]
  })
  const sockets: Array<Socket> = []
  const { port } = yield* listenTcp("127.0.0.1", 0, (socket) => {
    sockets.push(socket)
    server.accept(socket)
  })
  return { port, sockets, stats: () => ({ ...server.stats(), handlers }) }
})

// ---- the calls, each answers the code that it ended with

type Ended = (error: GrpcError | undefined) => void

/** Opens a stream, runs `act` with it, and waits for its status. */
const streamed = <Stream>(open: (ended: Ended) => Stream, act: (stream: Stream) => void): Effect.Effect<number> =>
  Effect.callback((resume) => {
    act(open((error) => resume(Effect.succeed(error?.code ?? GrpcCode.ok))))
  })
const codeOf = <A>(call: Effect.Effect<A, GrpcError>): Effect.Effect<number> =>
  Effect.match(call, { onSuccess: () => GrpcCode.ok, onFailure: ({ code }) => code })

const unfit = (): never => {
  throw new WireError("out-of-range", "as planned", 0)
}
const brokenRequest = <T>(codec: Codec<T>): Codec<T> => ({ ...codec, encode: unfit })
const brokenResponse = <T>(codec: Codec<T>): Codec<T> => ({ ...codec, decode: unfit })
const nothing = (): void => {}

const endings = (channel: GrpcChannel): ReadonlyArray<readonly [code: number, call: Effect.Effect<number>]> => {
  const batch = (ended: Ended) => channel.bidi(BatchCommands, { message: nothing, ended })
  const batchSoon = (ended: Ended) => channel.bidi(BatchCommands, { message: nothing, ended }, soon)
  const raft = (ended: Ended) => channel.bidi(BatchRaft, { message: nothing, ended })
  const watch = (ended: Ended) => {
    const stream = channel.bidi(Health.methods.Watch, { message: nothing, ended })
    stream.write({ service: "" })
    stream.end()
    return stream
  }
  return [
    [GrpcCode.ok, codeOf(channel.unary(RawGet, answered))],
    [GrpcCode.invalidArgument, codeOf(channel.unary(RawGet, refused))],
    [GrpcCode.unimplemented, codeOf(channel.unary(KvCommit, kvrpcpb.CommitRequest.create()))],
    [GrpcCode.internal, codeOf(channel.unary({ ...RawGet, request: brokenRequest(RawGet.request) }, answered))],
    [GrpcCode.internal, codeOf(channel.unary({ ...RawGet, response: brokenResponse(RawGet.response) }, answered))],
    [GrpcCode.deadlineExceeded, codeOf(channel.unary(RawGet, ignored, soon))],
    [GrpcCode.deadlineExceeded, codeOf(channel.unary(KvGet, kvrpcpb.GetRequest.create(), soon))],
    [GrpcCode.cancelled, interrupted(channel.unary(RawGet, ignored))],
    [GrpcCode.cancelled, interrupted(channel.unary(KvGet, kvrpcpb.GetRequest.create()))],
    [
      GrpcCode.ok,
      streamed(batch, (stream) => {
        stream.write(echoed)
        stream.end()
      })
    ],
    [GrpcCode.internal, streamed(batch, (stream) => stream.write(failed))],
    [GrpcCode.deadlineExceeded, streamed(batchSoon, (stream) => stream.write(echoed))],
    [
      GrpcCode.cancelled,
      streamed(batch, (stream) => {
        stream.write(echoed)
        stream.cancel()
      })
    ],
    [
      GrpcCode.cancelled,
      streamed(
        (ended) =>
          channel.bidi(
            { ...BatchCommands, request: brokenRequest(BatchCommands.request) },
            { message: nothing, ended }
          ),
        (stream) => stream.write(echoed)
      )
    ],
    [
      GrpcCode.internal,
      streamed(
        (ended) =>
          channel.bidi(
            { ...BatchCommands, response: brokenResponse(BatchCommands.response) },
            { message: nothing, ended }
          ),
        (stream) => stream.write(echoed)
      )
    ],
    [GrpcCode.ok, streamed(raft, (stream) => stream.end())],
    [GrpcCode.cancelled, streamed(raft, (stream) => stream.cancel())],
    [GrpcCode.cancelled, streamed(watch, (stream) => stream.cancel())]
  ]
}
/** Interrupts a call after it was sent. */
const interrupted = <A>(call: Effect.Effect<A, GrpcError>): Effect.Effect<number> =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(call, { startImmediately: true })
    yield* Effect.promise(turn)
    yield* Fiber.interrupt(fiber)
    return GrpcCode.cancelled
  })

const becomes = <A>(read: () => A, wanted: A): Effect.Effect<void> =>
  Effect.promise(async () => {
    const untilMs = performance.now() + noticeMs
    while (!Bun.deepEquals(read(), wanted) && performance.now() < untilMs) await turn()
    expect(read()).toEqual(wanted)
  })

const quiet = { openCalls: 0, openStreams: 0, waitingStreams: 0, heldBytes: 0, handlers: 0 }

test("however calls end, channel and server hold nothing of them afterwards", () =>
  Effect.gen(function* () {
    const serverScope = yield* Scope.fork(yield* Effect.scope)
    const server = yield* Scope.provide(makeServer, serverScope)
    const channel = yield* makeGrpcChannel(`127.0.0.1:${server.port}`)

    // Calls that end by themselves, by a deadline, or by an error of either side.
    const kinds = endings(channel)
    const all = kinds.flatMap(([, call]) => Array.from({ length: callsOfEach }, () => call))
    const codes = yield* Effect.all(all, { concurrency: "unbounded" })
    expect(codes).toEqual(kinds.flatMap(([code]) => Array.from({ length: callsOfEach }, () => code)))
    expect(channel.openCalls()).toBe(0)
    yield* becomes(server.stats, { ...quiet, connections: 1 })

    // Calls that stay open: an idle stream, and a stream whose responses the client does not read.
    const ends: Array<number> = []
    const ended: Ended = (error) => ends.push(error?.code ?? GrpcCode.ok)
    const hold = (): Array<{ cancel(): void }> =>
      Array.from({ length: callsOfEach }, () => {
        const raft = channel.bidi(BatchRaft, { message: nothing, ended })
        const flooded = channel.bidi(BatchCommands, { message: nothing, ended })
        flooded.pause()
        flooded.write(floods)
        return [raft, flooded]
      }).flat()
    const held = 2 * callsOfEach
    const holding = {
      ...quiet,
      openCalls: held,
      openStreams: held,
      waitingStreams: callsOfEach,
      heldBytes: callsOfEach * encode(tikvpb.BatchCommandsResponse, flood).length,
      connections: 1
    }

    for (const stream of hold()) stream.cancel()
    yield* becomes(() => ends.length, held)
    yield* becomes(server.stats, { ...quiet, connections: 1 })

    const streams = hold()
    yield* becomes(server.stats, holding)
    for (const stream of streams) stream.cancel()
    yield* becomes(() => ends.length, 2 * held)
    yield* becomes(server.stats, { ...quiet, connections: 1 })

    // The connection is lost.
    hold()
    yield* becomes(server.stats, holding)
    for (const socket of server.sockets) socket.destroy()
    yield* becomes(() => ends.length, 3 * held)
    yield* becomes(server.stats, { ...quiet, connections: 0 })

    // The server stops.
    hold()
    yield* becomes(server.stats, holding)
    yield* Scope.close(serverScope, Exit.void)
    yield* becomes(() => ends.length, 4 * held)
    expect(yield* codeOf(channel.unary(RawGet, answered))).toBe(GrpcCode.unavailable)
    expect(channel.openCalls()).toBe(0)
    yield* becomes(server.stats, { ...quiet, connections: 0 })
  }).pipe(Effect.scoped, Effect.runPromise))
