/**
 * Finds the versions that are garbage once no read is below a safe point:
 *
 *   safe point 100      put@120  put@90  rollback@80  delete@70  put@60
 *                       keep     keep    garbage      garbage    garbage       reads at 100 find put@90
 *
 *                       put@120  delete@90  put@60
 *                       keep     garbage    garbage                            reads at 100 find nothing, as before
 *
 * The locks of transactions below the safe point must be resolved first. Resolving a lock needs the record of the
 * transaction's primary key, and that record can be garbage.
 */

import type { SafePoint, WriteCommand } from "@reefkv/core"
import type { EngineError, ReadView } from "@reefkv/engine"
import { isCorruption, RowCursor, scanWithCursor } from "@reefkv/engine"
import {
  appendTimestamp,
  compareBytes,
  decodeMemcomparable,
  EMPTY,
  encodeMemcomparable,
  type KeyRange,
  nextKey,
  TIMESTAMP_BYTES,
  TIMESTAMP_MAX,
  timestampOf,
  WireError
} from "@reefkv/wire"
import { isVersionOf } from "./MvccKey.ts"
import type { SafePoints } from "./SafePoints.ts"
import { areOfOneKey, isPutAt, storedIn } from "./versionRows.ts"
import { decodeWrite, isChange, type WriteRecord } from "./WriteRecord.ts"

/** After this many versions of a key above the safe point, the walk seeks past the remaining newer versions. */
const newerMax = 32

/** Classifies the versions of one key, which it must receive newest first. */
class VersionSieve {
  readonly safePoint: bigint
  private isVisibleFound = false

  constructor(safePoint: bigint) {
    this.safePoint = safePoint
  }

  /**
   * Classifies the next version. "last" is a delete that is garbage but hides older versions, so it must be deleted
   * after them.
   */
  judge(commitTs: bigint, write: WriteRecord): "keep" | "garbage" | "last" {
    if (commitTs > this.safePoint) return "keep"
    // Keep a rollback at exactly the safe point. Its transaction may still send a prewrite, which only this record
    // blocks.
    const blocksPrewrite = commitTs === this.safePoint && (write.type === "rollback" || write.hasOverlappedRollback)
    if (this.isVisibleFound || !isChange(write)) return blocksPrewrite ? "keep" : "garbage"
    this.isVisibleFound = true
    return write.type === "delete" && !blocksPrewrite ? "last" : "keep"
  }
}

interface KeyWalk {
  readonly stored: Uint8Array
  readonly scope: number
  readonly sieve: VersionSieve
  /** The number of versions above the safe point. `newerPutTs` is the timestamp of the oldest put among them. */
  newer: number
  newerPutTs: bigint | undefined
  /** The versioned key of the delete record that must be deleted last. */
  last: Uint8Array | undefined
  /** The lowest safe point at which a kept record of the key becomes garbage. */
  dueTs: bigint | undefined
}

/** Receives a key in stored form that keeps a record, and the safe point at which that record becomes garbage. */
export type OnDue = (stored: Uint8Array, ts: bigint) => void

/** The deletes of one proposal. */
export interface GarbageBatch {
  /** The keys to latch, in stored form. */
  readonly keys: Array<Uint8Array>
  readonly writes: Array<WriteCommand>
  /** The number of records that were read. `garbage` counts those that are deleted. */
  records: number
  garbage: number
  bytes: number
}

/**
 * Finds the garbage of a range in steps. A step can end between two versions of a key. The writes of a step must be
 * applied before the writes of the next step, and the walk cannot continue if they fail. The steps may see different
 * states of the region, because garbage never becomes live again.
 */
export class GarbageWalk {
  over = false
  /**
   * The lowest safe point at which a kept record becomes garbage, indexed by the scope of the safe point
   * (`SafePoints.scopeOf`).
   */
  readonly due = new Map<number, bigint>()
  /** The highest timestamp of the records that were read, except for puts that are the only record of their key. */
  newestTs = 0n
  private readonly points: SafePoints
  private readonly onDue: OnDue | undefined
  /** The keys to search after the current range, in descending order. */
  private nextKeys: Array<Uint8Array> = []
  private end: Uint8Array
  private start: Uint8Array
  private key: KeyWalk | undefined

