/**
 * The only file that calls RocksDB's native objects. It stores the rows of all our column families in ONE RocksDB
 * column family, so that a single memtable holds them, and a crash leaves all families at the same batch.
 *
 * RocksDB's write-ahead log is off. Its memtables are flushed in order, so a crash loses only a suffix of the writes.
 * With the log on, and without a sync for each write, a crash could lose writes in the middle: see docs/internals/decisions/0016.
 *
 *     key:    space (1 byte, see spaces.ts), then the key of the engine's user
 *     value:  stamp (6 bytes, see RangeTombstones.ts), then the value
 *
 * Keys and values pass through two buffers that RocksDB shares with this object, because creating a Buffer in native
 * code costs more than reading a row. Each result is copied out of these buffers before the next call.
 *
 * The binding has no seek, but it reuses the iterators of a transaction. Scans of the latest state therefore share a
 * read-only transaction, called the reader, which is replaced after each commit. A reused iterator also keeps the block
 * that it has read last from each file.
 */
import { RowCursor } from "@reefkv/engine"
import { abortTransaction, resumeWrites } from "./afterFailure.ts"
import type { Binding } from "./binding.ts"
import { checkManifest } from "./checkManifest.ts"
import { closeDatabase } from "./closeDatabase.ts"
import { backgroundThreads, writeBuffersMax } from "./options.ts"
import { toEngineError } from "./rocksdbError.ts"
import { Slab } from "./Slab.ts"

type Database = InstanceType<Binding["RocksDatabase"]>
type Native = Database["store"]["db"]
type Transaction = InstanceType<Binding["Transaction"]>
type NativeTransaction = Exclude<Transaction["_context"], Native>
type NativeIterator = InstanceType<Binding["DBIterator"]>["iterator"]
type NativeIteratorClass = new (
  context: Native,
  flags: number,
  startEnd: number,
  endStart: number,
  endEnd: number,
  options: undefined,
  transactionId: number | undefined
) => NativeIterator

const stampBytes = 6
/** The initial size of the key buffer. It is replaced if a key or a scan's two bounds do not fit. */
const keyBufferBytes = 16 * 1024
const valueBufferBytes = 256 * 1024
/** The number of keys per MultiGet call. RocksDB would divide a longer call into batches of this size anyway. */
const keysPerCall = 32

/** A RocksDB snapshot: a state of the data that later writes do not change. */
export interface Pin {
  readonly id: number
  readonly release: () => void
}

/**
 * The read-only transaction that scans of the latest state share. It is released when it has been replaced and its last
 * cursor is closed.
 */
interface Reader {
  readonly pin: Pin
  users: number
}

/** A transaction: its changes are applied together, or not at all. */
export interface Stage {
  put(space: number, key: Uint8Array, value: Uint8Array): void
  delete(space: number, key: Uint8Array): void
  /** Applies the changes on the calling thread. Throws EngineError. */
  commit(): void
  /**
   * Applies the changes on a thread of RocksDB, which may wait there; calls `done` once, with the error if it failed.
   */
  commitLater(done: (cause: unknown) => void): void
  abort(): void
}

/** Bounds of a scan within one space; an empty `end` is the end of the space. */
export interface Bounds {
  readonly start: Uint8Array
  readonly end: Uint8Array
  readonly reverse: boolean
  readonly values: boolean
}

export interface Merge {
  readonly first: Uint8Array | undefined
  readonly last: Uint8Array | undefined
  readonly movesBlobs: boolean
}

export interface RowsOptions {
  readonly path: string
  readonly cacheBytes: number
  readonly writeBufferBytes: number
  readonly readOnly?: boolean
}

const noValue = new Uint8Array(0)
/** Without `allowWriteStall`, a flush would wait indefinitely while RocksDB delays writes. */
const flushOptions = { allowWriteStall: true }
const wordSize = 2 ** 32

export class Rows {
  readonly path: string
  private readonly binding: Binding
  private readonly openHandle: () => Database
  private readonly db: Database
  private readonly native: Native
  private readonly Iterator: NativeIteratorClass
  private keys = sharedBuffer(keyBufferBytes)
  private readonly values = sharedBuffer(valueBufferBytes)
  private keyWords = wordsOf(this.keys)
  private readonly valueWords = wordsOf(this.values)
  private readonly keyEnds = new Int32Array(keysPerCall)
  private readonly slab = new Slab()
  private readonly readOnly: boolean
  private reader: Reader | undefined
  /** RocksDB writes the lengths of an iterator's key and value here. */
  private readonly lengths = new Uint32Array(2)
  private readonly putKeys = new Scratch()
  private readonly putValues = new Scratch()
  /** The stamp that each put stores. */
  private stampNow = 0
  /** The stamp of the row that `get` or a cursor returned last. */
  stamp = 0

