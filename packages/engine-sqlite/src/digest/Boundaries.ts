/**
 * The boundaries of the store's regions, at which a new digest range should start. The keys are packed into one array,
 * because each flush sends them to the worker thread.
 */
import type { ColumnFamily } from "@reefkv/engine"
import { compareBytes } from "@reefkv/engine"

export interface Boundaries {
  readonly keys: Uint8Array
  /** Where each key ends in `keys`. */
  readonly ends: Uint32Array
}

/** `keys` are ascending. */
export const packBoundaries = (keys: ReadonlyArray<Uint8Array>): Boundaries => {
  let length = 0
  const ends = Uint32Array.from(keys, (key) => {
    length += key.length
    return length
  })
  const packed = new Uint8Array(length)
  for (const [i, key] of keys.entries()) packed.set(key, ends[i]! - key.length)
  return { keys: packed, ends }
}

/**
 * In API version V2, the family `default` has raw keys below this key, and the long values of transactions from this
 * key on. A digest range always ends here. A salvage can identify each missing long value, and with separate digests
 * such a loss does not put the raw keys in doubt too.
 */
const firstLongValue = Uint8Array.of("x".charCodeAt(0))

/**
 * Returns the first boundary at or after `key`. The family `raft` has no boundaries, because it holds the store's own
 * records, which belong to no region.
 */
export const boundaryFrom = ({ ends, keys }: Boundaries, cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined => {
  const keyAt = (i: number): Uint8Array => keys.subarray(ends[i - 1] ?? 0, ends[i])
  let low = 0
  for (let high = ends.length; low < high;) {
    const middle = (low + high) >>> 1
    if (compareBytes(keyAt(middle), key) < 0) low = middle + 1
    else high = middle
  }
  const ofRegion = cf === "raft" || low === ends.length ? undefined : keyAt(low)
  if (cf !== "default" || compareBytes(key, firstLongValue) > 0) return ofRegion
  return ofRegion !== undefined && compareBytes(ofRegion, firstLongValue) < 0 ? ofRegion : firstLongValue
}
