/**
 * The reads that a transaction's function makes through `db`. Each has a new snapshot, because other callers can share
 * such a read through a loader, and the transaction's own snapshot would be too old for them.
 *
 * Invariant: none of these snapshots is older than the transaction's. So a store that finds no version newer than the
 * transaction's snapshot has validated these reads too.
 *
 * The reads stay apart from the transaction's own until its function has returned. A read set skips what it has
 * recorded already, so it would validate only the first of two different results.
 */
import { mapKey } from "@reefkv/wire"
import type { Isolation } from "../../contract/options.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import { type CountRead, type PageRead, pageOfKey, ReadSet } from "./ReadSet.ts"
import { ReadTimestamp } from "./ReadTimestamp.ts"

/** One run of the transaction's function. */
interface Run {
  readonly isOpen: boolean
  readonly isolation: Isolation
  readonly writes: WriteBuffer
  startAt(ts: bigint): bigint
}

export class LaterReads extends ReadSet {
  protected override readonly isOfOneSnapshot = false
  private readonly run: Run
  /** The keys that the run has written and then read through `db`, which does not show that write. */
  private readonly outdated = new Set<string>()

  constructor(run: Run) {
    super()
    this.run = run
  }

  private get isChecked(): boolean {
    return this.run.isOpen && this.run.isolation === "serializable"
  }

  /** Returns the timestamp for a snapshot that has obtained `ts`. A run that has no timestamp yet starts at `ts`. */
  timestampFor(ts: bigint): bigint {
    const startTs = this.run.isOpen ? this.run.startAt(ts) : ts
    return startTs > ts ? startTs : ts
  }

  isOutdated(key: Uint8Array): boolean {
    return this.outdated.size > 0 && this.outdated.has(mapKey(key))
  }

  override addKey(key: Uint8Array, value: Uint8Array | undefined): void {
    this.noteIfWritten(key)
    if (!this.isChecked) return
    if (this.hasOtherResult(key, value)) super.addRange(pageOfKey(key, value))
    else super.addKey(key, value)
  }

  override addRange(read: PageRead): void {
    if (this.run.writes.mark().written > 0) for (const [key] of read.entries) this.noteIfWritten(key)
    if (this.isChecked) super.addRange(read)
  }

  override addCount(read: CountRead): void {
    if (this.isChecked) super.addCount(read)
  }

  /** Adds the reads of a transaction that the run has started, and that has written nothing. */
  addInner(reads: ReadSet): void {
    for (const { key } of reads.keys.values()) this.noteIfWritten(key)
    for (const { entries = [] } of reads.ranges) for (const [key] of entries) this.noteIfWritten(key)
    if (this.isChecked) this.addLater(reads, [])
  }

  /** A locked key does not count, because it is a counter. A further `add` does not depend on what was read. */
  private noteIfWritten(key: Uint8Array): void {
    if (this.run.isOpen && this.run.writes.canConflict(key)) this.outdated.add(mapKey(key))
  }
}

/** The timestamp of a snapshot that records into `reads`. */
export class LaterTimestamp extends ReadTimestamp {
  private readonly reads: LaterReads

  constructor(parts: TxnRequests, deadlineMs: () => number, reads: LaterReads) {
    super(parts, deadlineMs)
    this.reads = reads
  }

  override set(ts: bigint): bigint {
    return this.known ?? super.set(this.reads.timestampFor(ts))
  }
}
