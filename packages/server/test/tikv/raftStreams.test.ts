import { describe, expect, test } from "bun:test"
import { type GrpcChannel, GrpcCode, type GrpcError, makeGrpcChannel } from "@reefkv/rpc"
import { makeWideValues } from "@reefkv/storage"
import { eraftpb, metapb, raft_serverpb, services, tikvpb } from "@reefkv/wire"
import { Deferred, Effect, Exit, Queue, Stream } from "effect"
import { sealedBatchRaft, sealHeaders } from "../../src/store/transport/raftSeal.ts"
import { sendSnapshotTo } from "../../src/store/transport/sendSnapshot.ts"
import { makeRelay } from "../support/relay.ts"
import { bytes, CLUSTER_ID, makeStore, run } from "../support/store.ts"
import { makeSender } from "../transport/fixtures.ts"

const { methods } = services.Tikv

const messageTo = (storeId: number, index = 1): raft_serverpb.RaftMessage =>
  raft_serverpb.RaftMessage.create({
    regionId: 1,
    fromPeer: metapb.Peer.create({ id: 21, storeId: 2 }),
    toPeer: metapb.Peer.create({ id: 11, storeId }),
    message: eraftpb.Message.create({ index })
  })
const openSnapshot = Effect.fnUntraced(function* (channel: GrpcChannel) {
  const ended = yield* Deferred.make<GrpcError | undefined>()
  const stream = channel.bidi(methods.Snapshot, {
    message: () => {},
    ended: (error) => Deferred.doneUnsafe(ended, Exit.succeed(error))
  })
  const send = (message: raft_serverpb.RaftMessage | undefined, data: Uint8Array): boolean =>
    stream.write({ message, data })
  return { ended, stream, send }
})

