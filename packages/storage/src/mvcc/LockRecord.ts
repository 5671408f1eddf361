/**
 * The lock of a transaction on a key, in the `lock` column family. A key has at most one lock record.
 *
 *   none ──lock──▶ pessimistic ──prewrite──▶ put, delete or lock ──commit, rollback──▶ none
 *
 * The encoding is TiKV's (`components/txn_types/src/lock.rs`). Two fields that TiKV treats as optional are not written:
 * "last change", which only saves TiKV some reads, and "source", which serves change data capture. The field `V`, for a
 * wide value, is ReefKV's own.
 */
import { kvrpcpb, Reader } from "@reefkv/wire"
import type { MvccKey } from "./MvccKey.ts"
import {
  RecordWriter,
  readByte,
  readFixed64,
  readLetter,
  readRaw,
  readSized,
  readWide,
  unknownLetter
} from "./recordBytes.ts"

/** `lock`: the transaction does not change the key, but no other may. `pessimistic`: not prewritten yet. */
export type LockType = "put" | "delete" | "lock" | "pessimistic"

export interface LockRecord {
  readonly type: LockType
  /**
   * The transaction's primary key, as a user key. Its lock or write record decides the outcome of the whole
   * transaction.
   */
  readonly primary: Uint8Array
  readonly startTs: bigint
  /**
   * The lock's TTL, counted from the physical time of `startTs`. After that, another transaction may roll this
   * transaction back.
   */
  readonly ttlMs: number
  /**
   * The value, if it is short or wide. A long value is stored in the `default` column family at `startTs`.
   */
  readonly shortValue?: Uint8Array | undefined
  /**
   * The timestamp at which a pessimistic transaction checked the key for conflicts. It is 0n in an optimistic
   * transaction.
   */
  readonly forUpdateTs: bigint
  readonly txnSize: bigint
  /** The transaction cannot commit before this timestamp, so reads before it may ignore the lock. */
  readonly minCommitTs: bigint
  /**
   * Set only for async commit. The primary lock lists the transaction's other keys here, and every other lock has an
   * empty list.
   */
  readonly secondaries?: ReadonlyArray<Uint8Array> | undefined
  /** Start timestamps of other transactions that were rolled back on this key while the lock was there. */
  readonly rollbacks?: ReadonlyArray<bigint>
  /** True for a pessimistic lock that was taken although the key had a version newer than `forUpdateTs`. */
  readonly hasConflict?: boolean
  /**
   * The number of the flush that wrote this lock, starting at 1. Only pipelined transactions have it, because they can
   * write a key repeatedly while they run.
   */
  readonly generation?: number | undefined
}

/** The longest value that TiKV and release 0.14 keep in a record: the field `v`, with one byte of length. */
export const shortValueMaxBytes = 255
/**
 * The longest *wide* value: the field `V`, with two bytes of length. A read of it searches one family instead of two. A
 * value of this size may also be stored as a long value, so only the record tells where its value is.
 */
export const wideValueMaxBytes = 2_048

/** True if a new record holds the value itself. `hasWideValues` is the cluster's switch: see WideValues.ts. */
export const fitsInRecord = ({ length }: Uint8Array, hasWideValues: boolean): boolean =>
  length <= (hasWideValues ? wideValueMaxBytes : shortValueMaxBytes)

/** The record's value as TiKV would have it in the record. Clients see a wide value as a long one. */
export const tikvShortValue = ({ shortValue }: Pick<LockRecord, "shortValue">): Uint8Array | undefined =>
  shortValue !== undefined && shortValue.length <= shortValueMaxBytes ? shortValue : undefined

const letters = { put: "P", delete: "D", lock: "L", pessimistic: "S" } as const
const types: ReadonlyMap<string, LockType> = new Map([
  ["P", "put"],
  ["D", "delete"],
  ["L", "lock"],
  ["S", "pessimistic"]
])

