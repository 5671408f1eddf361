/**
 * The draft, `data.db.next`, is a copy of `data.db` without its free pages. It is made in steps while the store serves
 * requests, and then replaces `data.db` (DraftSteps.ts). Runs on the worker thread, so it must not import Effect.
 *
 * Each step verifies and copies the next rows in key order, and turns a bad block into a damaged range.
 * Each memtable is flushed to both files, so the copied rows stay current.
 * The draft records the position of the copy and the number of its last batch, so that a later process can continue it.
 * If that number differs from the last batch of `data.db`, the draft has missed a memtable and is deleted. Nothing
 * depends on a draft, so it is also deleted after any failure.
 */
import { rmSync } from "node:fs"
import { fileIdentity, isShortage } from "@reefkv/base"
import { allFamilies, type ColumnFamily } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { noBytes } from "../blocks/Block.ts"
import type { FamilyRange, Finding } from "../blocks/BlockTable.ts"
import { copyStep } from "../blocks/walk.ts"
import { defaults } from "../contract/options.ts"
import { counterName } from "../file/commitCounter.ts"
import { connect } from "../file/connection.ts"
import { repeatingFailedReads, wrongContent } from "../file/corruption.ts"
import { checkpoint, WriteAheadLog } from "../file/WriteAheadLog.ts"
import { allInfo } from "../generated/statements.ts"
import { without } from "../trees/bounds.ts"
import { rootsName, TreeTable } from "../trees/TreeTable.ts"
import { MemTableWriter } from "./MemTableWriter.ts"

export const draftPath = (path: string): string => `${path}.next`

export const removeDraft = (path: string): void => {
  // Delete the database file first, because it would lack commits if it remained without its write-ahead log.
  for (const suffix of ["", "-wal", "-shm"]) rmSync(draftPath(path) + suffix, { force: true })
}

/** The budget of one step of the copy. Tests lower it. */
export const copyLimits = { stepBytes: 2 * 1024 * 1024 }
/**
 * The name of the row in the draft's `store_info` that holds the family and the hex key at which the copy continues.
 */
const positionName = "copy_from"
/**
 * The copy position of a complete draft. It may be followed by a colon and the position at which the verification
 * (checkDraft.ts) continues.
 */
const endPosition = "end"

type Info = ReadonlyMap<string, string>

export const infoOf = (db: Database): Info => new Map(db.prepare<[], [string, string]>(allInfo()).raw().all())

export const isComplete = (info: Info): boolean => info.get(positionName)?.split(":")[0] === endPosition

/**
 * Returns the position at which the verification of a complete draft continues, or an empty string if it has not begun.
 */
export const checkPositionOf = (info: Info): string => info.get(positionName)?.slice(endPosition.length + 1) ?? ""

/** Returns the rest of all families from a position on. The empty position is the start. */
export const rangesFrom = (position: string): ReadonlyArray<FamilyRange> => {
  const [name, hex = ""] = position.split(":")
  const first = position === "" ? 0 : allFamilies.indexOf(name as ColumnFamily)
  if (first < 0 || !/^([0-9a-f]{2})*$/.test(hex)) throw wrongContent("store_info is corrupt")
  return allFamilies
    .slice(first)
    .map((cf) => ({ cf, start: cf === name ? Uint8Array.fromHex(hex) : noBytes, end: undefined }))
}

export interface CopyStep {
  readonly hasMore: boolean
  /** False if the draft was complete before the step. */
  readonly hasCopied: boolean
  /** Where the check of a complete draft continues. */
  readonly checkFrom?: string | undefined
}

export class Draft {
  readonly writer: MemTableWriter
  private readonly db: Database
  private readonly wal: WriteAheadLog
  private readonly source: Database
  private readonly identity: ReturnType<typeof fileIdentity>

