/**
 * What collections write, in transactional keys. All keys are tuples (key.ts), all values are CBOR (values.ts) except those of
 * the indexes and of expiries, which are tuples. docs/internals/formats.md has examples.
 *
 *    (name, 0, ...key)                 → value                  a row; see `encodeRow`
 *    (name, 1, field, field's value)   → (...key)               a unique field
 *    (name, 1, field, value, ...key)   → (...key)               an indexed field; indexEntries.ts has several fields and arrays
 *    (name, 2)                         → the shape              shapes.ts
 *    (name, 2, 1, field, ...key)       → (...key)               the row lacks a field that has a default; gaps.ts
 *    (name, 2, 2)                      → a number               the highest id that `create` has stored; serialIds.ts
 *    (name, 2, 3)                      → milliseconds           the longest lease of a queue, if it is above 30 seconds
 *    (name, 2, 4)                      → { job, start, ... }    the position of a backfill; resumable.ts
 *    (name, 2, 6, field, type, n)      → a time                 what a default from the clock gives old rows; UnstoredValues.ts
 *    ("", 0, ...key)                   → a bigint               a counter
 *    ("", 1, ...key)                   → { token, until }       a lock
 *    ("", 2, time, name, ...key)       → (...key)               the row may expire at this time
 *    ("", 3, name)                     → { token, until }       the lock of the process that fills indexes
 *    ("", 4, ...key)                   → a time                 the counter expires at this time
 *    ("", 5, time, ...key)             → null                   the same, in the order of the times
 */

import { slabJoin } from "@reefkv/wire"
import { type KeyPart, packKey, unpackKey } from "./key.ts"
import { describeKey } from "./shown.ts"

const rows = 0n
const indexes = 1n
const shape = 2n

/**
 * The collection name under which counters, locks and expiries are stored. It is empty because no collection can have
 * the empty name.
 */
const common = ""
const counters = 0n
const locks = 1n
const expiries = 2n
const fillers = 3n
const counterExpiries = 4n
const countersDue = 5n

export interface Range {
  readonly start: Uint8Array
  readonly end: Uint8Array
}

export const join = (head: Uint8Array, tail: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(head.length + tail.length)
  bytes.set(head)
  bytes.set(tail, head.length)
  return bytes
}

/** Greater than the first byte of every part of a tuple. */
const afterParts = Uint8Array.of(0xff)
const successor = Uint8Array.of(0)

/**
 * Returns the range of all tuples that begin with the packed parts, including the tuple that consists of exactly these
 * parts.
 */
export const tuplesWith = (start: Uint8Array): Range => ({ start, end: join(start, afterParts) })

/** Returns the part of a range that a scan has still to read after the key `last`. */
export const restOf = ({ end, start }: Range, last: Uint8Array, reverse = false): Range =>
  reverse ? { start, end: last } : { start: join(last, successor), end }

/**
 * The maximum size of a whole encoded key, including the collection's name. Stores accept more, but all releases must
 * agree on this size, because it decides which rows have index entries.
 */
export const keyBytesMax = 4_092

// These parts are packed in advance, because each written row needs them several times.
const rowsPart = packKey([rows])
const indexesPart = packKey([indexes])
const shapePart = packKey([shape])
const allExpiries = packKey([common, expiries])

/** Returns the key prefix of a collection's rows. */
export const rowsOf = (collection: string): Uint8Array => join(packKey([collection]), rowsPart)

/** `rowsOf` by collection. The cache is emptied when it has `rowPrefixesMax` entries. */
const rowPrefixes = new Map<string, Uint8Array>()
const rowPrefixesMax = 256

/** Works like `rowsOf`, but callers share the result, so they must not change it. */
export const sharedRowsOf = (collection: string): Uint8Array => {
  let prefix = rowPrefixes.get(collection)
  if (prefix === undefined) {
    if (rowPrefixes.size >= rowPrefixesMax) rowPrefixes.clear()
    prefix = rowsOf(collection)
    rowPrefixes.set(collection, prefix)
  }
  return prefix
}

/** The stored key of a row, as a view into a slab. */
export const rowKeyOf = (collection: string, packed: Uint8Array): Uint8Array =>
  slabJoin(sharedRowsOf(collection), packed)

/** Returns the key prefix of an index's entries. */
export const indexOf = (collection: string, name: string): Uint8Array =>
  join(join(packKey([collection]), indexesPart), packKey([name]))

export const shapeKey = (collection: string): Uint8Array => join(packKey([collection]), shapePart)

export const serialKey = (collection: string): Uint8Array => packKey([collection, shape, 2n])

/** The position of an unfinished backfill (backfillProgress.ts). */
export const progressKey = (collection: string): Uint8Array => packKey([collection, shape, 4n])

/** Returns the key prefix of the recorded time of a default. */
export const defaultTimeKey = (collection: string, field: string, type: string): Uint8Array =>
  packKey([collection, shape, 6n, field, type])

export const longestLeaseKey = (queue: string): Uint8Array => packKey([queue, shape, 3n])

/** Returns the key prefix of the entries of all of a collection's indexes. */
export const allIndexesOf = (collection: string): Uint8Array => join(packKey([collection]), indexesPart)

const gapsPart = packKey([shape, 1n])

/** Returns the key prefix of a field's gap entries (gaps.ts). */
export const gapsOf = (collection: string, field: string): Uint8Array =>
  join(join(packKey([collection]), gapsPart), packKey([field]))

/** Returns the key prefix of all counters. */
export const allCounters = (): Uint8Array => packKey([common, counters])

