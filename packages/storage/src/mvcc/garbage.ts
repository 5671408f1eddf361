/**
 * Which versions of a key are garbage when no read is below a safe point:
 *
 *   safe point 100      put@120  put@90  rollback@80  delete@70  put@60
 *                       keep     keep    garbage      garbage    garbage       reads at 100 and above find put@90
 *
 *                       put@120  delete@90  put@60
 *                       keep     garbage    garbage                            they find nothing, as before
 *
 * Locks of transactions below the safe point must be gone before: the record of a primary key can be garbage, and it is what
 * decides about the other locks.
 */

import type { SafePoint, WriteCommand } from "@reefkv/core"
import type { EngineError, ReadView } from "@reefkv/engine"
import { isCorruption, RowCursor, scanWithCursor } from "@reefkv/engine/internal"
import {
  appendTimestamp,
  decodeMemcomparable,
  type KeyRange,
  nextKey,
  TIMESTAMP_BYTES,
  timestampOf,
  WireError
} from "@reefkv/wire"
import { isVersionOf } from "./MvccKey.ts"
import type { SafePoints } from "./SafePoints.ts"
import { areOfOneKey, isPutAt, storedIn } from "./versionRows.ts"
import { decodeWrite, isChange, type WriteRecord } from "./WriteRecord.ts"

/** After so many versions of a key above the safe point, a seek skips the others. */
const newerMax = 32

/** Looks at the versions of one key, the newest first. */
class VersionSieve {
  readonly safePoint: bigint
  private isVisibleFound = false

  constructor(safePoint: bigint) {
    this.safePoint = safePoint
  }

  /** `last`: garbage that hides older versions, so it must stay until they are deleted. */
  judge(commitTs: bigint, write: WriteRecord): "keep" | "garbage" | "last" {
    if (commitTs > this.safePoint) return "keep"
    // A transaction that began at the safe point may still prewrite, and only this record refuses that.
    if (write.type === "rollback" && commitTs === this.safePoint) return "keep"
    if (this.isVisibleFound || !isChange(write)) return "garbage"
    this.isVisibleFound = true
    return write.type === "delete" ? "last" : "keep"
  }
}

interface KeyWalk {
  readonly stored: Uint8Array
  readonly scope: number
  readonly sieve: VersionSieve
  /** How many versions were above the safe point, and the oldest put among them. */
  newer: number
  newerPutTs: bigint | undefined
  /** The record that the sieve calls `last`. */
  last: Uint8Array | undefined
}

/** The deletes of one proposal. */
export interface GarbageBatch {
  /** In stored form. */
  readonly keys: Array<Uint8Array>
  readonly writes: Array<WriteCommand>
  /** Records that were read, and those of them that are garbage. */
  records: number
  garbage: number
  bytes: number
}

/**
 * Finds the garbage of a range in steps, which can end between two versions of a key. The writes of a step must be applied before
 * those of the next one; if they fail, the walk cannot go on. Garbage stays garbage, so the steps may see different states.
 */
export class GarbageWalk {
  over = false
  /** By scope of safe points: the lowest one at which a record that was kept becomes garbage. */
  readonly due = new Map<number, bigint>()
  private readonly points: SafePoints
  private readonly end: Uint8Array
  private start: Uint8Array
  private key: KeyWalk | undefined

  constructor({ end, start }: KeyRange, points: SafePoints) {
    this.start = start
    this.end = end
    this.points = points
  }

  /** Where a new walk must begin to find what this one has not reached. */
  get position(): Uint8Array {
    return this.key?.stored ?? this.start
  }

