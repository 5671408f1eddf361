/**
 * A request to one region, before its peer is known: how to find the region, how to build the message, and whether it
 * can be sent twice.
 */
import type { GrpcError } from "@reefkv/rpc"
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
   * If true, the command goes to the region that contains the keys just below `key`, instead of the region of `key`
   * itself. An empty key then stands for the end of the key space.
   */
  readonly before: boolean
  /** True if it can change data of the caller. Only such a command can fail as `undetermined`. */
  readonly write: boolean
  /**
   * True for a read that any replica may serve. The first attempt goes to a random replica, and retries go to the
   * leader.
   */
  readonly isReplicaRead?: boolean
  /** True if the command reads without a timestamp, so that each attempt carries a reading of the client's clock. */
  readonly sendsClock?: boolean
  /** True if the command can be sent again when it is unknown whether it was applied. */
  readonly resend: boolean
  /**
   * Called before each attempt, when the kind of the stores is known. If it returns a text, nothing is sent, and the
   * call is refused with that text.
   */
  readonly whyRefused?: ((storeId: StoreId) => string | undefined) | undefined
  /**
   * Called when the outcome of a write attempt is unknown. That attempt may have been applied, or may still be,
   * regardless of the responses to later attempts.
   */
  readonly onUncertain?: (() => void) | undefined
  /**
   * Set for a batched request that needs a `StoreFeature`. If the store of an attempt lacks the feature, nothing is
   * sent and the call ends with the reply `declined`. An earlier attempt may still have been applied; see
   * `onUncertain`.
   */
  readonly extension?: { readonly feature: number; readonly declined: Reply } | undefined
  readonly transport: BatchTransport<Reply> | UnaryTransport<Reply>
}

export type CommandKind = Pick<Command<RegionReply>, "resend" | "sendsClock" | "whyRefused" | "write">

/** The transport of a command that is sent on the store's BatchCommands stream. */
export interface BatchTransport<Reply extends RegionReply> {
  readonly kind: "batch"
  request(region: CachedRegion): BatchedRequest
  /** Extracts this command's reply. Returns undefined if `reply` belongs to another kind of command. */
  replyIn(reply: BatchedReply): Reply | undefined
}

/** The transport of a command that is sent as a unary call, because BatchCommands does not support its method. */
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
  // Start with all items. A declined extension never builds a request, and its reply must count for all items, or
  // `runBatch` would repeat it forever.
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