  constructor(binding: Binding, { cacheBytes, path, readOnly = false, writeBufferBytes }: RowsOptions) {
    this.binding = binding
    this.path = path
    this.readOnly = readOnly
    this.openHandle = () =>
      binding.RocksDatabase.open(path, {
        encoding: "binary",
        keyEncoding: "binary",
        readOnly,
        disableWAL: true,
        writeBufferSize: writeBufferBytes,
        maxWriteBufferNumber: writeBuffersMax,
        // Longer values go to blob files, so that compactions do not copy them. Reclaimer.ts frees their space.
        minBlobSize: 2048,
        // Keep no history of flushed memtables. It serves only to detect conflicts between transactions, and here only
        // one thread writes.
        maxWriteBufferSizeToMaintain: 1,
        // Pessimistic transactions cost 10% less than checking for conflicts at each commit.
        pessimistic: true,
        parallelismThreads: backgroundThreads,
        infoLogLevel: 2
      })
    try {
      checkManifest(path)
      binding.RocksDatabase.config({ blockCacheSize: cacheBytes })
      this.db = this.openHandle()
      this.native = this.db.store.db
      const probe = this.db.getRange()[Symbol.iterator]()
      // Get the class of native iterators from an instance, because it is not exported. The exported iterator class
      // creates four objects for each row.
      this.Iterator = (probe as InstanceType<Binding["DBIterator"]>).iterator.constructor as NativeIteratorClass
      probe.return?.()
      this.native.setDefaultKeyBuffer(this.keys)
      this.native.setDefaultValueBuffer(this.values)
      this.native.setIteratorState(new Uint8Array(this.lengths.buffer))
    } catch (cause) {
      throw toEngineError(cause, "opening RocksDB", path)
    }
  }

  setStamp(stamp: number): void {
    this.stampNow = stamp
  }

  /** Returns a copy of the key's value, and sets `stamp` to the row's stamp. Throws EngineError. */
  get(space: number, key: Uint8Array, pin: Pin | undefined): Uint8Array | undefined {
    let found: number | Buffer | undefined
    try {
      this.makeRoom(key.length + 1)
      this.keys[0] = space
      this.keys.set(key, 1)
      found = this.native.getSync(key.length + 1, 0, pin?.id)
    } catch (cause) {
      throw toEngineError(cause, "reading", this.path)
    }
    if (found === undefined) return undefined
    return typeof found === "number" ? this.take(this.values, 0, found) : this.take(found, 0, found.length)
  }

  /** Calls `visit` with the result of `get` for each key, in their order. `visit` must not read. Throws EngineError. */
  getMany(
    space: number,
    keys: ReadonlyArray<Uint8Array>,
    pin: Pin | undefined,
    visit: (key: Uint8Array, value: Uint8Array | undefined) => void
  ): void {
    for (let first = 0; first < keys.length; first += keysPerCall) {
      const batch = keys.slice(first, first + keysPerCall)
      const packed = this.readPacked(space, batch, pin)
      for (let i = 0, at = 4 * batch.length; i < batch.length; i++) {
        const length = packed.readInt32LE(4 * i)
        visit(batch[i]!, length < 0 ? undefined : this.take(packed, at, at + length))
        at += Math.max(0, length)
      }
    }
  }

  /**
   * Reads several keys with one call. The result has the length of each row as an int32, negative for an absent row,
   * followed by the rows. Source: the binding's `readValues`.
   */
  private readPacked(space: number, keys: ReadonlyArray<Uint8Array>, pin: Pin | undefined): Buffer {
    try {
      this.makeRoom(keys.reduce((bytes, key) => bytes + 1 + key.length, 0))
      for (let i = 0, at = 0; i < keys.length; i++) {
        this.keys[at] = space
        this.keys.set(keys[i]!, at + 1)
        at += 1 + keys[i]!.length
        this.keyEnds[i] = at
      }
      const packed = this.native.getManySync(this.keys, this.keyEnds, keys.length, 0, pin?.id)
      return typeof packed === "number" ? this.values : packed
    } catch (cause) {
      throw toEngineError(cause, "reading", this.path)
    }
  }

  private take(rows: Buffer, start: number, end: number): Uint8Array {
    this.stamp = readStamp(rows, start)
    return copyOf(rows, start + stampBytes, end)
  }

  private makeRoom(keyBytes: number): void {
    if (keyBytes <= this.keys.length) return
    this.keys = sharedBuffer(Math.ceil(keyBytes / 2) * 4)
    this.keyWords = wordsOf(this.keys)
    this.native.setDefaultKeyBuffer(this.keys)
  }