export const encodeLock = (lock: LockRecord): Uint8Array => {
  const out = new RecordWriter()
  out.letter(letters[lock.type])
  out.sized(lock.primary)
  out.varint(lock.startTs)
  out.varint(BigInt(lock.ttlMs))
  if (lock.shortValue !== undefined) {
    const { length } = lock.shortValue
    out.letter(length > shortValueMaxBytes ? "V" : "v")
    if (length > shortValueMaxBytes) out.byte(length >> 8)
    out.byte(length & 0xff)
    out.raw(lock.shortValue)
  }
  if (lock.forUpdateTs !== 0n) {
    out.letter("f")
    out.fixed64(lock.forUpdateTs)
  }
  if (lock.txnSize !== 0n) {
    out.letter("t")
    out.fixed64(lock.txnSize)
  }
  if (lock.minCommitTs !== 0n) {
    out.letter("c")
    out.fixed64(lock.minCommitTs)
  }
  if (lock.secondaries !== undefined) {
    out.letter("a")
    out.varint(BigInt(lock.secondaries.length))
    for (const key of lock.secondaries) out.sized(key)
  }
  if (lock.rollbacks !== undefined && lock.rollbacks.length > 0) {
    out.letter("r")
    out.varint(BigInt(lock.rollbacks.length))
    for (const ts of lock.rollbacks) out.fixed64(ts)
  }
  if (lock.hasConflict) out.letter("F")
  if (lock.generation !== undefined) {
    out.letter("g")
    out.fixed64(BigInt(lock.generation))
  }
  return out.finish()
}

/** Decodes a lock. Throws WireError if the bytes are not a valid lock. */
export const decodeLock = (bytes: Uint8Array): LockRecord => {
  const reader = new Reader(bytes)
  const letter = readLetter(reader)
  const type = types.get(letter)
  if (type === undefined) throw unknownLetter(reader, letter)
  const lock: { -readonly [Field in keyof LockRecord]: LockRecord[Field] } = {
    type,
    primary: readSized(reader),
    startTs: reader.uint64(),
    ttlMs: reader.uint53(),
    forUpdateTs: 0n,
    txnSize: 0n,
    minCommitTs: 0n
  }
  while (reader.pos < reader.limit) {
    const field = readLetter(reader)
    if (field === "v") lock.shortValue = readRaw(reader, readByte(reader))
    else if (field === "V") lock.shortValue = readWide(reader)
    else if (field === "f") lock.forUpdateTs = readFixed64(reader)
    else if (field === "t") lock.txnSize = readFixed64(reader)
    else if (field === "c") lock.minCommitTs = readFixed64(reader)
    else if (field === "a") lock.secondaries = readList(reader, readSized)
    else if (field === "r") lock.rollbacks = readList(reader, readFixed64)
    else if (field === "F") lock.hasConflict = true
    else if (field === "g") lock.generation = Number(readFixed64(reader))
    else throw unknownLetter(reader, field)
  }
  return lock
}

const readList = <A>(reader: Reader, read: (reader: Reader) => A): Array<A> => {
  const list: Array<A> = []
  for (let left = reader.uint53(); left > 0; left--) list.push(read(reader))
  return list
}

const ops = {
  put: kvrpcpb.Op.Put,
  delete: kvrpcpb.Op.Del,
  lock: kvrpcpb.Op.Lock,
  pessimistic: kvrpcpb.Op.PessimisticLock
}

export const opOf = ({ type }: LockRecord): kvrpcpb.Op => ops[type]

/** The lock as clients see it in replies and errors. */
export const lockInfoOf = (key: MvccKey, lock: LockRecord): kvrpcpb.LockInfo =>
  kvrpcpb.LockInfo.create({
    key: key.user,
    primaryLock: lock.primary,
    lockVersion: lock.startTs,
    lockTtl: lock.ttlMs,
    txnSize: lock.txnSize,
    lockType: opOf(lock),
    lockForUpdateTs: lock.forUpdateTs,
    useAsyncCommit: lock.secondaries !== undefined,
    minCommitTs: lock.minCommitTs,
    secondaries: [...(lock.secondaries ?? [])]
  })
