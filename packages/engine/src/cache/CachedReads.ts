/**
 * A read cache over an engine's latest state. It holds all locks, the newest versions of keys, and single rows that
 * were read before. Every write passes through `onWrite`, whether it comes from a commit, a Raft snapshot or garbage
 * collection. The cache is therefore always up to date, on leaders and followers alike.
 *
 * Engine snapshots do not use the cache.
 */
import type { ColumnFamily } from "../ColumnFamily.ts"
import {
  type CountOptions,
  type Derive,
  type Derived,
  type LiveCount,
  type ReadView,
  type ScanOptions,
  type VersionRow,
  type Visit,
  versionBytes
} from "../Engine.ts"
import { EngineError } from "../EngineError.ts"
import type { VisitCursor } from "../RowCursor.ts"
import { visitAsCursor } from "../scanWithCursor.ts"
import { newBytes } from "../slab.ts"
import { compareBytes } from "../tree/node.ts"
import { successor } from "../tree/successor.ts"
import type { TreeEntry } from "../tree/Tree.ts"
import type { WriteOp } from "../WriteBatch.ts"
import { FewRows } from "./FewRows.ts"
import { latin1Key, owned } from "./latin1Key.ts"
import { absent, RowCache } from "./RowCache.ts"
import { type FilterSource, VersionFilter } from "./VersionFilter.ts"
import { type KnownVersions, VersionRows, versionsMax } from "./VersionRows.ts"

/** Memory for the newest versions of keys. */
const versionsBytesMax = 48 * 1024 * 1024

/**
 * A `getMany` of more keys than this bypasses the cache. It is probably part of a long scan, whose rows would evict
 * frequently read rows.
 */
const cachedKeysMax = 64

/**
 * The filter of absent keys is built after this many seeks have found no version. A store with few inserts thus avoids
 * both the filter's memory and the scan that fills it.
 */
export const missesBeforeFilter = 1_024
/**
 * The number of rows per step of the scan that fills the filter. A step takes about a quarter as long as the seeks that
 * triggered it.
 */
const filterRowsPerStep = 128

const noValue = new Uint8Array(0)

export interface CacheSizes {
  readonly versionBytes?: number
  /** Memory for single rows. By default no single rows are cached. */
  readonly rowBytes?: number
  /**
   * Memory for a Bloom filter of the keys that have versions, which lets `firstVersions` skip the seek for an absent
   * key. By default there is no filter.
   */
  readonly filterBytes?: number
}

export class CachedReads implements ReadView {
  private readonly view: ReadView
  private readonly check: () => void
  private readonly locks = new FewRows("lock")
  private readonly versions: VersionRows
  private readonly rows: RowCache | undefined
  private readonly filterBytes: number | undefined
  private filter: VersionFilter | undefined
  /** The number of seeks that found no version. It is counted only until the filter exists. */
  private misses = 0
  /** The number of versions deleted since the filter was last empty. A range deletion counts as infinitely many. */
  private deletions = 0
  /** Number of running scans whose rows are in memory. */
  scanning = 0

  /** `check` throws if the engine cannot be read; `view` checks that by itself. */
  constructor(view: ReadView, check: () => void, sizes: CacheSizes = {}) {
    this.view = view
    this.check = check
    this.versions = new VersionRows(sizes.versionBytes ?? versionsBytesMax)
    this.rows = sizes.rowBytes === undefined ? undefined : new RowCache(sizes.rowBytes)
    this.filterBytes = sizes.filterBytes
  }

  /** Changes `versionBytes`. It may be called during a read. */
  resizeVersions(bytes: number): void {
    this.versions.resize(bytes)
  }

