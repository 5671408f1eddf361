/**
 * Keeps an upper bound for the version timestamps of each key. A transaction that began after a key's bound need not
 * search the engine for a conflict, which is most of the work of a prewrite.
 *
 * Only the leader of a region writes versions, and it latches their keys. So a version was either written before this
 * store became the leader, and then lies below the region's floor (CommitTimestamps.ts), or it has passed through
 * `onWrites`. Keys with the same hash share a bound, so a bound can be too high, which only costs the search.
 */
import type { WriteCommand } from "@reefkv/core"
import { hashOf } from "@reefkv/engine"
import { TIMESTAMP_BYTES, timestampOf } from "@reefkv/wire"
import { haveSameTimestamp } from "./MvccKey.ts"

/**
 * The table has 2^16 slots, and takes 512 KiB. If 10,000 other keys are written during a transaction, hash collisions
 * force a search for about a seventh of its keys.
 */
const slotBits = 16

/** Returns the slot of a key. It uses the high bits of the hash, which depend on all bytes. */
const slotOf = (key: Uint8Array, length: number): number => hashOf(key, length) >>> (32 - slotBits)

/**
 * The version bounds as seen by a command on one region. The keys that the command passes must be latched, and in
 * memcomparable form.
 */
export interface RegionBounds {
  /** Returns true if the key certainly has no version at `ts` or later. */
  readonly isBefore: (key: Uint8Array, ts: bigint) => boolean
  /** Returns true if certainly no key of the region, latched or not, has a version after `ts`. */
  readonly hasNoneAfter: (ts: bigint) => boolean
}

export class VersionBounds {
  private slots: BigUint64Array | undefined
  /** The highest bound of all slots. For a transaction that began after it, no key needs to be hashed. */
  private highest = 0n

  /**
   * Returns the bounds for a region whose versions from earlier leaders are at or below `floor`. If `floor` is
   * undefined, nothing is known.
   */
  above(floor: bigint | undefined): RegionBounds {
    const isKnown = (ts: bigint): boolean => floor !== undefined && floor < ts
    return {
      isBefore: (key, ts) => isKnown(ts) && (this.highest < ts || (this.slots?.[slotOf(key, key.length)] ?? 0n) < ts),
      hasNoneAfter: (ts) => isKnown(ts) && this.highest <= ts
    }
  }

  /** Raises the bounds. Call this for all writes before they are proposed. It does no harm if they fail afterwards. */
  onWrites(writes: ReadonlyArray<WriteCommand>): void {
    let previous: Uint8Array | undefined
    let ts = 0n
    let isHighest = false
    for (let at = 0; at < writes.length; at++) {
      const write = writes[at]!
      if (write.type !== "put" || write.cf !== "write" || write.key.length < TIMESTAMP_BYTES) continue
      this.slots ??= new BigUint64Array(2 ** slotBits)
      if (previous === undefined || !haveSameTimestamp(previous, write.key)) {
        previous = write.key
        ts = timestampOf(previous)
        isHighest = ts >= this.highest
        if (isHighest) this.highest = ts
      }
      const slot = slotOf(write.key, write.key.length - TIMESTAMP_BYTES)
      if (isHighest || ts > (this.slots[slot] ?? 0n)) this.slots[slot] = ts
    }
  }
}
