/**
 * Sorts changes by commit timestamp. They arrive from many regions, each in its own order. Each region also sends
 * resolved timestamps, up to which it has sent everything. A span is the part of the watched range that one region
 * serves.
 *
 *   span a–m   resolved 50   rows 60 70            the watch has all changes up to 50, the lowest resolved timestamp.
 *   span m–z   resolved 90   rows 95               Row 80 waits until span a–m is resolved up to 80.
 *   decided    80
 *   ordered    10 20 20 45                         what the reader can take
 *
 * Memory is bounded. When the limit is exceeded, a `ceiling` timestamp is set, and all changes above it are dropped.
 * The spans stop at the ceiling. When the reader has taken enough changes, the spans restart from the ceiling, and the
 * stores send the rest again from their data.
 */
import { compareBytes, compareEnds } from "@reefkv/wire"
import type { Range } from "../contract/keys.ts"

export interface ChangeRow {
  readonly type: "put" | "delete"
  /** The user key, without any keyspace prefix. */
  readonly key: Uint8Array
  /** The new value. It is undefined for a delete, and for a put whose value is not known yet. */
  readonly value: Uint8Array | undefined
  readonly startTs: bigint
  readonly commitTs: bigint
}

/**
 * A callback that receives each row as it arrives, before it is ordered. It is called without a row for commits that
 * arrived before its watch began. See `onUnordered` in makeWatch.ts.
 */
export type OnUnordered = (row?: ChangeRow) => void

export const lacksValue = ({ type, value }: ChangeRow): boolean => type === "put" && value === undefined

export interface OrderedRow extends ChangeRow {
  /** The position from which a watch can resume after this row. See `Change`. */
  readonly revision: bigint
}

/** A part of the watched keys that is read from one region at a time. */
export class Span {
  readonly range: Range
  /** All changes of the span up to this timestamp have arrived. */
  resolvedTs: bigint
  /**
   * The highest resolved timestamp that a store has sent, even above the ceiling. A later scan finds all changes up to
   * it.
   */
  offeredTs = 0n
  /** The rows above `resolvedTs`, in the order of their arrival. */
  rows: Array<ChangeRow> = []

  constructor(range: Range, resolvedTs: bigint) {
    this.range = range
    this.resolvedTs = resolvedTs
  }
}

export class ChangeOrder {
  spans: Array<Span>
  /** All changes up to this timestamp have arrived and are sorted. */
  orderedTs: bigint
  /** The timestamp above which changes are dropped, while memory is short. */
  private ceiling: bigint | undefined
  /** The changes that their own span has resolved, but some other span has not. */
  private decided: Array<ChangeRow> = []
  private ordered: Array<OrderedRow> = []
  private newestTs = 0n
  private bytes = 0
  private readonly bytesMax: number
  private cutAtBytes: number

  constructor(range: Range, sinceTs: bigint, bytesMax: number) {
    this.spans = [new Span(range, sinceTs)]
    this.orderedTs = sinceTs
    this.bytesMax = bytesMax
    this.cutAtBytes = bytesMax
  }

  /** The approximate memory of all buffered changes. */
  get size(): number {
    return this.bytes
  }
  /** The highest timestamp of a change that waits until all spans have resolved it; undefined if none waits. */
  get awaitedTs(): bigint | undefined {
    return this.newestTs > this.orderedTs ? this.newestTs : undefined
  }

  /**
   * Returns `ts`, or the ceiling if that is lower. No span resolves beyond the ceiling until the reader has taken
   * changes.
   */
  reachable(ts: bigint): bigint {
    return this.ceiling !== undefined && ts > this.ceiling ? this.ceiling : ts
  }
  /** True if all changes up to the ceiling are in order, so that only the reader can make progress. */
  get isFull(): boolean {
    return this.ceiling !== undefined && this.orderedTs >= this.ceiling
  }

  /** `take` has returned all changes up to this timestamp, and no later one. */
  get takenTs(): bigint {
    const [first] = this.ordered
    return first === undefined ? this.orderedTs : first.commitTs - 1n
  }

  /**
   * The oldest timestamp at which the stores may still have to be read: to fetch a missing value, or to resume after a
   * ceiling.
   */
  get neededTs(): bigint | undefined {
    const unread = this.ordered.find(lacksValue)
    return unread?.commitTs ?? (this.ceiling === undefined ? undefined : this.orderedTs)
  }

  add(span: Span, row: ChangeRow): void {
    if (row.commitTs <= span.resolvedTs || (this.ceiling !== undefined && row.commitTs > this.ceiling)) return
    span.rows.push(row)
    if (row.commitTs > this.newestTs) this.newestTs = row.commitTs
    this.bytes += bytesOf(row)
    if (this.bytes > this.cutAtBytes) this.cut()
  }

  /** Records that the span has received all changes up to `ts`. */
  resolve(span: Span, ts: bigint): void {
    if (ts > span.offeredTs) span.offeredTs = ts
    const upTo = this.reachable(ts)
    if (upTo <= span.resolvedTs) return
    span.resolvedTs = upTo
    const later: Array<ChangeRow> = []
    for (const row of span.rows) (row.commitTs <= upTo ? this.decided : later).push(row)
    span.rows = later
  }

  /** Discards the span's unresolved rows. It restarts at its resolved timestamp, and will receive them again. */
  restart(span: Span): void {
    for (const row of span.rows) this.bytes -= bytesOf(row)
    span.rows = []
  }

