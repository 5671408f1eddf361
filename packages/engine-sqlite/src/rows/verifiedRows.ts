/**
 * Reads a family of the old layout in key order, and verifies it.
 *
 * Invariant: each key from the start on lies in a piece of damage, or in a piece of rows that match their checksums and their
 * digest. So a row that the file has lost is never passed over in silence, as far as the file has digests. A range that
 * differs from its digest is followed by its readable rows, for a salvage.
 */
import { type ColumnFamily, compareBytes, isBytes, isSumOfKey, rowSum, successor } from "@reefkv/engine"
import { isCorruptPage, isUnreadablePage, wrongContent } from "../file/corruption.ts"
import { addRow, differenceOf, isCounted, mismatched, noRows, type Totals } from "./digests.ts"
import type { Bounds, RowFile, StoredRow } from "./RowFile.ts"

export type Row = readonly [key: Uint8Array, sum: number, value: Uint8Array]

interface Fault {
  readonly cause: string
  /** The range has only the key `start`, whose value is corrupt. */
  readonly isValue?: boolean
  /** A page could not be read, which may be transient. */
  readonly isUnreadable?: boolean
}

export type Piece =
  /** All rows from the end of the previous piece up to `end`. */
  | { readonly type: "rows"; readonly rows: ReadonlyArray<Row>; readonly end: Uint8Array | undefined }
  | ({ readonly type: "damage" } & Fault & Bounds)
  /** The reader has worked without a result. The caller should wait for `ms` before it continues. */
  | { readonly type: "pause"; readonly ms: number }

/** Tests lower these limits. */
export const readLimits = {
  /** The work between two pieces. */
  pieceBytes: 512 * 1024,
  /** A digest usually has at most 4 MiB. A range beyond this size is read twice, instead of being held in memory. */
  heldBytesMax: 8 * 1024 * 1024
}
/** The fixed cost of a row, in time and in memory, expressed in bytes. */
const rowBytes = 256
/**
 * The pauses between the attempts to read a page. SQLite reports a failed read as a corrupt page, and a disk can fail for
 * some seconds without any damage. Once a page has failed them all, later pages get only the first.
 */
const retryPausesMs = [100, 400, 1_500, 6_000]

const hasIntactKey = (row: StoredRow): row is readonly [Uint8Array, number, unknown] =>
  isBytes(row[0]) && typeof row[1] === "number" && isSumOfKey(row[1], row[0])
const isBelow = (key: Uint8Array, end: Uint8Array | undefined): boolean =>
  end === undefined || compareBytes(key, end) < 0
const costOf = ([key, , value]: Row): number => rowBytes + key.length + value.length
const damage = ({ end, start }: Bounds, fault: Fault): Piece => ({ type: "damage", start, end, ...fault })
const breath: Piece = { type: "pause", ms: 0 }
const corruptKey: Fault = { cause: "a key is corrupt" }

export class VerifiedRows {
  private readonly file: RowFile
  private readonly cf: ColumnFamily
  private pausesMs: ReadonlyArray<number>

  constructor(file: RowFile, cf: ColumnFamily, { retries } = { retries: true }) {
    this.pausesMs = retries ? retryPausesMs : []
    this.file = file
    this.cf = cf
  }

  /** Yields the pieces of `[start, +∞)`. Throws if the digests are corrupt, or if a read fails for another reason than damage. */
  *from(start: Uint8Array): Generator<Piece> {
    for (let next: Uint8Array | undefined = start; next !== undefined;) {
      const digest: Bounds & Totals = this.file.digestAt(this.cf, next)
      const rest = { start: next, end: digest.end }
      if (digest.rows === mismatched) yield* this.mismatch(rest, { cause: "found by an earlier check" })
      else if (isCounted(digest)) yield* this.withDigest(digest, rest)
      else yield* this.withoutDigest(rest)
      next = digest.end
    }
  }

  /** Yields the pieces of `rest`, which ends with the digest's range, after it has compared that whole range. */
  private *withDigest(digest: Bounds & Totals, rest: Bounds): Generator<Piece> {
    const isHeld = digest.bytes + digest.rows * rowBytes <= readLimits.heldBytesMax
    for (let attempt = 0; ; attempt++) {
      const held: Array<Row> = []
      const found = { ...noRows }
      let failure: Error | undefined
      try {
        let cost = 0
        for (const row of this.inOrder(digest)) {
          if (row === undefined) throw wrongContent(corruptKey.cause)
          addRow(found, ...row)
          if (found.rows > digest.rows || found.bytes > digest.bytes) break
          if (isHeld && !isBelow(row[0], rest.start)) held.push(row)
          cost += costOf(row)
          if (cost < readLimits.pieceBytes) continue
          cost = 0
          yield breath
        }
      } catch (cause) {
        if (!isCorruptPage(cause)) throw cause
        failure = cause
      }
      // A failure after the last row concerns the next range, whose first row the scan has tried to read.
      const difference = differenceOf(digest, found)
      if (difference === undefined) return yield* isHeld ? this.pieces(held, rest) : this.withoutDigest(rest)
      if (yield* this.mayRetry(failure, attempt)) continue
      return yield* this.mismatch(rest, {
        cause: failure?.message ?? difference,
        isUnreadable: isUnreadablePage(failure)
      })
    }
  }

