/** Memory for the rows of scans. Bytes are only appended, so views of them stay valid, and a row needs no object of its own. */

/** A caller that keeps one row keeps a whole slab of this size alive, as with a small Buffer from Node's pool. */
const slabWords = 2048
/** Up to this length a loop is faster than `set`, which needs a view. */
const loopWordsMax = 128

export class Slab {
  /** The array to which `add` has copied last. */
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
