/**
 * Puts changes into the order of their commit timestamps. They arrive from many regions, each in an order of its own, with
 * resolved timestamps that say up to where a region has sent everything.
 *
 *   span a–m   resolved 50   rows 60 70            the watch has all changes up to 50, the lowest resolved timestamp.
 *   span m–z   resolved 90   rows 95               Row 80 waits until span a–m is resolved up to 80.
 *   decided    80
 *   ordered    10 20 20 45                         what the reader can take
 *
 * Memory is bounded. When there is too much, the newest changes are dropped, and from then on all above the `ceiling`. The spans
 * end there. When the reader has taken enough, they begin again at the ceiling, and the stores read the rest from their data.
 */
import { compareBytes, compareEnds } from "@reefkv/wire"
import type { Range } from "../contract/keys.ts"

export interface ChangeRow {
  readonly type: "put" | "delete"
  /** As users know it. */
  readonly key: Uint8Array
  /** Undefined for a delete, and for a put whose value is not known yet. */
  readonly value: Uint8Array | undefined
  readonly startTs: bigint
  readonly commitTs: bigint
}

/** See `onUnordered` in makeWatch.ts. It gets no row for the commits that have arrived before its watch began. */
export type OnUnordered = (row?: ChangeRow) => void

export const lacksValue = ({ type, value }: ChangeRow): boolean => type === "put" && value === undefined

export interface OrderedRow extends ChangeRow {
  /** See `Change`. */
  readonly revision: bigint
}

/** A part of the watched keys that is read from one region at a time. */
export class Span {
  readonly range: Range
  /** All changes of the span up to this timestamp have arrived. */
  resolvedTs: bigint
  /** What a store has resolved, also above the ceiling. A later scan has all changes up to it. */
  offeredTs = 0n
  /** Newer ones, in the order of their arrival. */
  rows: Array<ChangeRow> = []

  constructor(range: Range, resolvedTs: bigint) {
    this.range = range
    this.resolvedTs = resolvedTs
  }
}

export class ChangeOrder {
  spans: Array<Span>
  /** Everything up to this timestamp is in order. */
  orderedTs: bigint
  /** Nothing above it is kept. */
  private ceiling: bigint | undefined
  /** Changes that their spans have resolved, and others not yet. */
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

  /** Memory that all changes take, about. */
  get size(): number {
    return this.bytes
  }
  /** The highest timestamp of a change that waits until all spans have resolved it; undefined if none waits. */
  get awaitedTs(): bigint | undefined {
    return this.newestTs > this.orderedTs ? this.newestTs : undefined
  }

  /** `ts`, or the ceiling if that is lower: no span resolves more until the reader has taken changes. */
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

  /** The oldest timestamp at which the reader may still read from the stores: for a value, or for the rest after a ceiling. */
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

  /** The span has sent all changes up to `ts`. */
  resolve(span: Span, ts: bigint): void {
    if (ts > span.offeredTs) span.offeredTs = ts
    const upTo = this.reachable(ts)
    if (upTo <= span.resolvedTs) return
    span.resolvedTs = upTo
    const later: Array<ChangeRow> = []
    for (const row of span.rows) (row.commitTs <= upTo ? this.decided : later).push(row)
    span.rows = later
  }

  /** The span begins again at its resolved timestamp, and will get the same rows again. */
  restart(span: Span): void {
    for (const row of span.rows) this.bytes -= bytesOf(row)
    span.rows = []
  }

  /** Cuts a span that begins again at a key inside it. Returns the new one, to its right. */
  split(span: Span, key: Uint8Array): readonly [Span, Span] {
    this.restart(span)
    const left = new Span({ start: span.range.start, end: key }, span.resolvedTs)
    const right = new Span({ start: key, end: span.range.end }, span.resolvedTs)
    this.spans.splice(this.spans.indexOf(span), 1, left, right)
    return [left, right]
  }

  /**
   * Makes one span of a span that begins again and of its neighbours inside `region`, as after a merge. Returns it, and the spans
   * that it replaces. It begins at the lowest of their timestamps: rows that then arrive twice are dropped.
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

  /** The span needs no more rows, because the reader has enough to do. */
  isAtCeiling(span: Span): boolean {
    return this.ceiling !== undefined && span.resolvedTs >= this.ceiling
  }

  /** Puts in order what all spans have resolved. Returns true if there is something to take. */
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

  /** All changes that are in order. Then `resume` may be due. */
  take(): ReadonlyArray<OrderedRow> {
    const taken = this.ordered
    this.ordered = []
    for (const change of taken) this.bytes -= bytesOf(change)
    return taken
  }

  /** True if the spans at the ceiling must begin again, because there is room. */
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
      // A watch that begins again in the middle of a transaction gets all of it.
      const revision = next?.commitTs === commitTs ? commitTs - 1n : commitTs
      this.ordered.push({ type, key, value, startTs, commitTs, revision })
    }
  }

  /** Keeps the oldest changes that fit into half of the bound, but at least those of one timestamp. */
  private cut(): void {
    const rows = [...this.decided, ...this.spans.flatMap((span) => span.rows)].sort(byCommit)
    let kept = this.bytes
    for (const row of rows) kept -= bytesOf(row)
    let ceiling = this.orderedTs
    for (let i = 0; i < rows.length; ) {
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
    // The changes of one timestamp can be more than the bound.
    this.cutAtBytes = Math.max(this.bytesMax, 2 * kept)
  }
}

/** Transactions can have the same commit timestamp, if they changed different keys. */
const byCommit = (a: ChangeRow, b: ChangeRow): number => {
  if (a.commitTs !== b.commitTs) return a.commitTs < b.commitTs ? -1 : 1
  if (a.startTs !== b.startTs) return a.startTs < b.startTs ? -1 : 1
  return compareBytes(a.key, b.key)
}

const rowBytes = 128
export const bytesOf = ({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array | undefined }): number =>
  rowBytes + key.length + (value?.length ?? 0)
