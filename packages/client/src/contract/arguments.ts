/**
 * Checks and converts the arguments of calls. All functions throw KvError `invalid-argument`, before anything is sent.
 */

import { compareBytes, EMPTY, isBytes, prefixEnd, shown, TIMESTAMP_MAX } from "@reefkv/wire"
import { type Bytes, checkWellFormed, own, toBytes, toKey, toValue } from "./Bytes.ts"
import { invalidArgument, type KvError } from "./KvError.ts"
import type { KeyItem, PairItem, Range } from "./keys.ts"
import type { CallOptions, Isolation, KeyRangeOptions, PutOptions, WatchOptions } from "./options.ts"

/** The longest timeout of a JavaScript timer. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1

export const defaultTimeoutMs = 15_000

export const timeoutOf = (options: CallOptions | undefined, otherwiseMs: number): number => {
  const timeoutMs = options?.timeoutMs ?? otherwiseMs
  if (timeoutMs > 0 && timeoutMs <= TIMEOUT_MAX_MS) return timeoutMs
  throw invalidArgument(`timeoutMs must be between 1 and ${TIMEOUT_MAX_MS}, got ${shown(timeoutMs)}`)
}

/** The column family for requests; the empty name means `default`. */
export const cfOf = (options: CallOptions | undefined): string => options?.columnFamily ?? ""

/** The TTL for requests; 0 means none. */
export const ttlOf = (options: PutOptions | undefined): number => {
  const ttl = options?.ttlSeconds
  if (ttl === undefined) return 0
  if (Number.isSafeInteger(ttl) && ttl > 0) return ttl
  throw invalidArgument(`ttlSeconds must be a positive integer, got ${shown(ttl)}`)
}

export const countOf = (name: string, count: number, least = 0): number => {
  if (Number.isSafeInteger(count) && count >= least) return count
  throw invalidArgument(`${name} must be an integer of at least ${least}, got ${shown(count)}`)
}

/** Validates the `limit` of a scan. An absent or infinite limit becomes the largest safe integer. */
export const limitOf = (limit: number | undefined): number =>
  limit === Number.POSITIVE_INFINITY ? Number.MAX_SAFE_INTEGER : countOf("limit", limit ?? Number.MAX_SAFE_INTEGER)

/** Throws unless `items` is iterable. An untyped program can easily pass a plain object instead of a list. */
const checkIterable = (what: string, items: unknown): void => {
  if (typeof items === "object" && items !== null && Symbol.iterator in items) return
  throw invalidArgument(`expected an array or another iterable of ${what}, got ${typeof items}`)
}

export const keyItems = (keys: Iterable<Bytes>): Array<KeyItem> => {
  if (typeof keys === "string" || isBytes(keys)) {
    throw invalidArgument("expected an array or another iterable of keys, got a single key")
  }
  checkIterable("keys", keys)
  const items: Array<KeyItem> = []
  for (const key of keys) items.push({ key: toKey(key) })
  return items
}

export const pairItems = (
  entries: Iterable<readonly [Bytes, Bytes]>,
  onSurplus?: (parts: ReadonlyArray<unknown>) => void
): Array<PairItem> => {
  checkIterable("entries [key, value]", entries)
  const items: Array<PairItem> = []
  for (const entry of entries) {
    if (!Array.isArray(entry)) throw invalidArgument(`an entry must be an array [key, value], got ${typeof entry}`)
    if (entry.length > 2) onSurplus?.(entry.slice(2))
    items.push({ key: toKey(entry[0]), value: toValue(entry[1]) })
  }
  return items
}

/** A copy of the bytes of a bound, which may be empty. */
const boundOf = (name: string, bound: Bytes): Uint8Array => {
  checkWellFormed(name, bound)
  const bytes = toBytes(bound)
  if (isBytes(bytes)) return own(bytes)
  throw invalidArgument(`${name} must be a string or bytes, got ${typeof bound}`)
}

/** Converts range options to `[start, end)`, in which an empty bound means unbounded. */
export const boundsOf = (options: KeyRangeOptions): Range => {
  const { end, prefix, start } = options
  if (prefix === undefined) {
    // A variable that was never set must not select the keys of every prefix.
    if ("prefix" in options) throw invalidArgument("prefix is undefined. Give it a value, or leave it out")
    return {
      start: start === undefined ? EMPTY : boundOf("start", start),
      end: end === undefined ? EMPTY : boundOf("end", end)
    }
  }
  if (start !== undefined || end !== undefined) throw invalidArgument("prefix cannot be combined with start or end")
  const from = boundOf("prefix", prefix)
  return { start: from, end: prefixEnd(from) }
}

/** Validates the `since` of a watch. Returns undefined if the watch starts now. */
export const sinceOf = ({ since }: WatchOptions): bigint | undefined => {
  if (since === undefined || (typeof since === "bigint" && since >= 0n && since < TIMESTAMP_MAX)) return since
  throw invalidArgument(
    `since must be the revision of a change or the timestamp of a snapshot (a bigint, 0n or more), got ${shown(since)}`
  )
}

/** The range, or undefined if it contains no key. */
export const nonEmpty = (start: Uint8Array, end: Uint8Array): Range | undefined =>
  end.length > 0 && compareBytes(start, end) >= 0 ? undefined : { start, end }

export const rangeOf = (options: KeyRangeOptions): Range | undefined => {
  const { end, start } = boundsOf(options)
  return nonEmpty(start, end)
}

/** Returns an error unless the value is a valid isolation level or undefined. */
export const wrongIsolation = (isolation: unknown): KvError | undefined =>
  isolation === undefined || isolation === "snapshot" || isolation === "serializable"
    ? undefined
    : invalidArgument(`isolation must be "snapshot" or "serializable", got ${shown(isolation)}`)

export const isolationOf = (isolation: Isolation | undefined): Isolation | undefined => {
  const error = wrongIsolation(isolation)
  if (error !== undefined) throw error
  return isolation
}

export const signalOf = (where: string, signal: unknown): AbortSignal | undefined => {
  if (signal === undefined || signal instanceof AbortSignal) return signal
  throw invalidArgument(`${where}: signal must be an AbortSignal, like \`signal\` of an AbortController`)
}
