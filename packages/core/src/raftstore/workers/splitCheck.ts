/**
 * Measures one region and finds its split keys. A leader submits the task when the estimated size exceeds a limit
 * (regionSize.ts), or when the scheduler asks for a split in the middle. With the result the leader checks the epoch
 * and asks the scheduler for ids (split.ts).
 *
 * The scan reads in slices. It merges the data column families in key order, because the limits apply to their sum. A
 * large region is first only sampled, if the engine can skip entries (MergedScan.ts).
 *
 * A check by size reads the newest state in each slice. It uses no engine snapshot, because it takes seconds, and a
 * snapshot would make the engine keep everything that is written meanwhile. So the scan may count concurrent writes,
 * and must terminate even if they keep extending the region.
 */

import type { EngineError, EngineService, KeyRange, ReadView, Skip } from "@reefkv/engine"
import { compareBytes, type metapb, type RegionId } from "@reefkv/wire"
import { Effect } from "effect"
import { commonFamilies, dualFamilies } from "../contract/DataFamily.ts"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import { readEngine } from "../disk/readEngine.ts"
import { MergedScan } from "./MergedScan.ts"
import { scanPause, shortScanEntries } from "./scanPause.ts"

/** The input of a split check. It is a copy of the region's metadata, which may change while the task runs. */
export interface SplitCheckTask {
  readonly regionId: RegionId
  readonly range: KeyRange
  readonly epoch: metapb.RegionEpoch
  /**
   * `size` splits a region that is over a limit into pieces of about `regionSplitBytes`. `half` finds one key in the
   * middle, regardless of the size.
   */
  readonly policy: "size" | "half"
  /** The store has API version dual. */
  readonly isDual?: boolean
}

const familiesOf = ({ isDual }: SplitCheckTask) => (isDual === true ? dualFamilies : commonFamilies)

export type SplitCheckLimits = Pick<
  StoreConfig,
  "regionMaxBytes" | "regionSplitBytes" | "regionMaxKeys" | "regionSplitKeys" | "batchSplitLimit" | "scanSliceEntries"
>

export interface SplitCheckResult {
  readonly regionId: RegionId
  readonly epoch: metapb.RegionEpoch
  /** Ascending, strictly inside the range, never between two versions of a user key. Empty if there is nothing to split. */
  readonly splitKeys: ReadonlyArray<Uint8Array>
  /**
   * The region's size. It is exact if nothing is written during the scan, with two exceptions: a large region may
   * only be sampled, and the scan stops early once it has `batchSplitLimit` split keys.
   */
  readonly bytes: number
  readonly keys: number
}

export const splitCheck = (
  engine: EngineService,
  task: SplitCheckTask,
  limits: SplitCheckLimits
): Effect.Effect<SplitCheckResult, EngineError> =>
  task.policy === "size" ? checkSize(engine, task, limits) : findMiddle(engine, task, limits)

/** The pause between two slices of a large region. */
const pauseMs = 8
/**
 * A region above this multiple of its limit is scanned without pauses, because it is growing faster than a throttled
 * scan can read it.
 */
const urgentAt = 2

/** A sampled size can be slightly too low. So a sampled region is split once it reaches this share of its limit. */
const sampledShare = 7 / 8

/**
 * Finds split keys by size, from samples if possible. If the engine does not know the size of what it skips, and the
 * samples give no split key, the region is scanned completely, because samples can miss a few large values.
 */
const checkSize = Effect.fnUntraced(function* (engine: EngineService, task: SplitCheckTask, limits: SplitCheckLimits) {
  const scanWith = (skip?: Skip) =>
    new MergedScan(engine.latest, task.range, limits.scanSliceEntries, skip, familiesOf(task))
  const scan = scanWith(engine.skip)
  const finder = yield* measure(scan, task, limits)
  if (!scan.hasGuessed) return finder.result()
  const sampled = finder.result(sampledShare)
  return sampled.splitKeys.length > 0 ? sampled : (yield* measure(scanWith(), task, limits)).result()
})

const measure = Effect.fnUntraced(function* (scan: MergedScan, task: SplitCheckTask, limits: SplitCheckLimits) {
  const finder = new SplitKeyFinder(task, limits)
  while (yield* readEngine(() => scan.slice((key, bytes, keys) => finder.onEntry(key, bytes, keys)))) {
    const { bytes, keys, splitKeys } = finder.result()
    if (keys >= shortScanEntries && splitKeys.length === limits.batchSplitLimit) break
    const isUrgent = bytes > urgentAt * limits.regionMaxBytes || keys > urgentAt * limits.regionMaxKeys
    yield* isUrgent ? Effect.yieldNow : scanPause(keys, pauseMs)
  }
  return finder
})

const findMiddle = (engine: EngineService, task: SplitCheckTask, limits: SplitCheckLimits) =>
  Effect.scoped(
    Effect.gen(function* () {
      const view = yield* engine.snapshot
      // Two scans of the same snapshot: the first measures the region, the second finds the key at half that size.
      const whole = new SplitKeyFinder(task, unbounded)
      yield* scanInSlices(view, task, limits.scanSliceEntries, whole)
      const total = whole.result()
      const half = new SplitKeyFinder(task, {
        regionMaxBytes: 0,
        regionMaxKeys: 0,
        regionSplitBytes: Math.max(1, Math.ceil(total.bytes / 2)),
        regionSplitKeys: Number.MAX_SAFE_INTEGER,
        batchSplitLimit: 1
      })
      yield* scanInSlices(view, task, limits.scanSliceEntries, half)
      return half.result()
    })
  )

