/**
 * A list of changes that an engine applies atomically. It can be written once: `takeOps` returns the operations to the engine
 * and closes the batch, so a second write throws instead of applying the changes twice.
 */
import type { ColumnFamily } from "./ColumnFamily.ts"

export type WriteOp =
  | { readonly type: "put"; readonly cf: ColumnFamily; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "delete"; readonly cf: ColumnFamily; readonly key: Uint8Array }
  /** Deletes `[start, end)`. An empty `end` is rejected, so that a forgotten end key cannot delete the rest of the family. */
  | { readonly type: "deleteRange"; readonly cf: ColumnFamily; readonly start: Uint8Array; readonly end: Uint8Array }
  /** Deletes `[start, +∞)`, for a region without an end key. */
  | { readonly type: "deleteFrom"; readonly cf: ColumnFamily; readonly start: Uint8Array }

export class WriteBatch {
  private ops: Array<WriteOp> = []
  private isTaken = false
  private bytes = 0

  /** Bytes of keys and values so far. */
  get byteLength(): number {
    return this.bytes
  }
  get length(): number {
    return this.open().length
  }
  put(cf: ColumnFamily, key: Uint8Array, value: Uint8Array): this {
    this.open().push({ type: "put", cf, key, value })
    this.bytes += key.length + value.length
    return this
  }
  delete(cf: ColumnFamily, key: Uint8Array): this {
    this.open().push({ type: "delete", cf, key })
    this.bytes += key.length
    return this
  }
  /** Deletes `[start, end)`. This includes keys that this batch has put earlier, but not keys that it puts later. */
  deleteRange(cf: ColumnFamily, start: Uint8Array, end: Uint8Array): this {
    if (end.length === 0) throw new Error("WriteBatch.deleteRange: empty end key; use deleteFrom to delete to the end")
    this.open().push({ type: "deleteRange", cf, start, end })
    this.bytes += start.length + end.length
    return this
  }
  deleteFrom(cf: ColumnFamily, start: Uint8Array): this {
    this.open().push({ type: "deleteFrom", cf, start })
    this.bytes += start.length
    return this
  }
  /** Returns the operations and closes the batch. Only engines may call this. */
  takeOps(): ReadonlyArray<WriteOp> {
    const ops = this.open()
    this.isTaken = true
    return ops
  }
  /** Returns a new batch with the same changes, to repeat a write that has failed. */
  again(): WriteBatch {
    return Object.assign(new WriteBatch(), { ops: [...this.ops], bytes: this.bytes })
  }
  private open(): Array<WriteOp> {
    if (this.isTaken) throw new Error("WriteBatch used twice: a batch is written once")
    return this.ops
  }
}
