/** The reader of one attempt. It shows the attempt's writes and locked values, and fails once the attempt has ended. */
import type { Isolation } from "../../contract/options.ts"
import type { BufferView, WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { BodyLocks } from "../locks/BodyLocks.ts"
import { BufferedRead } from "../reads/BufferedRead.ts"
import type { Cancel, Done, PageRequest, ReadRequest } from "../reads/Reader.ts"
import type { RecordedReads } from "../reads/RecordedReads.ts"
import { SnapshotReader } from "../reads/SnapshotReader.ts"
import type { StoreReader } from "../reads/StoreReader.ts"

interface Attempt {
  readonly writes: WriteBuffer
  readonly bodyLocks: BodyLocks | undefined
  checkOpen(): void
  recordedReads(): RecordedReads
}

export class TransactionReader extends SnapshotReader {
  private readonly txn: Attempt
  private readonly isolation: Isolation
  /** Without a view, each read and each scan sees the writes that were made before it began. */
  private readonly view: BufferView | undefined
  private isReleased = false

  constructor(txn: Attempt, store: StoreReader, isolation: Isolation, view?: BufferView) {
    super(store)
    this.txn = txn
    this.isolation = isolation
    this.view = view
  }

  override read(request: ReadRequest, done: Done): Cancel | undefined {
    const { page, rowPrefix } = request
    const isOfKeys = page === undefined && rowPrefix === undefined
    if (this.view !== undefined || isOfKeys || page?.cursor !== undefined) return super.read(request, done)
    this.checkOpen()
    const frozen = new TransactionReader(this.txn, this.store, this.isolation, this.txn.writes.view())
    const cancel = frozen.read(request, (outcome) => {
      frozen.release()
      done(outcome)
    })
    return (
      cancel &&
      (() => {
        cancel()
        frozen.release()
      })
    )
  }

  /** Releases the view. Must be called after the last read. */
  release(): void {
    if (!this.isReleased) this.view?.release()
    this.isReleased = true
  }

  protected override checkOpen(): void {
    this.txn.checkOpen()
    super.checkOpen()
  }
  protected override recorded(): RecordedReads | undefined {
    return this.isolation === "serializable" ? this.txn.recordedReads() : undefined
  }
  protected override writesFor(page: PageRequest | undefined): BufferView | undefined {
    const cursor = page?.cursor
    if (this.view !== undefined || cursor === undefined) return this.view
    cursor.writes ??= this.txn.writes.view()
    return cursor.writes
  }
  protected override buffered(request: ReadRequest, view: BufferView | undefined): BufferedRead | undefined {
    const { bodyLocks, writes } = this.txn
    return view === undefined ? BufferedRead.of(request, writes, view, bodyLocks) : BufferedRead.of(request, view, view)
  }
  /** A transaction protects its timestamp itself. */
  protected override holdFor(): void {}
}
