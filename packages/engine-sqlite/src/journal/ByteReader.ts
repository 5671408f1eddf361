/** Reads what a ByteWriter has written, from the first byte on. Throws RangeError after the last byte. */
export class ByteReader {
  private readonly bytes: Uint8Array
  private readonly view: DataView
  private at = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length
  }
  uint8(): number {
    return this.view.getUint8(this.skip(1))
  }
  uint32(): number {
    return this.view.getUint32(this.skip(4), true)
  }
  float64(): number {
    return this.view.getFloat64(this.skip(8), true)
  }
  /** A view of the next bytes. */
  raw(length: number): Uint8Array {
    const at = this.skip(length)
    return this.bytes.subarray(at, at + length)
  }

  private skip(count: number): number {
    const at = this.at
    this.at += count
    return at
  }
}
