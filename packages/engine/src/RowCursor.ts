/** Scans that allocate nothing per row: one object moves over the rows, and locates their bytes by offsets. */

const noBytes = new Uint8Array(0)

/** Returns a view of `bytes[start..end)`. A Buffer's `subarray` would take several times as long. */
const partOf = (bytes: Uint8Array, start: number, end: number): Uint8Array =>
  end - start === bytes.length ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start)

/**
 * The current row of a scan. Its key is `keys[keyStart..keyEnd)`, and its value is `values[valueStart..valueEnd)`. The
 * engine owns both arrays, and may use other arrays for the next row.
 *
 * The engine never overwrites the bytes of a key. It may overwrite the bytes of a value after the caller's next
 * `yield*` or write.
 */
export class RowCursor {
  keys: Uint8Array = noBytes
  keyStart = 0
  keyEnd = 0
  values: Uint8Array = noBytes
  valueStart = 0
  valueEnd = 0
  /**
   * Reads the value on demand. A `FileView` sets this instead of the value if the value is expensive to read or
   * corrupt. `LayeredView` calls it only if no memtable hides the row.
   */
  readValue: (() => Uint8Array) | undefined = undefined

  setKey(key: Uint8Array): void {
    this.keys = key
    this.keyStart = 0
    this.keyEnd = key.length
  }

  setValue(value: Uint8Array): void {
    this.values = value
    this.valueStart = 0
    this.valueEnd = value.length
  }

  /** Points at the same key as `other`. */
  takeKey(other: RowCursor): void {
    this.keys = other.keys
    this.keyStart = other.keyStart
    this.keyEnd = other.keyEnd
  }

  /** Points at the same value as `other`. */
  takeValue(other: RowCursor): void {
    this.values = other.values
    this.valueStart = other.valueStart
    this.valueEnd = other.valueEnd
  }

  /** Returns the key as a view, without copying it. */
  key(): Uint8Array {
    return partOf(this.keys, this.keyStart, this.keyEnd)
  }

  /** Returns the value as a view, without copying it. */
  value(): Uint8Array {
    return partOf(this.values, this.valueStart, this.valueEnd)
  }

  /** Negative if the row's key sorts before `other`, zero if they are equal, and positive otherwise. */
  compareKey(other: Uint8Array, ignoredSuffixBytes = 0): number {
    const { keyStart, keys } = this
    const length = this.keyEnd - keyStart - ignoredSuffixBytes
    const common = Math.min(length, other.length)
    for (let i = 0; i < common; i++) {
      const difference = keys[keyStart + i]! - other[i]!
      if (difference !== 0) return difference
    }
    return length - other.length
  }
}

/** Called once per row, in order. Returning false stops the scan. It must not change the cursor, or keep it after the call. */
export type VisitCursor = (row: RowCursor) => boolean
