/**
 * Estimates the sizes of key ranges, for engines whose storage cannot report them. Each column family is divided into
 * buckets, which are adjacent key ranges of about `bucketBytes`, each with its measured number of bytes and keys.
 *
 * A request for a size measures the buckets of the range by reading their rows. A measurement is reused until enough
 * has changed in the bucket. Puts and changes of locks are sampled (one operation in eight, with weight eight), because
 * every write pays for the counting, while sizes are rarely requested. A request measures at most `costMax` entries.
 * The rest is estimated from the engine's totals or from the size of the files, and measured by later requests.
 */
import { type ColumnFamily, rawFamilies } from "./ColumnFamily.ts"
import type { KeyRange, RangeEstimate } from "./Engine.ts"
import { successor } from "./tree/successor.ts"
import type { WriteOp } from "./WriteBatch.ts"

const dataFamilies = ["default", "lock", "write"] as const
export type DataFamily = Exclude<ColumnFamily, "raft">

/** What a step of a measurement found. */
export interface Measured {
  readonly keys: number
  readonly bytes: number
  /** The last key that was read. */
  readonly last: Uint8Array | undefined
  /** True if no entry follows in the range. */
  readonly complete: boolean
  /** The cost of the step, as a number of entries of the usual size. */
  readonly cost: number
}

/** How an engine measures its entries. */
export interface SizeSource {
  /** Reads up to `rows` entries of `[start, end)`; without an `end` to the end of the family. */
  measure(cf: DataFamily, start: Uint8Array, end: Uint8Array | undefined, rows: number): Measured
  /** The first key of the family at or after `key`. */
  firstKey(cf: DataFamily, key: Uint8Array): Uint8Array | undefined
  /** The size of a large range, from totals that the engine keeps. Reads few rows. Undefined if it is not known. */
  totals?(cf: DataFamily, start: Uint8Array, end: Uint8Array | undefined): RangeEstimate | undefined
}

/**
 * The maximum number of buckets per family. Above it, neighbouring buckets are merged in pairs and the bucket size
 * doubles.
 */
const bucketsMax = 65_536
const firstBucketBytes = 64 * 1024
/** The maximum number of rows that one step measures. A bucket cannot be smaller. */
const stepRowsMax = 256
/** Rows of the first step, before the row size is known. */
const probeRows = 16
/** The maximum number of entries that one request measures, which takes a few milliseconds. */
const costMax = 8192
/**
 * A range with more than `largeKeys` keys gets the smaller budget `largeCostMax`. Its size stays an estimate anyway,
 * and a split requests several sizes at once.
 */
const largeKeys = 8 * costMax
const largeCostMax = costMax / 8
/** One in this many operations is counted. A power of two. */
const sampleEvery = 8
/** Puts of at least this size are always counted, because a few of them fill a bucket. */
const alwaysNotedBytes = 4096
/**
 * Up to this many changes never make a bucket stale. Changes are sampled, so a count this small is too imprecise to act
 * on.
 */
const changesIgnored = 32
/** Assumed row size for estimating the number of keys from the size of the files. */
const guessedRowBytes = 128
/** The engine's totals are coarse, so they replace only a guess that was derived from more than this many bytes. */
const totalsAboveBytes = 4 * 1024 * 1024

/** The entries from `start` on, up to the start of the next bucket. */
interface Bucket {
  start: Uint8Array
  bytes: number
  keys: number
  /** Estimated bytes put or deleted since the measurement. Infinity if it was never measured. */
  drift: number
  /**
   * The estimated number of puts and deletes since the measurement. `drift` alone would miss a small value that has
   * replaced a large one.
   */
  changes: number
  /** True if `bytes` and `keys` are an arbitrary share of a large size, which can be wrong by any factor. */
  isGuess?: boolean
}

