/**
 * Rows that a statement has packed into one blob, because the binding takes longer to make an array of bytes than SQLite takes to find
 * a row. A row is `sum,key length,value length,` in decimal, then the key and the value. A missing length stands for undefined, and a
 * dot for no row.
 */

/** The value is undefined if it was not asked for, if it is long, or if it is corrupt and no blob. So is a key that is no blob. */
export type UncheckedRow = readonly [key: Uint8Array | undefined, sum: number, value: Uint8Array | undefined]

const comma = 0x2c
const noRow = 0x2e
const miss = 0x21
const zero = 0x30

export class PackedRows {
  private readonly bytes: Uint8Array
  private readonly buffer: ArrayBufferLike
  private at = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.buffer = bytes.buffer
  }

  /** Passes the "!" that stands before the neighbours of an absent key, if it is next. */
  takeMiss(): boolean {
    if (this.bytes[this.at] !== miss) return false
    this.at++
    return true
  }

  /** Its key and value are views of the blob. */
  next(): UncheckedRow | undefined {
    if (this.bytes[this.at] === noRow) {
      this.at++
      return undefined
    }
    const sum = this.number()
    const keyLength = this.number()
    const valueLength = this.number()
    return [this.part(keyLength), sum, this.part(valueLength)]
  }

  /** -1 if it is missing, or negative as only a corrupt sum is. */
  private number(): number {
    const { bytes } = this
    const first = bytes[this.at]!
    let number = 0
    for (; this.at < bytes.length && bytes[this.at] !== comma; this.at++)
      number = number * 10 + (bytes[this.at]! - zero)
    this.at++
    return first < zero ? -1 : number
  }

  private part(length: number): Uint8Array | undefined {
    if (length < 0) return undefined
    this.at += length
    // `subarray` of a Buffer takes several times as long.
    return new Uint8Array(this.buffer, this.bytes.byteOffset + this.at - length, length)
  }
}
