/**
 * The reads of a snapshot, or of a transaction's frozen view, that only ReefKV's own packages use: counts, and lookups
 * (Lookup.ts). Keys and ranges are not checked or copied.
 */

import { prefixEnd } from "@reefkv/wire"
import type { PairPage } from "@reefkv/wire/internal"
import { Effect, Stream } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Runner } from "../routing/Runner.ts"
import { restOf } from "../scan/pages.ts"
import { firstKeyOf, type LookedUp, type Lookup } from "./Lookup.ts"
import type { Counted } from "./pagedScan.ts"
import type { Absence } from "./ReadSet.ts"
import type { PeekedKeys, SnapshotReads } from "./SnapshotReads.ts"
import type { BufferView } from "./WriteBuffer.ts"

/** The property that holds a snapshot's DirectReads. */
export const directReads = Symbol("directReads")
export interface HasDirectReads {
  readonly [directReads]?: DirectReads | undefined
}

const everywhere: Range = { start: new Uint8Array(), end: new Uint8Array() }

export class DirectReads {
  private readonly runner: Runner
  private readonly reads: (readable?: Uint8Array) => SnapshotReads
  private readonly writes: BufferView | undefined

  /** `reads` throws KvError after the end of a transaction. Its argument is a key that the client may read, for a hold. */
  constructor(runner: Runner, reads: (readable?: Uint8Array) => SnapshotReads, writes?: BufferView) {
    this.runner = runner
    this.reads = reads
    this.writes = writes
  }

  /** False only if the transaction has locked no key of the range. The value of a locked key can be newer than its snapshot. */
  mayHaveLocked(range: Range): boolean {
    return this.writes?.mayHaveLocked(range) === true
  }

  timestampNow(): bigint | undefined {
    return this.open().timestampNow()
  }

  /** False if `lookUpNow` would not answer for any page of the range. */
  mayScanNow(range: Range): boolean {
    return this.open().isInProcess && this.writes?.mayHave(range) !== true
  }

  /** For a store in this process. Undefined: use the ordinary reads. */
  lookUpNow(asked: Lookup): LookedUp | undefined {
    const reads = this.open()
    const lookup = reads.isInProcess ? this.unwritten(asked) : undefined
    return lookup && reads.lookUpNow(lookup)
  }

  /** The same for a store in another process. Undefined if it has not announced KvRead; otherwise the function that sends it. */
  lookUpLater(
    asked: Lookup
  ): ((done: (found: LookedUp | undefined) => void, onFail: (error: KvError) => void) => void) | undefined {
    const lookup = this.open().maySend(asked) ? this.unwritten(asked) : undefined
    return lookup && ((done, onFail) => this.reads(firstKeyOf(lookup)).send(lookup, done, onFail))
  }

  /** The entries of a scan, as pages that are read by offsets. No page is empty. */
  pages(range: Range, limit: number, reverse: boolean): Stream.Stream<PairPage, KvError> {
    const scan = () =>
      this.reads(range.start.length > 0 ? range.start : undefined).scanPages({ ...range, limit, reverse }, this.writes)
    return Stream.unwrap(this.runner.started(() => Effect.succeed(scan())))
  }

  /** With a limit, `rest` is the range without the counted keys: the way to skip entries without reading them. */
  count(range: Range, limit: number, reverse: boolean): Effect.Effect<Counted, KvError> {
    return this.runner.started(() => {
      const { writes } = this
      const reads = this.reads(range.start)
      if (nonEmpty(range.start, range.end) === undefined) return Effect.succeed({ count: 0, rest: undefined })
      if (limit === 0 || writes?.mayHave(range) !== true) return reads.count(range, limit, reverse)
      // A store does not know the writes of the transaction.
      let count = 0
      let last: Uint8Array | undefined
      const pages = Stream.chunks(reads.scan({ ...range, keysOnly: true, limit, reverse }, writes))
      const counting = Stream.runForEach(pages, (page) =>
        Effect.sync(() => {
          count += page.length
          last = page.at(-1)?.[0]
        })
      )
      return Effect.map(counting, () => ({
        count,
        rest: count < limit ? undefined : restOf(range, everywhere, last, reverse)
      }))
    })
  }

  /** A serializable transaction does not check this read. It can use `relyOn` for what it has concluded. */
  peekKeys(range: Range, limit: number): Effect.Effect<PeekedKeys, KvError> {
    return this.runner.started(() => this.reads().peekKeys(range, limit, this.writes))
  }

  /** A serializable transaction commits only if the absence holds at its commit timestamp. Equal names stand for equal absences. */
  relyOn(name: string, absence: Absence): void {
    this.open().relyOn(name, absence)
  }

  /** What the store can answer of a lookup. It does not know the writes of the transaction. */
  private unwritten(lookup: Lookup): Lookup | undefined {
    const { writes } = this
    const { keys, page, rowPrefix } = lookup
    if (page !== undefined && nonEmpty(page.range.start, page.range.end) === undefined) return undefined
    if (writes === undefined) return lookup
    if (keys.some((key) => writes.find(key)) || (page !== undefined && writes.mayHave(page.range))) return undefined
    const rows = rowPrefix && { start: rowPrefix, end: prefixEnd(rowPrefix) }
    return rows !== undefined && (writes.mayHave(rows) || writes.mayHaveLocked(rows)) ? { keys, page } : lookup
  }

  private open(): SnapshotReads {
    this.runner.check()
    return this.reads()
  }
}
