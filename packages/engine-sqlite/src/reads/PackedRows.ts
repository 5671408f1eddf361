/**
 * Parses rows that a SQL statement has packed into one blob. Rows are packed because the binding takes longer to
 * allocate a byte array than SQLite takes to find a row. A packed row consists of the checksum, the key's length and
 * type, the value's length and type, the key, and the value:
 *
 *     171798691843,3blob5blobkeyvalue
 *
 * A column that was not requested has no length and the type "null". A long value has a length, but no bytes. A dot
 * stands for an absent row.
 *
 * Scans use a short form if key and value are both blobs and the value is not long. Both forms parse to the same row.
 * The short form encodes both lengths in one negative number, `~(keyLength * lengthFactor + valueLength)`:
 *
 *     171798691843-24582,keyvalue
 */

/**
 * A row whose checksum has not been verified. The value is undefined if it was not requested, if it is long, or if
 * corruption has changed its type from blob. The key is undefined if it is not a blob.
 */
export type UncheckedRow = readonly [key: Uint8Array | undefined, sum: number, value: Uint8Array | undefined]

/**
 * The length of the longest value that is packed with its row. Longer values are read one by one on demand, which
 * bounds the memory that one call of a scan needs.
 */
export const packedValueBytesMax = 4096
export const lengthFactor = 8192

const noRow = 0x2e
const miss = 0x21
const minus = 0x2d
const zero = 0x30
const [blobInitial, integerInitial] = [0x62, 0x69]

export class PackedRows {
  readonly bytes: Uint8Array
  /**
   * This field and the next four describe the row that `advance` read last. The row's value begins at `keyEnd`. A
   * negative checksum, which must be corrupt, is reported as -1.
   */
  sum = 0
  keyStart = 0
  keyEnd = 0
  /** The offset at which the value ends, or -1 if the value is not available (see `UncheckedRow`). */
  valueEnd = 0
  hasKey = false
  private readonly buffer: ArrayBufferLike
  private readonly offset: number
  private at = 0

  constructor(blob: Uint8Array) {
    this.buffer = blob.buffer
    this.offset = blob.byteOffset
    // Convert the Buffer to a plain Uint8Array, because loops that see both types are slower than loops that see
    // one.
    this.bytes = new Uint8Array(this.buffer, this.offset, blob.length)
  }

  /** Consumes the "!" that precedes the neighbours of an absent key, if it comes next. */
  takeMiss(): boolean {
    if (this.bytes[this.at] !== miss) return false
    this.at++
    return true
  }

  /** Returns the next row, or undefined if it is absent. The row's key and value share memory with the blob. */
  next(): UncheckedRow | undefined {
    if (!this.advance()) return undefined
    const { hasKey, keyEnd, keyStart, sum, valueEnd } = this
    return [
      hasKey ? this.part(keyStart, keyEnd) : undefined,
      sum,
      valueEnd < 0 ? undefined : this.part(keyEnd, valueEnd)
    ]
  }

  /** Reads the next row without allocating. Returns false for a dot, and at the end of the blob. */
  advance(): boolean {
    const { bytes } = this
    if (this.at >= bytes.length) return false
    const first = bytes[this.at]
    if (first === noRow || first === minus) this.at++
    if (first === noRow) return false
    const sum = this.wideNumber()
    this.sum = first === minus ? -1 : sum
    if (bytes[this.at++] === minus) {
      const lengths = this.wideNumber() - 1
      this.hasKey = true
      this.keyStart = this.at + 1
      this.keyEnd = this.keyStart + ((lengths / lengthFactor) | 0)
      this.at = this.valueEnd = this.keyEnd + (lengths & (lengthFactor - 1))
      return true
    }
    const keyLength = this.length()
    this.hasKey = this.isBlob()
    const valueLength = this.length()
    const hasValue = this.isBlob() && valueLength <= packedValueBytesMax
    this.keyStart = this.at
    this.keyEnd = this.at + keyLength
    this.at = this.keyEnd + (valueLength <= packedValueBytesMax ? valueLength : 0)
    this.valueEnd = hasValue ? this.at : -1
    return true
  }

  private wideNumber(): number {
    const { bytes } = this
    let { at } = this
    // Nine digits fit into an integer, whose arithmetic is faster.
    let head = 0
    let digit = bytes[at]! - zero
    for (const end = at + 9; at < end && digit >= 0 && digit <= 9; digit = bytes[++at]! - zero)
      head = (head * 10 + digit) | 0
    let sum = head
    for (; digit >= 0 && digit <= 9; digit = bytes[++at]! - zero) sum = sum * 10 + digit
    this.at = at
    return sum
  }

  /**
   * Parses a decimal length, and returns 0 if there are no digits. SQLite's lengths have at most 31 bits. This method
   * shares no code with `wideNumber`, whose 48-bit results would make the runtime treat all offsets as floating-point
   * numbers. Bun does not inline a DataView's methods for floating-point offsets.
   */
  private length(): number {
    const { bytes } = this
    let { at } = this
    let length = 0
    for (let digit = bytes[at]! - zero; digit >= 0 && digit <= 9; digit = bytes[++at]! - zero)
      length = (length * 10 + digit) | 0
    this.at = at
    return length
  }

  /** Consumes a result of SQLite's `typeof`. All of them have four letters, except "integer". */
  private isBlob(): boolean {
    const initial = this.bytes[this.at]
    this.at += initial === integerInitial ? 7 : 4
    return initial === blobInitial
  }

  /** Returns a view of part of the blob. `subarray` would take twice as long. */
  private part(start: number, end: number): Uint8Array {
    return new Uint8Array(this.buffer, this.offset + start, end - start)
  }
}