describe("raft messages", () => {
  test("arrive in order, over BatchRaft and Raft", () =>
    run(
      Effect.gen(function* () {
        const { channel, router } = yield* makeStore()
        const ended = yield* Queue.unbounded<GrpcError | undefined>()
        const listener = {
          message: () => {},
          ended: (error: GrpcError | undefined) => void Queue.offerUnsafe(ended, error)
        }
        const batch = channel.bidi(methods.BatchRaft, listener)
        for (let i = 0; i < 50; i++) {
          batch.write(tikvpb.BatchRaftMessage.create({ msgs: [messageTo(1, 2 * i), messageTo(1, 2 * i + 1)] }))
        }
        batch.end()
        expect(yield* Queue.take(ended)).toBeUndefined()
        expect(router.raftFrames.length).toBe(50)
        expect(router.raftFrames.flat().map(({ message }) => message?.index)).toEqual(
          Array.from({ length: 100 }, (_, i) => i)
        )
        const single = channel.bidi(methods.Raft, listener)
        single.write(messageTo(1, 1_000))
        single.end()
        expect(yield* Queue.take(ended)).toBeUndefined()
        expect(router.raftFrames.at(-1)?.[0]?.message?.index).toBe(1_000)
      })
    ))

  test("of a store with wide values are dropped until the receiver has saved the switch", () =>
    run(
      Effect.gen(function* () {
        const { channel, engine, router, wideValues } = yield* makeStore()
        const send = Effect.fnUntraced(function* (index: number) {
          const ended = yield* Deferred.make<GrpcError | undefined>()
          const stream = channel.bidi(methods.BatchRaft, {
            message: () => {},
            ended: (error) => Deferred.doneUnsafe(ended, Exit.succeed(error))
          })
          stream.write(tikvpb.BatchRaftMessage.create({ wideMsgs: [messageTo(1, index)] }))
          stream.end()
          expect(yield* Deferred.await(ended)).toBeUndefined()
        })
        yield* send(1)
        while (!wideValues.isOn()) yield* Effect.sleep(1)
        yield* send(2)
        expect(router.raftFrames).toEqual([[messageTo(1, 2)]])
        expect((yield* makeWideValues(engine)).isOn()).toBe(true)
      })
    ))

  test("a message for another store ends the stream and is dropped", () =>
    run(
      Effect.gen(function* () {
        const { channel, router } = yield* makeStore()
        const ended = yield* Deferred.make<GrpcError | undefined>()
        const stream = channel.bidi(methods.BatchRaft, {
          message: () => {},
          ended: (error) => Deferred.doneUnsafe(ended, Exit.succeed(error))
        })
        stream.write(tikvpb.BatchRaftMessage.create({ msgs: [messageTo(3)] }))
        const refused = yield* Deferred.await(ended)
        expect(refused).toMatchObject({ code: GrpcCode.failedPrecondition })
        expect(refused?.message).toContain("for store 3, this is store 1")
        expect(router.raftFrames).toEqual([])
      })
    ))

  test("messages and snapshots of another cluster are rejected, although they are for this store's id", () =>
    run(
      Effect.gen(function* () {
        const { port, router } = yield* makeStore()
        const senderOf = (clusterId: bigint) =>
          Effect.acquireRelease(
            Effect.promise(() => makeSender([[1, `127.0.0.1:${port}`]], {}, clusterId)),
            (sender) => Effect.promise(() => sender.close())
          )
        const foreign = yield* senderOf(CLUSTER_ID + 1n)
        foreign.transport.send(1, [messageTo(1, 7)])
        const refusal = yield* Effect.flip(foreign.transport.sendSnapshot(1, messageTo(1), Stream.empty))
        expect(refusal.message).toContain("cluster not match")
        while (foreign.unreachable.length === 0) yield* Effect.promise(() => Bun.sleep(5))
        ;(yield* senderOf(CLUSTER_ID)).transport.send(1, [messageTo(1, 8)])
        while (router.raftFrames.length === 0) yield* Effect.promise(() => Bun.sleep(5))
        expect(router.raftFrames.flat().map(({ message }) => message?.index)).toEqual([8])
      })
    ))

  test("on a stream with checksums, a message with a wrong or missing checksum ends the stream and is counted", () =>
    run(
      Effect.gen(function* () {
        const { channel, router, tikv } = yield* makeStore()
        const changing = { ...sealedBatchRaft.request }
        changing.encode = (message, writer) => {
          sealedBatchRaft.request.encode(message, writer)
          const last = writer.since(0).length - 1
          writer.since(0)[last]! ^= 1
        }
        const frame = (index: number) => tikvpb.BatchRaftMessage.create({ msgs: [messageTo(1, index)] })
        for (const { method, refusal } of [
          { method: { ...sealedBatchRaft, request: changing }, refusal: "the message's checksum is" },
          { method: methods.BatchRaft, refusal: "the message does not begin with a checksum" }
        ]) {
          const ended = yield* Deferred.make<GrpcError | undefined>()
          const listener = {
            message: () => {},
            ended: (error: GrpcError | undefined) => Deferred.doneUnsafe(ended, Exit.succeed(error))
          }
          const good = channel.bidi(sealedBatchRaft, listener, { headers: sealHeaders })
          good.write(frame(4))
          good.end()
          expect(yield* Deferred.await(ended)).toBeUndefined()
          expect(router.raftFrames.splice(0)).toEqual([frame(4).msgs])

          const endedBadly = yield* Deferred.make<GrpcError | undefined>()
          const bad = channel.bidi(
            method,
            { ...listener, ended: (error) => Deferred.doneUnsafe(endedBadly, Exit.succeed(error)) },
            { headers: sealHeaders }
          )
          bad.write(frame(5))
          const error = yield* Deferred.await(endedBadly)
          expect(error?.code).toBe(GrpcCode.invalidArgument)
          expect(error?.message).toContain(refusal)
          expect(router.raftFrames).toEqual([])
        }
        expect(tikv.counters().get("broken-seal:BatchRaft")).toBe(2)
        expect(tikv.counters().get("BatchRaft")).toBe(2)
      })
    ))
})

