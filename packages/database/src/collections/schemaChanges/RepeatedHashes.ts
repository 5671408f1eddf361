/**
 * Finds the byte strings that may occur twice in a sequence of any length, with 8 bytes of memory for each. If the
 * sequence is too long, one pass covers only a range of the hashes, and the caller repeats the sequence for the rest.
 */

const hashesEnd = 2 ** 52
/** The most hashes that one pass keeps, which take 64 MB. */
const hashesMax = 2 ** 23

const mixed = (bytes: Uint8Array, factor: number): number => {
  let hash = factor
  for (let i = 0; i < bytes.length; i++) {
    hash = Math.imul(hash ^ bytes[i]!, factor)
    hash ^= hash >>> 15
  }
  return Math.imul(hash, factor) >>> 6
}

export const hashOf = (bytes: Uint8Array): number => mixed(bytes, 0x85ebca6b) * 2 ** 26 + mixed(bytes, 0xc2b2ae35)

export class RepeatedHashes {
  private readonly max: number
  private hashes = new Float64Array(16)
  private length = 0
  /** The range of hashes that this pass covers. */
  private from = 0
  private to = hashesEnd

  constructor(max = hashesMax) {
    this.max = max
  }

  add(bytes: Uint8Array): void {
    const hash = hashOf(bytes)
    if (this.length === this.hashes.length) this.makeRoom()
    if (this.from <= hash && hash < this.to) this.hashes[this.length++] = hash
  }

  /** Ends a pass, and returns the hashes that it has met twice. `isLast` is false if it has not covered all. */
  endPass(): { readonly repeated: ReadonlySet<number>; readonly isLast: boolean } {
    const sorted = this.hashes.subarray(0, this.length).sort()
    const repeated = new Set(sorted.filter((hash, i) => hash === sorted[i - 1]))
    const { from, to } = this
    this.from = to
    this.to = Math.min(hashesEnd, 2 * to - from)
    this.length = 0
    return { repeated, isLast: to === hashesEnd }
  }

  private makeRoom(): void {
    const { hashes, length } = this
    if (length < this.max) {
      this.hashes = new Float64Array(2 * length)
      this.hashes.set(hashes)
      return
    }
    // Keep the lower half, and at most two copies of each hash.
    hashes.sort()
    this.length = 0
    for (const hash of hashes) {
      if (hash === hashes[this.length - 2]) continue
      if (this.length >= length / 2 && hash !== hashes[this.length - 1]) {
        this.to = hash
        return
      }
      hashes[this.length++] = hash
    }
  }
}
