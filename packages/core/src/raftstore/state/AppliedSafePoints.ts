/**
 * The safe points below which this store's data may lack old versions. They arrive with the deletes, in log entries and
 * in snapshots, and reach the disk no later than the deletes. So a store knows them even if it cannot reach the
 * scheduler.
 */
import type { ReadView, WriteBatch } from "@reefkv/engine"
import { decodeSafePoints, encodeSafePoints } from "../codec/safePointCodec.ts"
import type { SafePoint } from "../contract/RegionObserver.ts"
import { isFailedRead, isProvenDamage } from "../disk/unreadable.ts"

const ascii = new TextEncoder()
/**
 * The log and snapshots store their safe points under separate keys, because their batches can be written in any order,
 * and an older value must not overwrite a newer value.
 */
const keys = { log: ascii.encode("store/safe-points/log"), snapshot: ascii.encode("store/safe-points/snapshot") }

export class AppliedSafePoints {
  private readonly view: () => ReadView
  private readonly onRaised: (points: ReadonlyArray<SafePoint>) => void
  private readonly loaded = new Map<number, bigint>()
  private isLoaded = false

  constructor(view: () => ReadView, onRaised: (points: ReadonlyArray<SafePoint>) => void) {
    this.view = view
    this.onRaised = onRaised
  }

  all(): ReadonlyArray<SafePoint> {
    return Array.from(this.load(), ([keyspaceId, ts]) => ({ keyspaceId, ts }))
  }

  /**
   * Raises the safe points, and adds their record to `batch`. The batch must be written no later than the deletes, or
   * the snapshot data, that the safe points cover.
   */
  raise(points: ReadonlyArray<SafePoint>, source: keyof typeof keys, batch: WriteBatch): void {
    raiseIn(this.load(), points)
    batch.put("raft", keys[source], encodeSafePoints(this.all()))
    this.onRaised(points)
  }

  private load(): Map<number, bigint> {
    const { loaded } = this
    if (this.isLoaded) return loaded
    let isLoaded = true
    for (const key of Object.values(keys)) {
      try {
        raiseIn(loaded, decodeSafePoints(this.view().get("raft", key) ?? new Uint8Array()))
      } catch (error) {
        // A damaged record must not stop the store: the scheduler has the same safe points, and the next deletes write it again.
        if (!isProvenDamage(error) && !isFailedRead(error)) throw error
        // After a failed read, the next call tries again.
        if (isFailedRead(error)) isLoaded = false
      }
    }
    this.isLoaded = isLoaded
    return loaded
  }
}

const raiseIn = (known: Map<number, bigint>, points: ReadonlyArray<SafePoint>): void => {
  for (const { keyspaceId, ts } of points) if (ts > (known.get(keyspaceId) ?? 0n)) known.set(keyspaceId, ts)
}
