/**
 * The reads of a snapshot, or of a transaction's frozen view, that only ReefKV's own packages use: counts, and lookups
 * (Lookup.ts). Keys and ranges are not checked or copied.
 */

import type { PairPage } from "@reefkv/wire"
import { prefixEnd } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { nonEmpty } from "../../contract/arguments.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type { Runner } from "../../routing/Runner.ts"
import { restOf } from "../../scan/pages.ts"
import type { BufferView } from "../buffer/WriteBuffer.ts"
import { firstKeyOf, type LookedUp, type Lookup } from "./Lookup.ts"
import type { Counted } from "./pagedScan.ts"
import type { Absence } from "./ReadSet.ts"
import type { SnapshotReads } from "./SnapshotReads.ts"

const everywhere: Range = { start: new Uint8Array(), end: new Uint8Array() }

export class DirectReads {
  private readonly runner: Runner
  private readonly reads: (readable?: Uint8Array) => SnapshotReads
  private readonly writes: BufferView | undefined

  /**
   * `reads` returns the snapshot's reader, and throws KvError once the transaction has ended. Its argument is a key
   * that the client has the right to read. Holds.ts reads that key periodically, to protect the snapshot from garbage
   * collection.
   */
  constructor(runner: Runner, reads: (readable?: Uint8Array) => SnapshotReads, writes?: BufferView) {
    this.runner = runner
    this.reads = reads
    this.writes = writes
  }

  /**
   * Returns true if the transaction may have locked a key in the range. The value of a locked key can be newer than the
   * snapshot.
   */
  mayHaveLocked(range: Range): boolean {
    return this.writes?.mayHaveLocked(range) === true
  }

  timestampNow(): bigint | undefined {
    return this.open().timestampNow()
  }

  /**
   * Returns false if `lookUpNow` cannot serve scans of the range: the store is in another process, or the range may
   * have buffered writes.
   */
  mayScanNow(range: Range): boolean {
    return this.open().isInProcess && this.writes?.mayHave(range) !== true
  }

  /**
   * Runs a lookup synchronously on a store in this process. If it returns undefined, the caller must use the ordinary
   * reads.
   */
  lookUpNow(asked: Lookup): LookedUp | undefined {
    const reads = this.open()
    const lookup = reads.isInProcess ? this.unwritten(asked) : undefined
    return lookup && reads.lookUpNow(lookup)
  }

  /**
   * Returns a function that sends the lookup to a store in another process. Returns undefined if the lookup cannot be
   * sent, for example because the store has not announced support for KvRead.
   */
  lookUpLater(
    asked: Lookup
  ): ((done: (found: LookedUp | undefined) => void, onFail: (error: KvError) => void) => void) | undefined {
    const lookup = this.open().maySend(asked) ? this.unwritten(asked) : undefined
    return lookup && ((done, onFail) => this.reads(firstKeyOf(lookup)).send(lookup, done, onFail))
  }

  /** Scans a range, and returns pages whose entries are accessed by offset. No page is empty. */
  pages(range: Range, limit: number, reverse: boolean): Stream.Stream<PairPage, KvError> {
    const scan = () =>
      this.reads(range.start.length > 0 ? range.start : undefined).scanPages({ ...range, limit, reverse }, this.writes)
    return Stream.unwrap(this.runner.started(() => Effect.succeed(scan())))
  }

  /**
   * Counts the keys in a range. If the count reaches `limit`, the result's `rest` is the part of the range after the
   * counted keys. Callers use that to skip entries without reading them.
   */
  count(range: Range, limit: number, reverse: boolean): Effect.Effect<Counted, KvError> {
    return this.runner.started(() => {
      const { writes } = this
      const reads = this.reads(range.start)
      if (nonEmpty(range.start, range.end) === undefined) return Effect.succeed({ count: 0, rest: undefined })
      if (limit === 0 || writes?.mayHave(range) !== true) return reads.count(range, limit, reverse)
      // The store cannot count this range, because it does not see the buffered writes. Count the keys of a scan
      // instead.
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

  /**
   * Reads keys without adding them to the read set, so a serializable transaction does not validate this read at
   * commit. The caller can use `relyOn` to have its conclusion validated instead.
   */
  peekKeys(range: Range, limit: number): Effect.Effect<ReadonlyArray<Uint8Array>, KvError> {
    return this.runner.started(() => this.reads().peekKeys(range, limit, this.writes))
  }

  /**
   * Makes a serializable transaction commit only if `absence` still holds at the commit timestamp. `name` identifies
   * the absence, so that duplicates are checked once.
   */
  relyOn(name: string, absence: Absence): void {
    this.open().relyOn(name, absence)
  }

  /**
   * Returns the part of a lookup that the store can answer without seeing the transaction's buffered writes, or
   * undefined.
   */
  private unwritten(lookup: Lookup): Lookup | undefined {
    const { writes } = this
    const { keys, page, rowPrefix } = lookup
    if (page !== undefined && nonEmpty(page.range.start, page.range.end) === undefined) return undefined
    if (writes === undefined) return lookup
    if (keys.some((key) => writes.find(key)) || (page !== undefined && writes.mayHave(page.range))) return undefined
    const rows = rowPrefix && { start: rowPrefix, end: prefixEnd(rowPrefix) }
    return rows !== undefined && writes.mayHave(rows) ? { keys, page } : lookup
  }

  private open(): SnapshotReads {
    this.runner.check()
    return this.reads()
  }
}
