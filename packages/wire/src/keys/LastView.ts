/** The shortest array that gets a DataView. A shorter array has too few keys to make up for the cost of creating it. */
const viewedBytesMin = 1_024

/**
 * Caches a DataView of the most recently used array. A DataView reads four bytes at a time, which is four times as
 * fast, and consecutive keys are mostly in the same array.
 */
export class LastView {
  private bytes: Uint8Array | undefined
  private view: DataView | undefined

  of(bytes: Uint8Array): DataView | undefined {
    if (bytes !== this.bytes) {
      if (bytes.length < viewedBytesMin) return undefined
      this.bytes = bytes
      this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    }
    return this.view
  }
}
