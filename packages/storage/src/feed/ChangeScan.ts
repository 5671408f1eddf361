/**
 * The initial scan of a change feed registration, which finds what has changed since the registration's timestamp. It
 * first reads the locks of the range, unless the client wants only commits, and then reads the versions. It skips the
 * parts in which the engine can rule out a later commit, so that its cost follows the changes and not the range's size.
 */
import { type EngineError, isCorruption, type ReadView } from "@reefkv/engine"
import {
  appendTimestamp,
  type cdcpb,
  EMPTY,
  type KeyRange,
  keyInRange,
  keyOfVersioned,
  nextKey,
  timestampOf
} from "@reefkv/wire"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { decodeWrite, isChange } from "../mvcc/WriteRecord.ts"
import type { RowsRead } from "../region/RowChecks.ts"
import { bytesOf, type Change, prewriteIn, type RowForm, rowOf } from "./changes.ts"
import { CommitTally } from "./RecentCommits.ts"

/** A slice ends after so many bytes of rows. */
const sliceBytesMax = 1_048_576

export class ChangeScan {
  over: boolean
  /** The commits that the scan has found. */
  readonly found = new CommitTally()
  /** If true, the scan continues after a damaged range of versions. The caller must then prove that it missed no commit. */
  passesDamage = false
  /** The error of the first such range. */
  damage: EngineError | undefined
  private readonly isSkipped: boolean
  private readonly sinceTs: bigint
  private readonly form: RowForm
  private readonly range: KeyRange
  private start: Uint8Array
  private cf: "lock" | "write"
  /** A range that covers all keys whose long values were read. */
  private longValues: KeyRange | undefined

  /** `range` is in stored form. `hasNoCommits` is true if the store knows that there is no commit after `sinceTs`. */
  constructor(range: KeyRange, sinceTs: bigint, form: RowForm, hasNoCommits = false) {
    this.isSkipped = hasNoCommits && form.commitsOnly
    this.over = this.isSkipped
    this.range = range
    this.start = range.start
    this.sinceTs = sinceTs
    this.form = form
    this.cf = form.commitsOnly ? "write" : "lock"
  }

  /**
   * Returns the ranges whose digests must be verified, for a scan that reads only commits. They include the locks,
   * because resolved timestamps depend on them.
   */
  rowsRead(): ReadonlyArray<RowsRead> {
    const { longValues, range } = this
    if (this.isSkipped) return [{ cf: "lock", range }]
    const ofValues = longValues === undefined ? [] : [{ cf: "default", range: longValues } as const]
    return [{ cf: "lock", range }, { cf: "write", range }, ...ofValues]
  }

  /** Reads at most `entries` records, or skips others with as much work. */
  step(view: ReadView, entries: number): Array<cdcpb.Event_Row> {
    const { cf, form, range } = this
    if (cf === "write" && this.skipUnchanged(view, entries)) return []
    const reader = new MvccReader(view)
    const rows: Array<cdcpb.Event_Row> = []
    let bytes = 0
    let isCut = false
    let seen = 0
    let last: Uint8Array | undefined
    // Scan only the keys of the versions. Most versions are older than `sinceTs`, which the timestamp in the key shows.
    const options = { start: this.start, end: range.end, limit: entries, keyOnly: cf === "write" }
    const visit = (key: Uint8Array, value: Uint8Array): boolean => {
      seen++
      const change = cf === "lock" ? prewriteIn(key, value) : this.commitIn(view, key)
      const row = change && rowOf(reader, change, form)
      if (row !== undefined) {
        rows.push(row)
        bytes += bytesOf(row)
      }
      last = key
      isCut = bytes >= sliceBytesMax
      return !isCut
    }
    try {
      view.scan(cf, options, visit)
    } catch (error) {
      this.passDamage(error)
      return rows
    }
    if (last !== undefined && (isCut || seen === entries)) {
      this.start = nextKey(last)
      return rows
    }
    if (cf === "write") this.over = true
    this.cf = "write"
    this.start = range.start
    return rows
  }

  /** Lets the engine move the scan towards the next key with a later commit. Returns true if the scan has moved. */
  private skipUnchanged(view: ReadView, rowsMax: number): boolean {
    const { range, sinceTs, start } = this
    const ts = appendTimestamp(EMPTY, sinceTs)
    try {
      const part = view.countLive?.({ start, end: range.end, ts, countMax: Infinity, rowsMax, stopsAtNewer: true })
      if (part === undefined || part.hasNewer) return false
      if (part.rest === undefined) this.over = true
      else this.start = part.rest
      return true
    } catch (error) {
      // Commits may precede the damage. The scan sends them, and then meets the same error.
      if (isCorruption(error)) return false
      throw error
    }
  }

  /** Moves the scan past the damaged range of `error`, or rethrows the error. */
  private passDamage(error: unknown): void {
    const isOfVersions = isCorruption(error) && error.cf === "write" && this.cf === "write"
    if (!this.passesDamage || !isOfVersions || error.range === undefined || error.isUnreadable === true) throw error
    this.damage ??= error
    this.start = error.range.end
    this.over = this.start.length === 0 || !keyInRange(this.start, this.range.start, this.range.end)
  }

  private commitIn(view: ReadView, versioned: Uint8Array): Change | undefined {
    const commitTs = timestampOf(versioned)
    const bytes = commitTs <= this.sinceTs ? undefined : view.get("write", versioned)
    const write = bytes && decodeWrite(bytes)
    if (write === undefined || !isChange(write)) return undefined
    const key = keyOfVersioned(versioned)
    this.found.add(versioned)
    if (write.type === "put" && write.shortValue === undefined)
      this.longValues = { start: this.longValues?.start ?? key, end: nextKey(appendTimestamp(key, 0n)) }
    return { type: "commit", key, write, commitTs, isWhole: true, value: undefined }
  }
}