  /**
   * A cursor over the rows between the bounds, which does not see later writes. The caller must close it. Throws
   * EngineError.
   */
  scan(space: number, bounds: Bounds, pin: Pin | undefined): Cursor {
    const { end, reverse, start, values } = bounds
    const { constants } = this.binding
    const reader = pin === undefined && !this.readOnly ? this.latestReader() : undefined
    const id = (pin ?? reader?.pin)?.id
    const flags =
      (reverse ? constants.ITERATOR_REVERSE_FLAG : 0) |
      (values ? constants.ITERATOR_INCLUDE_VALUES_FLAG : 0) |
      (id === undefined ? 0 : constants.ITERATOR_HAS_TRANSACTION_ID_FLAG)
    const from = start.length + 1
    const to = from + end.length + 1
    this.makeRoom(to)
    this.keys[0] = space
    this.keys.set(start, 1)
    this.keys[from] = end.length > 0 ? space : space + 1
    this.keys.set(end, from + 1)
    try {
      const iterator = new this.Iterator(this.native, flags, from, from, to, undefined, id)
      if (reader !== undefined) reader.users++
      return new Cursor(this, iterator, values, reader)
    } catch (cause) {
      throw toEngineError(cause, "scanning", this.path)
    }
  }

  private latestReader(): Reader {
    this.reader ??= { pin: this.pin(), users: 1 }
    return this.reader
  }

  /**
   * Releases the shared reader, so that its idle iterators do not keep flushed memtables or compacted files alive. The
   * next scan creates a new reader.
   */
  dropReader(): void {
    const { reader } = this
    this.reader = undefined
    leave(reader)
  }

  /** Points a cursor's row at the entry that its iterator has just read. */
  readRow({ row, values }: Cursor, read: number | { readonly key: Buffer; readonly value?: Buffer }): void {
    if (typeof read !== "number") {
      row.setKey(read.key.subarray(1))
      row.setValue(read.value === undefined ? noValue : this.take(read.value, 0, read.value.length))
      return
    }
    const { lengths, slab } = this
    const keyAt = slab.add(this.keyWords, lengths[0]!)
    row.keys = slab.bytes
    row.keyStart = keyAt + 1
    row.keyEnd = keyAt + lengths[0]!
    if (!values) return
    this.stamp = readStamp(this.values, 0)
    const valueAt = slab.add(this.valueWords, lengths[1]!)
    row.values = slab.bytes
    row.valueStart = valueAt + stampBytes
    row.valueEnd = valueAt + lengths[1]!
  }

  /** Keeps the current state readable until it is released. */
  pin(): Pin {
    try {
      const transaction = new this.binding.Transaction(this.db.store)
      // RocksDB takes the transaction's snapshot at its first read.
      this.keys[0] = 0
      this.native.getSync(1, 0, transaction.id)
      return { id: transaction.id, release: () => transaction.abort() }
    } catch (cause) {
      throw toEngineError(cause, "taking a snapshot", this.path)
    }
  }

  stage(): Stage {
    const transaction = new this.binding.Transaction(this.db.store, { disableSnapshot: true })
    const native = transaction._context as NativeTransaction
    return {
      put: (space, key, value) => native.putSync(this.keyOf(space, key), this.rowOf(value)),
      delete: (space, key) => native.removeSync(this.keyOf(space, key)),
      commit: () => {
        this.dropReader()
        native.commitSync()
      },
      commitLater: (done) => native.commit(...this.afterChange(done)),
      abort: () => abortTransaction(transaction)
    }
  }

  /** Like `afterCall`, but also drops the reader. Use it for work that makes the reader outdated. */
  private afterChange(done: (cause: unknown) => void) {
    return afterCall((cause) => {
      this.dropReader()
      done(cause)
    })
  }

  private keyOf(space: number, key: Uint8Array): Buffer {
    const bytes = this.putKeys.take(key.length + 1)
    bytes[0] = space
    bytes.set(key, 1)
    return bytes
  }

  private rowOf(value: Uint8Array): Buffer {
    const row = this.putValues.take(value.length + stampBytes)
    writeStamp(row, this.stampNow)
    row.set(value, stampBytes)
    return row
  }

  /** True while RocksDB delays or stops writes, because it cannot write files as fast as data arrives. */
  get stalled(): boolean {
    return this.db.isWriteStalled()
  }

  /** The failure of a background thread that disabled writes, if there is one. */
  get failure(): (Error & { readonly severity: number }) | undefined {
    const error = this.db.getLastError()
    return error?.writesDisabled === true ? error : undefined
  }

  /** Tries to enable writes again after a failure. Throws if its cause remains. */
  resume(): void {
    resumeWrites(this.db)
  }

