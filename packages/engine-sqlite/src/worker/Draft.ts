/**
 * The draft, `data.db.next`, is a copy of `data.db` without its free pages. It is made in steps while the store serves
 * requests, and then replaces `data.db` (DraftSteps.ts). Runs on the worker thread, so it must not import Effect.
 *
 * Each step copies the next rows in key order. Each memtable is flushed to both files, so the copied rows stay current.
 * The draft records the position of the copy and the number of its last batch, so that a later process can continue it.
 * If that number differs from the last batch of `data.db`, the draft has missed a memtable and is deleted. Nothing
 * depends on a draft, so it is also deleted after any failure.
 */
import { rmSync } from "node:fs"
import { fileIdentity, isShortage } from "@reefkv/base"
import type { ColumnFamily } from "@reefkv/engine"
import { isSumOfKey } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { defaults } from "../contract/options.ts"
import { DigestTable } from "../digest/DigestTable.ts"
import { wholeFamily } from "../digest/RangeChecker.ts"
import { type FamilyRange, mismatched, taggedFamilies } from "../digest/RangeDigest.ts"
import { countedTransaction, counterName, parseCounter } from "../file/commitCounter.ts"
import { connect } from "../file/connection.ts"
import { repeatingFailedReads, wrongContent } from "../file/corruption.ts"
import { checkpoint, WriteAheadLog } from "../file/WriteAheadLog.ts"
import { MemTableWriter, type WriterStatements } from "./MemTableWriter.ts"

export const draftPath = (path: string): string => `${path}.next`

export const removeDraft = (path: string): void => {
  // Delete the database file first, because it would lack commits if it remained without its write-ahead log.
  for (const suffix of ["", "-wal", "-shm"]) rmSync(draftPath(path) + suffix, { force: true })
}

/** The budget of one step of the copy. Tests lower it. */
export const copyLimits = { stepBytes: 2 * 1024 * 1024 }
/** The fixed cost of copying a row, expressed in bytes of a step's budget. */
const rowBytes = 256
/**
 * The name of the row in the draft's `store_info` that holds the family and the hex key at which the copy continues.
 */
const positionName = "copy_from"
/**
 * The copy position of a complete draft. It may be followed by a colon and the position at which the verification
 * (checkDraft.ts) continues. Older releases read both forms as the start of the last family, and copy that family
 * again. The verification's position has no separate row, because older releases would copy such a row from `data.db`
 * into the next draft.
 */
const endPosition = "end"

export type Row = readonly [key: Uint8Array, sum: number, value: Uint8Array]
type Info = ReadonlyMap<string, string>

export const infoOf = (db: Database, { allInfo }: WriterStatements): Info =>
  new Map(db.prepare<[], [string, string]>(allInfo).raw().all())

export const isComplete = (info: Info): boolean => info.get(positionName)?.split(":")[0] === endPosition

/**
 * Returns the position at which the verification of a complete draft continues, or an empty string if it has not begun.
 */
export const checkPositionOf = (info: Info): string => info.get(positionName)?.slice(endPosition.length + 1) ?? ""

export const rowsIn = (
  db: Database,
  { families }: WriterStatements,
  { cf, end, start }: FamilyRange
): Iterable<Row> => {
  const rows = db.prepare<Array<Uint8Array>, Row>(families[cf][end === undefined ? "rowsFrom" : "rowsOfRange"]).raw()
  return end === undefined ? rows.iterate(start) : rows.iterate(start, end)
}

export interface CopyStep {
  readonly hasMore: boolean
  /** False if the draft was complete before the step. */
  readonly hasCopied: boolean
  /** Where the check of a complete draft continues. */
  readonly checkFrom?: string | undefined
}

/** Yields the key ranges of a family from `from` on that lie outside the `deleted` ranges, which may overlap. */
function* partsWithout(
  cf: ColumnFamily,
  from: Uint8Array,
  deleted: ReadonlyArray<FamilyRange>
): Generator<FamilyRange> {
  let start = from
  for (const hole of deleted.filter((range) => range.cf === cf).sort((a, b) => Buffer.compare(a.start, b.start))) {
    if (Buffer.compare(start, hole.start) < 0) yield { cf, start, end: hole.start }
    if (hole.end === undefined) return
    if (Buffer.compare(start, hole.end) < 0) start = hole.end
  }
  yield { cf, start, end: undefined }
}

