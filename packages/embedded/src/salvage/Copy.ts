/**
 * Writes the rows of a damaged store into the engine of a new one, with their versions and locks, in the form of API version V2.
 * A row whose value is lost gets a placeholder. The journal and the Raft log may replace or delete it, and `finish` lists the rest.
 */
import type { ColumnFamily, KeyRange, WriteOp } from "@reefkv/engine"
import type { Finding, LoadedFamilies, Mismatch } from "@reefkv/engine-sqlite/internal/salvage"
import { decodeStoredLock, decodeWrite, encodeLock, encodeWrite, isChange } from "@reefkv/storage/internal"
import {
  type ApiVersion,
  appendTimestamp,
  compareBytes,
  compareEnds,
  concatBytes,
  decodeMemcomparable,
  decodeRawValue,
  EMPTY,
  encodeMemcomparable,
  encodeRawValue,
  encodeVersionedKey,
  equalBytes,
  isMemcomparable,
  KEYSPACE_ID_DEFAULT,
  type KeyMode,
  keyModeOf,
  keyOfVersioned,
  keyspaceEnd,
  keyspacePrefix,
  mapKey,
  nextKey,
  prefixEnd,
  timestampOf
} from "@reefkv/wire"
import { firstKeyFrom } from "@reefkv/wire/internal"
import { isVersioned } from "./Source.ts"

/** Its keys begin with the prefix of their keyspace, as in requests of V2. */
export interface Loss extends KeyRange {
  /** `lost`: the one key `start` is absent. `doubtful`: keys of the range may be absent, older, or back after their deletion. */
  readonly type: "lost" | "doubtful"
  readonly cause: string
}

const lostVersion = encodeWrite({ type: "put", startTs: 0n })
/** A raw value of V2 has at least its flags. */
const lostRawValue = EMPTY
const prefixes = { raw: keyspacePrefix("raw", KEYSPACE_ID_DEFAULT), txn: keyspacePrefix("txn", KEYSPACE_ID_DEFAULT) }
const damagedValue = "its value is damaged"
const otherDigest = "the rows do not match their digest, so the disk has lost or damaged a write"
const noDigest = "damage prevents the comparison with a digest"

/** A version or a lock. */
interface Change {
  readonly type: string
  readonly startTs: bigint
  readonly shortValue?: Uint8Array | undefined
}

const hasLongValue = ({ shortValue, type }: Change): boolean => type === "put" && shortValue === undefined
const only = (key: Uint8Array): KeyRange => ({ start: key, end: nextKey(key) })
const withoutVersion = (key: Uint8Array): Uint8Array => (isVersioned(key) ? keyOfVersioned(key) : key)

export class Copy {
  readonly losses: Array<Loss> = []
  /** Ranges whose copied rows pass their checksums, but could not be compared with a digest. */
  readonly unverified: Array<Loss> = []
  newestTs = 0n
  private readonly api: ApiVersion
  private readonly to: LoadedFamilies
  /** The keys that have lost a value. */
  private readonly damaged = new Map<string, Uint8Array>()
  /** The raw keys of families that V2 lacks. */
  private readonly leftOut = new Map<string, Loss>()
  /**
   * The start timestamps of the records that refer to a long value, minus those of the long values. Unless it is 0, `finish` looks up
   * every value: a page whose last write the disk has dropped lacks values, and looks intact.
   */
  private valueBalance = 0n

  constructor(api: ApiVersion, to: LoadedFamilies) {
    this.api = api
    this.to = to
  }

  add(cf: ColumnFamily, found: Finding): void {
    if (found.type === "row") this.put(cf, found.key, found.value)
    else if (found.type === "gap") this.doubtBetween(cf, found.after, found.before)
    else if (cf === "lock") this.doubtBetween(cf, found.key, found.key)
    else this.put(cf, found.key, undefined)
  }

  addMismatch(cf: ColumnFamily, { end, start, type }: Mismatch): void {
    for (const mode of this.modesOf(cf)) {
      const range = this.rangeOf(mode, withoutVersion(start), end)
      if (range === undefined) continue
      // A version names its long value, so `finish` finds out exactly which of those are missing.
      const lacksValues = type === "lacksRows" && cf === "default" && mode === "txn"
      if (type === "unverified" || lacksValues) this.unverified.push({ type: "doubtful", ...range, cause: noDigest })
      else this.losses.push({ type: "doubtful", ...range, cause: otherDigest })
    }
  }

