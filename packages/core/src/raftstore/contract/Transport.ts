/**
 * Sends messages and snapshots to other stores. The store's loop passes on the messages of one pass per destination; the
 * transport handles encoding, connections and reconnects. Messages from other stores enter through the Router.
 */
import type { raft_serverpb, StoreId } from "@reefkv/wire"
import { Context, Data, type Effect, type Stream } from "effect"

export class TransportError extends Data.TaggedError("TransportError")<{
  readonly reason: "unreachable" | "busy" | "rejected" | "timeout" | "closed"
  readonly message: string
}> {}

export interface TransportService {
  /**
   * Sends messages to one store, in order, in one frame if they fit. Never waits and never fails. If the link's queue is full,
   * or the store's address is unknown, messages are dropped and counted. The transport then calls `Router.onUnreachable`, so
   * that Raft probes the follower again.
   */
  send(toStoreId: StoreId, messages: ReadonlyArray<raft_serverpb.RaftMessage>): void
  /**
   * Streams one snapshot: first `head`, the Raft message, whose snapshot `data` is only the manifest; then the chunks in order.
   * Succeeds when the receiver has accepted the whole snapshot, which it applies later. Never retries.
   *
   * It has no timeout of its own: the store interrupts a transfer that makes no progress. `onSent` reports progress within a
   * chunk, as the number of further bytes that have arrived.
   */
  sendSnapshot(
    toStoreId: StoreId,
    head: raft_serverpb.RaftMessage,
    chunks: Stream.Stream<Uint8Array, unknown>,
    onSent?: (bytes: number) => void
  ): Effect.Effect<void, TransportError>
}

export class Transport extends Context.Service<Transport, TransportService>()("@reefkv/core/Transport") {}