  constructor({ end, start }: KeyRange, points: SafePoints, onDue?: OnDue) {
    this.start = start
    this.end = end
    this.points = points
    this.onDue = onDue
  }

  /** Returns a walk over all versions of these keys, which are in stored form. */
  static ofKeys(keys: ReadonlyArray<Uint8Array>, points: SafePoints, onDue: OnDue): GarbageWalk {
    const walk = new GarbageWalk({ start: EMPTY, end: EMPTY }, points, onDue)
    walk.nextKeys = keys.filter(isStoredKey).sort((a, b) => compareBytes(b, a))
    walk.endRange()
    return walk
  }

  /** The key at which a new walk must begin to continue this walk. */
  get position(): Uint8Array {
    return this.key?.stored ?? this.start
  }

  /**
   * Finds the next batch of garbage. If `onDamage` is given, corrupt records are reported to it and skipped. Otherwise
   * they cause an exception.
   */
  step(view: ReadView, entries: number, bytesMax: number, onDamage?: (error: EngineError) => void): GarbageBatch {
    const batch: GarbageBatch = { keys: [], writes: [], records: 0, garbage: 0, bytes: 0 }
    const hasRoom = () => batch.records < entries && batch.bytes < bytesMax
    while (!this.over && hasRoom()) {
      let next: Uint8Array | undefined
      // Most keys have a single put, which is never garbage. So a key's first put is only examined if the next row
      // belongs to the same key.
      const put = new RowCursor()
      let hasPut = false
      const options = { start: this.start, end: this.end, limit: entries - batch.records, mayCutPuts: true }
      try {
        scanWithCursor(view, "write", options, (row) => {
          batch.records++
          if (isVersionedPut(row) && hasRoom() && (hasPut ? !areOfOneKey(put, row) : this.mayForgetKeyAt(row))) {
            this.forgetKey()
            put.takeKey(row)
            put.takeValue(row)
            hasPut = true
            return true
          }
          if (hasPut) this.visit(put.key(), recordAt(view, put), batch)
          hasPut = false
          const versioned = row.key()
          next = this.visit(versioned, recordAt(view, row), batch) ?? (hasRoom() ? undefined : nextKey(versioned))
          return next === undefined
        })
      } catch (error) {
        if (onDamage === undefined || !isCorruption(error)) throw error
        onDamage(error)
        batch.records++
        // Forget the key without deleting its delete record, which may hide versions that could not be read.
        this.forgetKey()
        next = error.key && afterVersions(error.key)
      }
      if (next === undefined) {
        this.endKey(batch)
        this.endRange()
      } else this.start = next
    }
    this.addSafePoints(batch)
    return batch
  }

  private endRange(): void {
    const stored = this.nextKeys.pop()
    if (stored === undefined) this.over = true
    else {
      this.start = appendTimestamp(stored, TIMESTAMP_MAX)
      this.end = afterVersions(this.start)
    }
  }

  /** Returns true if `row` belongs to a new key, and the current key has no delete record left to remove. */
  private mayForgetKeyAt(row: RowCursor): boolean {
    const { key } = this
    return key === undefined || (key.last === undefined && !isVersionOf(key.stored, row.key()))
  }

