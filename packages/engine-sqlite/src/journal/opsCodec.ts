/**
 * Operations as bytes, for the journal and for the thread that writes memtables to the file:
 *
 *   u8 type and family · u32 length of key or start · u32 length of value or end · both
 *
 * Numbers are little-endian. In the first byte, bits 2 and 3 are the type; bits 0, 1 and 4 are the family.
 */
import type { ColumnFamily, WriteOp, Writes } from "@reefkv/engine"
import { assertBytes, ByteWriter } from "./ByteWriter.ts"

const types = ["put", "delete", "deleteRange", "deleteFrom"] as const
/** Bytes of an operation besides its keys and its value. */
const opHeadBytes = 9
/** `Writes.copyKey` may overwrite this many bytes after the end of a key. */
const keyPaddingBytes = 3
const nothing = new Uint8Array(0)
const typeBits = 0b1100
const bitsOf: Record<ColumnFamily, number> = {
  default: 0,
  lock: 1,
  write: 2,
  raft: 3,
  raw: 16,
  raw_lock: 17,
  raw_write: 18
}
const families: Array<ColumnFamily | undefined> = []
for (const [cf, bits] of Object.entries(bitsOf)) families[bits] = cf as ColumnFamily

export class OpsWriter extends ByteWriter {
  put(cf: ColumnFamily, key: Uint8Array, value: Uint8Array): void {
    this.add(0, cf, key, value)
  }
  delete(cf: ColumnFamily, key: Uint8Array): void {
    this.add(1, cf, key, nothing)
  }
  /** An undefined `end` is +∞. */
  deleteRange(cf: ColumnFamily, start: Uint8Array, end: Uint8Array | undefined): void {
    this.add(end === undefined ? 3 : 2, cf, start, end ?? nothing)
  }
  /** Adds a put or delete from a memtable. The key is copied directly, without a temporary array. */
  copy(cf: ColumnFamily, writes: Writes, write: number): void {
    const isDeleted = writes.isDeleted(write)
    const value = isDeleted ? nothing : writes.valueView(write)
    const keyLength = writes.keyLength(write)
    const at = this.head(isDeleted ? 1 : 0, cf, keyLength, value.length, keyPaddingBytes)
    writes.copyKey(write, this.view, at)
    this.bytes.set(value, at + keyLength)
  }
  write(op: WriteOp): void {
    if (op.type === "put") this.put(op.cf, op.key, op.value)
    else if (op.type === "delete") this.delete(op.cf, op.key)
    else this.deleteRange(op.cf, op.start, op.type === "deleteRange" ? op.end : undefined)
  }

  private add(type: number, cf: ColumnFamily, first: Uint8Array, second: Uint8Array): void {
    assertBytes(first)
    assertBytes(second)
    const at = this.head(type, cf, first.length, second.length)
    this.bytes.set(first, at)
    this.bytes.set(second, at + first.length)
  }

  /**
   * Writes an operation's header, and returns the position for its content. The caller may also overwrite `spareBytes`
   * bytes after the content.
   */
  private head(type: number, cf: ColumnFamily, firstLength: number, secondLength: number, spareBytes = 0): number {
    const at = this.skip(opHeadBytes + firstLength + secondLength + spareBytes)
    this.length -= spareBytes
    this.bytes[at] = (type << 2) | bitsOf[cf]
    this.view.setUint32(at + 1, firstLength, true)
    this.view.setUint32(at + 5, secondLength, true)
    return at + opHeadBytes
  }
}

/**
 * Decodes the operations in `bytes`. Their keys and values share memory with `bytes`. Throws if the bytes were not
 * written by an OpsWriter.
 */
export const readOps = (bytes: Uint8Array): Array<WriteOp> => [...opsInGroups(bytes, Number.POSITIVE_INFINITY)][0]!

/** As `readOps`, in groups of `size`. The last group is shorter, and may be empty. */
export function* opsInGroups(bytes: Uint8Array, size: number): Generator<Array<WriteOp>> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let ops: Array<WriteOp> = []
  let at = 0
  while (at < bytes.length) {
    const tag = view.getUint8(at)
    const type = types[(tag & typeBits) >> 2]
    const cf = families[tag & ~typeBits]
    const firstEnd = at + opHeadBytes + view.getUint32(at + 1, true)
    const end = firstEnd + view.getUint32(at + 5, true)
    if (type === undefined || cf === undefined || end > bytes.length)
      throw new Error(`operation at byte ${at}: tag ${tag}`)
    const first = bytes.subarray(at + opHeadBytes, firstEnd)
    if (type === "put") ops.push({ type, cf, key: first, value: bytes.subarray(firstEnd, end) })
    else if (type === "delete") ops.push({ type, cf, key: first })
    else if (type === "deleteRange") ops.push({ type, cf, start: first, end: bytes.subarray(firstEnd, end) })
    else ops.push({ type, cf, start: first })
    at = end
    if (ops.length < size) continue
    yield ops
    ops = []
  }
  yield ops
}
