/**
 * Replaces a region's data by a staged snapshot, after Raft has accepted it. Until this is finished the peer serves no
 * requests and applies no entries.
 *
 * 1. Write region state `Applying` with the new region. From here to step 4 the data is neither the old nor the new
 *    state.
 * 2. Delete the data of the old and the new range, in slices.
 * 3. Write the staged chunks, one batch each. Then verify the staged chunks against their digests, while they still
 *    exist.
 * 4. In one synced batch: region state `Normal`, apply state at the snapshot's index, deletion of the staged chunks.
 *
 * The rows of a direct snapshot are in place already (peer/directSnapshot.ts), so it needs only step 4.
 *
 * The loop then resets the region's log, and only after that acknowledges the snapshot.
 *
 * - After a crash before step 4, the store finds `Applying` and repeats all steps from the staged chunks. The old range
 *   is unknown by then. Any data left in it belongs to no region, so the store deletes it at startup (`load`).
 * - After a crash after step 4, the apply state is ahead of the log, and the store resets the log when it starts.
 * - Dropping the log loses no committed entry. The entries up to the snapshot's index are in the snapshot. If the log
 *   had a later committed entry, it would also contain the snapshot's last entry, and Raft would not have accepted the
 *   snapshot.
 */

import { type ColumnFamily, type EngineError, type EngineService, type KeyRange, WriteBatch } from "@reefkv/engine"
import { nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import { dataFamiliesOf } from "../../disk/dataFamilies.ts"
import { putLineage } from "../../disk/lineage.ts"
import { readEngine } from "../../disk/readEngine.ts"
import {
  type ApplyState,
  deleteRemoval,
  putApplyState,
  putLastSource,
  putRegionState,
  stagedChunkKey,
  stagedRange
} from "../../disk/records.ts"
import { putTombstone, type Tombstone } from "../../disk/tombstone.ts"
import { failedChecksMax, isFailedRead, isProvenDamage, retryDelayMs } from "../../disk/unreadable.ts"
import { decodeChunk, putEntries, SnapshotFormatError } from "./format.ts"
import { bulkWrite, type StagedSnapshot } from "./stage.ts"
import { findMismatch } from "./verify.ts"

export interface ApplySnapshotOptions {
  /**
   * Further ranges to delete: those that the peer covered before the snapshot. The caller has checked that no other peer of
   * this store owns a part of them.
   */
  readonly alsoClear: ReadonlyArray<KeyRange>
  /**
   * The tombstone of a merge source whose keys the snapshot contains. It must be written in the batch of step 1. If it
   * were written earlier, a crash could leave a target that must still apply CommitMerge, but has no source. If it were
   * written later, two peers would own the same keys.
   */
  readonly source?: Tombstone | undefined
}

/**
 * Applies the snapshot, and returns the new apply state. A SnapshotFormatError means that a staged chunk is corrupt or
 * missing, and the peer must halt.
 */
export const applySnapshot = Effect.fnUntraced(function* (
  engine: EngineService,
  staged: StagedSnapshot,
  options: ApplySnapshotOptions
): Effect.fn.Return<ApplyState, EngineError | SnapshotFormatError> {
  const { region, regionId } = staged
  if (staged.isDirect) {
    // State `Applying` must never be written here. After a crash, the store would look for staged chunks.
    const done = new WriteBatch()
    if (options.source !== undefined) putTombstone(done, options.source)
    const applyState = yield* writeRecords(engine, staged, done)
    for (const range of options.alsoClear) yield* clearRange(engine, range)
    return applyState
  }
  const applying = new WriteBatch()
  putRegionState(applying, { kind: "Applying", region, removedPeerId: 0 })
  if (options.source !== undefined) putTombstone(applying, options.source)
  yield* engine.write(applying, { sync: false })

  for (const range of options.alsoClear) yield* clearRange(engine, range)
  yield* clearRange(engine, { start: region.startKey, end: region.endKey })

  for (let seq = 0; seq < staged.chunks; seq++) {
    const batch = yield* readChunk(engine, staged, seq)
    yield* engine.write(batch, bulkWrite)
    yield* Effect.yieldNow
  }
  const chunks = stagedRange(regionId)
  const mismatch = engine.digests && (yield* retryUnreadable(findMismatch(engine, ["raft"], chunks)))
  if (mismatch !== undefined) return yield* new SnapshotFormatError({ message: mismatch.message })
  return yield* writeRecords(engine, staged, new WriteBatch().deleteRange("raft", chunks.start, chunks.end))
})

/** Adds the region's new records to `done`, and writes it with a sync. */
const writeRecords = Effect.fnUntraced(function* (engine: EngineService, staged: StagedSnapshot, done: WriteBatch) {
  const { region, regionId, snapshot } = staged
  const { index, term } = snapshot.metadata
  const applyState: ApplyState = { appliedIndex: index, appliedTerm: term, truncatedIndex: index, truncatedTerm: term }
  putRegionState(done, { kind: "Normal", region, removedPeerId: 0, freeze: staged.freeze })
  putLastSource(done, regionId, staged.lastSourceId)
  putLineage(done, regionId, staged.lineage)
  putApplyState(done, regionId, applyState)
  // The removal record belongs to the tombstone of an earlier peer, which this region state has replaced.
  deleteRemoval(done, regionId)
  yield* engine.write(done, { sync: true })
  return applyState
})

/**
 * Retries a failed read with backoff. If the read keeps failing, the error stops the store, because a half-applied
 * snapshot cannot be undone. The next start repeats all steps.
 */
const retryUnreadable = <A>(read: Effect.Effect<A, EngineError>, attempt = 1): Effect.Effect<A, EngineError> =>
  Effect.catch(read, (error) =>
    isFailedRead(error) && attempt < failedChecksMax
      ? Effect.delay(retryUnreadable(read, attempt + 1), retryDelayMs(attempt))
      : Effect.fail(error)
  )

const readChunk = (
  engine: EngineService,
  staged: StagedSnapshot,
  seq: number
): Effect.Effect<WriteBatch, EngineError | SnapshotFormatError> =>
  Effect.flatMap(
    retryUnreadable(readEngine(() => engine.latest.get("raft", stagedChunkKey(staged.regionId, seq)))),
    (bytes) => {
      try {
        if (bytes === undefined) throw new SnapshotFormatError({ message: `staged chunk ${seq} is missing` })
        const chunk = decodeChunk(bytes)
        if (chunk.kind !== "data") throw new SnapshotFormatError({ message: `staged chunk ${seq} is not data` })
        const batch = new WriteBatch()
        putEntries(chunk.body, batch)
        return Effect.succeed(batch)
      } catch (error) {
        if (error instanceof SnapshotFormatError) return Effect.fail(error)
        throw error
      }
    }
  ).pipe(
    // A corrupt chunk concerns only this peer, which another snapshot can replace. It must not stop the store.
    Effect.mapError((error) =>
      isProvenDamage(error) && error.key !== undefined
        ? new SnapshotFormatError({ message: `staged chunk ${seq}: ${error.message}` })
        : error
    )
  )

/** Keys deleted per write. */
const clearSliceKeys = 4096

/**
 * Deletes all data of the range in slices, and yields between them. No other peer may own a part of the range. An empty end
 * means +∞, so an empty start and end delete the data of the whole store.
 */
export const clearRange = Effect.fnUntraced(function* (
  engine: EngineService,
  range: KeyRange
): Effect.fn.Return<void, EngineError> {
  for (const cf of dataFamiliesOf(engine)) {
    let from: Uint8Array | undefined = range.start
    while (from !== undefined) {
      const last: Uint8Array | undefined = yield* nthKey(engine, cf, { start: from, end: range.end }, clearSliceKeys)
      const batch = new WriteBatch()
      // Less than a slice is left: delete to the end of the range, not to the last key that the scan found.
      const end: Uint8Array = last === undefined ? range.end : nextKey(last)
      if (end.length === 0) batch.deleteFrom(cf, from)
      else batch.deleteRange(cf, from, end)
      yield* engine.write(batch, { sync: false })
      yield* Effect.yieldNow
      from = last === undefined ? undefined : nextKey(last)
    }
  }
})

/**
 * Returns the n-th key of the range, or undefined if it has fewer keys. A failed read or a bad block also returns
 * undefined, so that the caller deletes the rest of the range at once. That is how a damaged replica is removed.
 */
const nthKey = (
  engine: EngineService,
  cf: ColumnFamily,
  range: KeyRange,
  n: number
): Effect.Effect<Uint8Array | undefined, EngineError> =>
  readEngine(() => {
    let last: Uint8Array | undefined
    let found = 0
    engine.latest.scan(cf, { ...range, limit: n, keyOnly: true }, (key) => {
      last = key
      found += 1
    })
    return found < n ? undefined : last
  }).pipe(
    Effect.catch((error) => (isFailedRead(error) || isProvenDamage(error) ? Effect.undefined : Effect.fail(error)))
  )
