/**
 * For each key a timestamp that none of its versions exceeds. A transaction that began after it need not search the engine for a
 * conflict, which is most of the work of a prewrite.
 *
 * Only the leader of a region writes versions, and it latches their keys. So a version was either written before this store's
 * leadership, and then lies below the region's floor (CommitTimestamps.ts), or it has passed through `onWrites`. Keys share
 * their bounds by a hash, so a bound can be too high. That costs only the search.
 */
import type { WriteCommand } from "@reefkv/core"
import { hashOf } from "@reefkv/engine/internal"
import { TIMESTAMP_BYTES, timestampOf } from "@reefkv/wire"
import { haveSameTimestamp } from "./MvccKey.ts"

/** The table takes 512 KiB. While 10,000 other keys are written, about a seventh of a transaction's keys lose their bound. */
const slotBits = 16

/** The high bits of this hash depend on all bytes. */
const slotOf = (key: Uint8Array, length: number): number => hashOf(key, length) >>> (32 - slotBits)

/** What a command knows about the versions of its region. Its keys are latched, and in memcomparable form. */
export interface RegionBounds {
  /** The key has no version at `ts` or later. False: it may have one. */
  readonly isBefore: (key: Uint8Array, ts: bigint) => boolean
  /** No key of the region, latched or not, has a version after `ts`. False: one may have. */
  readonly hasNoneAfter: (ts: bigint) => boolean
}

export class VersionBounds {
  private slots: BigUint64Array | undefined
  /** The highest of all slots. A transaction that began after it needs no hash. */
  private highest = 0n

  /** `floor` is undefined if the store knows nothing about the versions of earlier leaders. */
  above(floor: bigint | undefined): RegionBounds {
    const isKnown = (ts: bigint): boolean => floor !== undefined && floor < ts
    return {
      isBefore: (key, ts) => isKnown(ts) && (this.highest < ts || (this.slots?.[slotOf(key, key.length)] ?? 0n) < ts),
      hasNoneAfter: (ts) => isKnown(ts) && this.highest <= ts
    }
  }

  /** To be called for all writes before they are proposed. It does not matter whether they fail. */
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
