/**
 * Implements `Digests`. It sends checks to the worker, and remembers the damage that reads, checks, flushes and copies
 * find: ranges whose block does not match its parent, and unreadable ranges. The list is kept only in memory, because the
 * trees show the same damage after a restart.
 *
 * The file can still have a mismatch in a range that a memtable has deleted, for example the range of a replaced
 * replica. Such ranges are left out of every result, because no read sees their rows and the flush will clear the
 * mismatch.
 */

import type { ColumnFamily, EngineError, KeyRange, TableState, VerifiedStep, WriteOp } from "@reefkv/engine"
import { Effect } from "effect"
import { isBelow } from "../blocks/Block.ts"
import type { FamilyRange, Finding } from "../blocks/BlockTable.ts"
import { errorOfFinding } from "../blocks/TreeReader.ts"
import { sizeOf } from "../file/fileSpace.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { endsLater, without } from "../trees/bounds.ts"
import type { FileWorker } from "../worker/FileWorker.ts"
import { failureOf, type Work, type WorkerAnswer } from "../worker/workerProtocol.ts"

/**
 * A check starts the worker thread only for a file of at least this size, because a thread takes tens of megabytes. A
 * smaller file is likely to be in the OS page cache. It is checked on the calling thread, in steps as short as the
 * scrub's.
 */
const threadFileBytesMin = 256 * 1024 * 1024
const stepBytes = { onThread: 4 * 1024 * 1024, here: 256 * 1024 }

/** Beyond this number, a family's findings of one kind are merged into one range that covers them all. */
const mismatchesPerFamilyMax = 256

export interface DataDigestsParts {
  readonly path: string
  readonly worker: () => Pick<FileWorker, "hasThread" | "prepare" | "request" | "requestWithoutStart">
  readonly memtables: () => ReadonlyArray<TableState>
}

export class DataDigests {
  /** The findings in `known`, converted to errors in advance so that reading this field is cheap. */
  mismatches: ReadonlyArray<EngineError> = []
  private readonly parts: DataDigestsParts
  private known: ReadonlyArray<Finding> = []

  constructor(parts: DataDigestsParts) {
    this.parts = parts
  }

  /** Sends work to the file's worker, and records the mismatches that the worker finds. */
  request(work: Work, done: (answer: WorkerAnswer, found: VerifiedStep["found"]) => void): void {
    const send = work.type === "verify" ? "requestWithoutStart" : "request"
    // The worker answers in order. When the answer to a check arrives, any memtable that the worker has flushed after
    // that check is therefore still in memory.
    this.parts.worker()[send](work, (answer) => {
      if (work.type === "verify" && answer.type === "done")
        this.forget({ ...work.range, end: answer.next ?? work.range.end }, (one) => one.isUnreadable === true)
      done(answer, this.onFound(answer.found ?? []))
    })
  }

  /** Starts the thread if the file is large, and returns the size of the next step. */
  private prepareStep(): number {
    const worker = this.parts.worker()
    if (!worker.hasThread && sizeOf(this.parts.path) >= threadFileBytesMin) worker.prepare()
    return worker.hasThread ? stepBytes.onThread : stepBytes.here
  }

  verify(cf: ColumnFamily, { end, start }: KeyRange): Effect.Effect<VerifiedStep, EngineError> {
    const { path } = this.parts
    const range = { cf, start: new Uint8Array(start), end: end.length === 0 ? undefined : new Uint8Array(end) }
    return Effect.callback((resume) => {
      const onAnswer = (answer: WorkerAnswer, found: VerifiedStep["found"]): void => {
        if (answer.type === "done") resume(Effect.succeed({ next: answer.next, found }))
        else resume(Effect.fail(toEngineError(failureOf(answer), "checking data.db", path)))
      }
      this.request({ type: "verify", range, stepBytes: this.prepareStep() }, onAnswer)
    })
  }

  /** Lists the findings, and returns those that no memtable hides. */
  onFound(findings: ReadonlyArray<Finding>): VerifiedStep["found"] {
    const visible = findings.flatMap((finding) => this.visiblePartsOf(finding))
    for (const finding of visible) if (!finding.isValue) this.remember(finding)
    return visible.map((finding) => errorOfFinding(finding, this.parts.path))
  }

  /**
   * Drops the findings that the range deletions in `ops` cover. Returns true if the last finding was dropped, so that
   * the file should now be rebuilt.
   */
  onWrite(ops: ReadonlyArray<WriteOp>): boolean {
    if (this.known.length === 0) return false
    for (const op of ops) {
      if (op.type !== "deleteRange" && op.type !== "deleteFrom") continue
      const deleted = { cf: op.cf, start: op.start, end: op.type === "deleteRange" ? op.end : undefined }
      if (isBelow(deleted.start, deleted.end)) this.forget(deleted, () => true)
    }
    return this.known.length === 0
  }

  private forget(range: FamilyRange, matches: (finding: Finding) => boolean): void {
    const isAffected = (finding: Finding): boolean => finding.cf === range.cf && matches(finding)
    if (this.known.some(isAffected))
      this.setKnown(this.known.flatMap((finding) => (isAffected(finding) ? without(finding, [range]) : [finding])))
  }

  private visiblePartsOf(finding: Finding): ReadonlyArray<Finding> {
    const tables = this.parts.memtables().map((state) => state[finding.cf])
    // A memtable that has a newer value or a deletion hides the corrupt one.
    if (finding.isValue) return tables.some((table) => table.get(finding.start) !== undefined) ? [] : [finding]
    return without(
      finding,
      tables.flatMap(({ ranges }) => ranges.ranges)
    )
  }

  private remember(finding: Finding): void {
    const isSameKind = ({ cf, isUnreadable }: Finding) => cf === finding.cf && !isUnreadable === !finding.isUnreadable
    const own = this.known.filter(isSameKind)
    if (own.some((one) => !isBelow(finding.start, one.start) && !endsLater(finding, one))) return
    if (own.length < mismatchesPerFamilyMax) {
      // A check of part of a block's range reports the whole range again, so drop the earlier finding.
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
    this.mismatches = known.map((finding) => errorOfFinding(finding, this.parts.path))
  }
}