type FinderLimits = Omit<SplitCheckLimits, "scanSliceEntries">
const unbounded: FinderLimits = {
  regionMaxBytes: Number.MAX_SAFE_INTEGER,
  regionMaxKeys: Number.MAX_SAFE_INTEGER,
  regionSplitBytes: Number.MAX_SAFE_INTEGER,
  regionSplitKeys: Number.MAX_SAFE_INTEGER,
  batchSplitLimit: 0
}

const scanInSlices = Effect.fnUntraced(function* (
  view: ReadView,
  task: SplitCheckTask,
  sliceEntries: number,
  finder: SplitKeyFinder
) {
  const scan = new MergedScan(view, task.range, sliceEntries, undefined, familiesOf(task))
  const visit = (key: Uint8Array, bytes: number): void => finder.onEntry(key, bytes)
  while (yield* readEngine(() => scan.slice(visit))) yield* Effect.yieldNow
})

/**
 * Receives entries in key order. When the current piece is full, the next new user key becomes a split key: all versions of a
 * user key stay in one region.
 */
class SplitKeyFinder {
  private readonly task: SplitCheckTask
  private readonly limits: FinderLimits
  private readonly splitKeys: Array<Uint8Array> = []
  private bytes = 0
  private keys = 0
  private pieceBytes = 0
  private pieceKeys = 0
  /** Size of the piece before the last split key. `result` drops that key if the last piece is small. */
  private lastPieceBytes = 0
  private lastPieceKeys = 0
  private previous: Uint8Array | undefined

  constructor(task: SplitCheckTask, limits: FinderLimits) {
    this.task = task
    this.limits = limits
  }

  /** Adds an entry, or a run of `keys` skipped entries whose last key is `key`. */
  onEntry(key: Uint8Array, bytes: number, keys = 1): void {
    const full = this.pieceBytes >= this.limits.regionSplitBytes || this.pieceKeys >= this.limits.regionSplitKeys
    if (full && this.splitKeys.length < this.limits.batchSplitLimit) this.maybeCut(key)
    this.bytes += bytes
    this.keys += keys
    this.pieceBytes += bytes
    this.pieceKeys += keys
    this.previous = key
  }

  private maybeCut(key: Uint8Array): void {
    const { isDual } = this.task
    const boundary = userKeyOf(key, isDual)
    const { start, end } = this.task.range
    // Do not split inside a user key, or at the region's start, which would make an empty region. Try the next key.
    if (this.previous !== undefined && compareBytes(userKeyOf(this.previous, isDual), boundary) === 0) return
    if (compareBytes(boundary, start) <= 0 || (end.length > 0 && compareBytes(boundary, end) >= 0)) return
    this.splitKeys.push(boundary)
    this.lastPieceBytes = this.pieceBytes
    this.lastPieceKeys = this.pieceKeys
    this.pieceBytes = 0
    this.pieceKeys = 0
  }

  /** Returns the result so far. It has no split keys if the region is at most at the fraction `share` of its limits. */
  result(share = 1): SplitCheckResult {
    const { regionMaxBytes, regionMaxKeys, batchSplitLimit } = this.limits
    let splitKeys = this.splitKeys
    if (this.bytes <= share * regionMaxBytes && this.keys <= share * regionMaxKeys) splitKeys = []
    else if (
      // Join a small last piece with the one before it. A single split key must stay, because the region is over a limit.
      splitKeys.length > 1 &&
      splitKeys.length < batchSplitLimit &&
      this.pieceBytes + this.lastPieceBytes <= regionMaxBytes &&
      this.pieceKeys + this.lastPieceKeys <= regionMaxKeys
    ) {
      splitKeys = splitKeys.slice(0, -1)
    }
    return {
      regionId: this.task.regionId,
      epoch: this.task.epoch,
      splitKeys,
      bytes: this.bytes,
      keys: this.keys
    }
  }
}

/**
 * Returns the split key for `key`: a region that starts there contains the lock and all versions of the same user key.
 * The key of a version is a memcomparable user key followed by an eight-byte timestamp, which this function removes.
 * The key of a lock or of a raw value is returned unchanged. A raw key that looks like a version is shortened too,
 * which does no harm: the split key is then just below it. Source: tikv `split_observer.rs`
 * `strip_timestamp_if_exists`.
 *
 * With API version dual, a raw key can sort between the lock and the versions of a transactional key. So any suffix
 * after a memcomparable key is removed, whatever its length.
 */
export const userKeyOf = (key: Uint8Array, isDual = false): Uint8Array => {
  for (let end = groupBytes; end < key.length; end += groupBytes) {
    const padding = moreMarker - key[end - 1]!
    if (padding === 0) continue
    const isLastGroup = padding < groupBytes && key.subarray(end - 1 - padding, end - 1).every((byte) => byte === 0)
    return isLastGroup && (isDual || end === key.length - timestampBytes) ? key.slice(0, end) : key
  }
  return key
}
/**
 * Memcomparable encoding: groups of eight bytes and a marker. The marker is 0xff if more groups follow, otherwise 0xff minus
 * the number of zero bytes that pad the last group. Source: tikv `codec::bytes`.
 */
const groupBytes = 9
const moreMarker = 0xff
const timestampBytes = 8
