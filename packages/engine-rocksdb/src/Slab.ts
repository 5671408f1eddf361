/** Memory for the rows of scans. Bytes are only appended, so views of them stay valid, and a row needs no object of its own. */

/**
 * The size of a slab, in words. It is small because a caller that keeps one row keeps the whole slab alive, as with a
 * Buffer from Node's pool.
 */
const slabWords = 2048
/** Up to this length a loop is faster than `set`, which needs a view. */
const loopWordsMax = 128

export class Slab {
  /** The current slab, which contains the bytes of the last `add`. */
  bytes = new Uint8Array(0)
  private words = new Int32Array(0)
  private end = 0

  /** Copies the first `length` bytes of `source`, and returns their offset in `bytes`. */
  add(source: Int32Array, length: number): number {
    const count = (length + 3) >>> 2
    if (this.end + count > this.words.length) {
      this.words = new Int32Array(Math.max(slabWords, count))
      this.bytes = new Uint8Array(this.words.buffer)
      this.end = 0
    }
    const { end, words } = this
    if (count > loopWordsMax) words.set(source.subarray(0, count), end)
    else for (let i = 0; i < count; i++) words[end + i] = source[i]!
    this.end += count
    return end * 4
  }
}
