/**
 * Checks that the database which wrote the archive's last object still has the commits that it has sent. The writer's
 * marks (marks.ts) cannot show that, because they are in the scheduler's files. The store's files can be an older copy,
 * or can have lost their journals, independently of those.
 *
 * The check relies on this invariant: if the log is complete up to a timestamp, then a read at that timestamp finds
 * each key as the log's last change has left it. The invariant holds after any crash, because a store syncs a commit
 * before the writer sees it, and GC changes no read that it still allows. It needs no extra record, which an earlier
 * release would not keep.
 *
 * A store that is rolled back loses its newest commits. The check therefore goes back through the log until it finds a
 * put that must still be in the store. It compares commit timestamps rather than values, because a put can repeat an
 * older value. If the log has no change, it compares the base instead.
 */

import type { KvError } from "@reefkv/client"
import { type KeyRange, keyText, mapKey, nextKey } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { within } from "../archive/within.ts"
import { checkRange } from "../base/checkRange.ts"
import { encoded, writeDataFile } from "../base/dataFile.ts"
import { rangeOf } from "../base/layerPages.ts"
import { type FileEntry, readManifest } from "../base/Manifest.ts"
import { makeSink } from "../base/makeSink.ts"
import type { ClusterData, KindData } from "../endpoint/clusterData.ts"
import { damageProblem, storeDamageIn } from "../endpoint/storeDamage.ts"
import { dateOf } from "../log/calendar.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { LogChange, LogObject } from "../log/LogObject.ts"
import { readLogObject } from "../log/readLog.ts"
import { basePrefix, type Timeline, timeText } from "../log/Timeline.ts"
import type { WriterParts } from "./LogAppender.ts"
import { lostCommitsName, type Marks } from "./marks.ts"
import { Fenced, type WriterError } from "./WriterError.ts"

/** These three limits bound the work at a writer's start if the log ends with many deletes, or has no change. */
const objectsMax = 8
const keysMax = 1_024
const baseBytesMax = 16 * 1_048_576
const readsAtOnce = 16
const feedCheckMs = 10

/** A part of the archive that the store must have. */
interface Witness {
  readonly range: KeyRange
  readonly isInStore: Effect.Effect<boolean, WriterError>
  readonly text: string
}

/**
 * Finds the newest log object from `first` to `newest` that has changes. It uses a binary search on `logBytes`, because
 * an idle database can have written many objects without changes.
 */
const findChanges = Effect.fnUntraced(function* (
  read: (number: number) => Effect.Effect<LogObject, WriterError>,
  first: number,
  newest: number
): Effect.fn.Return<LogObject | undefined, WriterError> {
  if (newest < first) return undefined
  // Invariant: no object after `high` has changes, and `low` is before the object that is sought.
  let high = yield* read(newest)
  let low = first - 1
  for (let step = 1; high.changes.length === 0; step *= 2) {
    if (high.number === low + 1) return undefined
    const probe = yield* read(Math.max(high.number - step, Math.ceil((low + high.number) / 2)))
    if (probe.logBytes === high.logBytes) high = probe
    else low = probe.number
  }
  return high
})

/**
 * Returns the last change of the most recently changed keys, going back through the log until it finds a put. Returns
 * undefined if the log has no change since its last gap.
 */
const newestChanges = Effect.fnUntraced(function* (
  archive: Archive,
  { known = [], last }: Timeline,
  firstLog: number
): Effect.fn.Return<ReadonlyArray<LogChange> | undefined, WriterError> {
  const read = (number: number) => {
    const object = known.find((one) => one.number === number)
    return object === undefined ? readLogObject(archive, number) : Effect.succeed(object)
  }
  const found = new Map<string, LogChange>()
  for (let [objects, newest] = [0, last.number]; objects < objectsMax; objects++) {
    const object: LogObject | undefined = yield* findChanges(read, firstLog, newest)
    if (object === undefined && objects === 0) return undefined
    // Stop at the objects of another database. A restored database or a standby has applied those changes at other
    // commit timestamps.
    if (object === undefined || object.cluster !== last.cluster) break
    for (const change of object.changes.toReversed()) {
      // Skip changes after `last.to`, because the log can end inside a large transaction.
      if (change.commitTs > last.to || found.has(mapKey(change.key))) continue
      found.set(mapKey(change.key), change)
      if (change.value !== undefined || found.size === keysMax) return [...found.values()]
    }
    newest = object.number - 1
  }
  return [...found.values()]
})

const witnessesOf = Effect.fnUntraced(function* (
  { archive, endpoint }: Pick<WriterParts, "archive" | "endpoint">,
  timeline: Timeline,
  txn: KindData,
  untilTs: bigint
): Effect.fn.Return<ReadonlyArray<Witness>, WriterError> {
  const { commitTsAt } = endpoint.data
  const { bases, last } = timeline
  const base = bases.find(({ end }) => end === undefined)
  if (base === undefined || commitTsAt === undefined) return []
  const ofChange = ({ commitTs, key, value }: LogChange): Witness => ({
    range: { start: key, end: nextKey(key) },
    isInStore: Effect.map(commitTsAt(key, untilTs), (ts) =>
      value === undefined ? ts === undefined : ts !== undefined && ts >= commitTs
    ),
    text: `the commit of ${keyText(key)} at ${timeText(dateOf(last, commitTs))}`
  })
  const changes = yield* newestChanges(archive, timeline, base.firstLog)
  if (changes !== undefined) return changes.map(ofChange)

  const ofFile = (file: FileEntry): Witness => ({
    range: rangeOf(file),
    isInStore: Effect.suspend(() =>
      Effect.map(
        writeDataFile(makeSink(file.name), file.name, encoded(txn.pages(rangeOf(file), untilTs))),
        (found) => found?.crc32 === file.crc32 && found.bytes === file.bytes
      )
    ),
    text: `keys of the base of ${timeText(dateOf(last, base.timestamp))}`
  })
  if (base.bytes > baseBytesMax) return []
  const manifest = (yield* readManifest(within(archive, basePrefix(base.timestamp))))?.manifest
  return manifest?.cluster === last.cluster ? manifest.files.filter(({ kind }) => kind === "txn").map(ofFile) : []
})

