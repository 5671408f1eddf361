/**
 * Reads all data of the store, so that the engine verifies its checksums. Corrupt data is found while the other replicas are
 * intact, also where no client reads. Each task reads one replica: its data, log and records. Once per round over all
 * replicas, a task reads all records of the store. A task also compares the same rows with their digests.
 */

import type { ColumnFamily, EngineError, EngineService, KeyRange, RaftLogService } from "@reefkv/engine"
import { verifyRows } from "@reefkv/engine"
import { keyInRange, type metapb, nextKey, type RegionId } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { dataFamiliesOf } from "../disk/dataFamilies.ts"
import { readEngine } from "../disk/readEngine.ts"
import { recordsRange } from "../disk/records.ts"
import { isProvenDamage, isUnreadable } from "../disk/unreadable.ts"
import { scanPause } from "./scanPause.ts"
import { verifyInBackground } from "./verifyInBackground.ts"

export interface ScrubTask {
  readonly region: metapb.Region | undefined
  /** Reads all records of the store, not only the region's. */
  readonly allRecords: boolean
  /**
   * Also compares the rows with their digests. Mismatches are not part of the result, because the engine keeps a list
   * of them.
   */
  readonly verifies?: boolean
  /**
   * True for the check after a failed read, which takes no pauses. With `verifies`, it fails unless it could compare
   * all rows.
   */
  readonly isRecheck?: boolean
}

/** Bytes of the log that are read before other fibers run. */
const logPageBytes = 256 * 1024
/**
 * The fraction of the thread's time that the scrub of a large region may take. It is small because no client waits for
 * a scrub.
 */
const timeShare = 0.02
const pauseMsMin = 50
/**
 * Caps the pause, which grows with the duration of a slice. A slice can seem very long if the process was suspended.
 */
const pauseMsMax = 1_000
const everything: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) }

/**
 * Runs one scrub task. Returns an error for each corrupt key or range, and one for a corrupt log. The scan continues
 * after them, because they stay until their peer is replaced and must not hide other damage. Any other failure ends
 * the scan. Each slice reads the newest state instead of a snapshot.
 */
export const scrub = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  { region, allRecords, isRecheck = false, verifies = isRecheck }: ScrubTask,
  sliceEntries: number
): Effect.fn.Return<ReadonlyArray<EngineError>, EngineError> {
  const found: Array<EngineError> = []
  const clock = yield* Clock.Clock
  let entries = 0
  const walk = Effect.fnUntraced(function* (family: ColumnFamily, range: KeyRange) {
    let from: Uint8Array | undefined = range.start
    while (from !== undefined) {
      const start: Uint8Array = from
      const startNanos = clock.monotonicTimeNanosUnsafe()
      from = yield* readEngine(() => {
        let visited = 0
        let last: Uint8Array | undefined
        try {
          engine.latest.scan(family, { start, end: range.end, limit: sliceEntries }, (key) => {
            visited++
            entries++
            last = key
          })
        } catch (error) {
          if (!isProvenDamage(error)) throw error
          const next = error.key === undefined ? engine.digests && error.range?.end : nextKey(error.key)
          if (next === undefined) throw error
          found.push(error)
          return next.length > 0 && keyInRange(next, start, range.end) ? next : undefined
        }
        return visited < sliceEntries || last === undefined ? undefined : nextKey(last)
      })
      const tookMs = Number(clock.monotonicTimeNanosUnsafe() - startNanos) / 1e6
      yield* scanPause(isRecheck ? 0 : entries, Math.min(pauseMsMax, Math.max(pauseMsMin, tookMs / timeShare - tookMs)))
    }
  })
  const range = region && { start: region.startKey, end: region.endKey }
  if (isRecheck && verifies) {
    const compared = yield* verifyRows(
      engine,
      range ? { families: dataFamiliesOf(engine), range } : { families: ["raft"] }
    )
    const unreadable = compared.find(isUnreadable)
    if (unreadable !== undefined) return yield* unreadable
  } else if (verifies) {
    const unreadable =
      (allRecords ? yield* verifyInBackground(engine, { families: ["raft"] }) : undefined) ??
      (range && (yield* verifyInBackground(engine, { families: dataFamiliesOf(engine), range })))
    if (unreadable !== undefined) found.push(unreadable)
  }
  if (region !== undefined) {
    for (const family of dataFamiliesOf(engine)) yield* walk(family, { start: region.startKey, end: region.endKey })
    const { id } = region
    yield* Effect.catch(readLog(raftLog, id), (error) => {
      if (error.groupId !== id) return Effect.fail(error)
      found.push(error)
      return Effect.void
    })
    if (!allRecords) yield* walk("raft", recordsRange(region.id))
  }
  if (allRecords) yield* walk("raft", everything)
  return found
})

/** The checks that read the whole file: the comparison of its rows with their digests, a scan of them, and `checkPages`. */
export type FileCheck = "digests" | "scan" | "pages"

/** True if the logs of these regions can be read, and the store's records and their rows pass `checks`. */
export const isWhollyReadable = Effect.fnUntraced(function* (
  { engine, raftLog }: { readonly engine: EngineService; readonly raftLog: RaftLogService },
  regions: ReadonlyArray<metapb.Region>,
  sliceEntries: number,
  checks: ReadonlyArray<FileCheck> = ["digests", "scan", "pages"]
): Effect.fn.Return<boolean, EngineError> {
  if (checks.includes("digests") && (yield* verifyRows(engine)).length > 0) return false
  // An engine without digests needs a scan instead, because `verifyRows` has read none of its rows.
  if (checks.includes("scan") || (checks.includes("digests") && engine.digests === undefined)) {
    for (const region of [undefined, ...regions]) {
      const task = { region, allRecords: region === undefined, isRecheck: true, verifies: false }
      if ((yield* scrub(engine, raftLog, task, sliceEntries)).length > 0) return false
    }
  } else for (const { id } of regions) yield* readLog(raftLog, id)
  if (checks.includes("pages")) yield* engine.checkPages ?? Effect.void
  return (engine.digests?.mismatches().length ?? 0) === 0
})

const readLog = Effect.fnUntraced(function* (
  raftLog: RaftLogService,
  regionId: RegionId
): Effect.fn.Return<void, EngineError> {
  let from: number | undefined = 0
  while (from !== undefined) {
    const after: number = from
    from = yield* readEngine(() => {
      const group = raftLog.group(regionId)
      if (group === undefined) return undefined
      const first = Math.max(after, group.truncated.index + 1)
      if (first > group.lastIndex) return undefined
      return first + raftLog.entries(regionId, first, group.lastIndex + 1, logPageBytes).length
    })
    yield* Effect.yieldNow
  }
})
