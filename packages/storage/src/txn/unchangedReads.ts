/**
 * Validates `PrewriteRequest.reads`, which lets a serializable transaction commit in one phase. The check runs in the
 * same event-loop tick as the calculation of the commit timestamp C. Any other write of a key that was read is then in
 * one of these states:
 *
 * - It is applied, as a version or a lock. The check finds it in the view.
 * - It is proposed, with a calculated timestamp. The check finds it among the unapplied commits.
 * - Its timestamp is not chosen yet. It will get at least C, because the check counts as a read (CommitTimestamps.ts).
 *
 * So the keys that were read need no latches. Commits that share C take effect in the order of their checks, and no
 * snapshot lies between them.
 */
import {
  CHECKED_KEYS_MAX,
  CHECKED_RANGES_MAX,
  compareBytes,
  compareEnds,
  type KeyRange,
  kvrpcpb,
  type metapb,
  TIMESTAMP_MAX
} from "@reefkv/wire"
import type { Environment } from "../command/Command.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import type { MvccReader } from "../mvcc/MvccReader.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"
import { ReplyPairs } from "../mvcc/ReplyPairs.ts"
import { findKey, readOf } from "../mvcc/read.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { keyOutside } from "../region/ranges.ts"
import { refusalOfRead } from "./checks.ts"
import { planScan } from "./scan.ts"

/**
 * The maximum number of versions that the check reads in all ranges together. It gives up beyond that, because it
 * blocks the thread.
 */
const versionsMax = 4 * CHECKED_KEYS_MAX

interface Check {
  readonly env: Environment
  readonly reader: MvccReader
  readonly region: metapb.Region
  /** A context with the isolation level RCCheckTS, so that a read fails on any newer version and on any write lock. */
  readonly context: kvrpcpb.Context
  /**
   * True if the region has no version newer than the reads, so that only a lock or an unapplied commit can change their
   * results.
   */
  readonly hasNoNewVersions: boolean
}

/**
 * Returns true if the reads are certainly unchanged. Returns false if they have changed or this store cannot tell. The
 * client then repeats the reads and compares the results itself.
 */
export const areReadsUnchanged = (
  env: Environment,
  { bounds, reader }: MvccTxn,
  asked: kvrpcpb.Context | undefined,
  reads: kvrpcpb.CheckedReads
): boolean => {
  const region = env.region(asked?.regionId ?? 0)?.region
  if (asked === undefined || region === undefined) return false
  if (reads.keys.length > CHECKED_KEYS_MAX || reads.ranges.length + reads.emptyRanges.length > CHECKED_RANGES_MAX)
    return false
  env.txnMemory.onRead(reads.checkTs)
  const context = { ...asked, isolationLevel: kvrpcpb.IsolationLevel.RCCheckTS }
  const check = { env, reader, region, context, hasNoNewVersions: bounds?.hasNoneAfter(reads.readTs) === true }
  return areKeysUnchanged(check, reads) && areRangesUnchanged(check, reads)
}

const areKeysUnchanged = (
  { context, env, hasNoNewVersions, reader, region }: Check,
  reads: kvrpcpb.CheckedReads
): boolean => {
  if (reads.keys.length === 0) return true
  if (refusalOfRead(env, context, reads.keys, reads.readTs) !== undefined) return false
  const keys = reads.keys.map(mvccKey)
  const stored = keys.map((key) => key.stored)
  if (keyOutside(stored, region) !== undefined) return false
  if (env.isCommitting(region.id, { ts: TIMESTAMP_MAX, keys: stored, ranges: [] })) return false
  if (hasNoNewVersions && keys.every((key) => reader.storedLock(key) === undefined)) return true
  const read = readOf(context, reads.readTs)
  return orKeyError(
    () => {
      for (const key of keys) findKey(reader, key, read)
      return true
    },
    () => false
  )
}

const hasLocks = ({ view }: MvccReader, { end, start }: KeyRange): boolean => {
  let isFound = false
  view.scan("lock", { start, end, limit: 1 }, () => {
    isFound = true
  })
  return isFound
}

const areRangesUnchanged = (
  { context, env, hasNoNewVersions, reader, region }: Check,
  reads: kvrpcpb.CheckedReads
): boolean => {
  if (reads.ranges.length + reads.emptyRanges.length === 0) return true
  let versionsLeft = versionsMax
  let keysLeft = CHECKED_KEYS_MAX
  for (const [at, { endKey, startKey }] of [...reads.ranges, ...reads.emptyRanges].entries()) {
    if (at === reads.ranges.length) keysLeft = 0
    const request = { startKey, endKey, context, version: reads.readTs, keyOnly: true, limit: keysLeft + 1 }
    const pairs = new ReplyPairs(new ReplyBudget(env.config.replyMaxBytes))
    const scan = planScan(kvrpcpb.ScanRequest.create(request), env, pairs)
    if (scan.type !== "walk") return false
    if (env.isCommitting(region.id, { ts: TIMESTAMP_MAX, keys: [], ranges: scan.ranges })) return false
    for (const range of scan.ranges) {
      if (compareBytes(range.start, region.startKey) < 0 || compareEnds(range.end, region.endKey) > 0) return false
      // This shortcut does not apply to `emptyRanges`. The client has not read those ranges, so older versions matter
      // there too.
      if (hasNoNewVersions && at < reads.ranges.length && !hasLocks(reader, range)) continue
      const walk = scan.walk(range, region)
      while (!walk.over && versionsLeft > 0) {
        versionsLeft -= Math.max(1, walk.step(reader.view, Math.min(versionsLeft, env.config.scanSliceEntries)))
      }
      if (!walk.over || walk.refusal !== undefined) return false
    }
    keysLeft -= pairs.count
    if (keysLeft < 0 || pairs.hasErrors) return false
  }
  return true
}
