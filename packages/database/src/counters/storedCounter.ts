/**
 * The keys of a counter. One that expires has its time in a second key, because programs that know no ttl read the counter's value as
 * a bigint and write a plain one back. Its value has a mark, which tells an `add` without a ttl to look for the time. Such a program
 * drops the mark, so reads and each `add` with a ttl look for the time in any case.
 */
import type { ByteStore, KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import {
  counterDueExtraBytes,
  counterDueKey,
  counterExpiryKey,
  counterOfDue,
  countersDueBetween,
  decodeValue,
  encodeValue,
  join,
  keyBytesMax,
  msOf,
  unpackKey
} from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { deleteDue, type ExpiryList } from "../common/deleteDue.ts"
import { type ExpiryReader, onAlive, onOwnExpiry } from "../common/expiries.ts"
import type { ReadSource } from "../common/ReadSource.ts"
import { tryRead } from "../common/read.ts"

/** Tag 55799 of CBOR, which has no meaning of its own (RFC 8949, 3.4.6). */
const mark = Uint8Array.of(0xd9, 0xd9, 0xf7)
const never = Number.POSITIVE_INFINITY

/** False for a key so long that the keys of its expiry would be too long. */
export const canExpire = (packed: Uint8Array): boolean => packed.length + counterDueExtraBytes <= keyBytesMax

const totalIn = (bytes: Uint8Array): bigint => {
  const found = decodeValue(bytes)
  if (typeof found !== "bigint") throw new Error(`a counter holds ${typeof found} instead of a bigint`)
  return found
}

const expiryIn = (bytes: Uint8Array | undefined): number => (bytes === undefined ? never : Number(decodeValue(bytes)))

export interface Counter {
  readonly total: bigint
  /** Undefined if the counter does not expire. */
  readonly leftMs: number | undefined
}

const absent: Counter = { total: 0n, leftMs: undefined }

/** The counters, by `mapKey`, that a transaction has changed without reading their time, and the function that has read them. */
const changedWithoutTime = new WeakMap<ExpiryReader, Map<string, KvTransaction["get"]>>()

/** Like a row, a counter expires at the timestamp of its reader. */
export const readCounter = async (reader: KvSnapshot & ExpiryReader, packed: Uint8Array): Promise<Counter> => {
  const [value, found] = await reader.getMany(canExpire(packed) ? [packed, counterExpiryKey(packed)] : [packed])
  if (value === undefined) return absent
  // After `add`, the value can be newer than the snapshot, whose time then belongs to an earlier counter with this key.
  const readAgain = found && changedWithoutTime.get(reader.inner ?? reader)?.get(mapKey(packed))
  const expiry = readAgain && value[0] !== mark[0] ? await readAgain(counterExpiryKey(packed)) : found
  const leftMs = expiry === undefined ? undefined : expiryIn(expiry) - msOf(await reader.timestamp())
  if (leftMs !== undefined && leftMs <= 0) return absent
  if (leftMs !== undefined) onAlive(reader, packed, expiryIn(expiry))
  return { total: totalIn(value), leftMs }
}

/** The total of a counter that does not expire, if the store can tell it within the call. That takes a fraction of `readCounter`. */
export const plainTotalNow = (source: ReadSource, packed: Uint8Array): bigint | undefined => {
  const counter = tryRead(source, packed)
  if (counter?.value === undefined) return counter && 0n
  const expiry = canExpire(packed) ? tryRead(source, counterExpiryKey(packed)) : undefined
  return expiry !== undefined && expiry.value === undefined ? totalIn(counter.value) : undefined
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
 * Returns what the counter was before. `read` is `get` or `getForUpdate` of the transaction. Each write of the time also writes the
 * counter, so the lock or the conflict of that key covers both.
 */
export const changeCounter = async (
  txn: KvTransaction,
  read: KvTransaction["get"],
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
    // A value cannot be empty.
    txn.put(counterDueKey(expiresMs, packed), encodeValue(null))
  }
  const sum = encodeValue(before + amount)
  txn.put(packed, expiresMs === never ? sum : join(mark, sum))
  return before
}

export const dueCounters: ExpiryList = {
  between: countersDueBetween,
  // The parts are "", 0 and those of the counter's key.
  ownerOf: (entry) => String(unpackKey(counterOfDue(entry), [])[2]),
  // An `add` that begins a counter anew deletes its entry, so the counter of each entry has expired.
  remove: (txn, entry) => {
    const packed = counterOfDue(entry)
    for (const key of [packed, counterExpiryKey(packed), entry]) txn.delete(key)
    return 0
  }
}

/** Deletes the counters that have expired since `fromMs`. Returns the time up to which it has done so. */
export const deleteExpiredCounters = (store: ByteStore, fromMs: number, isEnded: () => boolean): Promise<number> =>
  deleteDue(store, dueCounters, fromMs, isEnded)
