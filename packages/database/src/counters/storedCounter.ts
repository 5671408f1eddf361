/**
 * The stored form of a counter. An expiring counter keeps its expiry time in a second key, because programs without TTL
 * support read the counter's value as a plain bigint and write a plain bigint back.
 *
 * The value of an expiring counter begins with a mark, which makes an `add` without a TTL read the expiry time. A
 * program without TTL support drops the mark. Reads, and each `add` with a TTL, therefore read the expiry time even if
 * the mark is missing.
 */
import type { Entry, KvSnapshot, Store, StoreTransaction } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { deleteDue, type ExpiryList } from "../background/deleteDue.ts"
import { unpackKey } from "../format/key.ts"
import {
  counterDueExtraBytes,
  counterDueKey,
  counterExpiryKey,
  counterOfDue,
  countersDueBetween,
  join,
  keyBytesMax
} from "../format/layout.ts"
import { msOf } from "../format/timestamps.ts"
import { decodeValue, encodeValue } from "../format/values.ts"
import { type ExpiryReader, onAlive, onOwnExpiry } from "../store/expiries.ts"
import type { ReadSource } from "../store/ReadSource.ts"
import { type Found, readOnce } from "../store/read.ts"

/** The mark is the CBOR tag 55799, which does not change the meaning of the value (RFC 8949, 3.4.6). */
const mark = Uint8Array.of(0xd9, 0xd9, 0xf7)
const never = Number.POSITIVE_INFINITY

/** Returns false if the counter's key is so long that its expiry keys would exceed the key size limit. */
export const canExpire = (packed: Uint8Array): boolean => packed.length + counterDueExtraBytes <= keyBytesMax

/** The value of a key, or undefined if the key is absent. */
type Stored = Uint8Array | undefined

const totalIn = (bytes: Uint8Array): bigint => {
  const found = decodeValue(bytes)
  if (typeof found !== "bigint") throw new Error(`a counter holds ${typeof found} instead of a bigint`)
  return found
}

const expiryIn = (bytes: Uint8Array | undefined): number => (bytes === undefined ? never : Number(decodeValue(bytes)))

export interface Counter {
  readonly total: bigint
  /** The milliseconds until the counter expires, or undefined if it does not expire. */
  readonly leftMs: number | undefined
}

const absent: Counter = { total: 0n, leftMs: undefined }

/**
 * For each transaction, the counters that it has changed without reading their expiry time. Maps the `mapKey` of each
 * counter to the function with which the counter was read.
 */
const changedWithoutTime = new WeakMap<ExpiryReader, Map<string, StoreTransaction["get"]>>()

const keysOf = (packed: Uint8Array) => (canExpire(packed) ? [packed, counterExpiryKey(packed)] : [packed])

/** Reads a counter. Like a row, a counter counts as expired if its expiry time is not after the reader's timestamp. */
export const readCounter = async (reader: KvSnapshot & ExpiryReader, packed: Uint8Array): Promise<Counter> => {
  const [value, found] = await reader.getMany(keysOf(packed))
  return (value && (await counterIn(reader, packed, value, found))) ?? absent
}

/** Reads the stored expiry time of each of these stored counters. */
export const expiriesOf = async (reader: KvSnapshot, counters: ReadonlyArray<Entry>): Promise<Array<Stored>> => {
  const keys = counters.filter(([packed]) => canExpire(packed)).map(([packed]) => counterExpiryKey(packed))
  const found = keys.length === 0 ? [] : await reader.getMany(keys)
  let next = 0
  return counters.map(([packed]) => (canExpire(packed) ? found[next++] : undefined))
}

/** Decodes a counter from its stored value and its stored expiry time `found`. Returns undefined if it has expired. */
export const counterIn = async (
  reader: ExpiryReader,
  packed: Uint8Array,
  value: Uint8Array,
  found: Stored
): Promise<Counter | undefined> => {
  // Read the expiry time again after an `add` in this transaction. The locked value can be newer than the snapshot, and
  // the snapshot's expiry time would then belong to an earlier counter with this key.
  const readAgain = found && changedWithoutTime.get(reader.inner ?? reader)?.get(mapKey(packed))
  const expiry = readAgain && value[0] !== mark[0] ? await readAgain(counterExpiryKey(packed)) : found
  const leftMs = expiry === undefined ? undefined : expiryIn(expiry) - msOf(await reader.timestamp())
  if (leftMs !== undefined && leftMs <= 0) return undefined
  if (leftMs !== undefined) onAlive(reader, packed, expiryIn(expiry))
  return { total: totalIn(value), leftMs }
}