  apply(op: WriteOp): void {
    if (op.cf === "raft") return
    if (op.type === "put") return void this.put(op.cf, op.key, op.value)
    for (const mode of op.type === "delete" ? [this.modeOf(op.cf, op.key)] : this.modesOf(op.cf)) {
      const family = this.familyOf(op.cf, mode)
      family?.flush()
      if (op.type === "delete") {
        if (family === undefined) this.leftOut.delete(`${op.cf} ${mapKey(op.key)}`)
        else family.delete(this.storedKey(op.cf, mode, op.key))
        continue
      }
      const range = this.rangeOf(mode, op.start, op.type === "deleteRange" ? op.end : EMPTY)
      if (range !== undefined) family?.deleteRange(encodeMemcomparable(range.start), encodeMemcomparable(range.end))
    }
  }

  /** The range has the form of a region's bounds. */
  doubt(
    cause: string,
    { end, start }: KeyRange = { start: EMPTY, end: EMPTY },
    modes: ReadonlyArray<KeyMode> = ["raw", "txn"]
  ): void {
    for (const mode of modes) {
      const range = this.rangeOf(mode, start, end)
      if (range !== undefined) this.losses.push({ type: "doubtful", ...range, cause })
    }
  }

  finish(): void {
    for (const family of Object.values(this.to)) family.flush()
    const ranges = [...this.losses, ...this.unverified, ...[...this.damaged.values()].map(only)]
    const ofTransactions = ranges.filter(({ start }) => start[0] === prefixes.txn[0])
    const suspects = this.valueBalance === 0n ? ofTransactions : [this.rangeOf("txn", EMPTY, EMPTY)!]
    for (const range of suspects) this.deleteVersionsWithoutValue(range)
    if (ofTransactions.length > 0) this.checkLocks()
    for (const key of this.damaged.values()) {
      if (this.to.default.get(encodeMemcomparable(key))?.length !== lostRawValue.length) continue
      this.to.default.delete(encodeMemcomparable(key))
      this.losses.push({ type: "lost", ...only(key), cause: damagedValue })
    }
    for (const loss of this.leftOut.values()) this.losses.push(loss)
  }

  private modesOf(cf: ColumnFamily): ReadonlyArray<KeyMode> {
    if (this.api === "V1TTL" || cf.startsWith("raw")) return ["raw"]
    return this.api === "V1" || (this.api === "V2" && cf === "default") ? ["raw", "txn"] : ["txn"]
  }

  /** V1 does not keep the two kinds of keys apart, so only their form tells. */
  private modeOf(cf: ColumnFamily, key: Uint8Array): KeyMode {
    if (this.api === "V2") return keyModeOf(key) ?? "txn"
    if (this.api !== "V1") return this.modesOf(cf)[0]!
    return (cf === "lock" ? isMemcomparable(key) : isVersioned(key)) ? "txn" : "raw"
  }

  private familyOf(cf: ColumnFamily, mode: KeyMode): LoadedFamilies[ColumnFamily] | undefined {
    if (mode === "txn") return this.to[cf]
    return cf === "default" || cf === "raw" ? this.to.default : undefined
  }

  /** The key of a request for a stored key without a version, or for a bound. */
  private requestKey(mode: KeyMode, stored: Uint8Array): Uint8Array {
    if (this.api === "V2") return firstKeyFrom(stored)
    return concatBytes(prefixes[mode], mode === "raw" ? stored : firstKeyFrom(stored))
  }

  private storedKey(cf: ColumnFamily, mode: KeyMode, key: Uint8Array): Uint8Array {
    if (this.api === "V2") return key
    if (mode === "raw" || cf === "lock") return encodeMemcomparable(this.requestKey(mode, key))
    return encodeVersionedKey(this.requestKey(mode, keyOfVersioned(key)), timestampOf(key))
  }

  /** The keys of this mode between two stored bounds, or undefined if there can be none. */
  private rangeOf(mode: KeyMode, from: Uint8Array, to: Uint8Array): KeyRange | undefined {
    const lowest = prefixes[mode]
    const highest = this.api === "V2" ? prefixEnd(lowest.subarray(0, 1)) : keyspaceEnd(mode, KEYSPACE_ID_DEFAULT)
    const [first, last] = [this.requestKey(mode, from), to.length === 0 ? EMPTY : this.requestKey(mode, to)]
    const start = compareBytes(first, lowest) > 0 ? first : lowest
    const end = compareEnds(last, highest) < 0 ? last : highest
    return compareBytes(start, end) < 0 ? { start, end } : undefined
  }

  /** Both neighbours are included, because the gap may have had other versions of them. */
  private doubtBetween(cf: ColumnFamily, after: Uint8Array, before: Uint8Array): void {
    const isOrdered = before.length === 0 || compareBytes(after, before) <= 0
    const range = { start: withoutVersion(after), end: before.length === 0 ? EMPTY : nextKey(before) }
    const cause = cf === "lock" ? "the locks of unfinished commits are damaged" : "a part of the file is damaged"
    this.doubt(cause, isOrdered ? range : undefined, this.modesOf(cf))
  }