  /**
   * Updates the cache with a batch. Call it as soon as the batch is visible in the latest state, before anything else
   * runs.
   */
  onWrite(ops: ReadonlyArray<WriteOp>): void {
    if (this.filter !== undefined) this.addToFilter(this.filter, ops)
    // Update the row cache for all operations first, because the `derive` callbacks below read rows.
    if (this.rows !== undefined) for (let i = 0; i < ops.length; i++) this.rows.onWrite(ops[i]!)
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i]!
      if (op.cf === "lock") this.locks.onWrite(op)
      else if (op.cf === "write") {
        const read = this.versions.onWrite(op)
        // The key will probably be read again, so derive its value now, while the row is in memory.
        if (read !== undefined) this.deriveIfPossible(read)
      }
    }
  }

  private addToFilter(filter: VersionFilter, ops: ReadonlyArray<WriteOp>): void {
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i]!
      if (op.cf !== "write") continue
      if (op.type === "put") filter.add(op.key)
      else this.deletions += op.type === "delete" ? 1 : Number.POSITIVE_INFINITY
    }
    filter.clearIfStale()
  }

  /** A seek has found no version. */
  private onMiss(): void {
    if (this.filter !== undefined) this.filter.onMiss()
    else if (this.filterBytes !== undefined && ++this.misses === missesBeforeFilter)
      this.filter = this.newFilter(this.filterBytes)
  }

  private newFilter(bytes: number): VersionFilter {
    const source: FilterSource = {
      rowsPerStep: filterRowsPerStep,
      scanKeys: (start, limit, visit) =>
        this.view.scan("write", { start, end: noValue, limit, keyOnly: true }, (key) => void visit(key)),
      hasShrunk: (keys) => {
        if (this.deletions < keys / 2) return false
        this.deletions = 0
        return true
      }
    }
    return new VersionFilter(source, bytes)
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const locks = cf === "lock" ? this.locks.in(this.view) : undefined
    if (locks === undefined) return this.getRow(cf, key)
    this.check()
    return locks.size === 0 ? undefined : locks.get(latin1Key(key))
  }

  private getRow(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    // Do not cache the `raft` family: a store reads the records of its regions once, and then keeps them in memory
    // itself.
    if (cf === "raft") return this.view.get(cf, key)
    const known = this.rows?.get(cf, key)
    if (known !== undefined) {
      this.check()
      return known === absent ? undefined : known
    }
    const value = this.view.get(cf, key)
    this.rows?.add(cf, key, value ?? absent)
    return value
  }

  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    this.check()
    const { rows } = this
    if (cf === "lock") return keys.map((key) => this.get(cf, key))
    if (cf === "raft" || rows === undefined || keys.length > cachedKeysMax) return this.view.getMany(cf, keys)
    const values: Array<Uint8Array | undefined> = []
    const unknown: Array<Uint8Array> = []
    for (let i = 0; i < keys.length; i++) {
      values.push(rows.get(cf, keys[i]!))
      if (values[i] === undefined) unknown.push(keys[i]!)
    }
    const read = this.view.getMany(cf, unknown)
    for (let i = 0, next = 0; i < keys.length; i++) {
      if (values[i] === absent) values[i] = undefined
      else if (values[i] === undefined) {
        values[i] = read[next++]
        rows.add(cf, keys[i]!, values[i] ?? absent)
      }
    }
    return values
  }

  firstVersions(keys: ReadonlyArray<Uint8Array>): Array<VersionRow | undefined> {
    this.check()
    const rows: Array<VersionRow | undefined> = []
    const unknown: Array<Uint8Array> = []
    const places: Array<number> = []
    for (let i = 0; i < keys.length; i++) {
      if (this.filter?.lacks(keys[i]!) === true) {
        rows.push(undefined)
        continue
      }
      const known = this.versions.at(keys[i]!)
      rows.push(known?.rows[0])
      if (rows[i] !== undefined || known?.isAll === true) continue
      unknown.push(keys[i]!)
      places.push(i)
    }
    if (unknown.length === 0) return rows
    const read = this.view.firstVersions?.(unknown) ?? unknown.map((key) => this.scanFirst(key))
    for (let i = 0; i < unknown.length; i++) {
      rows[places[i]!] = read[i]
      this.versions.offer(unknown[i]!, read[i])
    }
    for (let i = 0; i < read.length; i++) if (read[i] === undefined) this.onMiss()
    return rows
  }

  countLive(options: CountOptions): LiveCount | undefined {
    return this.view.countLive?.(options)
  }

  scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void {
    if (cf === "write" && options.versions === true && options.reverse !== true && options.keyOnly !== true) {
      this.check()
      this.scanVersions(options, visit)
      return
    }
    const locks = cf === "lock" ? this.locks.in(this.view) : undefined
    if (locks === undefined) this.view.scan(cf, options, visit)
    else this.scanLocks(locks, options, visit)
  }

  cursor(cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void {
    const mayBeCached = cf === "lock" || options.versions === true
    if (mayBeCached || this.view.cursor === undefined) this.scan(cf, options, visitAsCursor(visit))
    else this.view.cursor(cf, options, visit)
  }

  /**
   * Scans the cached locks. A scan in the engine would be slower, because it has to skip the tombstones of all recently
   * deleted locks.
   */
  private scanLocks(locks: ReadonlyMap<string, Uint8Array>, options: ScanOptions, visit: Visit): void {
    if (!(options.limit >= 0)) throw new Error(`scan: limit ${options.limit}`)
    this.check()
    if (locks.size === 0) return
    const [start, end] = [latin1Key(options.start), latin1Key(options.end)]
    const names: Array<string> = []
    for (const name of locks.keys()) if (name >= start && (end === "" || name < end)) names.push(name)
    names.sort()
    if (options.reverse === true) names.reverse()
    this.scanning++
    try {
      for (const name of names.slice(0, options.limit))
        if (visit(Buffer.from(name, "latin1"), options.keyOnly === true ? noValue : locks.get(name)!) === false) return
    } finally {
      this.scanning--
    }
  }

  firstVersion(key: Uint8Array, derive: Derive): Derived | undefined {
    this.check()
    const known = this.versions.at(key)
    if (known === undefined) return undefined
    if (known.derived !== undefined) return known.derived
    known.derive = derive
    this.derive(known)
    return known.derived
  }

  private derive(known: KnownVersions): void {
    const first = known.rows[0]
    const derived = first && known.derive?.(first.key, first.value, this)
    if (derived !== undefined) this.versions.keepDerived(known, derived)
  }
  private deriveIfPossible(known: KnownVersions): void {
    try {
      this.derive(known)
    } catch (cause) {
      // The next read of the key reports the damage.
      if (!(cause instanceof EngineError)) throw cause
    }
  }

  private scanVersions(options: ScanOptions, visit: Visit): void {
    const { end, limit, start } = options
    const known = this.versions.of(start, this.readFirst)
    this.scanning++
    try {
      let at = known.from(start)
      for (let left = limit; left > 0; left--, at++) {
        while (at === known.rows.length && !known.isAll && at < versionsMax) {
          this.readMore(known, start, left === limit ? start : end)
          at = Math.max(at, known.from(start))
        }
        const row = known.rows[at]
        if (row === undefined) {
          // The key has more versions than the cache keeps.
          if (!known.isAll) this.view.scan("write", { ...options, start: nextStart(known, start), limit: left }, visit)
          return
        }
        if (compareBytes(row.key, end) >= 0 || visit(row.key, row.value) === false) return
      }
    } finally {
      this.scanning--
    }
  }

  /** Reads the newest version of a key from the engine. Most reads need no older version. */
  private readonly readFirst = (versioned: Uint8Array): TreeEntry | undefined => {
    const key = newBytes(versioned.length - versionBytes)
    for (let at = 0; at < key.length; at++) key[at] = versioned[at]!
    return this.view.firstVersions === undefined ? this.scanFirst(key) : this.view.firstVersions([key])[0]
  }

  private scanFirst(start: Uint8Array): TreeEntry | undefined {
    const versioned = new Uint8Array(start.length + versionBytes).fill(255)
    versioned.set(start)
    let first: TreeEntry | undefined
    this.view.scan("write", { start, end: successor(versioned), limit: 1 }, (key, value) => {
      first = { key, value }
    })
    return first
  }

  /** Reads further versions after the cached rows, up to the first row at or after `until`, and caches them. */
  private readMore(known: KnownVersions, start: Uint8Array, until: Uint8Array): void {
    // A read usually needs only the newest version.
    const limit = known.rows.length === 0 ? 1 : versionsMax - known.rows.length
    const from = nextStart(known, keyWith(start, 0))
    let left = limit
    let isFound = false
    this.view.scan("write", { start: from, end: successor(keyWith(start, 255)), limit }, (key, value) => {
      this.versions.add(known, { key: owned(key), value: owned(value) })
      left--
      isFound = compareBytes(key, until) >= 0
      return !isFound
    })
    if (left > 0 && !isFound) known.isAll = true
  }
}

/** Returns the key of `versioned` with every byte of its timestamp set to `byte`. */
const keyWith = (versioned: Uint8Array, byte: number): Uint8Array =>
  new Uint8Array(versioned).fill(byte, versioned.length - versionBytes)

/** The start key for a read that continues after the known rows. */
const nextStart = ({ rows }: KnownVersions, start: Uint8Array): Uint8Array => {
  const last = rows.at(-1)
  return last === undefined || compareBytes(last.key, start) < 0 ? start : successor(last.key)
}
