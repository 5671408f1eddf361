/**
 * A request to one region, before its peer is known: how to find the region, how to build the message, and whether it
 * can be sent twice.
 */
import type { GrpcError } from "@reefkv/grpc"
import type { errorpb, StoreId } from "@reefkv/wire"
import type { Effect } from "effect"
import type { KeyItem } from "../contract/keys.ts"
import type { BatchedReply, BatchedRequest } from "../store/BatchLane.ts"
import type { StoreCall } from "../store/StoreCall.ts"
import { type CachedRegion, holds } from "./RegionCache.ts"

/** The fields that all responses have. */
export interface RegionReply {
  readonly regionError: errorpb.Error | undefined
  /** The error message of the store; absent or empty if there is none. */
  readonly error?: string
}

export interface Command<Reply extends RegionReply> {
  readonly name: string
  /** The user key that determines the region. */
  readonly key: Uint8Array
  /**
   * True: use the region that contains the keys just below `key` (an empty key is +∞), not the region of `key` itself.
   */
  readonly before: boolean
  /** True if it can change data of the caller. Only such a command can fail as `undetermined`. */
  readonly write: boolean
  /** A read that any replica may serve. It is sent to one of them first, and after a failure to the leader. */
  readonly isReplicaRead?: boolean
  /** True if the command can be sent again when it is unknown whether it was applied. */
  readonly resend: boolean
  /** Asked before each attempt, when the kind of the stores is known. With a text, nothing is sent and the call is refused. */
  readonly whyRefused?: ((storeId: StoreId) => string | undefined) | undefined
  /** Called if an attempt of a write may have been applied, or may still be, whatever later attempts are answered. */
  readonly onUncertain?: (() => void) | undefined
  /**
   * For a member of BatchCommands that needs a `StoreFeature`. If the connection of an attempt lacks it, nothing is sent and the call
   * ends with `declined`. An earlier attempt may have been applied; see `onUncertain`.
   */
  readonly extension?: { readonly feature: number; readonly declined: Reply } | undefined
  readonly transport: BatchTransport<Reply> | UnaryTransport<Reply>
}

export type CommandKind = Pick<Command<RegionReply>, "resend" | "whyRefused" | "write">

/** Sent on the store's BatchCommands stream. */
export interface BatchTransport<Reply extends RegionReply> {
  readonly kind: "batch"
  request(region: CachedRegion): BatchedRequest
  /** Undefined if it is the reply to another command. */
  replyIn(reply: BatchedReply): Reply | undefined
}

/** Sent as a unary call, for methods that BatchCommands does not support. */
export interface UnaryTransport<Reply extends RegionReply> {
  readonly kind: "unary"
  send(call: StoreCall, region: CachedRegion, timeoutMs: number): Effect.Effect<Reply, GrpcError>
}

export const unary = <Reply extends RegionReply>(
  name: string,
  key: Uint8Array,
  kind: CommandKind,
  send: UnaryTransport<Reply>["send"]
): Command<Reply> => ({ name, key, before: false, ...kind, transport: { kind: "unary", send } })

/**
 * A command for those items of a batch that belong to one region. When the command is made, all items are believed to
 * be in the region of the first one. If the region has split since, the request contains only the items that are still
 * in it, and the caller sends the others with another command. `taken` returns the items of the last request.
 */
export interface BatchCommand<Reply extends RegionReply, Item> {
  readonly command: Command<Reply>
  readonly taken: () => ReadonlyArray<Item>
}

/** `make` builds the command for the region of `key`. Its request calls `take` to get the items that are in that region. */
export const batchCommand = <Reply extends RegionReply, Item extends KeyItem>(
  items: ReadonlyArray<Item>,
  make: (key: Uint8Array, take: (region: CachedRegion) => ReadonlyArray<Item>) => Command<Reply>
): BatchCommand<Reply, Item> => {
  // A declined extension builds no request. Its reply must count for all items, or `runBatch` would repeat it forever.
  let taken = items
  const first = items[0]
  if (first === undefined) throw new Error("a batch command needs at least one key")
  const command = make(first.key, (region) => {
    // The request goes to the region of the first item, so a single item needs no check.
    taken = items.length === 1 ? items : items.filter(({ key }) => holds(region, key))
    return taken
  })
  return { command, taken: () => taken }
}
