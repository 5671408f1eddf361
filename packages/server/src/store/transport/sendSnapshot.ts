/**
 * Sends one snapshot to another store, on a /tikvpb.Tikv/Snapshot stream with a connection of its own, so that it does
 * not delay heartbeats.
 *
 * The raft message is sent first, then the chunks in order, each when the transport has space. The receiver replies
 * once it has checked the whole snapshot, or earlier if it rejects it, which stops the sender. One timeout applies to
 * all of this.
 *
 * If the sender cancels, a receiver on Bun may see a normal end of the stream. So a snapshot is complete only if its
 * end chunk has arrived. Source: tikv `src/server/snap.rs`.
 */
import { TransportError } from "@reefkv/core"
import { GrpcCode, type GrpcError, makeGrpcChannel } from "@reefkv/grpc"
import { type ClusterId, EMPTY, type raft_serverpb } from "@reefkv/wire"
import { Deferred, Effect, Latch, Stream } from "effect"
import { clusterHeaders } from "./clusterHeader.ts"
import { sealedSnapshot, sealHeaders } from "./raftSeal.ts"

const reasonOf = (code: number): TransportError["reason"] => {
  switch (code) {
    case GrpcCode.unavailable:
      return "unreachable"
    case GrpcCode.deadlineExceeded:
      return "timeout"
    case GrpcCode.resourceExhausted:
      return "busy"
    case GrpcCode.cancelled:
      return "closed"
    default:
      return "rejected"
  }
}

const transportError = (reason: TransportError["reason"], message: string): TransportError =>
  new TransportError({ reason, message })

export const sendSnapshotTo = (
  address: string,
  head: raft_serverpb.RaftMessage,
  chunks: Stream.Stream<Uint8Array, unknown>,
  timeoutMs: number,
  clusterId?: ClusterId
): Effect.Effect<void, TransportError> =>
  Effect.gen(function* () {
    const channel = yield* makeGrpcChannel(address)
    const outcome = Deferred.makeUnsafe<void, TransportError>()
    const room = Latch.makeUnsafe(true)
    let sentAll = false
    let done = false
    const ended = (error: GrpcError | undefined) => {
      if (error !== undefined) {
        const { code, message } = error
        return Effect.fail(transportError(reasonOf(code), `snapshot to ${address}: ${message}`))
      }
      return done && sentAll
        ? Effect.void
        : Effect.fail(
            transportError("rejected", `snapshot to ${address}: the receiver replied before the end of the snapshot`)
          )
    }
    const call = yield* Effect.acquireRelease(
      Effect.sync(() =>
        channel.clientStream(
          sealedSnapshot,
          {
            message: () => {
              done = true
            },
            writable: () => room.openUnsafe(),
            ended: (error) => {
              Deferred.doneUnsafe(outcome, ended(error))
            }
          },
          { timeoutMs, headers: { ...sealHeaders, ...clusterHeaders(clusterId) } }
        )
      ),
      (opened) => Effect.sync(() => opened.cancel())
    )
    const write = (chunk: raft_serverpb.SnapshotChunk): Effect.Effect<void> =>
      Effect.suspend(() => {
        if (call.write(chunk)) return Effect.void
        room.closeUnsafe()
        return room.await
      })
    const pump = Effect.gen(function* () {
      yield* write({ message: head, data: EMPTY })
      yield* Stream.runForEach(chunks, (data) => write({ message: undefined, data })).pipe(
        Effect.mapError((error) =>
          transportError("closed", `snapshot to ${address}: its chunks cannot be read: ${textOf(error)}`)
        )
      )
      sentAll = true
      call.end()
      return yield* Deferred.await(outcome)
    })
    // If the receiver rejects the snapshot, stop sending.
    return yield* Effect.raceFirst(pump, Deferred.await(outcome))
  }).pipe(Effect.scoped)

const textOf = (error: unknown): string => {
  if (error instanceof Error) return error.message
  return typeof error === "object" && error !== null && "message" in error ? String(error.message) : String(error)
}
