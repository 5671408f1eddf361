/** Builds the requests of KvRead, and decodes its replies. The command is described in storage/src/txn/read.ts. */
import { EMPTY, type KeyCodec, kvrpcpb, StoreFeature } from "@reefkv/wire"
import { KvError } from "../../contract/KvError.ts"
import { type Range, requestBounds } from "../../contract/keys.ts"
import type { Command } from "../../routing/Command.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { entriesIn, type PageLimitNow, restOf } from "../../scan/pages.ts"
import { commandFor, type ReadPoint, reading, type TxnReply } from "../requests/commands.ts"
import { sizeOf } from "./Cursor.ts"
import { type ReadRequest, ReadResult } from "./Reader.ts"

export interface Lookup extends ReadRequest {
  /** Waits for the turn at the first key, or ends it. See turns/Turn.ts. */
  readonly turn?: "take" | "end" | undefined
  readonly turnWaitMs?: number | undefined
  readonly keptTurnTs?: bigint | undefined
}

/** Lets the first read of a transaction wait for a turn (turns/Turn.ts). */
export interface FirstReadTurn {
  /**
   * Must see the first read before the transaction has a timestamp, also in an embedded store. If the result has `turn`,
   * it must be sent as a request without a timestamp, whichever features its store has.
   */
  ask(read: Lookup): Lookup
  onReply(read: Lookup, reply: kvrpcpb.ReadResponse): void
}

const { APIVersion, Context, ReadResponse } = kvrpcpb
const everywhere: Range = { start: EMPTY, end: EMPTY }
/** Placeholder regions that cover all keys. A store in this process does not need a real region to read single keys. */
const inV1 = { ...everywhere, context: Context.create({ apiVersion: APIVersion.V1 }) }
const inV2 = { ...everywhere, context: Context.create({ apiVersion: APIVersion.V2 }) }

const requestOf = (
  codec: KeyCodec,
  { keptTurnTs, keys, page, rowPrefix, turn, turnWaitMs }: Lookup,
  at: ReadPoint,
  region: typeof inV1,
  pageLimit?: kvrpcpb.PageLimit
): kvrpcpb.ReadRequest => {
  const bounds = page && requestBounds(codec, region, page.range, page.reverse)
  const encoded: Array<Uint8Array> = []
  for (let i = 0; i < keys.length; i++) encoded.push(codec.encodeKey(keys[i]!))
  return {
    context: reading(region, at),
    version: at.ts,
    keys: encoded,
    startKey: bounds?.startKey ?? EMPTY,
    endKey: bounds?.endKey ?? EMPTY,
    limit: page === undefined ? 0 : sizeOf(page),
    reverse: page?.reverse ?? false,
    rowPrefix: rowPrefix === undefined ? EMPTY : codec.encodeKey(rowPrefix),
    page: pageLimit,
    takesTurn: turn === "take",
    turnWaitMs: turnWaitMs ?? 0,
    keptTurnTs: keptTurnTs ?? 0n,
    endsTurn: turn === "end"
  }
}

/**
 * Decodes a KvRead reply. Returns undefined if the store declined the lookup or reported an error. The caller then
 * falls back to the ordinary commands, which wait for locks or report the cause. The values end early if the store
 * could not read the rest immediately.
 */
export const lookedUpIn = (
  codec: KeyCodec,
  { page }: Lookup,
  reply: kvrpcpb.ReadResponse,
  region: Range
): ReadResult | undefined => {
  const { absent, version: ts } = reply
  if (ts === 0n) return undefined
  const values =
    absent.length === 0 ? reply.values : reply.values.map((value, at) => (absent.includes(at) ? undefined : value))
  if (page === undefined) return new ReadResult(ts, values)
  const entries = entriesIn(codec, reply)
  if (entries instanceof KvError || entries.endsAtError) return undefined
  const last = entries.copyOfKey((reply.cut === undefined ? sizeOf(page) : entries.length) - 1)
  const rest = restOf(page.range, region, last, page.reverse)
  return new ReadResult(ts, values, { entries, count: entries.length, rest })
}

/** Runs a lookup synchronously. Returns undefined if the store is in another process, or has declined the lookup. */
export const lookUpInProcess = (
  { cache, codec, slot, stores }: Routing,
  lookup: Lookup,
  at: ReadPoint
): ReadResult | undefined => {
  const { readNow } = stores
  if (readNow === undefined || slot.gate?.isOpen() === false) return undefined
  const { page } = lookup
  const anywhere = codec.api === "V2" ? inV2 : inV1
  const region =
    page === undefined ? anywhere : page.reverse ? cache.locateBefore(page.range.end) : cache.locate(page.range.start)
  const reply = region && readNow(requestOf(codec, lookup, at, region))
  return region && reply && lookedUpIn(codec, lookup, reply, region)
}

/** A key that the lookup reads, or the start of its range. */
export const firstKeyOf = ({ keys, page }: Lookup): Uint8Array => page?.range.start ?? keys[0] ?? EMPTY

const extension = { feature: StoreFeature.read, declined: { regionError: undefined, value: ReadResponse.create() } }

/** Builds the KvRead command. If the timestamp in `at` is 0, the store obtains a timestamp itself. */
export const lookupCommand = (
  codec: KeyCodec,
  lookup: Lookup,
  at: ReadPoint,
  pageLimit: PageLimitNow
): Command<TxnReply<"read">> => {
  const { page } = lookup
  const before = page?.reverse === true
  const key = before ? page.range.end : firstKeyOf(lookup)
  return commandFor(
    "read",
    key,
    (region) => requestOf(codec, lookup, at, region, pageLimit()),
    { before, write: false },
    extension
  )
}