const isStale = (bucket: Bucket, bucketBytes: number): boolean =>
  bucket.drift > Math.max(bucket.bytes, bucketBytes) / 4 || bucket.changes > Math.max(bucket.keys / 4, changesIgnored)

const isEmpty = ({ bytes, changes, drift }: Bucket): boolean => bytes === 0 && drift === 0 && changes === 0

const compare = (a: Uint8Array, b: Uint8Array): number => Buffer.compare(a, b)
const isDataFamily = (cf: ColumnFamily): cf is DataFamily => cf !== "raft"
const emptyKey = new Uint8Array(0)

class FamilyBuckets {
  readonly buckets: Array<Bucket>
  /** See `SizeEstimate.deletedBytes`. */
  deletedBytes = 0
  private bucketBytes = firstBucketBytes
  private readonly source: SizeSource
  private readonly cf: DataFamily

  constructor(source: SizeSource, cf: DataFamily, bytes: number) {
    this.source = source
    this.cf = cf
    const keys = Math.floor(bytes / guessedRowBytes)
    const isGuess = bytes > totalsAboveBytes
    this.buckets = [{ start: emptyKey, bytes, keys, drift: bytes > 0 ? Infinity : 0, changes: 0, isGuess }]
  }

  /** Index of the bucket that contains `key`. */
  at(key: Uint8Array): number {
    let low = 1
    let high = this.buckets.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compare(this.buckets[middle]!.start, key) <= 0) low = middle + 1
      else high = middle
    }
    return low - 1
  }

  /** The first key of the family at or after `key`. */
  firstKey(key: Uint8Array): Uint8Array | undefined {
    return this.source.firstKey(this.cf, key)
  }

  put(key: Uint8Array, bytes: number, weight: number): void {
    const bucket = this.buckets[this.at(key)]!
    bucket.drift += bytes * weight
    bucket.changes += weight
    bucket.bytes += bytes * weight
    bucket.keys += weight
  }

  /** The size of the deleted entry is unknown, so this subtracts the mean size of the bucket. */
  delete(key: Uint8Array, weight: number): void {
    const bucket = this.buckets[this.at(key)]!
    const mean = bucket.keys > 0 ? bucket.bytes / bucket.keys : 0
    this.deletedBytes += mean * weight
    // Mark a bucket with few rows as stale at once, because its mean row size is unreliable and measuring it is quick.
    bucket.drift += bucket.keys <= changesIgnored && !isEmpty(bucket) ? Infinity : mean * weight
    bucket.changes += weight
    bucket.bytes = Math.max(0, bucket.bytes - mean * weight)
    bucket.keys = Math.max(0, bucket.keys - weight)
  }

  deleteRange(start: Uint8Array, end: Uint8Array | undefined): void {
    if (end !== undefined && compare(start, end) >= 0) return
    const from = this.at(start)
    const to = end === undefined ? this.buckets.length - 1 : this.at(end)
    for (let i = from; i <= to; i++) {
      const bucket = this.buckets[i]!
      const startsInside = compare(bucket.start, start) >= 0
      const endsInside = end === undefined || i < to
      // Count the whole bucket as deleted even if the range covers only a part of it, because all its keys may be in
      // that part.
      this.deletedBytes += bucket.bytes
      if (startsInside && endsInside) Object.assign(bucket, { bytes: 0, keys: 0, drift: 0, changes: 0, isGuess: false })
      else bucket.drift = Infinity
    }
    this.joinEmpty()
  }

  /** Measures the stale buckets of the range, at most `budget` rows; returns the unused budget. */
  refresh(range: KeyRange, budget: number): number {
    this.cutAt(range.start)
    if (range.end.length > 0) this.cutAt(range.end)
    const fresh: Array<Bucket> = []
    const from = this.at(range.start)
    const to = range.end.length > 0 ? this.at(range.end) : this.buckets.length
    for (let i = from; i < to; i++) this.replaceGuess(i)
    if (this.buckets.slice(from, to).reduce((sum, { keys }) => sum + keys, 0) > largeKeys)
      budget = Math.min(budget, largeCostMax)
    for (let i = from; i < to; i++) {
      const bucket = this.buckets[i]!
      if (!isStale(bucket, this.bucketBytes) || budget <= 0) {
        fresh.push(bucket)
        continue
      }
      const next = this.buckets[i + 1]?.start
      budget = this.measure(bucket, next, budget, fresh)
    }
    this.buckets.splice(from, to - from, ...fresh)
    while (this.buckets.length > bucketsMax) this.coarsen()
    return budget
  }

  private replaceGuess(index: number): void {
    const bucket = this.buckets[index]!
    if (bucket.isGuess !== true) return
    const totals = this.source.totals?.(this.cf, bucket.start, this.buckets[index + 1]?.start)
    if (totals !== undefined) Object.assign(bucket, totals, { isGuess: false })
  }

  /** Measures the rows of a bucket in steps and adds the resulting buckets to `into`; returns the unused budget. */
  private measure(bucket: Bucket, end: Uint8Array | undefined, budget: number, into: Array<Bucket>): number {
    let start = bucket.start
    let open: Bucket = { start, bytes: 0, keys: 0, drift: 0, changes: 0 }
    let left = { bytes: bucket.bytes, keys: bucket.keys }
    let rows = probeRows
    for (;;) {
      if (budget <= 0) {
        if (open.keys > 0) into.push(open)
        into.push({ start, ...left, drift: Infinity, changes: 0, isGuess: bucket.isGuess === true })
        return budget
      }
      const { bytes, complete, cost, keys, last } = this.source.measure(this.cf, start, end, rows)
      open.keys += keys
      open.bytes += bytes
      left = { bytes: Math.max(0, left.bytes - bytes), keys: Math.max(0, left.keys - keys) }
      budget -= cost
      if (complete || last === undefined) {
        into.push(open)
        return budget
      }
      start = successor(last)
      rows = Math.max(1, Math.min(stepRowsMax, Math.ceil(this.bucketBytes / 4 / Math.max(bytes / keys, 1))))
      if (open.bytes >= this.bucketBytes) {
        into.push(open)
        open = { start, bytes: 0, keys: 0, drift: 0, changes: 0 }
      }
    }
  }

  /**
   * Makes `key` the start of a bucket. If that cuts a bucket, both parts must be measured again. An empty bucket is not cut:
   * its parts are empty too, and a store may have thousands of regions without data in a family.
   */
  private cutAt(key: Uint8Array): void {
    const at = this.at(key)
    const bucket = this.buckets[at]!
    if (isEmpty(bucket) || compare(bucket.start, key) === 0) return
    const half = {
      bytes: bucket.bytes / 2,
      keys: bucket.keys / 2,
      drift: bucket.bytes + bucket.drift > 0 ? Infinity : 0,
      changes: 0,
      isGuess: bucket.isGuess === true || bucket.bytes > totalsAboveBytes
    }
    this.buckets.splice(at, 1, { start: bucket.start, ...half }, { start: key, ...half })
  }

  private joinEmpty(): void {
    const kept = this.buckets.filter((bucket, i) => i === 0 || !(isEmpty(bucket) && isEmpty(this.buckets[i - 1]!)))
    this.buckets.splice(0, this.buckets.length, ...kept)
  }

  private coarsen(): void {
    this.bucketBytes *= 2
    const joined: Array<Bucket> = []
    for (let i = 0; i < this.buckets.length; i += 2) {
      const a = this.buckets[i]!
      const b = this.buckets[i + 1] ?? { bytes: 0, keys: 0, drift: 0, changes: 0, isGuess: false }
      joined.push({
        start: a.start,
        bytes: a.bytes + b.bytes,
        keys: a.keys + b.keys,
        drift: a.drift + b.drift,
        changes: a.changes + b.changes,
        isGuess: a.isGuess === true || b.isGuess === true
      })
    }
    this.buckets.splice(0, this.buckets.length, ...joined)
  }
}