/** True if the store cannot show an earlier state. After GC, a feed fails as `too-old`, but a read as `refused`. */
export const isHistoryGone = ({ code, reason }: KvError): boolean =>
  reason === "too-old" || code === "history-collected"

/** True if a read at `ts` lacks the newest commits of the timeline. A standby has applied them at later timestamps. */
export const lacksNewestCommits = Effect.fnUntraced(function* (
  parts: Pick<WriterParts, "archive" | "endpoint">,
  timeline: Timeline,
  ts: bigint
): Effect.fn.Return<boolean, WriterError> {
  const witnesses = yield* witnessesOf(parts, timeline, parts.endpoint.data.kindsFor(["txn"])[0]!, ts)
  return (yield* Effect.forEach(witnesses, ({ isInStore }) => isInStore, { concurrency: readsAtOnce })).includes(false)
})

/**
 * Fails with `too-old` if a range deletion has removed keys after `untilTs`. Such keys are missing from reads at
 * `untilTs` too, so their absence proves no loss.
 */
const checkHistory = Effect.fnUntraced(function* (
  { openCommitFeed, timestamp }: ClusterData,
  untilTs: bigint
): Effect.fn.Return<void, KvError, Scope.Scope> {
  if (openCommitFeed === undefined) return
  const feed = yield* openCommitFeed(untilTs, () => {})
  const ts = yield* timestamp
  feed.demand(ts)
  while (!feed.hasReached(ts)) yield* Effect.sleep(feedCheckMs)
  yield* feed.take
}, Effect.scoped)

/** Returns a description of something that the archive has and the store lacks, or undefined if nothing is missing. */
const findLost = Effect.fnUntraced(function* (
  parts: Pick<WriterParts, "archive" | "endpoint">,
  timeline: Timeline,
  txn: KindData,
  untilTs: bigint
): Effect.fn.Return<string | undefined, WriterError> {
  const witnesses = yield* witnessesOf(parts, timeline, txn, untilTs)
  const areInStore = yield* Effect.forEach(witnesses, ({ isInStore }) => isInStore, { concurrency: readsAtOnce })
  const lost = witnesses[areInStore.indexOf(false)]
  if (lost === undefined) return undefined
  // Read again after a check for damage, because a single damaged replica may have answered. The check halts that
  // replica, so the second read goes to the next leader.
  yield* checkRange(txn, lost.range, untilTs)
  if (yield* lost.isInStore) return undefined
  yield* checkHistory(parts.endpoint.data, untilTs)
  return lost.text
})

/**
 * Describes a commit that the archive has and the store lacks, or returns undefined. `untilTs` is the timestamp up to
 * which the log is complete.
 */
export const findLostCommit = Effect.fnUntraced(function* (
  parts: Pick<WriterParts, "archive" | "endpoint">,
  marks: Marks,
  timeline: Timeline,
  untilTs: bigint
): Effect.fn.Return<string | undefined, WriterError> {
  const { data } = parts.endpoint
  const txn = data.kinds.find(({ kind }) => kind === "txn")
  if (txn === undefined || data.isTikv === true) return undefined
  return yield* Effect.catchIf(
    findLost(parts, timeline, txn, untilTs),
    // These errors leave the check without a result, and do not stop the writer. A store that knows of its damage sends
    // no damaged data, so its log may continue. After GC or a range deletion, the log gets a gap instead.
    (error) =>
      error._tag === "KvError"
        ? isHistoryGone(error) || storeDamageIn(error) !== undefined
        : error._tag !== "Fenced" && isDamage(error),
    // Without a new result, the recorded result still applies. That matters because the GC hold ends a day after a
    // refusal, and the check can then no longer run.
    () => Effect.succeed(marks.lostCommits(timeline.last.log))
  )
})

/** Records the result of `findLostCommit`, and fails with Fenced if the store lacks a commit. */
export const checkSentCommits = Effect.fnUntraced(function* (
  parts: WriterParts,
  marks: Marks,
  timeline: Timeline,
  untilTs: bigint
): Effect.fn.Return<void, WriterError> {
  const { archive, endpoint } = parts
  const { noun, records } = endpoint
  const { log } = timeline.last
  const recorded = marks.lostCommits(log)
  const lost = yield* findLostCommit(parts, marks, timeline, untilTs)
  if (lost !== recorded) yield* records.set(lostCommitsName(log), lost)
  if (lost === undefined) return
  const message = damageProblem(
    `the backup to ${archive.name} is not continued`,
    `this ${noun} has sent ${lost}, but its store lacks that. The store's files are an older copy, or have lost writes. Put the right files back, or restore the archive into an empty ${noun}. To keep this state, name another archive`
  )
  return yield* new Fenced({ reason: "lost-commits", message })
})
