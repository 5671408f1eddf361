/** The reading half of an attempt (OpenTransaction.ts): its readers, and the read sets that its commit validates. */
import { mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type { Isolation, TxnScanOptions } from "../../contract/options.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Run } from "../call/Nesting.ts"
import { someKey } from "../history/Holds.ts"
import type { BodyLocks } from "../locks/BodyLocks.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { batchGet, count, get, getAsync, peekKeys, scan } from "../reads/effectReads.ts"
import { LaterReads } from "../reads/LaterReads.ts"
import { ReadResult, type ViewReader } from "../reads/Reader.ts"
import type { Validation } from "../reads/ReadParts.ts"
import { ReadTimestamp } from "../reads/ReadTimestamp.ts"
import { RecordedReads } from "../reads/RecordedReads.ts"
import { SnapshotReader } from "../reads/SnapshotReader.ts"
import { StoreReader } from "../reads/StoreReader.ts"
import type { CommitLimit, Transaction } from "./Transaction.ts"
import { TransactionReader } from "./TransactionReader.ts"
import type { TxnParts } from "./TxnParts.ts"

export type ValidatingReads = ReturnType<ReadingAttempt["readsAt"]>

export abstract class ReadingAttempt {
  /**
   * The reads that are validated at commit. A serializable transaction records all reads, and other transactions record
   * only the reads that check references between rows.
   */
  recorded: RecordedReads | undefined
  protected later: LaterReads | undefined
  private storeReader: StoreReader | undefined
  private ownReader: TransactionReader | undefined

  abstract readonly parts: TxnParts
  abstract readonly clearLocks: ClearLocks
  abstract readonly writes: WriteBuffer
  abstract readonly isolation: Isolation
  abstract readonly isOpen: boolean
  abstract readonly innerKeys: Run["innerKeys"]
  abstract readonly bodyLocks: BodyLocks | undefined
  abstract commitLimits: ReadonlyArray<CommitLimit>
  protected abstract readonly start: ReadTimestamp
  abstract get deadlineMs(): number
  abstract get lockTs(): bigint | undefined
  abstract get lockTsMs(): number
  abstract startAt(ts: bigint): bigint
  abstract checkOpen(): void
  abstract endedError(): KvError

  // ---- for the body. Getters create only the functions that a transaction uses

  get reader(): ViewReader {
    this.ownReader ??= new TransactionReader(this, this.store, this.isolation)
    return this.ownReader
  }
  frozen(isolation = this.isolation): ReturnType<Transaction["frozen"]> {
    return new TransactionReader(this, this.store, isolation, this.writes.view())
  }
  get get(): Transaction["get"] {
    return (key) => get(this.reader, key)
  }
  get getAsync(): Transaction["getAsync"] {
    return (key) => getAsync(this.reader, key)
  }
  get batchGet(): Transaction["batchGet"] {
    return (keys) => batchGet(this.reader, keys)
  }
  get scan(): Transaction["scan"] {
    return (options) => scan(this.reader, options)
  }

  relyOnPresence(key: Uint8Array): void {
    if (!this.isOpen) throw this.endedError()
    if (this.writes.find(key) === undefined) this.recordedReads().readSet.addPresence(key)
  }
  relyOnAbsence(key: Uint8Array): void {
    if (!this.isOpen) throw this.endedError()
    this.record(key, undefined)
  }
  recordRead(key: Uint8Array, value: Uint8Array | undefined): void {
    if (this.isolation === "serializable") this.record(key, value)
  }
  private record(key: Uint8Array, value: Uint8Array | undefined): void {
    if (this.writes.find(key) !== undefined) return
    const found = new ReadResult(0n, [value])
    this.recordedReads().add({ request: { keys: [key] }, found, shown: found, buffered: undefined })
  }

  private get store(): StoreReader {
    this.storeReader ??= new StoreReader(this.parts, this.clearLocks, this.start, () => this.deadlineMs)
    return this.storeReader
  }
  /** A key that the client has the right to read. */
  protected get lastRead(): Uint8Array {
    return this.storeReader?.lastRead ?? someKey
  }

  // ---- the read sets

  recordedReads(): RecordedReads {
    this.recorded ??= new RecordedReads()
    return this.recorded
  }

  /** The read set for the snapshots that the body takes through `db`. */
  get laterReads(): LaterReads {
    this.later ??= new LaterReads(this)
    return this.later
  }
  /**
   * Makes the commit validate `laterReads`. Must be called when the body has returned. Keys that the body's own inner
   * transactions have written are left out, because every run would conflict on them.
   */
  keepLaterReads(): void {
    const { innerKeys, later } = this
    if (later === undefined || later.isEmpty) return
    this.recordedReads().readSet.addLater(later, [...(innerKeys?.keys() ?? [])])
  }
  /** Takes over the reads of an inner transaction that has written nothing, and whose snapshot is not older. */
  addReadsOf({ commitLimits, recorded }: ReadingAttempt): void {
    if (!this.isOpen || recorded === undefined) return
    this.laterReads.addInner(recorded.readSet)
    if (this.isolation === "serializable") this.commitLimits = [...this.commitLimits, ...commitLimits]
  }

  /** Completes the read set. Fails if it has overflowed. */
  settleReads(): Effect.Effect<void, KvError> {
    const { recorded } = this
    if (recorded === undefined) return Effect.void
    return Effect.flatMap(recorded.settle(), () =>
      recorded.readSet.isOverflowed ? Effect.fail(recorded.readSet.overflowError(this.isolation)) : Effect.void
    )
  }

  canConflict(key: Uint8Array): boolean {
    if (this.writes.canConflict(key)) return true
    const readSet = this.recorded?.readSet
    // A read through `db` does not count. It can belong to the same unawaited task as the inner write of its key.
    const later = this.later?.keys.get(mapKey(key))
    return readSet?.has(key) === true && (later === undefined || later !== readSet.keys.get(mapKey(key)))
  }

  /** Returns the reads at `ts` that validate the read set. They are not recorded, and ignore the transaction's locks. */
  readsAt(ts: bigint, options?: Omit<Validation, "ownTs">) {
    const { clearLocks, parts } = this
    const deadlineMs = () => this.deadlineMs
    const at = new ReadTimestamp(parts, deadlineMs, ts, this.lockTsMs)
    const validation = { ownTs: this.lockTs, ...options }
    const reader = new SnapshotReader(new StoreReader(parts, clearLocks, at, deadlineMs, { validation }))
    return {
      batchGet: (keys: ReadonlyArray<Uint8Array>) => batchGet(reader, keys),
      scan: (range: TxnScanOptions) => scan(reader, range),
      count: (range: Range, limit: number) => count(reader, range, limit),
      peekKeys: (range: Range, limit: number) => peekKeys(reader, range, limit)
    }
  }
}