  private *mismatch(range: Bounds, fault: Fault): Generator<Piece> {
    yield damage(range, fault)
    try {
      yield* this.withoutDigest(range)
    } catch (failure) {
      // The remaining rows cannot be read in order, and their range is reported already.
      if (!isCorruptPage(failure)) throw failure
    }
  }

  /** Yields the pieces of a range that only the checksums and the order of its rows can vouch for. */
  private *withoutDigest({ end, start }: Bounds): Generator<Piece> {
    let next: Uint8Array | undefined = start
    for (let attempt = 0; next !== undefined && isBelow(next, end); attempt++) {
      const rest: Bounds = { start: next, end }
      try {
        for (const piece of this.pieces(this.inOrder(rest), rest)) {
          if (piece.type !== "pause") next = piece.end
          yield piece
        }
      } catch (cause) {
        // Keys out of order show a misplaced page, whose rows have been yielded in place of others. That cannot be undone.
        if (!isCorruptPage(cause) || !isUnreadablePage(cause)) throw cause
        if (next !== rest.start) attempt = 0
        if (next === undefined || (yield* this.mayRetry(cause, attempt))) continue
        const unreadable: Bounds = { start: next, end: yield* this.readableFrom({ start: next, end }) }
        yield damage(unreadable, { cause: cause.message, isUnreadable: true })
        next = unreadable.end
        attempt = -1
      }
    }
  }

  /** Checks the values of all rows of `range`, and cuts them into pieces. An undefined row stands for a corrupt key. */
  private *pieces(all: Iterable<Row | undefined>, range: Bounds): Generator<Piece> {
    let rows: Array<Row> = []
    let cost = 0
    let last: Uint8Array | undefined
    let lostFrom: Uint8Array | undefined
    const take = (end: Uint8Array | undefined): Piece => {
      const piece: Piece = { type: "rows", rows, end }
      rows = []
      cost = 0
      return piece
    }
    try {
      for (const row of all) {
        if (row === undefined) {
          lostFrom ??= last === undefined ? range.start : successor(last)
          continue
        }
        const [key, sum, value] = row
        if (lostFrom !== undefined) {
          yield take(lostFrom)
          if (isBelow(lostFrom, key)) yield damage({ start: lostFrom, end: key }, corruptKey)
          lostFrom = undefined
        }
        last = key
        if (rowSum(key, value) !== sum) {
          yield take(key)
          yield damage({ start: key, end: successor(key) }, { cause: "its checksum does not match", isValue: true })
          continue
        }
        rows.push(row)
        cost += costOf(row)
        if (cost >= readLimits.pieceBytes) yield take(successor(key))
      }
    } catch (cause) {
      if (last !== undefined && isCorruptPage(cause)) yield take(successor(last))
      throw cause
    }
    yield take(lostFrom ?? range.end)
    if (lostFrom !== undefined && isBelow(lostFrom, range.end)) yield damage({ ...range, start: lostFrom }, corruptKey)
  }

  /**
   * Yields the rows of a range, and undefined for each corrupt key. The statement has no upper bound, because SQLite would
   * end it without an error at a corrupt key that lies beyond that bound.
   */
  private *inOrder({ end, start }: Bounds): Generator<Row | undefined> {
    let last: Uint8Array | undefined
    for (const row of this.file.ascending(this.cf, start)) {
      if (!hasIntactKey(row) || !isBytes(row[2])) {
        yield undefined
        continue
      }
      const [key] = row
      if (last === undefined ? isBelow(key, start) : !isBelow(last, key))
        throw wrongContent("the keys are out of order")
      if (!isBelow(key, end)) return
      last = key
      yield row as Row
    }
  }

  /** Returns the lowest key above `start` from which the rest of the range can be read, or the range's end. */
  private *readableFrom({ end, start }: Bounds): Generator<Piece, Uint8Array | undefined> {
    let lowest = end
    let cost = 0
    try {
      for (const row of this.file.descending(this.cf, end)) {
        if (!hasIntactKey(row) || !isBytes(row[2])) continue
        if (!isBelow(row[0], lowest) || !isBelow(start, row[0])) break
        lowest = row[0]
        cost += costOf(row as Row)
        if (cost < readLimits.pieceBytes) continue
        cost = 0
        yield breath
      }
    } catch (cause) {
      // This is the other side of the unreadable pages.
      if (!isCorruptPage(cause)) throw cause
    }
    return lowest
  }

  private *mayRetry(failure: Error | undefined, attempt: number): Generator<Piece, boolean> {
    if (!isUnreadablePage(failure)) return false
    const ms = this.pausesMs[attempt]
    if (ms === undefined) this.pausesMs = this.pausesMs.slice(0, 1)
    else yield { type: "pause", ms }
    return ms !== undefined
  }
}