  /**
   * Opens the draft of the file at `path`; `source` is the connection to that file. Returns undefined if there is no
   * draft, or if the draft does not match the source and was therefore deleted. `mayBeNew` also accepts a new draft,
   * which has no rows and no batch yet.
   */
  static open(source: Database, path: string, mayBeNew: boolean): Draft | undefined {
    if (fileIdentity(draftPath(path)) === "absent") return undefined
    const attempt = (): Draft | undefined => {
      const db = connect(draftPath(path), { cacheBytes: defaults.workerCacheBytes, readonly: false })
      let opened: Draft | undefined
      try {
        if (fits(db, source, mayBeNew)) opened = new Draft(db, source, path)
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

  private constructor(db: Database, source: Database, path: string) {
    this.db = db
    this.source = source
    this.identity = fileIdentity(db.name)
    this.wal = new WriteAheadLog(draftPath(path))
    this.writer = new MemTableWriter(db, this.wal)
  }

  /**
   * Durably copies the next rows, except those in `deleted`. If this method throws, the caller must delete the draft.
   *
   * The damage that the step finds in the source is added to `found`. If the draft is already complete, `checkFrom` is
   * saved as the position of its verification.
   */
  copyNext(deleted: ReadonlyArray<FamilyRange>, found: Array<Finding>, checkFrom?: string): CopyStep {
    const { db, writer } = this
    const hasCopied = !isComplete(repeatingFailedReads(() => infoOf(db)))
    this.wal.open()
    const hasMore = repeatingFailedReads(() => {
      try {
        return this.commitStep(deleted, found, checkFrom)
      } finally {
        writer.rollback()
      }
    })
    this.wal.sync()
    // The check must read the pages from their final place, not from the write-ahead log.
    if (!repeatingFailedReads(() => checkpoint(db)) && !hasMore) throw new Error(`another program has ${db.name} open`)
    if (hasMore) return { hasCopied, hasMore }
    return { hasCopied, hasMore, checkFrom: checkPositionOf(repeatingFailedReads(() => infoOf(db))) }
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
    found: Array<Finding>,
    checkFrom: string | undefined
  ): boolean {
    const [own, other] = [infoOf(this.db), infoOf(this.source)]
    const changes = new Map([...other].filter(([name, value]) => own.get(name) !== value))
    // The draft keeps its own commit counter, so that no write-ahead log of `data.db` can be mistaken for the draft's.
    for (const name of [positionName, rootsName, counterName]) changes.delete(name)
    if (isComplete(own) && checkFrom !== undefined && checkFrom !== checkPositionOf(own))
      changes.set(positionName, checkFrom === "" ? endPosition : `${endPosition}:${checkFrom}`)
    if (isComplete(own) && changes.size === 0) return false
    const { trees } = this.writer
    trees.begin()
    if (!isComplete(own)) changes.set(positionName, this.copyFrom(own.get(positionName) ?? "", deleted, found))
    for (const row of changes) trees.table.setInfo(...row)
    trees.commit()
    return !isComplete(own) && !isComplete(changes)
  }

  /** Copies one step's rows from `position` on, and returns the next position. */
  private copyFrom(position: string, deleted: ReadonlyArray<FamilyRange>, found: Array<Finding>): string {
    const source = new TreeTable(this.source)
    let bytesLeft = copyLimits.stepBytes
    for (const range of rangesFrom(position)) {
      for (const part of without(
        range,
        deleted.filter(({ cf }) => cf === range.cf)
      )) {
        if (bytesLeft <= 0) return `${part.cf}:${part.start.toHex()}`
        const step = copyStep(source, part, bytesLeft)
        found.push(...step.found)
        this.writer.trees.write(step.ops)
        if (step.next !== undefined) return `${part.cf}:${step.next.toHex()}`
        for (const op of step.ops) if (op.type === "put") bytesLeft -= op.key.length + op.value.length
      }
    }
    return endPosition
  }

  close(): void {
    this.wal.close()
    this.db.close()
  }
}

/**
 * True if the draft has a damaged range. A flush makes one at a bad block of the draft. Such a draft is normally deleted
 * at once, but the deletion can fail or be interrupted by a crash.
 */
const hasDamage = (draft: Database): boolean => {
  const roots = new TreeTable(draft).roots()
  return allFamilies.some((cf) => roots.hasDamagedRange(cf))
}

const fits = (draft: Database, source: Database, mayBeNew: boolean): boolean => {
  const [own, other] = [infoOf(draft), infoOf(source)]
  const version = (db: Database) => db.pragma("user_version", { simple: true })
  const isNew = mayBeNew && !own.has(positionName) && !own.has("last_batch")
  return (
    version(draft) === version(source) &&
    own.get("pair_id") === other.get("pair_id") &&
    (isNew || own.get("last_batch") === other.get("last_batch")) &&
    !hasDamage(draft)
  )
}