export class Draft {
  readonly writer: MemTableWriter
  private readonly db: Database
  private readonly wal: WriteAheadLog
  private readonly source: Database
  private readonly statements: WriterStatements
  private readonly identity: ReturnType<typeof fileIdentity>

  /**
   * Opens the draft of the file at `path`; `source` is the connection to that file. Returns undefined if there is no
   * draft, or if the draft does not match the source and was therefore deleted. `mayBeNew` also accepts a new draft,
   * which has no rows and no batch yet.
   */
  static open(source: Database, path: string, statements: WriterStatements, mayBeNew: boolean): Draft | undefined {
    if (fileIdentity(draftPath(path)) === "absent") return undefined
    const attempt = (): Draft | undefined => {
      const db = connect(draftPath(path), { cacheBytes: defaults.workerCacheBytes, readonly: false })
      let opened: Draft | undefined
      try {
        if (fits(db, source, statements, mayBeNew)) opened = new Draft(db, source, path, statements)
        return opened
      } finally {
        if (opened === undefined) db.close()
      }
    }
    try {
      const draft = repeatingFailedReads(attempt)
      if (draft !== undefined) return draft
    } catch (cause) {
      if (isShortage(cause)) throw cause
      // After any other error, delete the draft, as if it did not match the source.
    }
    removeDraft(path)
    return undefined
  }

  private constructor(db: Database, source: Database, path: string, statements: WriterStatements) {
    this.db = db
    this.source = source
    this.statements = statements
    this.identity = fileIdentity(db.name)
    this.wal = new WriteAheadLog(draftPath(path))
    this.writer = new MemTableWriter(db, this.wal, statements)
  }

  /**
   * Durably copies the next rows, except those in `deleted`. If this method throws, the caller must delete the draft.
   *
   * `vouchFor` must throw if the source's rows in a range differ from their digests. This check is needed because the
   * draft computes its own digests from the rows that it receives. If the draft is already complete, `checkFrom` is
   * saved as the position of its verification.
   */
  copyNext(deleted: ReadonlyArray<FamilyRange>, vouchFor: (copied: FamilyRange) => void, checkFrom?: string): CopyStep {
    const { db, statements, writer } = this
    const hasCopied = !isComplete(repeatingFailedReads(() => infoOf(db, statements)))
    this.wal.open()
    const hasMore = repeatingFailedReads(() => {
      try {
        return this.commitStep(deleted, vouchFor, checkFrom)
      } finally {
        writer.rollback()
      }
    })
    this.wal.sync()
    // The check must read the pages from their final place, not from the write-ahead log.
    if (!repeatingFailedReads(() => checkpoint(db)) && !hasMore) throw new Error(`another program has ${db.name} open`)
    if (hasMore) return { hasCopied, hasMore }
    return { hasCopied, hasMore, checkFrom: checkPositionOf(repeatingFailedReads(() => infoOf(db, statements))) }
  }

  /**
   * Checks that the file at the draft's path is still the file that received the rows, because that path will replace
   * `data.db`. Throws if it is a different file. Returns false if the OS cannot identify files.
   */
  isAtItsPath(): boolean {
    const found = fileIdentity(this.db.name)
    if (found === "unknown" || this.identity === "unknown") return false
    if (found !== this.identity) throw new Error(`${this.db.name} was deleted or replaced`)
    return true
  }

