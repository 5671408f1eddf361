/** A shorter array has too few keys to pay for a DataView. */
const viewedBytesMin = 1_024

/** Reading four bytes at a time is four times as fast, and consecutive keys are mostly in the same array. */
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
