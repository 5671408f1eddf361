/**
 * A Bloom filter of the keys that have versions in RocksDB's write family. Each insert first checks that its keys have none. RocksDB's
 * own filters cannot answer that, because they cover whole keys with their timestamps, so the check would read a block of every level.
 *
 * The filter is only in memory. Invariant: it has the key of every row of the latest state below `scannedTo`. A commit adds its keys
 * before RocksDB has them. Older rows are added by a scan, which advances only when seeks have found nothing. So a store that
 * never looks for absent keys never scans. The filter says nothing about snapshots, which may have rows that were deleted before the scan.
 */
import { EngineError, versionBytes } from "@reefkv/engine"
import { hashOf } from "@reefkv/engine/internal"
import { compareBytes, successor } from "@reefkv/engine/tree"
import type { Rows } from "./Rows.ts"
import { spaceOf } from "./spaces.ts"

/** After so many seeks that found nothing, the scan reads `rowsPerStep` rows, which takes about as long as those seeks. */
const missesPerStep = 32
const rowsPerStep = 512
/** Each key sets up to four bits of one word, so that it costs one cache miss. With this many keys per word, a fifth of the answers are "maybe". */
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

export class VersionFilter {
  private readonly rows: Rows
  private readonly words: Int32Array
  private readonly keysMax: number
  /** Keys that have set a bit. Deleted keys stay until the filter is cleared. */
  private keys = 0
  /** Undefined when the scan has reached the end of the family. */
  private scannedTo: Uint8Array | undefined = noKey
  private hasScanFailed = false
  private misses = 0

  constructor(rows: Rows, bytes: number) {
    this.rows = rows
    this.words = new Int32Array(Math.max(1, Math.floor(bytes / 4)))
    this.keysMax = this.words.length * keysPerWordMax
  }

  /** True if the latest state certainly has no version of `key`. `end` is the bound after its versions. */
  lacks(key: Uint8Array, end: Uint8Array): boolean {
    if (this.scannedTo !== undefined && compareBytes(end, this.scannedTo) > 0) return false
    const hash = hashOf(key, key.length)
    const bits = bitsOf(hash)
    return (this.words[this.placeOf(hash)]! & bits) !== bits
  }

  /** Must be called for each put into the write family, before its commit. */
  add(versioned: Uint8Array): void {
    if (versioned.length < versionBytes) return
    const hash = hashOf(versioned, versioned.length - versionBytes)
    const bits = bitsOf(hash)
    const place = this.placeOf(hash)
    if ((this.words[place]! & bits) !== bits) this.keys++
    this.words[place]! |= bits
  }

  /** Starts again if the filter is full, mostly of deleted keys. During a commit, that would lose the keys which are only staged. */
  beforeStaging(): void {
    if (this.keys < this.keysMax || this.rows.property("rocksdb.estimate-num-keys") > this.keysMax / 2) return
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
      // A corrupt block must not fail the reads of other keys. Keys from here on are sought, so a read of that block reports it.
      if (!(cause instanceof EngineError && cause.reason === "corrupt")) throw cause
      this.hasScanFailed = true
    }
  }

  private scanFrom(start: Uint8Array): Uint8Array | undefined {
    const cursor = this.rows.scan(spaceOf.write, { start, end: noKey, reverse: false, values: false }, undefined)
    try {
      for (let left = rowsPerStep; left > 0; left--) {
        if (!cursor.next()) return undefined
        this.add(cursor.key)
      }
      return successor(cursor.key)
    } finally {
      cursor.close()
    }
  }

  private placeOf(hash: number): number {
    return (mix(hash) >>> 0) % this.words.length
  }
}