  /** Flushes RocksDB's memtables to files and syncs the files, on the calling thread. */
  flushNow(): void {
    this.dropReader()
    this.db.flushSync(flushOptions)
  }
  flushLater(done: (cause: unknown) => void): void {
    this.native.flush(...this.afterChange(done), flushOptions)
  }
  /**
   * Compacts the files that have keys from `first` to `last`. Both keys include their space byte, and undefined means
   * unbounded.
   */
  mergeLater({ first, last, movesBlobs }: Merge, done: (cause: unknown) => void): void {
    // `movesBlobs` is passed as the binding's `bottommost` flag, with which it also relocates the values of all blob
    // files.
    this.native.compact(...this.afterChange(done), first && Buffer.from(first), last && Buffer.from(last), movesBlobs)
  }

  isEmpty(): boolean {
    return this.property("rocksdb.estimate-num-keys") === 0
  }
  fileBytes(): number {
    return this.property("rocksdb.total-sst-files-size") + this.property("rocksdb.total-blob-file-size")
  }
  /** Approximate bytes of the rows, without those that were replaced. */
  liveBytes(): number {
    return (
      this.property("rocksdb.estimate-live-data-size") + this.property("rocksdb.live-blob-file-size") + this.memory()
    )
  }
  private memory(): number {
    return this.property("rocksdb.cur-size-all-mem-tables")
  }
  textProperty(name: string): string {
    return this.db.getDBProperty(name) ?? ""
  }
  property(name: string): number {
    return this.db.getDBIntProperty(name) ?? 0
  }

  /** Writes the memtables to files and closes the files. */
  close(): void {
    this.dropReader()
    if (this.readOnly) this.db.close()
    else closeDatabase(this.binding, this.path, this.db, this.openHandle)
  }
}

const leave = (reader: Reader | undefined): void => {
  if (reader !== undefined && --reader.users === 0) reader.pin.release()
}

/**
 * A scan's cursor. After each `next`, `row` and `Rows.stamp` describe the current row. The row's bytes stay valid when
 * the cursor moves on.
 */
export class Cursor {
  readonly row = new RowCursor()
  readonly values: boolean
  private readonly rows: Rows
  private readonly iterator: NativeIterator
  private reader: Reader | undefined

  constructor(rows: Rows, iterator: NativeIterator, values: boolean, reader: Reader | undefined) {
    this.rows = rows
    this.iterator = iterator
    this.values = values
    this.reader = reader
  }

  get key(): Uint8Array {
    return this.row.key()
  }
  get value(): Uint8Array {
    return this.row.value()
  }

  /** False after the last row. Throws EngineError. */
  next(): boolean {
    let row: ReturnType<NativeIterator["next"]>
    try {
      row = this.iterator.next()
    } catch (cause) {
      // Drop the reader, so that the failed iterator is not reused for other scans.
      this.rows.dropReader()
      throw toEngineError(cause, "scanning", this.rows.path)
    }
    // 0 and 2 are both the end; 2 says that the iterator returned to a pool.
    if (row === 0 || row === 2) return false
    this.rows.readRow(this, row)
    return true
  }

  close(): void {
    this.iterator.return()
    leave(this.reader)
    this.reader = undefined
  }
}

/**
 * The callbacks that the binding calls at the end of its work. They defer `done`, because closing the engine inside
 * such a callback would block the thread for a second.
 */
const afterCall = (done: (cause: unknown) => void) =>
  [() => void setImmediate(done, undefined), (cause: unknown) => void setImmediate(done, cause)] as const

/**
 * A reusable buffer for one argument of a write. It hands out a view of the exact length, which saves the binding four
 * property lookups.
 */
class Scratch {
  private memory = Buffer.allocUnsafeSlow(4096)
  private view = this.memory

  take(length: number): Buffer {
    if (length > this.memory.length) this.memory = Buffer.allocUnsafeSlow(length * 2)
    if (length !== this.view.length) this.view = this.memory.subarray(0, length)
    return this.view
  }
}

interface SharedBuffer extends Buffer {
  start: number
  end: number
  dataView: DataView
}

/** A buffer in the shape that the binding expects: it passes the bytes from `start` to `end`. */
const sharedBuffer = (size: number): SharedBuffer => {
  const buffer = Buffer.allocUnsafeSlow(size)
  return Object.assign(buffer, { start: 0, end: 0, dataView: new DataView(buffer.buffer) })
}

const wordsOf = (shared: Buffer): Int32Array => new Int32Array(shared.buffer)

const copyOf = (bytes: Buffer, from: number, to: number): Uint8Array => {
  const copy = Buffer.allocUnsafe(to - from)
  bytes.copy(copy, 0, from, to)
  return copy
}

const writeStamp = (row: Buffer, stamp: number): void => {
  row.writeUInt16BE(Math.floor(stamp / wordSize), 0)
  row.writeUInt32BE(stamp % wordSize, 2)
}
const readStamp = (rows: Uint8Array, at: number): number =>
  ((rows[at]! << 8) | rows[at + 1]!) * wordSize +
  (((rows[at + 2]! << 24) | (rows[at + 3]! << 16) | (rows[at + 4]! << 8) | rows[at + 5]!) >>> 0)
