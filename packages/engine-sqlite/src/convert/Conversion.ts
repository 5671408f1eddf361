/**
 * Copies the rows of a `data.db` of version 1 to 4 into `data.db.blocks`, and reads that copy back. The caller holds the
 * store's locks. The journals stay as they are, because the copy contains the same batches as the old file.
 *
 *    copy ─▶ read back ─▶ (the caller checks the pages) ─▶ finish
 *
 * Invariants:
 * - The old file keeps its content. Only its write-ahead log is checkpointed, so that none outlives the file.
 * - The copy's rows and its state change in one transaction, so a later process can continue after any commit.
 * - A copy counts only while the old file has the fingerprint that the copy has recorded.
 */
import { createHash } from "node:crypto"
import { rmSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { isPresent, isShortage, syncDirectory } from "@reefkv/base"
import { allFamilies, type ColumnFamily, damagedFile, EngineError, rowSum } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { markedCause } from "../blocks/BlockTable.ts"
import { type TreeOp, TreeWriter } from "../blocks/TreeWriter.ts"
import { copyStep } from "../blocks/walk.ts"
import { mib } from "../contract/options.ts"
import { countCommit, counterName } from "../file/commitCounter.ts"
import { connect } from "../file/connection.ts"
import { isCorruptPage, repeatingFailedReads } from "../file/corruption.ts"
import { sizeOf, spaceOf } from "../file/fileSpace.ts"
import { checkpoint } from "../file/WriteAheadLog.ts"
import { walMisfit } from "../file/walMisfit.ts"
import { allInfo, deleteInfo, setInfo } from "../generated/statements.ts"
import { createFile, dataRole } from "../info/storeFile.ts"
import { addRow, differenceOf, noRows, type Totals } from "../rows/digests.ts"
import { RowFile } from "../rows/RowFile.ts"
import { type Piece, readLimits, VerifiedRows } from "../rows/verifiedRows.ts"
import { TreeTable } from "../trees/TreeTable.ts"

/** The work between two commits, which bounds the write-ahead log and the work that a kill wastes. Tests lower it. */
export const conversionLimits = { commitBytes: 8 * mib }
const cacheBytes = 4 * mib
/** The share of the copy in the time of a conversion. */
const copyShare = 0.7

/** The row of `store_info` with the `State` as JSON. */
const stateName = "conversion"
/** The row that replaces it in a finished copy: the fingerprint, and the `Damage`. */
const resultName = "converted_from"

export type Damage = "none" | "values" | "ranges"

interface State {
  readonly fingerprint: string
  /** The next family to copy. The values after the last family count the families again, for reading them back. */
  stage: number
  /** The next key in that family, in hex. */
  key: string
  damage: Damage
  /** The family and the first key, in hex, of each damaged range that was unreadable. */
  readonly unreadable: Array<readonly [ColumnFamily, string]>
  /** The rows of the old file, and those that were read back. A lost value counts as a row without bytes. */
  readonly written: Totals
  readonly read: Totals
}

export const copyPath = (path: string): string => `${path}.blocks`

export const removeCopy = (path: string): void => {
  // Delete the database file first, because it would lack commits if it remained without its write-ahead log.
  for (const suffix of ["", "-wal", "-shm"]) rmSync(copyPath(path) + suffix, { force: true })
}

/** Changes with every checkpoint. That also reveals the writers that leave `store_info` alone, such as SQLite's tools. */
export const stampOf = (path: string): string => {
  const { mtimeNs, size } = statSync(path, { bigint: true })
  return `${size} ${mtimeNs}`
}

export const badCopy = (path: string, why: string): EngineError =>
  new EngineError({
    reason: "io",
    message: `the upgraded copy has failed its check (${why}), so data.db stays; check the disk, and start again`,
    path: copyPath(path)
  })

const infoOf = (db: Database): Map<string, string> => new Map(db.prepare<[], [string, string]>(allInfo()).raw().all())

/** Opens the copy that an earlier run has left, if it was made from the same old file. */
const openEarlierCopy = (path: string, fingerprint: string): Database | undefined => {
  const copy = copyPath(path)
  if (!isPresent(copy)) return undefined
  let db: Database | undefined
  try {
    if (sizeOf(`${copy}-wal`) > 0 && walMisfit(copy) !== undefined) return undefined
    db = connect(copy, { cacheBytes, readonly: false })
    const info = infoOf(db)
    if ((info.get(stateName) ?? info.get(resultName))?.includes(fingerprint) === true) return db
  } catch (cause) {
    // Nothing depends on an unreadable copy, so it is made again.
    if (isShortage(cause)) {
      db?.close()
      throw cause
    }
  }
  db?.close()
  return undefined
}

export class Conversion {
  /** `stampOf` the old file. */
  readonly stamp: string
  readonly db: Database
  /** True if an earlier run has finished the copy. */
  readonly isFinished: boolean
  private readonly path: string
  private readonly mustBeIntact: boolean
  private readonly old: Database
  private readonly rows: RowFile
  private readonly state: State
  private readonly expectedBytes: number
  private uncommittedBytes = 0

  /** With `mustBeIntact`, any damage fails the conversion. */
  constructor(path: string, mustBeIntact: boolean) {
    this.path = path
    this.mustBeIntact = mustBeIntact
    this.old = connect(path, { cacheBytes, readonly: false })
    let db: Database | undefined
    try {
      if (sizeOf(`${path}-wal`) > 0) this.old.pragma("wal_checkpoint(TRUNCATE)")
      this.old.pragma("query_only = ON")
      const info = infoOf(this.old)
      this.rows = new RowFile(this.old)
      const [batch, { digestedBatch = batch }] = [Number(info.get("last_batch") ?? 0), this.rows]
      if (digestedBatch !== batch)
        throw damagedFile(`the table store_info (it ends at batch ${batch}, the digests at ${digestedBatch})`, path)
      this.expectedBytes = this.rows.digestedBytes() ?? spaceOf(this.old).usedBytes
      this.stamp = stampOf(path)
      const fingerprint = createHash("sha256")
        .update(JSON.stringify([this.stamp, ...info]))
        .digest("hex")
        .slice(0, 32)
      db = openEarlierCopy(path, fingerprint)
      const own = db && infoOf(db)
      const [, damage = "none"] = own?.get(resultName)?.split(" ") ?? []
      const start = {
        fingerprint,
        stage: 0,
        key: "",
        damage,
        unreadable: [],
        written: { ...noRows },
        read: { ...noRows }
      }
      this.state = JSON.parse(own?.get(stateName) ?? JSON.stringify(start))
      this.isFinished = own?.has(resultName) === true
      db ??= this.createCopy(info)
      this.db = db
      if (own !== undefined) return
      this.begin()
      // The copy keeps its own commit counter, so that no write-ahead log of the old file can be mistaken for its own.
      for (const row of info) if (row[0] !== counterName) this.db.prepare(setInfo()).run(...row)
      this.commit()
    } catch (cause) {
      db?.close()
      this.old.close()
      throw cause
    }
  }

  get damage(): Damage {
    return this.state.damage
  }

  /** An estimate of the progress, from 0 to 1. */
  get share(): number {
    const { read, stage, written } = this.state
    if (this.isFinished) return 1
    if (stage < allFamilies.length) return copyShare * Math.min(1, written.bytes / (this.expectedBytes || 1))
    return copyShare + (1 - copyShare) * Math.min(1, read.bytes / (written.bytes || 1))
  }

  /** Copies and reads back. Each step is short, and yields the time for which the caller should wait before the next. */
  *steps(): Generator<number> {
    const { state } = this
    const { length } = allFamilies
    const blocks = new TreeTable(this.db)
    const writer = new TreeWriter(blocks)
    while (state.stage < 2 * length) {
      const [cf, start] = [allFamilies[state.stage % length]!, Uint8Array.fromHex(state.key)]
      yield* state.stage < length ? this.copy(writer, cf, start) : this.readBack(blocks, cf, start)
      state.stage++
      state.key = ""
      if (state.stage !== length) continue
      // The blocks must be read back from their final place, not from the write-ahead log or from the page cache.
      if (!this.commit()) throw badCopy(this.path, "another program has it open")
      this.db.pragma("shrink_memory")
    }
    const difference = differenceOf(state.written, state.read)
    if (difference !== undefined) throw badCopy(this.path, difference)
    yield* this.confirmUnreadable()
    this.commit()
  }

  /** Records that the copy has passed all checks. */
  finish(): void {
    this.begin()
    this.db.prepare(deleteInfo()).run(stateName)
    this.db.prepare(setInfo()).run(resultName, `${this.state.fingerprint} ${this.damage}`)
    this.commitAsIs()
  }

  /** Discards the work since the last commit. */
  close(): void {
    try {
      this.db.close()
    } finally {
      this.old.close()
    }
  }

  private createCopy(info: ReadonlyMap<string, string>): Database {
    removeCopy(this.path)
    // The write-ahead log of an earlier copy must not return beside the new one.
    syncDirectory(dirname(this.path))
    createFile(copyPath(this.path), dataRole, info.get("pair_id"))
    return connect(copyPath(this.path), { cacheBytes, readonly: false })
  }

  private *copy(writer: TreeWriter, cf: ColumnFamily, start: Uint8Array): Generator<number> {
    const { written } = this.state
    for (const piece of new VerifiedRows(this.rows, cf).from(start)) {
      if (piece.type === "pause") {
        yield piece.ms
        continue
      }
      const before = written.bytes
      const ops = this.opsOf(cf, piece)
      this.begin()
      try {
        writer.write(ops)
      } catch (cause) {
        throw isCorruptPage(cause) ? badCopy(this.path, cause.message) : cause
      }
      // The readable rows of a damaged range follow it, so the position stays.
      if (piece.type === "rows" || piece.isValue) this.advance(piece.end, written.bytes - before)
      yield 0
    }
  }

  private opsOf(cf: ColumnFamily, piece: Exclude<Piece, { readonly type: "pause" }>): ReadonlyArray<TreeOp> {
    const { state } = this
    if (piece.type === "rows") {
      for (const [key, sum, value] of piece.rows) addRow(state.written, key, sum, value)
      return piece.rows.map(([key, , value]) => ({ type: "put", cf, key, value }))
    }
    const { cause, end, isUnreadable, isValue, start } = piece
    if (isUnreadable === true) state.unreadable.push([cf, start.toHex()])
    // A store cannot start without its own records, and a salvage gets more out of the old file than out of the copy.
    if (this.mustBeIntact || (cf === "raft" && !isValue))
      throw damagedFile(`the upgrade has stopped, because a range of records in the family ${cf} (${cause})`, this.path)
    if (!isValue) {
      state.damage = "ranges"
      return [{ type: "damagedRange", cf, start, end }]
    }
    if (state.damage === "none") state.damage = "values"
    state.written.rows++
    return [{ type: "damagedValue", cf, key: start }]
  }

  /** A mark is permanent, but a disk can fail for longer than the retries last. So each such range is read once more. */
  private *confirmUnreadable(): Generator<number> {
    for (const [cf, hex] of this.state.unreadable) {
      for (const piece of new VerifiedRows(this.rows, cf, { retries: false }).from(Uint8Array.fromHex(hex))) {
        if (piece.type === "damage") break
        if (piece.type === "rows") throw badCopy(this.path, "it lacks rows that the disk could not read for a while")
        yield piece.ms
      }
      yield 0
    }
  }

  private *readBack(blocks: TreeTable, cf: ColumnFamily, from: Uint8Array): Generator<number> {
    const { read } = this.state
    for (let start: Uint8Array | undefined = from; start !== undefined;) {
      const range = { cf, start, end: undefined }
      let step: ReturnType<typeof copyStep>
      try {
        step = repeatingFailedReads(() => copyStep(blocks, range, readLimits.pieceBytes))
      } catch (cause) {
        throw isCorruptPage(cause) ? badCopy(this.path, cause.message) : cause
      }
      const bad = step.found.find(({ cause, isValue }) => isValue !== true && cause !== markedCause)
      if (bad !== undefined) throw badCopy(this.path, bad.cause)
      const before = read.bytes
      for (const op of step.ops) {
        if (op.type === "put") addRow(read, op.key, rowSum(op.key, op.value), op.value)
        else if (op.type === "damagedValue") read.rows++
      }
      start = step.next
      this.advance(start, read.bytes - before)
      yield 0
    }
  }

  /** `next` is undefined at the end of a family, which the next commit records. */
  private advance(next: Uint8Array | undefined, bytes: number): void {
    this.uncommittedBytes += bytes
    if (next === undefined || this.uncommittedBytes < conversionLimits.commitBytes) return
    this.state.key = next.toHex()
    this.commit()
  }

  private begin(): void {
    if (!this.db.inTransaction) this.db.exec("BEGIN IMMEDIATE")
  }

  private commit(): boolean {
    this.begin()
    this.db.prepare(setInfo()).run(stateName, JSON.stringify(this.state))
    return this.commitAsIs()
  }

  /** Returns false if a reader has prevented the checkpoint, which makes the commit durable. */
  private commitAsIs(): boolean {
    countCommit(this.db)
    this.db.exec("COMMIT")
    this.uncommittedBytes = 0
    return checkpoint(this.db)
  }
}
