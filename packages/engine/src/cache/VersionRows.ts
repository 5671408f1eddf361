/**
 * Caches the newest versions of keys that were read or written before. The versions of a key are the rows whose keys
 * differ only in the last eight bytes, and they sort newest first (`ScanOptions.versions`).
 *
 * For each cached key, the cached rows are a prefix of the key's rows in the engine, without gaps. Writes update the
 * cached rows too. A written row that sorts after the last cached row is not added if uncached rows may lie between the
 * two.
 */

import { type Derive, type Derived, versionBytes } from "../Engine.ts"
import { compareBytes, equalBytes } from "../tree/node.ts"
import type { TreeEntry } from "../tree/Tree.ts"
import type { WriteOp } from "../WriteBatch.ts"
import { hashOf } from "./hashOf.ts"
import { owned } from "./latin1Key.ts"

/** The maximum number of cached versions per key. */
export const versionsMax = 2
/** The approximate memory overhead of a cached row and of a cached key, in addition to their bytes. */
const rowBytes = 120
const keyBytes = 150

/**
 * Limits how many keys without versions are cached in a row. Each insert first finds that its key has no version, so a
 * load of many new keys would fill the cache with rows that are never read, and evict useful rows. Each cache hit
 * allows one more such key. So does every `refusalsPerNewKey`th refusal, which ensures that a repeatedly requested key
 * is eventually cached.
 */
export const newKeysMax = 4_096
const refusalsPerNewKey = 64

/** The number of remembered hashes of keys that were offered once. A power of two. */
const offeredMax = 16_384

const lengthOf = (versioned: Uint8Array): number => versioned.length - versionBytes
const sizeOf = ({ key, value }: TreeEntry): number => rowBytes + key.length + value.length

export class KnownVersions {
  /** The common prefix of the keys of all versions. */
  readonly key: Uint8Array
  readonly hash: number
  readonly rows: Array<TreeEntry> = []
  /** True if `rows` contains all versions that the engine has of the key. */
  isAll = false
  /** The value derived from the first row (`ReadView.firstVersion`), and the function that derived it. */
  derived: Derived | undefined
  derive: Derive | undefined

  constructor(key: Uint8Array, hash: number) {
    this.key = key
    this.hash = hash
  }

  /** True if the first `length` bytes of `bytes` equal this key. */
  isOf(bytes: Uint8Array, length: number): boolean {
    if (this.key.length !== length) return false
    for (let i = length - 1; i >= 0; i--) if (this.key[i] !== bytes[i]) return false
    return true
  }

  /** Index of the first row at or after `key`. */
  from(key: Uint8Array): number {
    let at = 0
    while (at < this.rows.length && compareBytes(this.rows[at]!.key, key) < 0) at++
    return at
  }
}

/** A shared placeholder for all keys that have no version and are not cached. */
const noVersions = new KnownVersions(new Uint8Array(0), 0)
noVersions.isAll = true

const memoryOf = ({ derived, key, rows }: KnownVersions): number => {
  let bytes = keyBytes + key.length + (derived?.bytes ?? 0)
  for (const row of rows) bytes += sizeOf(row)
  return bytes
}

export class VersionRows {
  private bytesMax: number
  /**
   * The two generations of the cache, by the hash of the key. Of two keys with the same hash, the later one is kept.
   * When the memory is full, the keys in `older` are evicted one by one, except those that are used meanwhile. When
   * `older` is empty, `recent` takes its place.
   */
  private recent = new Map<number, KnownVersions>()
  private older = new Map<number, KnownVersions>()
  /**
   * An iterator over `older` that yields the next key to evict. It is reused, because a new iterator would have to skip
   * the slots of all deleted keys each time.
   */
  private oldest = this.older.values()
  private bytes = 0
  private newKeysLeft = newKeysMax
  private offered: Int32Array | undefined

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  resize(bytesMax: number): void {
    this.bytesMax = bytesMax
    this.makeRoom()
  }

  /**
   * Returns the cached versions of the key that `versioned` belongs to. On a cache miss it calls `readFirst`, which
   * must return the key's first row in the engine. The caller may cache further rows with `add`.
   */
  of(versioned: Uint8Array, readFirst: (versioned: Uint8Array) => TreeEntry | undefined): KnownVersions {
    const length = lengthOf(versioned)
    const hash = hashOf(versioned, length)
    const known = this.find(versioned, length, hash)
    if (known !== undefined) return this.onHit(known)
    const first = readFirst(versioned)
    if (first === undefined && !this.admitsNewKey()) return noVersions
    return this.keepFirst(versioned, length, hash, first)
  }

  /**
   * Offers the cache a key's first row, which a read of many keys has found. The row is cached only when it is offered
   * a second time, because caching costs about as much as reading, and most such rows are not read again soon. A key
   * without versions may be cached at once, because it is probably about to be written.
   */
  offer(key: Uint8Array, first: TreeEntry | undefined): void {
    const hash = hashOf(key, key.length)
    if (first !== undefined) {
      this.offered ??= new Int32Array(offeredMax)
      const slot = (hash >>> 16) & (offeredMax - 1)
      const isRepeated = this.offered[slot] === hash
      this.offered[slot] = hash
      if (!isRepeated) return
    } else if (!this.admitsNewKey()) return
    if (this.find(key, key.length, hash) === undefined) this.keepFirst(key, key.length, hash, first)
  }

