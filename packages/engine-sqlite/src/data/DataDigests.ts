/**
 * The main thread's part of the digest checks. It sends checks to the worker, and remembers their findings: digest
 * mismatches and unreadable ranges. Mismatches are sent back to the worker, which records them in the file. Unreadable
 * ranges are kept only in memory.
 *
 * The file can still have a mismatch in a range that a memtable has deleted, for example the range of a replaced
 * replica. Such ranges are left out of every result, because no read sees their rows and the flush will clear the
 * mismatch.
 */

import type { TableState } from "@reefkv/engine"
import {
  type ColumnFamily,
  compareBytes,
  damagedRange,
  damagedRow,
  type EngineError,
  type KeyRange,
  unreadableRange,
  type VerifiedStep,
  type WriteOp
} from "@reefkv/engine"
import { Effect } from "effect"
import { packBoundaries } from "../digest/Boundaries.ts"
import { type FamilyRange, type Finding, findingOfError, firstKey } from "../digest/RangeDigest.ts"
import { isUnreadablePage } from "../file/corruption.ts"
import { sizeOf } from "../file/fileSpace.ts"
import { toEngineError } from "../file/sqliteError.ts"
import type { FileWorker } from "../worker/FileWorker.ts"
import { failureOf, type Work, type WorkerAnswer } from "../worker/workerProtocol.ts"

type Bounds = Pick<FamilyRange, "start" | "end">

/**
 * A check starts the worker thread only for a file of at least this size, because a thread takes tens of megabytes. A
 * smaller file is likely to be in the OS page cache. It is checked on the calling thread, in steps as short as the
 * scrub's.
 */
const threadFileBytesMin = 256 * 1024 * 1024
const stepRanges = { onThread: 16, here: 1 }

/** Beyond this number, a family's findings of one kind are merged into one range that covers them all. */
const mismatchesPerFamilyMax = 256

const emptiedRangesMax = 16

/** True if `key` is below `end`. An undefined `end` is +∞. */
const isBelow = (key: Uint8Array, end: Uint8Array | undefined): boolean =>
  end === undefined || compareBytes(key, end) < 0
const endsLater = (a: Bounds, b: Bounds): boolean => b.end !== undefined && isBelow(b.end, a.end)

const overlap = (a: Bounds, b: Bounds): boolean => isBelow(a.start, b.end) && isBelow(b.start, a.end)
const contains = ({ end, start }: Bounds, key: Uint8Array): boolean => !isBelow(key, start) && isBelow(key, end)

const without = (finding: Finding, deleted: Bounds): ReadonlyArray<Finding> => {
  if (!overlap(finding, deleted)) return [finding]
  return [
    ...(isBelow(finding.start, deleted.start) ? [{ ...finding, end: new Uint8Array(deleted.start) }] : []),
    ...(endsLater(finding, deleted) ? [{ ...finding, start: new Uint8Array(deleted.end!) }] : [])
  ]
}

const beginsTransaction = (work: Work): boolean =>
  work.type === "write" ? work.isFirst : ["clear", "copyNext", "buildDigests"].includes(work.type)

export interface DataDigestsParts {
  readonly path: string
  /** If false, every step that writes runs on the worker thread, because a commit may block on a sync. */
  readonly mayBlock?: boolean
  readonly worker: () => Pick<FileWorker, "hasThread" | "prepare" | "request" | "requestWithoutStart">
  readonly memtables: () => ReadonlyArray<TableState>
  /** True if all rows of the file have a digest. */
  readonly isComplete: boolean
}

export class DataDigests {
  boundaries: () => ReadonlyArray<Uint8Array> = () => []
  /** The findings in `known`, converted to errors in advance so that reading this field is cheap. */
  mismatches: ReadonlyArray<EngineError> = []
  /**
   * The most recent range deletions that overlapped an unreadable range, and into which no row has been written since.
   * Deleting the middle of a digest's range does not split the digest. Without this list, each check would therefore
   * report the deleted part again, and deleting a replica could never clear the finding.
   */
  emptied: ReadonlyArray<FamilyRange> = []
  private readonly parts: DataDigestsParts
  private known: ReadonlyArray<Finding> = []
  /**
   * For each family, the start key of the last scan that hit a misplaced page. The key is remembered because the page's
   * region may be deleted before a check reaches the page.
   */
  private readonly badPages = new Map<ColumnFamily, Uint8Array>()
  /** True if all rows have a digest, or were unreadable. */
  private isComplete: boolean
  /** True if `buildNext` has left out unreadable rows. */
  private hasSkippedRows = false

