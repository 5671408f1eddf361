/**
 * The reads of a snapshot, or of a transaction's frozen view, that only ReefKV's own packages use: counts, and small reads of a store in
 * this process without a fiber. Keys and ranges are not checked or copied.
 */
import { Effect, Stream } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Runner } from "../routing/Runner.ts"
import { restOf } from "../scan/pages.ts"
import type { ScanPage } from "../scan/ReadAhead.ts"
import type { Absence } from "./ReadSet.ts"
import type { Counted, PeekedKeys, SnapshotReads } from "./SnapshotReads.ts"
import type { BufferView } from "./WriteBuffer.ts"

/** The property under which a snapshot has them. */
export const directReads = Symbol("directReads")
export interface HasDirectReads {
  readonly [directReads]?: DirectReads | undefined
}

const everywhere: Range = { start: new Uint8Array(), end: new Uint8Array() }

/** Each method with `Now` returns undefined if it cannot answer within the call, and bytes that must not be changed. */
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

  getManyNow(keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> | undefined {
    const { writes } = this
    const reads = this.open()
    return writes !== undefined && keys.some((key) => writes.find(key)) ? undefined : reads.batchGetNow(keys)
  }

  /** False if `scanNow` would not answer for any page of the range. */
  mayScanNow(range: Range): boolean {
    return this.open().isInProcess && this.writes?.mayHave(range) !== true
  }

  /** One page, which ends with its region. `limit` is 1 or more. */
  scanNow(range: Range, limit: number, reverse: boolean): ScanPage | undefined {
    const reads = this.open()
    if (nonEmpty(range.start, range.end) === undefined) return { entries: [], rest: undefined }
    return this.writes?.mayHave(range) === true ? undefined : reads.scanNow(range, limit, reverse)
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

  private open(): SnapshotReads {
    this.runner.check()
    return this.reads()
  }
}
