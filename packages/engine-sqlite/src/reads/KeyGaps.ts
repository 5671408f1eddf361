/**
 * Caches key ranges (gaps) in which the file has no row of the write family, so that lookups there need no seek. Each
 * insert first looks up its keys, and ascending keys, such as serial numbers and timestamps, all fall into the same
 * gap.
 *
 * Invariant: a gap lies between two adjacent rows of the current read transaction, and the checksums of both keys have
 * been verified. Recording a gap costs two seeks. Random keys seldom fall into the same gap, so for them the only cost
 * is counting the misses.
 */
import { areVersionsBelow, compareBytes, successor } from "@reefkv/engine"

/** A gap is learned after this many seeks have ended in it. */
export const missesPerGap = 8
/** The maximum numbers of cached gaps and of miss counters. When either collection is full, it is cleared. */
export const gapsMax = 128
const countsMax = 1_024

/**
 * Returns the keys of the last row below `key` and of the first row at or after `key`, with their checksums verified.
 * Throws EngineError.
 */
export type ReadNeighbours = (
  key: Uint8Array
) => readonly [below: Uint8Array | undefined, above: Uint8Array | undefined]

/** `[start, end)`; an undefined `end` is +∞. */
interface Gap {
  readonly start: Uint8Array
  readonly end: Uint8Array | undefined
}

export class KeyGaps {
  private readonly readNeighbours: ReadNeighbours
  /** Sorted by their starts. */
  private gaps: Array<Gap> = []
  /**
   * Counts the seeks that found no version of their key. The map's key is the checksum of the row at which the seek
   * ended.
   */
  private readonly misses = new Map<number, number>()

  constructor(readNeighbours: ReadNeighbours) {
    this.readNeighbours = readNeighbours
  }

  /** True if the file certainly has no key that begins with `key`. */
  lacksVersions(key: Uint8Array): boolean {
    const count = this.countUpTo(key)
    if (count === 0) return false
    const { end } = this.gaps[count - 1]!
    return end === undefined || areVersionsBelow(key, end)
  }

  /** True if the file certainly has no key in `[start, end)`. An empty `end` is +∞. */
  lacksRange(start: Uint8Array, end: Uint8Array): boolean {
    const count = this.countUpTo(start)
    if (count === 0) return false
    const gap = this.gaps[count - 1]!
    return gap.end === undefined || (end.length > 0 && compareBytes(end, gap.end) <= 0)
  }

  /**
   * Records the result of a seek of `key`. `above` and `sum` are the key and the checksum of the row at which the seek
   * ended. `above` is undefined if the seek reached the end of the family.
   */
  onSeek(key: Uint8Array, above: Uint8Array | undefined, sum = 0): void {
    if (above !== undefined && !areVersionsBelow(key, above)) return
    const { misses } = this
    const count = (misses.get(sum | 0) ?? 0) + 1
    if (misses.size >= countsMax) misses.clear()
    misses.set(sum | 0, count % missesPerGap)
    if (count === missesPerGap) this.learn(key, above)
  }

  /** Must be called when the read transaction ends. */
  clear(): void {
    this.gaps = []
    if (this.misses.size > 0) this.misses.clear()
  }

  /**
   * Caches the gap below `above`, if a seek from each of its two bounding rows finds the other row. Both directions are
   * checked because a misplaced page makes distant rows look adjacent, and such a gap would hide the intact pages
   * between them.
   */
  private learn(key: Uint8Array, above: Uint8Array | undefined): void {
    const [below] = this.readNeighbours(above ?? key)
    const start = below === undefined ? new Uint8Array(0) : successor(below)
    const [, end] = this.readNeighbours(start)
    if (end === undefined || above === undefined ? end !== above : compareBytes(end, above) !== 0) return
    if (this.gaps.length >= gapsMax) this.gaps = []
    this.gaps.splice(this.countUpTo(start), 0, { start, end: end && new Uint8Array(end) })
  }

  /** The number of gaps that start at or before `key`. */
  private countUpTo(key: Uint8Array): number {
    let low = 0
    let high = this.gaps.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareBytes(this.gaps[middle]!.start, key) <= 0) low = middle + 1
      else high = middle
    }
    return low
  }
}
