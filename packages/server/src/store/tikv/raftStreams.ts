/**
 * Receives raft messages and snapshots from other stores, and passes them to the router. Raft messages arrive on
 * long-lived streams, which get no reply until they are closed. Each snapshot has a stream of its own.
 *
 * A message for another store or cluster means that the sender has an outdated address. The stream is rejected, so that the
 * sender asks the scheduler for the address again.
 *
 * A store with the switch for wide values puts its messages into fields that release 0.14 skips. The receiver takes them
 * only once it has saved the switch too. Until then it drops them, and Raft sends them again.
 */
import type { RouterService, SnapshotRefused } from "@reefkv/core"
import { type Binding, clientStream, type Flow, GrpcCode, type Inbound, type Reply } from "@reefkv/rpc"
import type { WideValues } from "@reefkv/storage"
import { type ClusterId, type raft_serverpb, services } from "@reefkv/wire"
import { Cause, Effect, FiberSet, Queue, type Scope, Stream } from "effect"
import { wrongCluster } from "../transport/clusterHeader.ts"
import { isSealed, sealedBatchRaft, sealedSnapshot, watchSeals } from "../transport/raftSeal.ts"
import type { TikvLimits } from "./TikvCalls.ts"

const { methods } = services.Tikv

/** The subset of TikvCalls that these streams need. A member of a scheduler group provides it too. */
interface RaftCalls {
  count(name: string): void
  readonly parts: {
    readonly clusterId: ClusterId
    readonly router: Pick<RouterService, "storeId" | "onRaftMessages" | "onSnapshot">
    readonly limits: Pick<TikvLimits, "snapshotChunksWaitingMax">
    readonly wideValues?: WideValues | undefined
  }
}

/** The stream ended before the last chunk. */
class SnapshotCut extends Error {
  override readonly message = "the stream ended before the last chunk of the snapshot"
}

export const raftBindings = Effect.fnUntraced(function* (
  calls: RaftCalls
): Effect.fn.Return<ReadonlyArray<Binding>, never, Scope.Scope> {
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  return [
    clientStream(methods.Raft, (reply) =>
      messagesInto(calls, reply, (message: raft_serverpb.RaftMessage) => ({ msgs: [message], wideMsgs: [] }))
    ),
    sealedOrPlain(
      (method) => clientStream(method, (reply) => messagesInto(calls, reply, (batch) => batch)),
      methods.BatchRaft,
      watchSeals(sealedBatchRaft, () => calls.count("broken-seal:BatchRaft"))
    ),
    sealedOrPlain(
      (method) => clientStream(method, (reply, flow) => new SnapshotStream(calls, reply, flow, fork)),
      methods.Snapshot,
      watchSeals(sealedSnapshot, () => calls.count("broken-seal:Snapshot"))
    )
  ].map((binding) => ofOwnCluster(calls, binding))
})

type StreamBinding = Extract<Binding, { readonly kind: "clientStream" }>

const ofOwnCluster = (calls: RaftCalls, binding: StreamBinding): StreamBinding => ({
  ...binding,
  start: (reply, flow, call) => {
    const refusal = wrongCluster(call, calls.parts.clusterId)
    if (refusal === undefined) return binding.start(reply, flow, call)
    reply.fail(GrpcCode.failedPrecondition, refusal)
    return { message: () => {}, halfClosed: () => {}, cancelled: () => {} }
  }
})

/** If the sender adds checksums, they are verified. A sender without them (TiKV) is accepted too. */
const sealedOrPlain = <M>(bind: (method: M) => StreamBinding, plain: M, sealed: M): StreamBinding => {
  const [strict, lenient] = [bind(sealed), bind(plain)]
  return { ...lenient, start: (reply, flow, call) => (isSealed(call) ? strict : lenient).start(reply, flow, call) }
}

const messagesInto = <Frame>(
  calls: RaftCalls,
  reply: Reply<raft_serverpb.Done>,
  batchOf: (frame: Frame) => Readonly<Record<"msgs" | "wideMsgs", ReadonlyArray<raft_serverpb.RaftMessage>>>
): Inbound<Frame> => ({
  message: (frame) => {
    const { msgs, wideMsgs } = batchOf(frame)
    const isWide = wideMsgs.length > 0
    const messages = isWide ? wideMsgs : msgs
    calls.count("BatchRaft")
    const refusal = wrongStore(calls, messages)
    if (refusal !== undefined) reply.fail(GrpcCode.failedPrecondition, refusal)
    else if (!isWide || ensureWide(calls)) calls.parts.router.onRaftMessages(messages)
  },
  halfClosed: () => reply.send({}),
  cancelled: () => {}
})

