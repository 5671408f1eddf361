/**
 * Saves the round trip for the timestamp of a snapshot or transaction. If the store of the first read runs in the same
 * process as the scheduler's leader, that read is sent as KvRead without a timestamp. The store obtains the timestamp,
 * and returns it with the data.
 *
 * Invariant: the store takes the timestamp after the call began, and before it checks its lease
 * (storage/src/txn/read.ts). The result is used only if that timestamp has become the snapshot's timestamp.
 *
 * KvRead never waits, so it may leave keys out. The ordinary commands then read those keys, which costs the store a
 * second attempt. It costs an additional round trip only if the store returned no timestamp. A first read never fails
 * the call either. It gets half of the call's time, and then the client falls back to the scheduler and the ordinary
 * command, which succeed or report the cause.
 */
import { kvrpcpb, mapKey, StoreFeature } from "@reefkv/wire"
import { own } from "../../contract/Bytes.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { type PageOptions, pageLimitOf } from "../../scan/pages.ts"
import { plainRead, type TxnReply } from "../requests/commands.ts"
import { firstKeyOf, type LookedUp, type Lookup, lookedUpIn, lookupCommand } from "./Lookup.ts"
import type { ReadPage } from "./pagedScan.ts"
import type { ReadTimestamp } from "./ReadTimestamp.ts"

/**
 * The maximum number of keys or entries in a first read. A larger read gains little, and wastes more work if the store
 * declines it.
 */
const firstReadKeysMax = 128

export interface FirstRead<A> extends Lookup {
  /** Extracts the result from the lookup. Returns undefined if the ordinary command is still needed. */
  readonly resultOf: (found: LookedUp) => { readonly value: A } | undefined
}

export const firstGet = (key: Uint8Array): FirstRead<Uint8Array | undefined> => ({
  keys: [key],
  resultOf: ({ values }) => (values.length === 1 ? { value: values[0] && own(values[0]) } : undefined)
})

/**
 * Builds the first read for a batch get. The read adds the values to `found`, indexed by `mapKey`, and passes the items
 * that the store left out to `onRest`.
 */
export const firstBatchGet = (
  items: ReadonlyArray<KeyItem>,
  found: Map<string, Uint8Array>,
  onRest: (rest: ReadonlyArray<KeyItem>) => void
): FirstRead<Map<string, Uint8Array>> | undefined => {
  if (items.length === 0 || items.length > firstReadKeysMax) return undefined
  const keys = items.map(({ key }) => key)
  return {
    keys,
    resultOf: ({ values }) => {
      for (const [i, value] of values.entries()) if (value !== undefined) found.set(mapKey(keys[i]!), own(value))
      onRest(items.slice(values.length))
      return values.length === keys.length ? { value: found } : undefined
    }
  }
}

export const firstPage = (range: Range, { keysOnly, limit, reverse }: PageOptions): FirstRead<ReadPage> | undefined => {
  // KvRead always returns values, so it does not suit a keys-only scan.
  if (keysOnly || limit > firstReadKeysMax) return undefined
  return {
    keys: [],
    page: { range, limit, reverse },
    resultOf: ({ isFull, page, rest }) => ({
      value: { entries: page, count: page.length, rest, isFull }
    })
  }
}

interface Listener<A> {
  readonly onResult: (result: A) => void
  /** Called if the caller must fall back to the ordinary command. The timestamp may be known by then. */
  readonly onDeclined: () => void
}

const withoutTimestamp = plainRead(0n)
const extension = {
  feature: StoreFeature.timestamp,
  declined: { regionError: undefined, value: kvrpcpb.ReadResponse.create() }
}

export const isOffered = ({ runner }: Routing, read: Lookup): boolean =>
  runner.savesRoundTrip(firstKeyOf(read), StoreFeature.timestamp)

/** Sends the first read, and returns a function that cancels it. `ts.allowsFirstRead` must be true. */
export const sendFirstRead = <A>(
  routing: Routing,
  ts: ReadTimestamp,
  read: FirstRead<A>,
  deadlineMs: number,
  { onDeclined, onResult }: Listener<A>
): (() => void) => {
  const { codec, pd, runner } = routing
  const lookup = ts.turn?.ask(read) ?? read
  const plain = lookupCommand(codec, lookup, withoutTimestamp, pageLimitOf(routing))
  // For a turn, any store obtains the timestamp.
  const command = lookup.turn === undefined ? { ...plain, extension } : plain
  ts.beginFirstRead()
  const cancel = runner.sendCancellable<TxnReply<"read">>(command, (runner.nowMs() + deadlineMs) / 2, {
    onReply: ({ value }, region) => {
      ts.setFrom(value)
      ts.turn?.onReply(read, value)
      pd.onStoreTimestamp?.()
      ts.endFirstRead()
      const found = value.version === ts.known ? lookedUpIn(codec, read, value, region) : undefined
      const result = found && read.resultOf(found)
      if (result === undefined) onDeclined()
      else onResult(result.value)
    },
    onFail: () => {
      ts.endFirstRead()
      onDeclined()
    }
  })
  return () => {
    cancel()
    ts.endFirstRead()
  }
}