export class SizeEstimate {
  private readonly families: Record<DataFamily, FamilyBuckets>
  private readonly counted: ReadonlyArray<DataFamily>
  /**
   * The raw families that have not been checked for rows yet. They start with a share of the stored bytes, although
   * they may be empty.
   */
  private unprobed: ReadonlyArray<DataFamily>
  /**
   * The state of the xorshift generator that picks the samples. Sampling exactly every eighth operation could coincide
   * with a pattern in the writes.
   */
  private random = 0x9e3779b9

  /** `bytes` is the approximate size of the stored data; 0 only if there is none. */
  constructor(source: SizeSource, bytes: number, { hasRawFamilies = false } = {}) {
    const make = (cf: DataFamily) => new FamilyBuckets(source, cf, bytes / dataFamilies.length)
    this.families = {
      default: make("default"),
      lock: make("lock"),
      write: make("write"),
      raw: make("raw"),
      raw_lock: make("raw_lock"),
      raw_write: make("raw_write")
    }
    this.counted = hasRawFamilies ? [...dataFamilies, ...rawFamilies] : dataFamilies
    this.unprobed = hasRawFamilies && bytes > 0 ? rawFamilies : []
  }

  /** The approximate number of bytes deleted so far. Locks are not counted, because they hardly ever reach a file. */
  get deletedBytes(): number {
    return this.counted.reduce((sum, cf) => (cf === "lock" ? sum : sum + this.families[cf].deletedBytes), 0)
  }