export const counterKey = (key: ReadonlyArray<KeyPart>): Uint8Array => packKey([common, counters, ...key])
export const lockKey = (key: ReadonlyArray<KeyPart>): Uint8Array => packKey([common, locks, ...key])
export const fillerKey = (collection: string): Uint8Array => packKey([common, fillers, collection])

export const expiryKey = (expiresMs: number, collection: string, packed: Uint8Array): Uint8Array =>
  join(join(allExpiries, packKey([expiresMs, collection])), packed)
/** Returns the range of the row expiry entries from `fromMs` to `toMs`, both inclusive. */
export const expiriesBetween = (fromMs: number, toMs: number): Range => ({
  start: packKey([common, expiries, fromMs]),
  end: join(packKey([common, expiries, toMs]), afterParts)
})
/** Returns the collection name in an expiry entry. `parts` is the entry's unpacked key. */
export const collectionIn = (parts: ReadonlyArray<KeyPart>): string => String(parts[3])

const counterHead = allCounters()
const counterExpiryHead = packKey([common, counterExpiries])
const counterDueHeadLength = packKey([common, countersDue, 0]).length

/** Returns the key that holds a counter's expiry time. `counter` is a result of `counterKey`. */
export const counterExpiryKey = (counter: Uint8Array): Uint8Array =>
  join(counterExpiryHead, counter.subarray(counterHead.length))

/**
 * Returns the key of a counter's entry in the list that is ordered by expiry time. `counter` is a result of
 * `counterKey`. This list is separate from the row expiries, because older releases delete every row expiry entry that
 * names no row.
 */
export const counterDueKey = (expiresMs: number, counter: Uint8Array): Uint8Array =>
  join(packKey([common, countersDue, expiresMs]), counter.subarray(counterHead.length))
/** How much longer a `counterDueKey` is than the key of its counter. */
export const counterDueExtraBytes = counterDueHeadLength - counterHead.length
export const counterOfDue = (due: Uint8Array): Uint8Array => join(counterHead, due.subarray(counterDueHeadLength))
/** Returns the range of the counters' due entries from `fromMs` to `toMs`, both inclusive. */
export const countersDueBetween = (fromMs: number, toMs: number): Range => ({
  start: packKey([common, countersDue, fromMs]),
  end: join(packKey([common, countersDue, toMs]), afterParts)
})

/**
 * Describes what a stored key belongs to, for error messages. Returns undefined for a key that other software has
 * written.
 */
export const describeStored = (stored: Uint8Array): string | undefined => {
  let parts: ReadonlyArray<KeyPart>
  try {
    parts = unpackKey(stored, ["string", "bigint"])
  } catch {
    return undefined
  }
  const [collection, kind, ...rest] = parts
  if (typeof collection !== "string" || typeof kind !== "bigint") return undefined
  if (collection === common) {
    if (kind === counters || kind === counterExpiries) return `counter${describeKey(rest)}`
    if (kind === countersDue) return `counter${describeKey(rest.slice(1))}`
    if (kind === expiries && rest.length > 1) return `the expiry of ${rest[1]}${describeKey(rest.slice(2))}`
    if (kind === fillers) return `the lock for filling the indexes of ${rest[0]}`
    return kind === locks ? `lock${describeKey(rest)}` : undefined
  }
  if (kind === rows) return `${collection}${describeKey(rest)}`
  if (kind === indexes && rest.length > 0) return `the index of ${rest[0]} in ${collection}`
  // Without a type, `unpackKey` returns a small integer as a number.
  if (kind === shape && rest[0] === 2) return `the serial id of ${collection}`
  return kind === shape ? `the shape of ${collection}` : undefined
}

export interface Row {
  /** The value, for `decodeValue`. */
  readonly encoded: Uint8Array
  /** Milliseconds since the epoch; Infinity if the row does not expire. */
  readonly expiresMs: number
  /** The number of migrations that have been applied to the value. */
  readonly version: number
}

/** A CBOR time (tag 1) as a double: the seconds since the epoch. */
const timeHead = [0xc1, 0xfb] as const
const timeLength = 10

/** A CBOR integer of 16 bits. */
const versionHead = 0x19
const versionLength = 3

/**
 * Encodes a row as a sequence of CBOR items (RFC 8742): its expiry time if it has one, its version unless that is 0,
 * and its value. The value can itself be a time or an integer. That is not ambiguous, because the value is always the
 * last item.
 */
export const encodeRow = ({ encoded, expiresMs, version }: Row): Uint8Array => {
  const versioned = version === 0 ? encoded : join(Uint8Array.of(versionHead, version >> 8, version & 0xff), encoded)
  if (expiresMs === Number.POSITIVE_INFINITY) return versioned
  const time = new Uint8Array(timeLength)
  time.set(timeHead)
  new DataView(time.buffer).setFloat64(timeHead.length, expiresMs / 1_000)
  return join(time, versioned)
}
export const decodeRow = (bytes: Uint8Array): Row => {
  if (bytes[0] !== timeHead[0] || bytes[1] !== timeHead[1] || bytes.length <= timeLength) {
    return decodeVersioned(bytes, Number.POSITIVE_INFINITY)
  }
  const seconds = new DataView(bytes.buffer, bytes.byteOffset).getFloat64(timeHead.length)
  return decodeVersioned(bytes.subarray(timeLength), Math.round(seconds * 1_000))
}
const decodeVersioned = (bytes: Uint8Array, expiresMs: number): Row => {
  if (bytes[0] !== versionHead || bytes.length <= versionLength) return { encoded: bytes, expiresMs, version: 0 }
  const version = new DataView(bytes.buffer, bytes.byteOffset).getUint16(1)
  return { encoded: bytes.subarray(versionLength), expiresMs, version }
}