/** Returns true if the store has the switch for wide values. Otherwise it begins to save the switch. */
const ensureWide = ({ parts: { wideValues } }: RaftCalls): boolean => {
  if (wideValues?.isOn() === true) return true
  wideValues?.request()
  return false
}

const wrongStore = (calls: RaftCalls, messages: ReadonlyArray<raft_serverpb.RaftMessage>): string | undefined => {
  const own = calls.parts.router.storeId()
  const stray = messages.find((message) => message.toPeer?.storeId !== own)
  return stray === undefined
    ? undefined
    : `store not match: the message is for store ${stray.toPeer?.storeId ?? 0}, this is store ${own}`
}

type ForkRun = (effect: Effect.Effect<void>) => { interruptUnsafe(): void }

/**
 * Receives one snapshot: a chunk with the raft message, then chunks of data. Replies when the router has accepted or
 * rejected the snapshot.
 */
class SnapshotStream implements Inbound<raft_serverpb.SnapshotChunk> {
  private readonly calls: RaftCalls
  private readonly reply: Reply<raft_serverpb.Done>
  private readonly flow: Flow
  private readonly fork: ForkRun
  private chunks: Queue.Queue<Uint8Array, SnapshotCut | Cause.Done> | undefined
  private paused = false

  constructor(calls: RaftCalls, reply: Reply<raft_serverpb.Done>, flow: Flow, fork: ForkRun) {
    this.calls = calls
    this.reply = reply
    this.flow = flow
    this.fork = fork
  }

  message(chunk: raft_serverpb.SnapshotChunk): void {
    if (this.chunks !== undefined) {
      this.offer(this.chunks, chunk.data)
      return
    }
    const head = chunk.wideMessage ?? chunk.message
    const refusal =
      head === undefined ? "the first chunk of a snapshot has no raft message" : wrongStore(this.calls, [head])
    if (head === undefined || refusal !== undefined) {
      this.reply.fail(head === undefined ? GrpcCode.invalidArgument : GrpcCode.failedPrecondition, refusal ?? "")
      return
    }
    if (chunk.wideMessage !== undefined && !ensureWide(this.calls)) {
      this.reply.fail(GrpcCode.resourceExhausted, "the store has not saved the switch for wide values yet")
      return
    }
    this.calls.count("Snapshot")
    const chunks = Effect.runSync(Queue.unbounded<Uint8Array, SnapshotCut | Cause.Done>())
    this.chunks = chunks
    if (chunk.data.length > 0) this.offer(chunks, chunk.data)
    const taken = Stream.fromQueue(chunks).pipe(Stream.tap(() => Effect.sync(() => this.resumeWhenEmpty(chunks))))
    this.fork(
      this.calls.parts.router
        .onSnapshot(head, taken, (onBytes) => this.flow.watchBytes?.(onBytes))
        .pipe(
          Effect.matchCause({
            onSuccess: () => this.reply.send({}),
            onFailure: (cause) => this.reply.fail(GrpcCode.failedPrecondition, refusalText(cause))
          }),
          // The router may reject the snapshot before its end; drop the chunks that still arrive.
          Effect.ensuring(Effect.sync(() => Queue.shutdownUnsafe(chunks)))
        )
    )
  }

  halfClosed(): void {
    if (this.chunks === undefined) this.reply.fail(GrpcCode.invalidArgument, "a snapshot stream without a chunk")
    else Queue.endUnsafe(this.chunks)
  }

  // The stream of chunks fails, so the router discards the incomplete snapshot.
  cancelled(): void {
    if (this.chunks !== undefined) Queue.failCauseUnsafe(this.chunks, Cause.fail(new SnapshotCut()))
  }

  private offer(chunks: Queue.Queue<Uint8Array, SnapshotCut | Cause.Done>, data: Uint8Array): void {
    Queue.offerUnsafe(chunks, data)
    if (this.paused || Queue.sizeUnsafe(chunks) < this.calls.parts.limits.snapshotChunksWaitingMax) return
    this.paused = true
    this.flow.pause()
  }

  private resumeWhenEmpty(chunks: Queue.Queue<Uint8Array, SnapshotCut | Cause.Done>): void {
    if (!this.paused || Queue.sizeUnsafe(chunks) > 0) return
    this.paused = false
    this.flow.resume()
  }
}

const refusalText = (cause: Cause.Cause<SnapshotRefused>): string => {
  if (Cause.hasInterruptsOnly(cause)) return "the store is stopping"
  const error = Cause.squash(cause)
  return isRefused(error) ? error.reason : "the snapshot could not be received"
}
const isRefused = (error: unknown): error is SnapshotRefused =>
  typeof error === "object" && error !== null && "_tag" in error && error._tag === "SnapshotRefused"