  /** Restarts a span, and splits it at `key`. Returns the left and the right part. */
  split(span: Span, key: Uint8Array): readonly [Span, Span] {
    this.restart(span)
    const left = new Span({ start: span.range.start, end: key }, span.resolvedTs)
    const right = new Span({ start: key, end: span.range.end }, span.resolvedTs)
    this.spans.splice(this.spans.indexOf(span), 1, left, right)
    return [left, right]
  }

  /**
   * Merges a restarting span with its neighbours inside `region`, as is needed after a region merge. Returns the merged
   * span, and the spans that it replaces. The merged span starts at the lowest of their resolved timestamps, and rows
   * that then arrive twice are dropped.
   */
  join(span: Span, region: Range): { readonly joined: Span; readonly replaced: ReadonlyArray<Span> } {
    const isInside = (other: Span | undefined): boolean =>
      other !== undefined &&
      compareBytes(other.range.start, region.start) >= 0 &&
      compareEnds(other.range.end, region.end) <= 0
    let first = this.spans.indexOf(span)
    let last = first
    while (isInside(this.spans[first - 1])) first--
    while (isInside(this.spans[last + 1])) last++
    if (first === last) return { joined: span, replaced: [] }
    const replaced = this.spans.slice(first, last + 1)
    const range = { start: (replaced[0] as Span).range.start, end: (replaced.at(-1) as Span).range.end }
    const joined = new Span(range, span.resolvedTs)
    for (const one of replaced) {
      this.restart(one)
      if (one.resolvedTs < joined.resolvedTs) joined.resolvedTs = one.resolvedTs
    }
    this.spans.splice(first, replaced.length, joined)
    return { joined, replaced }
  }

  /**
   * Returns true if the span is resolved up to the ceiling, so that it needs no more rows until the reader catches up.
   */
  isAtCeiling(span: Span): boolean {
    return this.ceiling !== undefined && span.resolvedTs >= this.ceiling
  }

  /** Sorts the changes that all spans have resolved. Returns true if there is something to take. */
  advance(): boolean {
    let lowest = this.spans[0]?.resolvedTs ?? 0n
    for (const { resolvedTs } of this.spans) if (resolvedTs < lowest) lowest = resolvedTs
    if (lowest > this.orderedTs) {
      this.orderedTs = lowest
      const due: Array<ChangeRow> = []
      const later: Array<ChangeRow> = []
      for (const row of this.decided) (row.commitTs <= lowest ? due : later).push(row)
      this.decided = later
      this.append(due.sort(byCommit))
    }
    return this.ordered.length > 0
  }

  /** Removes and returns all ordered changes. That frees memory, so call `resume` afterwards. */
  take(): ReadonlyArray<OrderedRow> {
    const taken = this.ordered
    this.ordered = []
    for (const change of taken) this.bytes -= bytesOf(change)
    return taken
  }

  /** Lifts the ceiling if enough memory is free. Returns true if it did, and the spans must then restart. */
  resume(): boolean {
    if (this.ceiling === undefined || this.orderedTs < this.ceiling || this.bytes > this.bytesMax / 2) return false
    this.ceiling = undefined
    this.cutAtBytes = this.bytesMax
    return true
  }

  private append(rows: ReadonlyArray<ChangeRow>): void {
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as ChangeRow
      const next = rows[i + 1]
      // A store may send a row twice.
      if (next !== undefined && byCommit(row, next) === 0) {
        this.bytes -= bytesOf(row)
        continue
      }
      const { commitTs, key, startTs, type, value } = row
      // Only the last row of a commit gets the commit timestamp as its revision, so that a watch that resumes in the
      // middle of a transaction gets all of it.
      const revision = next?.commitTs === commitTs ? commitTs - 1n : commitTs
      this.ordered.push({ type, key, value, startTs, commitTs, revision })
    }
  }

  /**
   * Sets a ceiling, and drops the changes above it. It keeps the oldest changes that fit into half of the memory limit,
   * and at least the changes of one timestamp.
   */
  private cut(): void {
    const rows = [...this.decided, ...this.spans.flatMap((span) => span.rows)].sort(byCommit)
    let kept = this.bytes
    for (const row of rows) kept -= bytesOf(row)
    let ceiling = this.orderedTs
    for (let i = 0; i < rows.length;) {
      const { commitTs } = rows[i] as ChangeRow
      let bytes = 0
      for (; rows[i]?.commitTs === commitTs; i++) bytes += bytesOf(rows[i] as ChangeRow)
      if (kept > 0 && kept + bytes > this.bytesMax / 2) break
      kept += bytes
      ceiling = commitTs
    }
    const isKept = ({ commitTs }: ChangeRow): boolean => commitTs <= ceiling
    this.ceiling = ceiling
    if (this.newestTs > ceiling) this.newestTs = ceiling
    this.decided = this.decided.filter(isKept)
    for (const span of this.spans) {
      span.rows = span.rows.filter(isKept)
      if (span.resolvedTs > ceiling) span.resolvedTs = ceiling
    }
    this.bytes = kept
    // Raise the threshold for the next cut if necessary, because the changes of a single timestamp can exceed the
    // limit.
    this.cutAtBytes = Math.max(this.bytesMax, 2 * kept)
  }
}

/**
 * Orders rows by commit timestamp, start timestamp and key. Transactions that changed different keys can share a commit
 * timestamp.
 */
const byCommit = (a: ChangeRow, b: ChangeRow): number => {
  if (a.commitTs !== b.commitTs) return a.commitTs < b.commitTs ? -1 : 1
  if (a.startTs !== b.startTs) return a.startTs < b.startTs ? -1 : 1
  return compareBytes(a.key, b.key)
}

const rowBytes = 128
export const bytesOf = ({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array | undefined }): number =>
  rowBytes + key.length + (value?.length ?? 0)