  constructor(parts: DataDigestsParts) {
    this.parts = parts
    this.isComplete = parts.isComplete
  }

  /** Sends work to the file's worker, and records the mismatches that the worker finds. */
  request(work: Work, done: (answer: WorkerAnswer, found: VerifiedStep["found"]) => void): void {
    const context = beginsTransaction(work) && {
      digests: {
        boundaries: packBoundaries(this.boundaries()),
        mismatches: this.known.filter((one) => !one.isUnreadable)
      }
    }
    const send = "stepRanges" in work ? "requestWithoutStart" : "request"
    // The worker answers in order. When the answer to a check arrives, any memtable that the worker has flushed after
    // that check is therefore still in memory.
    this.parts.worker()[send]({ ...work, ...context }, (answer) => {
      if (work.type === "verify" && answer.type === "done")
        this.forget({ ...work.range, end: answer.next ?? work.range.end }, (one) => one.isUnreadable === true)
      done(answer, this.onFound(answer.found ?? []))
    })
  }

  /** Starts the thread if the file is large, and returns the size of the next step. */
  private prepareStep(): number {
    const worker = this.parts.worker()
    if (!worker.hasThread && sizeOf(this.parts.path) >= threadFileBytesMin) worker.prepare()
    return worker.hasThread ? stepRanges.onThread : stepRanges.here
  }

  verify(cf: ColumnFamily, { end, start }: KeyRange): Effect.Effect<VerifiedStep, EngineError> {
    const { path } = this.parts
    const range = { cf, start: new Uint8Array(start), end: end.length === 0 ? undefined : new Uint8Array(end) }
    return Effect.callback((resume) => {
      const onAnswer = (answer: WorkerAnswer, found: VerifiedStep["found"]): void => {
        const cause = failureOf(answer)
        if (answer.type === "done") resume(Effect.succeed({ next: answer.next, found }))
        else if (!isUnreadablePage(cause)) resume(Effect.fail(toEngineError(cause, "checking data.db", path)))
        else resume(Effect.succeed({ next: undefined, found: this.onFound([findingOfError(range, cause)]) }))
      }
      this.request({ type: "verify", range, stepRanges: this.prepareStep() }, onAnswer)
    })
  }

  /** Runs one step of computing digests for rows that have none yet. Does nothing during a flush. */
  buildNext(isFlushing: () => boolean): Effect.Effect<"worked" | "idle", Error> {
    if (this.hasSkippedRows && this.known.length === 0) this.isComplete = this.hasSkippedRows = false
    if (this.isComplete) return Effect.succeed("idle")
    if (this.parts.mayBlock === false) this.parts.worker().prepare()
    return Effect.callback((resume) => {
      if (isFlushing()) return resume(Effect.succeed("idle"))
      const onAnswer = (answer: WorkerAnswer): void => {
        if (answer.type === "done") this.isComplete = answer.hasMore !== true
        this.hasSkippedRows ||= answer.found?.some((one) => one.isUnreadable) === true
        resume(answer.type === "done" ? Effect.succeed("worked") : Effect.fail(failureOf(answer)!))
      }
      this.request({ type: "buildDigests", stepRanges: this.prepareStep() }, onAnswer)
    })
  }

  private onFound(findings: ReadonlyArray<Finding>): VerifiedStep["found"] {
    const visible = findings.flatMap((finding) => this.visiblePartsOf(finding))
    for (const finding of visible) if (!finding.isValue) this.remember(finding)
    return visible.map((finding) => this.errorOf(finding))
  }

  onBadPage(cf: ColumnFamily, key: Uint8Array): void {
    this.badPages.set(cf, new Uint8Array(key))
  }