  private keepFirst(bytes: Uint8Array, length: number, hash: number, first: TreeEntry | undefined): KnownVersions {
    const key = new Uint8Array(length)
    for (let at = 0; at < length; at++) key[at] = bytes[at]!
    const fresh = new KnownVersions(key, hash)
    if (first === undefined) fresh.isAll = true
    else fresh.rows.push({ key: owned(first.key), value: owned(first.value) })
    this.keep(fresh)
    return fresh
  }

  /** The known versions of a key, given without its version suffix; undefined if there are none. */
  at(key: Uint8Array): KnownVersions | undefined {
    const known = this.find(key, key.length)
    return known && this.onHit(known)
  }

  /** Stores the value derived from the key's first row. Pass undefined to clear it when that row has changed. */
  keepDerived(known: KnownVersions, derived: Derived | undefined): void {
    if (this.isKept(known)) this.bytes += (derived?.bytes ?? 0) - (known.derived?.bytes ?? 0)
    known.derived = derived
    if (derived !== undefined) this.makeRoom()
  }

  /** Caches `row`, which must be the engine's next row after the cached rows of this key. */
  add(known: KnownVersions, row: TreeEntry): void {
    known.rows.push(row)
    if (this.isKept(known)) this.bytes += sizeOf(row)
    this.makeRoom()
  }

  /**
   * Updates the cache, and must be called for each change of the family after it is visible. If the change has
   * invalidated a key's derived value, returns that key's cached versions.
   */
  onWrite(op: WriteOp): KnownVersions | undefined {
    if (this.recent.size === 0 && this.older.size === 0) return undefined
    if (op.type === "deleteRange" || op.type === "deleteFrom") {
      this.recent = new Map()
      this.older = new Map()
      this.oldest = this.older.values()
      this.bytes = 0
      return undefined
    }
    const known = op.key.length < versionBytes ? undefined : this.find(op.key, lengthOf(op.key))
    if (known === undefined) return undefined
    const first = known.rows[0]
    if (op.type === "put") this.put(known, op.key, op.value)
    else this.remove(known, known.from(op.key), op.key)
    if (known.derive === undefined || known.rows[0] === first) return undefined
    this.keepDerived(known, undefined)
    return known
  }

  /**
   * True if `known` is still in the cache. Eviction can remove the key that a caller is working on, and its memory must
   * then no longer be counted.
   */
  private isKept(known: KnownVersions): boolean {
    return this.recent.get(known.hash) === known || this.older.get(known.hash) === known
  }

  private onHit(known: KnownVersions): KnownVersions {
    if (this.newKeysLeft < newKeysMax) this.newKeysLeft += 1
    return known
  }

  private admitsNewKey(): boolean {
    const admits = this.newKeysLeft >= 1
    this.newKeysLeft += admits ? -1 : 1 / refusalsPerNewKey
    return admits
  }

  private put(known: KnownVersions, key: Uint8Array, value: Uint8Array): void {
    const { rows } = known
    const at = known.from(key)
    if (at === rows.length && !known.isAll) return
    this.remove(known, at, key)
    const row = { key: owned(key), value: owned(value) }
    rows.splice(at, 0, row)
    this.bytes += sizeOf(row)
    if (rows.length > versionsMax) {
      this.bytes -= sizeOf(rows.pop()!)
      known.isAll = false
    }
    this.makeRoom()
  }

  /** Removes the row at this index if it has this key. */
  private remove(known: KnownVersions, at: number, key: Uint8Array): void {
    const row = known.rows[at]
    if (row === undefined || !equalBytes(row.key, key)) return
    known.rows.splice(at, 1)
    this.bytes -= sizeOf(row)
  }

  private find(bytes: Uint8Array, length: number, hash = hashOf(bytes, length)): KnownVersions | undefined {
    const recent = this.recent.get(hash)
    if (recent?.isOf(bytes, length)) return recent
    const older = this.older.get(hash)
    if (!older?.isOf(bytes, length)) return undefined
    this.older.delete(hash)
    this.bytes -= memoryOf(older)
    this.keep(older)
    return older
  }

  private keep(known: KnownVersions): void {
    this.makeRoom()
    const replaced = this.recent.get(known.hash)
    if (replaced !== undefined) this.bytes -= memoryOf(replaced)
    this.recent.set(known.hash, known)
    this.bytes += memoryOf(known)
  }

  /**
   * Evicts keys until the cache is below its limit. Called after every change that adds memory, including the growth of
   * a cached key.
   */
  private makeRoom(): void {
    while (this.bytes >= this.bytesMax) {
      if (this.older.size === 0) {
        if (this.recent.size === 0) return
        this.older = this.recent
        this.oldest = this.older.values()
        this.recent = new Map()
      }
      const known = this.oldest.next().value!
      this.older.delete(known.hash)
      this.bytes -= memoryOf(known)
    }
  }
}