  /** With `onDamage`, the walk reports corrupt records and leaves them out. Otherwise it throws. */
  step(view: ReadView, entries: number, bytesMax: number, onDamage?: (error: EngineError) => void): GarbageBatch {
    const batch: GarbageBatch = { keys: [], writes: [], records: 0, garbage: 0, bytes: 0 }
    const hasRoom = () => batch.records < entries && batch.bytes < bytesMax
    while (!this.over && hasRoom()) {
      let next: Uint8Array | undefined
      // Most keys have a single put, which is never garbage. So a key's first put is visited only if the next row needs that.
      const put = new RowCursor()
      let hasPut = false
      try {
        scanWithCursor(view, "write", { start: this.start, end: this.end, limit: entries - batch.records }, (row) => {
          batch.records++
          if (isVersionedPut(row) && hasRoom() && (hasPut ? !areOfOneKey(put, row) : this.mayForgetKeyAt(row))) {
            this.key = undefined
            put.takeKey(row)
            put.takeValue(row)
            hasPut = true
            return true
          }
          if (hasPut) this.visit(put.key(), put.value(), batch)
          hasPut = false
          const versioned = row.key()
          next = this.visit(versioned, row.value(), batch) ?? (hasRoom() ? undefined : nextKey(versioned))
          return next === undefined
        })
      } catch (error) {
        if (onDamage === undefined || !isCorruption(error)) throw error
        onDamage(error)
        batch.records++
        // The key's delete must stay, because it may hide versions that were not read.
        this.key = undefined
        next = error.key && afterVersions(error.key)
      }
      if (next === undefined) {
        this.endKey(batch)
        this.over = true
      } else this.start = next
    }
    this.addSafePoints(batch)
    return batch
  }

  /** True if `row` is of another key than the current one, which has nothing left to delete. */
  private mayForgetKeyAt(row: RowCursor): boolean {
    const { key } = this
    return key === undefined || (key.last === undefined && !isVersionOf(key.stored, row.key()))
  }

  /** Returns where to go on, if that is not the next record. */
  private visit(versioned: Uint8Array, bytes: Uint8Array, batch: GarbageBatch): Uint8Array | undefined {
    if (versioned.length <= TIMESTAMP_BYTES) return undefined
    if (this.key === undefined || !isVersionOf(this.key.stored, versioned)) {
      this.endKey(batch)
      const stored = storedIn(versioned)
      const scope = this.points.scopeOf(stored)
      const sieve = new VersionSieve(this.points.at(scope))
      this.key = { stored, scope, sieve, newer: 0, newerPutTs: undefined, last: undefined }
    }
    const { key } = this
    const write = orUndefined(decodeWrite, bytes)
    if (write === undefined) {
      key.last = undefined
      return undefined
    }
    const commitTs = timestampOf(versioned)
    const verdict = key.sieve.judge(commitTs, write)
    if (verdict === "last") key.last = versioned
    else if (verdict === "garbage") this.delete(batch, key, versioned, write)
    else {
      const { safePoint } = key.sieve
      if (write.type !== "put") this.noteDue(key, write.type === "rollback" ? commitTs + 1n : commitTs)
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

  private noteDue({ scope }: KeyWalk, ts: bigint): void {
    const known = this.due.get(scope)
    if (known === undefined || ts < known) this.due.set(scope, ts)
  }

  /** Every replica that applies the deletes learns which reads it must refuse. */
  private addSafePoints({ keys, writes }: GarbageBatch): void {
    const [first] = writes
    if (first?.type !== "delete") return
    const scopes = new Set(keys.map((key) => this.points.scopeOf(key)))
    const safePoints = Array.from(scopes, (keyspaceId): SafePoint => ({ keyspaceId, ts: this.points.at(keyspaceId) }))
    writes[0] = { ...first, safePoints }
  }
}

const isVersionedPut = (row: RowCursor): boolean =>
  row.keyEnd - row.keyStart > TIMESTAMP_BYTES && row.valueEnd > row.valueStart && isPutAt(row)

const afterVersions = (versioned: Uint8Array): Uint8Array =>
  nextKey(versioned.length <= TIMESTAMP_BYTES ? versioned : appendTimestamp(storedIn(versioned), 0n))

/** With API V1 raw clients can write to every column family. What is no record of a transaction is left alone. */
export const orUndefined = <A>(decode: (bytes: Uint8Array) => A, bytes: Uint8Array): A | undefined => {
  try {
    return decode(bytes)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