describe("snapshots", () => {
  test("a raft message, then chunks; the reply follows when the snapshot is complete", () =>
    run(
      Effect.gen(function* () {
        const { channel, router } = yield* makeStore()
        const { ended, stream, send } = yield* openSnapshot(channel)
        send(messageTo(1), bytes(""))
        // Many times the limit of waiting chunks, so that the sender is paused.
        for (let i = 0; i < 40; i++) send(undefined, new Uint8Array(256 * 1024))
        stream.end()
        expect(yield* Deferred.await(ended)).toBeUndefined()
        expect(router.snapshots.map(({ bytes }) => bytes)).toEqual([40 * 256 * 1024])
        expect(router.snapshots[0]?.head.message?.index).toBe(1)
      })
    ))

  test("of a store with wide values are refused until the receiver has saved the switch", () =>
    run(
      Effect.gen(function* () {
        const { port, router, wideValues } = yield* makeStore()
        const options = { clusterId: CLUSTER_ID, hasWideValues: () => true }
        const send = sendSnapshotTo(`127.0.0.1:${port}`, messageTo(1), Stream.empty, options)
        expect((yield* Effect.flip(send)).message).toContain("has not saved the switch")
        while (!wideValues.isOn()) yield* Effect.sleep(1)
        yield* send
        expect(router.snapshots).toHaveLength(1)
      })
    ))

  test("the sender gets the reason of a rejection, also before the end of the snapshot", () =>
    run(
      Effect.gen(function* () {
        const { channel, router } = yield* makeStore()
        router.refuseSnapshots = "the range overlaps region 9"
        const { ended, send } = yield* openSnapshot(channel)
        send(messageTo(1), new Uint8Array(1024))
        expect(yield* Deferred.await(ended)).toMatchObject({
          code: GrpcCode.failedPrecondition,
          message: "the range overlaps region 9"
        })
      })
    ))

  for (const way of ["cancels", "loses its connection"] as const) {
    test(`if the sender ${way}, the store gets an incomplete snapshot`, () =>
      run(
        Effect.gen(function* () {
          const { port, router } = yield* makeStore()
          const outcome = yield* Deferred.make<string>()
          const started = yield* Deferred.make<void>()
          router.onSnapshot = (_head, chunks) =>
            chunks.pipe(
              Stream.runForEach(() => Effect.sync(() => void Deferred.doneUnsafe(started, Exit.void))),
              Effect.matchCause({ onSuccess: () => "complete", onFailure: () => "broken" }),
              Effect.andThen((text) => Effect.sync(() => void Deferred.doneUnsafe(outcome, Exit.succeed(text))))
            )
          const relay = yield* makeRelay(port)
          const channel = yield* makeGrpcChannel(`127.0.0.1:${relay.port}`)
          const { send, stream, ended } = yield* openSnapshot(channel)
          send(messageTo(1), new Uint8Array(1024))
          send(undefined, new Uint8Array(1024))
          yield* Deferred.await(started)
          if (way === "cancels") stream.cancel()
          else relay.cut()
          expect(yield* Deferred.await(outcome)).toBe("broken")
          expect((yield* Deferred.await(ended))?.code).toBe(
            way === "cancels" ? GrpcCode.cancelled : GrpcCode.unavailable
          )
        })
      ))
  }

  test("a stream without a raft message, without a chunk, or for another store is rejected", () =>
    run(
      Effect.gen(function* () {
        const { channel, router } = yield* makeStore()
        const headless = yield* openSnapshot(channel)
        headless.send(undefined, new Uint8Array(8))
        expect((yield* Deferred.await(headless.ended))?.code).toBe(GrpcCode.invalidArgument)
        const empty = yield* openSnapshot(channel)
        empty.stream.end()
        expect((yield* Deferred.await(empty.ended))?.code).toBe(GrpcCode.invalidArgument)
        const stray = yield* openSnapshot(channel)
        stray.send(messageTo(3), new Uint8Array(8))
        expect((yield* Deferred.await(stray.ended))?.code).toBe(GrpcCode.failedPrecondition)
        expect(router.snapshots).toEqual([])
      })
    ))
})
