/**
 * Synchronous reads from any regions for which this store holds the leader lease. Reads that can wait are in Reads.ts.
 */
import type { RouterService } from "@reefkv/core"
import { EngineError, type ReadView } from "@reefkv/engine"
import { compareEnds, type KeyRange, keyInRange, type metapb, TIMESTAMP_MAX, WireError } from "@reefkv/wire"
import type { MvccKey } from "../mvcc/MvccKey.ts"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import { type Walk, WalkSequence } from "../region/Walk.ts"
import type { CommitTimestamps } from "./CommitTimestamps.ts"

export interface LeaseReadsParts {
  readonly router: RouterService
  readonly commits: CommitTimestamps
  readonly txnMemory: TxnMemory
  /** The most entries that a walk may read. */
  readonly sliceEntries: number
  readonly timestampNow: (() => bigint | undefined) | undefined
}

interface Walks {
  readonly ranges: ReadonlyArray<KeyRange>
  readonly walk: (range: KeyRange, region: metapb.Region) => Walk
}

export class LeaseReads {
  private readonly parts: LeaseReadsParts
  /** Whether a program has passed in the timestamp of the read that is running. */
  private isGiven = false

  constructor(parts: LeaseReadsParts) {
    this.parts = parts
  }

  /**
   * Runs a read. Returns undefined if the engine fails. The client then sends an ordinary read, which reports the
   * failure for its region (readFailure.ts).
   */
  run<Response>(read: (store: LeaseReads) => Response, isGiven: boolean): Response | undefined {
    this.isGiven = isGiven
    try {
      return read(this)
    } catch (error) {
      if (error instanceof EngineError || error instanceof WireError) return undefined
      throw error
    }
  }

  /** Returns a new timestamp if the scheduler is in this process and can issue it without waiting. */
  timestamp(): bigint | undefined {
    return this.parts.timestampNow?.()
  }

  /**
   * Returns how many of the leading keys can be read at `ts` without waiting, and the view to read them from. The view
   * is undefined if the count is 0.
   */
  readable(keys: ReadonlyArray<MvccKey>, ts: bigint): { readonly count: number; readonly view: ReadView | undefined } {
    const { commits, router, txnMemory } = this.parts
    txnMemory.onRead(ts, this.isGiven)
    let view: ReadView | undefined
    let count = 0
    while (count < keys.length) {
      const stored = [keys[count]!.stored]
      const leased = router.readNow(stored[0]!, ts)
      if (leased === undefined) break
      const { endKey, id, startKey } = leased.region
      const hasAll = startKey.length + endKey.length === 0
      for (let at = count + 1; at < keys.length && (hasAll || keyInRange(keys[at]!.stored, startKey, endKey)); at++)
        stored.push(keys[at]!.stored)
      if (commits.blocking(id, { ts, keys: stored, ranges: [] }) !== undefined) break
      router.onKeysRead(id, stored.length, ts === TIMESTAMP_MAX ? undefined : stored)
      // One view serves all keys, because all regions of a store share one engine.
      view = leased.view
      count += stored.length
    }
    return { count, view }
  }

  /**
   * Scans the ranges synchronously. Returns true if each range lies in one region and was completed within
   * `sliceEntries` entries.
   */
  walk({ ranges, walk }: Walks, ts: bigint): boolean {
    const { commits, router, sliceEntries, txnMemory } = this.parts
    txnMemory.onRead(ts, this.isGiven)
    return ranges.every((range) => {
      const leased = router.readNow(range.start, ts)
      if (leased === undefined || compareEnds(range.end, leased.region.endKey) > 0) return false
      const { region, view } = leased
      if (commits.blocking(region.id, { ts, keys: [], ranges }) !== undefined) return false
      const steps = new WalkSequence([walk(range, region)])
      router.onKeysRead(region.id, steps.step(view, sliceEntries), [range.start])
      return steps.over && steps.refusal === undefined
    })
  }
}