  /**
   * Commits one step of the copy, and returns true if rows are left. If the draft is already complete, only `checkFrom`
   * and the changes in the source's `store_info` are written.
   */
  private commitStep(
    deleted: ReadonlyArray<FamilyRange>,
    vouchFor: (copied: FamilyRange) => void,
    checkFrom: string | undefined
  ): boolean {
    const { db, source, statements } = this
    const [own, other] = [infoOf(db, statements), infoOf(source, statements)]
    const changes = new Map([...other].filter(([name, value]) => own.get(name) !== value))
    changes.delete(positionName)
    // The draft keeps its own commit counter, so that no write-ahead log of `data.db` can be mistaken for the draft's.
    changes.delete(counterName)
    if (isComplete(own) && checkFrom !== undefined && checkFrom !== checkPositionOf(own)) {
      // Make sure that the source has a commit counter. An older release may copy more rows and keep this position,
      // which would then be wrong. That release also copies the source's counter, which makes `fits` reject the draft.
      if (!other.has(counterName)) countedTransaction(source, () => true)
      changes.set(positionName, checkFrom === "" ? endPosition : `${endPosition}:${checkFrom}`)
    }
    if (isComplete(own) && changes.size === 0) return false
    const { digest } = this.writer.rows
    digest.begin()
    if (!isComplete(own)) changes.set(positionName, this.copyFrom(own.get(positionName), deleted, vouchFor))
    for (const row of changes) db.prepare(statements.setInfo).run(...row)
    digest.commit()
    return !isComplete(own) && !isComplete(changes)
  }

  /** Copies one step's rows from `position` on, and returns the next position. */
  private copyFrom(
    position: string | undefined,
    deleted: ReadonlyArray<FamilyRange>,
    vouchFor: (copied: FamilyRange) => void
  ): string {
    const families = Object.keys(this.statements.families) as Array<ColumnFamily>
    const [first = families[0], hex = ""] = position?.split(":") ?? []
    const left = { bytes: copyLimits.stepBytes }
    for (const cf of families.slice(families.indexOf(first as ColumnFamily))) {
      for (const part of partsWithout(cf, Buffer.from(cf === first ? hex : "", "hex"), deleted)) {
        const next = this.copyRows(part, left)
        vouchFor({ ...part, end: next ?? part.end })
        if (next !== undefined) return `${cf}:${next.toHex()}`
      }
    }
    return endPosition
  }

  /**
   * Copies rows of `range` until the budget in `left` is used up. Returns the first key that was not copied, or
   * undefined if all were. A corrupt value is copied with its mismatching checksum.
   */
  private copyRows(range: FamilyRange, left: { bytes: number }): Uint8Array | undefined {
    for (const [key, sum, value] of rowsIn(this.source, this.statements, range)) {
      // Refuse to copy a corrupt key. It would be sorted to a different position in the copy, where reads of the true
      // key would not detect it.
      if (!(key instanceof Uint8Array && isSumOfKey(sum, key)))
        throw wrongContent("a key is corrupt: its checksum does not match")
      if (left.bytes <= 0) return key
      this.writer.rows.put(range.cf, [key, sum, value])
      left.bytes -= rowBytes + key.length + value.length
    }
    return undefined
  }

  close(): void {
    this.wal.close()
    this.db.close()
  }
}

/**
 * True if the draft has recorded a digest mismatch. Such a draft is normally deleted at once, but the deletion can fail
 * or be interrupted by a crash.
 */
const hasMismatch = (draft: Database, statements: WriterStatements): boolean => {
  const table = new DigestTable(draft, statements)
  if (!table.exists()) return false
  for (const cf of taggedFamilies)
    for (const { rows } of table.overlapping(wholeFamily(cf))) if (rows === mismatched) return true
  return false
}

const fits = (draft: Database, source: Database, statements: WriterStatements, mayBeNew: boolean): boolean => {
  const [own, other] = [infoOf(draft, statements), infoOf(source, statements)]
  const version = (db: Database) => db.pragma("user_version", { simple: true })
  const isNew = mayBeNew && !own.has(positionName) && !own.has("last_batch")
  const [ownId, otherId] = [own, other].map((info) => parseCounter(info.get(counterName))?.fileId)
  return (
    // Reject a draft that has the source's file id, as the drafts of older releases do. A leftover write-ahead log of
    // `data.db` could seem to belong to such a draft.
    (ownId === undefined || ownId !== otherId) &&
    version(draft) === version(source) &&
    own.get("pair_id") === other.get("pair_id") &&
    (isNew || own.get("last_batch") === other.get("last_batch")) &&
    !hasMismatch(draft, statements)
  )
}
