/** Decides whether a rerun can share a lock with other reruns (SharedRerunLock.ts). */
import { compareBytes, equalBytes, mapKey, nextKey } from "@reefkv/wire"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Call } from "../call/Call.ts"
import type { ReadSet } from "../reads/ReadSet.ts"
import type { RecordedReads } from "../reads/RecordedReads.ts"
import { coverAll, hasScanned, rangesAround } from "./reservedRanges.ts"
import { type SharedNeeds, writesInto } from "./SharedRerunLock.ts"

/** The part of an attempt that shows how it has lost. OpenTransaction.ts describes the members. */
export interface Loser {
  readonly writes: WriteBuffer
  readonly conflict: KvError | undefined
  readonly contended: Uint8Array | undefined
  readonly reservationLock: Uint8Array | undefined
  readonly recorded: RecordedReads | undefined
}

/**
 * Returns true if other transactions that have lost in the same way need not conflict with this one: it only reads the
 * key or range, or a reservation has refused its write into a range that it has not scanned.
 */
export const isSharedLoss = ({ isolation }: Call, txn: Loser, lostKey: Uint8Array): boolean => {
  const { conflict, contended, reservationLock, writes } = txn
  const readSet = isolation === "serializable" ? txn.recorded?.readSet : undefined
  if (reservationLock !== undefined) return readSet === undefined || !hasScanned(readSet, lostKey)
  // A function that has ended early has failed to lock the key.
  if (readSet === undefined || conflict !== undefined || writes.find(lostKey) !== undefined) return false
  if (readSet.scansWith(writes.mutations()).some((start) => equalBytes(start, contended ?? lostKey))) return false
  return contended !== undefined || readSet.keys.has(mapKey(lostKey))
}

/**
 * Returns the ranges for a shared lock on `keys`, or undefined if that lock would keep the rerun's own writes out. Without
 * `readSet`, the lock reserves nothing.
 */
export const rangesToShare = (
  writes: WriteBuffer,
  readSet: ReadSet | undefined,
  keys: ReadonlyArray<Uint8Array>
): Pick<SharedNeeds, "reserved" | "required" | "written"> | undefined => {
  if (keys.some((key) => writes.find(key) !== undefined)) return undefined
  const written = writes.mutations()
  if (readSet === undefined) return { reserved: [], required: [], written }
  const reserved = rangesAround(readSet, writes).filter((range) => !writesInto(written, range))
  const required = readsAt(readSet, keys)
  return coverAll(reserved, required) ? { reserved, required, written } : undefined
}

/** Returns the reads of the lost keys, and the parts of the scans that begin at them. */
const readsAt = (readSet: ReadSet, lostKeys: ReadonlyArray<Uint8Array>): ReadonlyArray<Range> => [
  ...lostKeys.filter((key) => readSet.keys.has(mapKey(key))).map((key) => ({ start: key, end: nextKey(key) })),
  ...[...readSet.ranges, ...readSet.counts.values()]
    .filter(({ scanStart }) => lostKeys.some((key) => equalBytes(key, scanStart)))
    .map(({ range }) => range)
]

/** Returns true if all `first` keys are below all `second` keys. Both lists must be sorted. */
export const precede = (first: ReadonlyArray<Uint8Array>, second: ReadonlyArray<Uint8Array>): boolean => {
  const [last, next] = [first.at(-1), second[0]]
  return last === undefined || next === undefined || compareBytes(last, next) < 0
}
