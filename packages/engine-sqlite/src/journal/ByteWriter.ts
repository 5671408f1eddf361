const firstBytes = 16 * 1024

import { isBytes } from "@reefkv/engine"

/** A buffer that a large record has grown beyond this size is not reused. */
const keptBytesMax = 4 * 1024 * 1024

/** Builds a record of little-endian numbers and bytes, in a buffer that grows and is reused after `reset`. */
export class ByteWriter {
  protected bytes: Uint8Array
  protected view: DataView
  length = 0

  constructor(buffer: ArrayBufferLike = new ArrayBuffer(firstBytes)) {
    this.bytes = new Uint8Array(buffer)
    this.view = new DataView(this.bytes.buffer)
  }

  // `skip` may replace the buffer, so it must be called first.
  uint8(value: number): void {
    const at = this.skip(1)
    this.view.setUint8(at, value)
  }
  uint32(value: number): void {
    const at = this.skip(4)
    this.view.setUint32(at, value, true)
  }
  /** Writes a number in 8 bytes. Integers up to 2^53 are exact. */
  float64(value: number): void {
    const at = this.skip(8)
    this.view.setFloat64(at, value, true)
  }
  raw(bytes: Uint8Array): void {
    assertBytes(bytes)
    const at = this.skip(bytes.length)
    this.bytes.set(bytes, at)
  }

  /** Leaves `count` bytes free, with any content, and returns their position. */
  skip(count: number): number {
    this.reserve(count)
    const at = this.length
    this.length += count
    return at
  }
  setUint32(at: number, value: number): void {
    this.view.setUint32(at, value, true)
  }
  setFloat64(at: number, value: number): void {
    this.view.setFloat64(at, value, true)
  }
  /** Returns a view of the written bytes, which is valid until the next write. */
  written(from = 0): Uint8Array {
    return this.bytes.subarray(from, this.length)
  }
  reset(): void {
    this.length = 0
    if (this.bytes.length > keptBytesMax) this.resize(firstBytes)
  }

  private reserve(count: number): void {
    const needed = this.length + count
    if (needed > this.bytes.length) this.resize(Math.max(needed, this.bytes.length * 2))
  }
  private resize(capacity: number): void {
    const bytes = new Uint8Array(capacity)
    bytes.set(this.bytes.subarray(0, this.length))
    this.bytes = bytes
    this.view = new DataView(bytes.buffer)
  }
}

/**
 * Throws unless `bytes` is a byte array. `Uint8Array.set` also accepts a string or an array of numbers, and would
 * silently write wrong bytes.
 */
export const assertBytes = (bytes: Uint8Array): void => {
  if (!isBytes(bytes)) throw new TypeError("keys, values and entries are bytes")
}