  /** Processes one write record. Returns the key to seek to, or undefined to continue with the next record. */
  private visit(versioned: Uint8Array, bytes: Uint8Array, batch: GarbageBatch): Uint8Array | undefined {
    if (versioned.length <= TIMESTAMP_BYTES) return undefined
    if (this.key === undefined || !isVersionOf(this.key.stored, versioned)) {
      this.endKey(batch)
      const stored = storedIn(versioned)
      const scope = this.points.scopeOf(stored)
      const sieve = new VersionSieve(this.points.at(scope))
      this.key = { stored, scope, sieve, newer: 0, newerPutTs: undefined, last: undefined, dueTs: undefined }
    }
    const { key } = this
    const write = orUndefined(decodeWrite, bytes)
    if (write === undefined) {
      key.last = undefined
      return undefined
    }
    const commitTs = timestampOf(versioned)
    if (commitTs > this.newestTs) this.newestTs = commitTs
    const verdict = key.sieve.judge(commitTs, write)
    if (verdict === "last") key.last = versioned
    else if (verdict === "garbage") this.delete(batch, key, versioned, write)
    else {
      const { safePoint } = key.sieve
      const isRollback = write.type === "rollback" || write.hasOverlappedRollback
      if (write.type !== "put") this.noteDue(key, isRollback ? commitTs + 1n : commitTs)
      else if (key.newerPutTs !== undefined) this.noteDue(key, key.newerPutTs)
      if (commitTs <= safePoint) return undefined
      if (write.type === "put") key.newerPutTs = commitTs
      if (++key.newer < newerMax) return undefined
      this.noteDue(key, safePoint + 1n)
      return appendTimestamp(key.stored, safePoint)
    }
    return undefined
  }

  private endKey(batch: GarbageBatch): void {
    if (this.key?.last !== undefined) this.delete(batch, this.key, this.key.last, undefined)
    this.forgetKey()
  }

  private forgetKey(): void {
    if (this.key?.dueTs !== undefined) this.onDue?.(this.key.stored, this.key.dueTs)
    this.key = undefined
  }

  private delete(batch: GarbageBatch, { stored }: KeyWalk, versioned: Uint8Array, write: WriteRecord | undefined) {
    if (batch.keys.at(-1) !== stored) {
      if (orUndefined(decodeMemcomparable, stored) === undefined) return
      batch.keys.push(stored)
    }
    batch.garbage++
    batch.bytes += 2 * versioned.length
    batch.writes.push({ type: "delete", cf: "write", key: versioned })
    if (write?.type === "put" && write.shortValue === undefined) {
      batch.writes.push({ type: "delete", cf: "default", key: appendTimestamp(stored, write.startTs) })
    }
  }

  private noteDue(key: KeyWalk, ts: bigint): void {
    const { scope } = key
    if (key.dueTs === undefined || ts < key.dueTs) key.dueTs = ts
    const known = this.due.get(scope)
    if (known === undefined || ts < known) this.due.set(scope, ts)
  }

  /**
   * Attaches the safe points to the first delete, so that every replica that applies the deletes learns which reads it
   * must refuse.
   */
  private addSafePoints({ keys, writes }: GarbageBatch): void {
    const [first] = writes
    if (first?.type !== "delete") return
    const scopes = new Set(keys.map((key) => this.points.scopeOf(key)))
    const safePoints = Array.from(scopes, (keyspaceId): SafePoint => ({ keyspaceId, ts: this.points.at(keyspaceId) }))
    writes[0] = { ...first, safePoints }
  }
}

/** Returns the whole record, also if the scan has cut it. */
const recordAt = (view: ReadView, row: RowCursor): Uint8Array =>
  (row.valueEnd - row.valueStart === 1 ? view.get("write", row.key()) : undefined) ?? row.value()

const isVersionedPut = (row: RowCursor): boolean =>
  row.keyEnd - row.keyStart > TIMESTAMP_BYTES && row.valueEnd > row.valueStart && isPutAt(row)

/**
 * False for a key that a raw client of API V1 has written. The range of such a key could cover only some versions of a
 * transactional key, and a walk must see all of them.
 */
const isStoredKey = (stored: Uint8Array): boolean => {
  const user = orUndefined(decodeMemcomparable, stored)
  return user !== undefined && encodeMemcomparable(user).length === stored.length
}

const afterVersions = (versioned: Uint8Array): Uint8Array =>
  nextKey(versioned.length <= TIMESTAMP_BYTES ? versioned : appendTimestamp(storedIn(versioned), 0n))

/**
 * Decodes bytes, or returns undefined if they are invalid. With API V1, raw clients can write to every column family,
 * and data that is not a transactional record must be left alone.
 */
export const orUndefined = <A>(decode: (bytes: Uint8Array) => A, bytes: Uint8Array): A | undefined => {
  try {
    return decode(bytes)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