/** Reads the total of a counter, for a call that reads nothing else. */
export const readTotal = (source: ReadSource, packed: Uint8Array): bigint | Promise<bigint> => {
  const totalOf = ({ reader, values }: Found): bigint | Promise<bigint> => {
    const [value, expiry] = [values[0], values[1]]
    if (value === undefined) return 0n
    if (expiry === undefined) return totalIn(value)
    return counterIn(reader ?? source(), packed, value, expiry).then((counter) => counter?.total ?? 0n)
  }
  const reading = readOnce(source, keysOf(packed))
  return reading instanceof Promise ? reading.then(totalOf) : totalOf(reading)
}

export interface Change {
  readonly packed: Uint8Array
  readonly amount: bigint
  /** The TTL of the counter, if this change creates it. */
  readonly ttlMs: number | undefined
  /** Whether the caller expects a counter that expires. */
  readonly mayExpire: boolean
}

/**
 * Applies the change, and returns the counter's previous value. `read` is the transaction's `get` or `getForUpdate`.
 * Each write of the expiry time also writes the counter's key, so a lock or a conflict on that key protects both.
 */
export const changeCounter = async (
  txn: StoreTransaction,
  read: StoreTransaction["get"],
  { amount, mayExpire, packed, ttlMs }: Change
): Promise<bigint> => {
  const value = await read(packed)
  const hasTime = value !== undefined && (mayExpire || value[0] === mark[0])
  if (!hasTime) changedWithoutTime.set(txn, (changedWithoutTime.get(txn) ?? new Map()).set(mapKey(packed), read))
  let expiresMs = hasTime ? expiryIn(await read(counterExpiryKey(packed))) : never
  const isExpired = expiresMs !== never && expiresMs <= msOf(await txn.timestamp())
  const isNew = value === undefined || isExpired
  const before = isNew ? 0n : totalIn(value)
  const previousMs = expiresMs
  if (isNew) expiresMs = ttlMs === undefined ? never : msOf(await txn.timestamp()) + Math.ceil(ttlMs)
  if (expiresMs !== never) (isNew ? onOwnExpiry : onAlive)(txn, packed, expiresMs)
  if (isExpired) {
    txn.delete(counterExpiryKey(packed))
    txn.delete(counterDueKey(previousMs, packed))
  }
  if (isNew && expiresMs !== never) {
    txn.put(counterExpiryKey(packed), encodeValue(expiresMs))
    // Store null, because the store does not accept an empty value.
    txn.put(counterDueKey(expiresMs, packed), encodeValue(null))
  }
  const sum = encodeValue(before + amount)
  txn.put(packed, expiresMs === never ? sum : join(mark, sum))
  return before
}

/**
 * Deletes a counter whose stored value and expiry time were read in `txn`. Returns whether it existed and had not
 * expired. The due entry must be deleted too, because the cleanup would otherwise delete a later counter with this key.
 */
export const removeCounter = async (
  txn: StoreTransaction,
  packed: Uint8Array,
  value: Stored,
  expiry: Stored
): Promise<boolean> => {
  const expiresMs = expiryIn(expiry)
  const isLive = value !== undefined && (expiresMs === never || expiresMs > msOf(await txn.timestamp()))
  // Delete an absent counter too. The snapshot of a transaction that has locked the key can still have a value.
  txn.delete(packed)
  if (expiresMs === never) return isLive
  if (isLive) onAlive(txn, packed, expiresMs)
  txn.delete(counterExpiryKey(packed))
  txn.delete(counterDueKey(expiresMs, packed))
  return isLive
}

/** Reads and deletes a counter. `read` is the transaction's `get` or `getForUpdate`. */
export const deleteStored = async (txn: StoreTransaction, read: StoreTransaction["get"], packed: Uint8Array) =>
  removeCounter(txn, packed, await read(packed), canExpire(packed) ? await read(counterExpiryKey(packed)) : undefined)

export const dueCounters: ExpiryList = {
  between: countersDueBetween,
  // The owner is the first part of the counter's key, which follows the fixed parts "" and 0.
  ownerOf: (entry) => String(unpackKey(counterOfDue(entry), [])[2]),
  // The counter need not be checked. A deletion, and an `add` that restarts a counter, delete its old entry, so every
  // due entry belongs to an expired counter.
  remove: (txn, entry) => {
    const packed = counterOfDue(entry)
    for (const key of [packed, counterExpiryKey(packed), entry]) txn.delete(key)
    return 0
  }
}

/**
 * Deletes the counters that have expired since `fromMs`. Returns the time up to which all due counters were processed.
 */
export const deleteExpiredCounters = (store: Store, fromMs: number, isEnded: () => boolean): Promise<number> =>
  deleteDue(store, dueCounters, fromMs, isEnded)
