/**
 * Sends one snapshot to another store, on a /tikvpb.Tikv/Snapshot stream with a connection of its own, so that it does
 * not delay heartbeats.
 *
 * The Raft message is sent first, then the chunks in order, at the pace of the link (SnapshotPacer.ts). The receiver
 * replies once it has checked the whole snapshot, or earlier if it rejects it, which stops the sender. The call has no
 * deadline and the connection no keepalive, because only the lack of progress may end a transfer.
 *
 * If the sender cancels, a receiver on Bun may see a normal end of the stream. So a snapshot is complete only if its
 * end chunk has arrived. Source: tikv `src/server/snap.rs`.
 */
import { StallTimer, TransportError } from "@reefkv/core"
import { connectTcp, frameRequest, GrpcCode, type GrpcError, openRequestLink } from "@reefkv/rpc"
import { type ClusterId, raft_serverpb } from "@reefkv/wire"
import { Clock, Deferred, Effect, Latch, type Scope, Stream } from "effect"
import { parseAddress } from "../../port/OnePort.ts"
import { clusterHeaders } from "./clusterHeader.ts"
import { sealedSnapshot, sealHeaders } from "./raftSeal.ts"
import { SnapshotPacer } from "./SnapshotPacer.ts"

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

export interface SendSnapshotOptions {
  /** The longest time without progress. Default: no limit. */
  readonly timeoutMs?: number | undefined
  readonly clusterId?: ClusterId | undefined
  /** See `RaftLinkOptions.hasWideValues`. */
  readonly hasWideValues?: (() => boolean) | undefined
  readonly onSent?: ((bytes: number) => void) | undefined
}

export const sendSnapshotTo = Effect.fnUntraced(function* (
  address: string,
  head: raft_serverpb.RaftMessage,
  chunks: Stream.Stream<Uint8Array, unknown>,
  { clusterId, hasWideValues, onSent, timeoutMs }: SendSnapshotOptions
): Effect.fn.Return<void, TransportError, Scope.Scope> {
  const failure = (reason: TransportError["reason"], message: string): TransportError =>
    transportError(reason, `snapshot to ${address}: ${message}`)
  const target = parseAddress(address)
  if (target === undefined) return yield* failure("unreachable", "the address must have the form host:port")
  const socket = yield* Effect.mapError(connectTcp(target.host, target.port), ({ message }) =>
    transportError("unreachable", `snapshot to ${message}`)
  )
  const outcome = Deferred.makeUnsafe<void, TransportError>()
  const room = Latch.makeUnsafe(true)
  let sentAll = false
  let done = false
  const ended = (error: GrpcError | undefined) => {
    if (error !== undefined) return Effect.fail(failure(reasonOf(error.code), error.message))
    return done && sentAll
      ? Effect.void
      : Effect.fail(failure("rejected", "the receiver replied before the end of the snapshot"))
  }
  const call = yield* Effect.acquireRelease(
    Effect.sync(() =>
      openRequestLink(
        socket,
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
        {
          authority: address,
          headers: { ...sealHeaders, ...clusterHeaders(clusterId) },
          keepaliveMs: Number.POSITIVE_INFINITY,
          keepaliveTimeoutMs: Number.POSITIVE_INFINITY
        }
      )
    ),
    (opened) => Effect.sync(() => opened.cancel())
  )
  const clock = yield* Clock.Clock
  const nowMs = (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const timer = timeoutMs === undefined ? undefined : new StallTimer(timeoutMs, nowMs)
  const writePart = (bytes: Uint8Array): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (call.writePart(bytes)) return Effect.void
      room.closeUnsafe()
      return room.await
    })
  const writer = new SnapshotPacer({ write: writePart, ping: call.ping, nowMs }, (bytes) => {
    timer?.onProgress()
    onSent?.(bytes)
  })
  const write = (chunk: Partial<raft_serverpb.SnapshotChunk>) =>
    writer.write(frameRequest(sealedSnapshot, raft_serverpb.SnapshotChunk.create(chunk)))
  const pump = Effect.gen(function* () {
    // The snapshot's view is older than this call, so it has no wide record unless the switch is on by now.
    yield* write(hasWideValues?.() === true ? { wideMessage: head } : { message: head })
    yield* Stream.runForEach(chunks, (data) => write({ data })).pipe(
      Effect.mapError((error) => failure("closed", `its chunks cannot be read: ${textOf(error)}`))
    )
    sentAll = true
    call.end()
    return yield* Deferred.await(outcome)
  })
  const stalled = Effect.flatMap(timer?.expired ?? Effect.never, (reason) => Effect.fail(failure("timeout", reason)))
  // If the receiver rejects the snapshot, stop sending.
  return yield* Effect.raceAllFirst([pump, Deferred.await(outcome), stalled])
}, Effect.scoped)

const textOf = (error: unknown): string => {
  if (error instanceof Error) return error.message
  return typeof error === "object" && error !== null && "message" in error ? String(error.message) : String(error)
}
