/**
 * A Bloom filter of the keys that have versions in the write family. Each insert first checks that its keys have no
 * version. Without this filter, that check takes a seek in SQLite's file, or in each level of RocksDB. RocksDB's own
 * filters do not help, because they cover whole keys including their timestamps.
 *
 * The filter exists only in memory. Invariant: it contains the key of every row of its source below `scannedTo`. A
 * write adds its keys before they can be read. Older rows are added by a scan, which advances only after seeks that
 * found nothing, so a store that never looks up absent keys never scans. The filter is not valid for snapshots, which
 * may have rows that were deleted before the scan.
 */
import { versionBytes } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"
import { successor } from "../tree/successor.ts"
import { hashOf } from "./hashOf.ts"

/** The latest state of the write family. */
export interface FilterSource {
  /** The number of rows in one step of the scan. A step should take no longer than `missesPerStep` seeks. */
  readonly rowsPerStep: number
  /** Visits the keys of the first `limit` rows from `start` on. Throws EngineError. */
  readonly scanKeys: (start: Uint8Array, limit: number, visit: (versioned: Uint8Array) => void) => void
  /**
   * Called when the filter is full and holds `keys` keys. Returns true if about half of these keys may have been
   * deleted.
   */
  readonly hasShrunk: (keys: number) => boolean
}

/** The scan advances one step after this many seeks that found nothing. */
const missesPerStep = 32
/**
 * The filter is full at this many keys per word, where a fifth of its answers are false positives. Each key sets up to
 * four bits in a single word, so that a lookup costs one CPU cache miss.
 */
const keysPerWordMax = 8

const noKey = new Uint8Array(0)

/** The finalizer of MurmurHash3. */
const mix = (hash: number): number => {
  const a = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35)
  return b ^ (b >>> 16)
}
const bitsOf = (hash: number): number => {
  const bits = mix(hash + 0x9e3779b9)
  return (1 << bits) | (1 << (bits >>> 5)) | (1 << (bits >>> 10)) | (1 << (bits >>> 15))
}

/** True if everything that begins with `key` sorts before `bound`. */
export const areVersionsBelow = (key: Uint8Array, bound: Uint8Array): boolean => {
  const common = Math.min(key.length, bound.length)
  for (let i = 0; i < common; i++) if (key[i] !== bound[i]) return key[i]! < bound[i]!
  return false
}

export class VersionFilter {
  private readonly source: FilterSource
  private readonly words: Int32Array
  private readonly keysMax: number
  /** The number of added keys that have set a new bit. Deleted keys are counted until the filter is cleared. */
  private keys = 0
  /** The key at which the scan continues, or undefined when it has reached the end of the family. */
  private scannedTo: Uint8Array | undefined = noKey
  private hasScanFailed = false
  private misses = 0

  constructor(source: FilterSource, bytes: number) {
    this.source = source
    this.words = new Int32Array(Math.max(1, Math.floor(bytes / 4)))
    this.keysMax = this.words.length * keysPerWordMax
  }

  /** True if the latest state certainly has no version of `key`. */
  lacks(key: Uint8Array): boolean {
    if (this.scannedTo !== undefined && !areVersionsBelow(key, this.scannedTo)) return false
    const hash = hashOf(key, key.length)
    const bits = bitsOf(hash)
    return (this.words[this.placeOf(hash)]! & bits) !== bits
  }

  /** Must be called for each put into the write family, before a read can find it. */
  add(versioned: Uint8Array): void {
    if (versioned.length < versionBytes) return
    const hash = hashOf(versioned, versioned.length - versionBytes)
    const bits = bitsOf(hash)
    const place = this.placeOf(hash)
    if ((this.words[place]! & bits) !== bits) this.keys++
    this.words[place]! |= bits
  }

  /**
   * Clears the filter if it is full and about half of its keys may have been deleted. Call it only while the source has
   * the rows of all added keys.
   */
  clearIfStale(): void {
    if (this.keys < this.keysMax || !this.source.hasShrunk(this.keysMax)) return
    this.words.fill(0)
    this.keys = 0
    this.scannedTo = noKey
  }

  /** Called after a seek in the latest state has found no version. */
  onMiss(): void {
    if (this.scannedTo === undefined || this.hasScanFailed || this.keys >= this.keysMax) return
    if (++this.misses % missesPerStep !== 0) return
    try {
      this.scannedTo = this.scanFrom(this.scannedTo)
    } catch (cause) {
      // Stop the scan, because a corrupt block must not fail the reads of other keys. The unscanned keys are looked up
      // with a seek, so a read of that block still reports the corruption.
      if (!(cause instanceof EngineError && cause.reason === "corrupt")) throw cause
      this.hasScanFailed = true
    }
  }

  private scanFrom(start: Uint8Array): Uint8Array | undefined {
    let left = this.source.rowsPerStep
    let next: Uint8Array | undefined
    this.source.scanKeys(start, left, (versioned) => {
      this.add(versioned)
      if (--left === 0) next = successor(versioned)
    })
    return next
  }

  private placeOf(hash: number): number {
    return (mix(hash) >>> 0) % this.words.length
  }
}