  /** An undefined `value` is lost, unless its row was copied before. */
  private put(cf: ColumnFamily, key: Uint8Array, value: Uint8Array | undefined): void {
    const mode = this.modeOf(cf, key)
    const family = this.familyOf(cf, mode)
    if (family === undefined) {
      const cause = `the new database has no raw keys in the column family ${cf}`
      this.leftOut.set(`${cf} ${mapKey(key)}`, { type: "lost", ...only(this.requestKey(mode, key)), cause })
      return
    }
    // A wrong pointer or a misplaced page can lead to the rows of another table.
    if (mode === "txn" && cf !== "default" && !(cf === "lock" ? isMemcomparable(key) : isVersioned(key))) {
      return void this.doubtBetween(cf, EMPTY, EMPTY)
    }
    const stored = this.storedKey(cf, mode, key)
    if (value === undefined) {
      family.flush()
      if (family.get(stored) !== undefined) return
      const lost = firstKeyFrom(withoutVersion(stored))
      this.damaged.set(mapKey(lost), lost)
      if (mode === "raw" || cf === "write") family.put(stored, mode === "raw" ? lostRawValue : lostVersion)
    } else if (cf === "lock") this.putLock(stored, value)
    else if (mode === "raw" && this.api !== "V2") {
      const raw = decodeRawValue(this.api, value)
      family.put(stored, encodeRawValue("V2", raw.value, raw.expirySeconds))
    } else family.put(stored, value)
    if (cf === "write") this.noteTimestamp(timestampOf(key))
    if (mode === "raw" || value === undefined) return
    if (cf === "write") this.noteReference(decodeWrite(value))
    if (cf === "default") this.valueBalance -= timestampOf(key)
  }

  private noteReference(change: Change): void {
    if (hasLongValue(change)) this.valueBalance += change.startTs
  }

  private noteTimestamp(ts: bigint): void {
    if (ts > this.newestTs) this.newestTs = ts
  }

  private putLock(stored: Uint8Array, value: Uint8Array): void {
    const lock = decodeStoredLock(value)
    // Such a lock changes no value.
    if (lock.type === "shared") return
    this.noteReference(lock)
    this.noteTimestamp(lock.startTs)
    this.noteTimestamp(lock.minCommitTs)
    const moved = (key: Uint8Array) => (this.api === "V2" ? key : concatBytes(prefixes.txn, key))
    this.to.lock.put(
      stored,
      encodeLock({ ...lock, primary: moved(lock.primary), secondaries: lock.secondaries?.map(moved) })
    )
  }

  private lacksValue(stored: Uint8Array, change: Change): boolean {
    return hasLongValue(change) && this.to.default.get(appendTimestamp(stored, change.startTs)) === undefined
  }

  /** Such a version becomes a deletion, so that no older value takes its place. */
  private deleteVersionsWithoutValue({ end, start }: KeyRange): void {
    const deletions: Array<readonly [key: Uint8Array, startTs: bigint]> = []
    const storedEnd = encodeMemcomparable(end)
    let previous: Uint8Array = EMPTY
    for (const [key, , value] of this.to.write.rowsFrom(encodeMemcomparable(start))) {
      if (compareBytes(key, storedEnd) >= 0) break
      const [stored, write] = [keyOfVersioned(key), decodeWrite(value)]
      if (!isChange(write)) continue
      const isNewest = !equalBytes(stored, previous)
      previous = stored
      if (!this.lacksValue(stored, write)) continue
      deletions.push([key, write.startTs])
      if (isNewest) this.losses.push({ type: "lost", ...only(decodeMemcomparable(stored)), cause: damagedValue })
    }
    for (const [key, startTs] of deletions) this.to.write.put(key, encodeWrite({ type: "delete", startTs }))
    this.to.write.flush()
  }

  /** The first reader resolves a lock by the other keys of its transaction, and those may be damaged. */
  private checkLocks(): void {
    for (const [stored, , value] of [...this.to.lock.rowsFrom(EMPTY)]) {
      const lock = decodeStoredLock(value)
      if (lock.type !== "put" && lock.type !== "delete") continue
      if (this.lacksValue(stored, lock)) this.to.lock.put(stored, encodeLock({ ...lock, type: "delete" }))
      this.losses.push({ type: "doubtful", ...only(decodeMemcomparable(stored)), cause: "its commit was unfinished" })
    }
  }
}
