/**
 * `data.db.next`: a copy of the data without its free pages, which is made in steps while the store serves, and then takes the place
 * of `data.db` (DraftSteps.ts). Runs on the worker thread, so it must not import Effect.
 *
 * Each step copies the next rows in key order. Each memtable is written to both files, so the copied rows stay current. The draft has
 * the position of the copy and the number of its last batch, so a later process continues it. If that number is not the one of
 * `data.db`, a memtable is missing, and the draft is deleted. Nothing depends on a draft, so any failure of it deletes it too.
 */
import { rmSync } from "node:fs"
import { fileIdentity, isShortage } from "@reefkv/disk/internal"
import type { ColumnFamily } from "@reefkv/engine"
import { isSumOfKey } from "@reefkv/engine/checksum"
import type { Database } from "better-sqlite3"
import { countedTransaction, counterName, parseCounter } from "../commitCounter.ts"
import { connect } from "../connection.ts"
import { repeatingFailedReads, wrongContent } from "../corruption.ts"
import { DigestTable } from "../digest/DigestTable.ts"
import { wholeFamily } from "../digest/RangeChecker.ts"
import { type FamilyRange, mismatched, taggedFamilies } from "../digest/RangeDigest.ts"
import { defaults } from "../options.ts"
import { MemTableWriter, type WriterStatements } from "../table/MemTableWriter.ts"
import { WriteAheadLog } from "../WriteAheadLog.ts"

export const draftPath = (path: string): string => `${path}.next`

export const removeDraft = (path: string): void => {
  // Delete the database file first, because it would lack commits if it remained without its write-ahead log.
  for (const suffix of ["", "-wal", "-shm"]) rmSync(draftPath(path) + suffix, { force: true })
}

const stepBytes = 2 * 1024 * 1024
/** What a row costs besides its bytes. */
const rowBytes = 256
/** In `store_info` of the draft: the family and the key, in hex, at which the copy continues. */
const positionName = "copy_from"
/**
 * The position of a complete draft. After a colon follows where its check (checkDraft.ts) continues. Older releases take
 * both forms for the start of the last family, and copy that again. A row of its own would not do for the check: they
 * would copy it from `data.db` into the next draft.
 */
const endPosition = "end"

export type Row = readonly [key: Uint8Array, sum: number, value: Uint8Array]
type Info = ReadonlyMap<string, string>

export const infoOf = (db: Database, { allInfo }: WriterStatements): Info =>
  new Map(db.prepare<[], [string, string]>(allInfo).raw().all())

export const isComplete = (info: Info): boolean => info.get(positionName)?.split(":")[0] === endPosition

/** Where the check of a complete draft continues. Empty at its start. */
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

/** The keys of a family from `from` on, without the `deleted` ranges, which may overlap. */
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
   * Undefined if there is no draft, or it did not fit `source`, the connection to `path`. A new draft has no rows and
   * no batch.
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
      // Treat it like a draft that does not fit.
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
   * Copies the next rows durably, except those in `deleted`. `vouchFor` must throw if the source's rows in a range differ
   * from their digests, because the draft computes its own digests from the rows that it gets. If this throws, the draft
   * must be dropped. A draft that is complete already saves `checkFrom` as the position of its check.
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
   * The file at the draft's path replaces `data.db`, so it must be the one that has got the rows. Throws if it is another
   * one, and returns false if the system cannot tell.
   */
  isAtItsPath(): boolean {
    const found = fileIdentity(this.db.name)
    if (found === "unknown" || this.identity === "unknown") return false
    if (found !== this.identity) throw new Error(`${this.db.name} was deleted or replaced`)
    return true
  }

  /** True if rows are left. A complete draft gets only `checkFrom`, and what has changed in the source's `store_info`. */
  private commitStep(
    deleted: ReadonlyArray<FamilyRange>,
    vouchFor: (copied: FamilyRange) => void,
    checkFrom: string | undefined
  ): boolean {
    const { db, source, statements } = this
    const [own, other] = [infoOf(db, statements), infoOf(source, statements)]
    const changes = new Map([...other].filter(([name, value]) => own.get(name) !== value))
    changes.delete(positionName)
    // The draft keeps its own commit counter, so that no log of `data.db` fits it.
    changes.delete(counterName)
    if (isComplete(own) && checkFrom !== undefined && checkFrom !== checkPositionOf(own)) {
      // An older release that copies rows may keep the position. It also copies the source's counter, and so fails `fits`.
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

  /** Returns the next position. */
  private copyFrom(
    position: string | undefined,
    deleted: ReadonlyArray<FamilyRange>,
    vouchFor: (copied: FamilyRange) => void
  ): string {
    const families = Object.keys(this.statements.families) as Array<ColumnFamily>
    const [first = families[0], hex = ""] = position?.split(":") ?? []
    const left = { bytes: stepBytes }
    for (const cf of families.slice(families.indexOf(first as ColumnFamily))) {
      for (const part of partsWithout(cf, Buffer.from(cf === first ? hex : "", "hex"), deleted)) {
        const next = this.copyRows(part, left)
        vouchFor({ ...part, end: next ?? part.end })
        if (next !== undefined) return `${cf}:${Buffer.from(next).toString("hex")}`
      }
    }
    return endPosition
  }

  /** Returns the first key that was not copied. A corrupt value keeps its wrong sum. */
  private copyRows(range: FamilyRange, left: { bytes: number }): Uint8Array | undefined {
    for (const [key, sum, value] of rowsIn(this.source, this.statements, range)) {
      // In the copy a corrupt key would be at another position, where reads of the true key do not notice it.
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

/** False if a reader has kept pages in the write-ahead log. */
const checkpoint = (db: Database): boolean => {
  const [result] = db.pragma("wal_checkpoint(PASSIVE)") as [Record<"busy" | "checkpointed" | "log", number>]
  return result.busy === 0 && result.checkpointed === result.log
}

/** A commit can record a lost write, and the draft's deletion can then fail or be cut off by a crash. */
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
    // Older releases copy the counter too. A leftover log of `data.db` could then seem to fit the draft.
    (ownId === undefined || ownId !== otherId) &&
    version(draft) === version(source) &&
    own.get("pair_id") === other.get("pair_id") &&
    (isNew || own.get("last_batch") === other.get("last_batch")) &&
    !hasMismatch(draft, statements)
  )
}