  /**
   * Drops the findings that the range deletions in `ops` cover. Returns true if the file should now be rebuilt: the
   * last finding or a misplaced page was deleted, and all remaining rows have digests with no known mismatch.
   */
  onWrite(ops: ReadonlyArray<WriteOp>): boolean {
    if (this.known.length === 0 && this.badPages.size === 0 && this.emptied.length === 0) return false
    let wasDamaged = this.known.length > 0
    for (const op of ops) {
      if (op.type === "put" && this.emptied.length > 0)
        this.emptied = this.emptied.filter((one) => one.cf !== op.cf || !contains(one, op.key))
      if (op.type !== "deleteRange" && op.type !== "deleteFrom") continue
      const deleted = { start: op.start, end: op.type === "deleteRange" ? op.end : undefined }
      if (!isBelow(deleted.start, deleted.end)) continue
      const bad = this.badPages.get(op.cf)
      if (bad !== undefined && contains(deleted, bad)) {
        this.badPages.delete(op.cf)
        wasDamaged = true
      }
      if (this.known.some((one) => one.isUnreadable && one.cf === op.cf && overlap(one, deleted))) {
        const copy = { cf: op.cf, start: new Uint8Array(op.start), end: deleted.end && new Uint8Array(deleted.end) }
        this.emptied = [...this.emptied, copy].slice(-emptiedRangesMax)
      }
      this.forget({ ...deleted, cf: op.cf }, () => true)
    }
    return wasDamaged && this.coversAllRows
  }

  /** True if every row has a digest, and no mismatch or unreadable range is known. */
  get coversAllRows(): boolean {
    return this.known.length === 0 && this.isComplete
  }

  private forget(range: FamilyRange, matches: (finding: Finding) => boolean): void {
    const isAffected = (finding: Finding): boolean => finding.cf === range.cf && matches(finding)
    if (this.known.some(isAffected))
      this.setKnown(this.known.flatMap((finding) => (isAffected(finding) ? without(finding, range) : [finding])))
  }

  private visiblePartsOf(finding: Finding): ReadonlyArray<Finding> {
    const tables = this.parts.memtables().map((state) => state[finding.cf])
    // A memtable that has a newer value or a deletion hides the corrupt one.
    if (finding.isValue) return tables.some((table) => table.get(finding.start) !== undefined) ? [] : [finding]
    const emptied = this.emptied.filter(({ cf }) => finding.isUnreadable && cf === finding.cf)
    return [...tables.flatMap(({ ranges }) => ranges.ranges), ...emptied].reduce<ReadonlyArray<Finding>>(
      (parts, deleted) => parts.flatMap((part) => without(part, deleted)),
      [finding]
    )
  }

  private remember(finding: Finding): void {
    const isSameKind = ({ cf, isUnreadable }: Finding) => cf === finding.cf && !isUnreadable === !finding.isUnreadable
    const own = this.known.filter(isSameKind)
    if (own.some((one) => !isBelow(finding.start, one.start) && !endsLater(finding, one))) return
    if (own.length < mismatchesPerFamilyMax) {
      // A check of part of a digest's range reports the whole range again, so drop the earlier finding.
      if (finding.isUnreadable) this.forget(finding, isSameKind)
      this.setKnown([...this.known, finding])
      return
    }
    const { start } = own.reduce((a, b) => (isBelow(a.start, b.start) ? a : b), finding)
    const { end } = own.reduce((a, b) => (endsLater(a, b) ? a : b), finding)
    const all = { ...finding, start, end }
    this.setKnown([...this.known.filter((one) => !isSameKind(one)), all])
  }

  private setKnown(known: ReadonlyArray<Finding>): void {
    this.known = known
    this.mismatches = known.map((finding) => this.errorOf(finding))
  }

  private errorOf({ cause, cf, end = firstKey, isUnreadable, isValue, start }: Finding): EngineError {
    if (isValue) return damagedRow(cf, start, this.parts.path)
    return (isUnreadable ? unreadableRange : damagedRange)(cf, { start, end }, cause, this.parts.path)
  }
}