  /** Counts written operations. */
  note(ops: ReadonlyArray<WriteOp>): void {
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i]!
      if (!isDataFamily(op.cf)) continue
      const family = this.families[op.cf]
      if (op.type === "deleteRange") family.deleteRange(op.start, op.end)
      else if (op.type === "deleteFrom") family.deleteRange(op.start, undefined)
      else if (op.type === "put" && op.value.length >= alwaysNotedBytes) {
        family.put(op.key, op.key.length + op.value.length, 1)
      } else if (op.type === "delete" && op.cf !== "lock") {
        // Count every delete. Sampling would miss most buckets that hold only a few large rows, and those buckets would
        // keep their old size forever.
        family.delete(op.key, 1)
      } else if (this.sampled()) {
        if (op.type === "put") family.put(op.key, op.key.length + op.value.length, sampleEvery)
        else family.delete(op.key, sampleEvery)
      }
    }
  }

  estimate(range: KeyRange): RangeEstimate {
    let bytes = 0
    let keys = 0
    let isGuess = false
    for (const bucket of this.bucketsIn(range)) {
      bytes += bucket.bytes
      keys += bucket.keys
      isGuess ||= bucket.isGuess === true
    }
    const size = { bytes: Math.round(bytes), keys: Math.round(keys) }
    return isGuess ? { ...size, isGuess } : size
  }

  private bucketsIn(range: KeyRange): Array<Bucket> {
    if (range.end.length > 0 && compare(range.start, range.end) >= 0) return []
    for (const cf of this.unprobed) {
      if (this.families[cf].firstKey(emptyKey) === undefined) this.families[cf].deleteRange(emptyKey, undefined)
    }
    this.unprobed = []
    const found: Array<Bucket> = []
    let budget = costMax
    for (const cf of this.counted) {
      const family = this.families[cf]
      budget = family.refresh(range, budget)
      const to = range.end.length > 0 ? family.at(range.end) : family.buckets.length
      for (let i = family.at(range.start); i < to; i++) found.push(family.buckets[i]!)
    }
    return found
  }

  private sampled(): boolean {
    let x = this.random
    x ^= x << 13
    x ^= x >>> 17
    x ^= x << 5
    this.random = x
    return (x & (sampleEvery - 1)) === 0
  }
}
