/**
 * Writes the rows of a damaged store into the engine of a new store, with their versions and locks, converted to API
 * version V2. A row whose value is lost gets a placeholder. Replaying the journal and the Raft log may overwrite or
 * delete a placeholder. `finish` reports the remaining placeholders as losses.
 */
import type { ColumnFamily, KeyRange, WriteOp } from "@reefkv/engine"
import type { Finding, LoadedFamilies, Mismatch } from "@reefkv/engine-sqlite"
import { decodeStoredLock, decodeWrite, encodeLock, encodeWrite, isChange } from "@reefkv/storage"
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
  firstKeyFrom,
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
import { isVersioned } from "./Source.ts"

/**
 * A key or key range that the salvage could not copy reliably. The keys begin with their keyspace's prefix, as in V2
 * requests.
 */
export interface Loss extends KeyRange {
  /**
   * `lost` means that the single key `start` is missing. `doubtful` means that keys of the range may be missing, have
   * an older value, or have reappeared after their deletion.
   */
  readonly type: "lost" | "doubtful"
  readonly cause: string
}

const lostVersion = encodeWrite({ type: "put", startTs: 0n })
/** The placeholder for a lost raw value. A real V2 raw value is never empty, because it includes its flags. */
const lostRawValue = EMPTY
const prefixes = { raw: keyspacePrefix("raw", KEYSPACE_ID_DEFAULT), txn: keyspacePrefix("txn", KEYSPACE_ID_DEFAULT) }
const damagedValue = "its value is damaged"
const lostWrite = "the disk has lost or damaged a write"
const unconfirmed = "the rows pass their checksums, but nothing shows that they are current"

/** The fields that a version record and a lock have in common. */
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
  /** Ranges whose copied rows pass their checksums, but may be outdated. */
  readonly unverified: Array<Loss> = []
  newestTs = 0n
  private readonly api: ApiVersion
  private readonly to: LoadedFamilies
  /** The keys that have lost a value. */
  private readonly damaged = new Map<string, Uint8Array>()
  /** The raw keys that were not copied, because V2 lacks their column family. */
  private readonly leftOut = new Map<string, Loss>()
  /**
   * A checksum for missing long values: the sum of the start timestamps of all records that refer to a long value,
   * minus the sum for the long values that were found. If it is not 0, `finish` looks up every value. This is needed
   * because a page whose last write the disk has dropped lacks values, but looks intact.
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
      // Missing long values do not make the range doubtful: each version refers to its value, so `finish` finds exactly
      // which values are missing.
      const lacksValues = type === "lacksRows" && cf === "default" && mode === "txn"
      if (type === "unverified" || lacksValues) this.unverified.push({ type: "doubtful", ...range, cause: unconfirmed })
      else this.losses.push({ type: "doubtful", ...range, cause: lostWrite })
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

  /** Records a range as doubtful, by default all keys. The range's keys are encoded like region boundaries. */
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

  /**
   * Returns whether a stored key is raw or transactional. V1 mixes both kinds in the same families, so there the kind
   * is guessed from the key's encoding.
   */
  private modeOf(cf: ColumnFamily, key: Uint8Array): KeyMode {
    if (this.api === "V2") return keyModeOf(key) ?? "txn"
    if (this.api !== "V1") return this.modesOf(cf)[0]!
    return (cf === "lock" ? isMemcomparable(key) : isVersioned(key)) ? "txn" : "raw"
  }

  private familyOf(cf: ColumnFamily, mode: KeyMode): LoadedFamilies[ColumnFamily] | undefined {
    if (mode === "txn") return this.to[cf]
    return cf === "default" || cf === "raw" ? this.to.default : undefined
  }

  /** Converts a stored key without a timestamp, or a range bound, to the key that a V2 request would use. */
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

  /**
   * Records the gap between two readable keys as doubtful. Both keys are included, because the gap may have held other
   * versions of them.
   */
  private doubtBetween(cf: ColumnFamily, after: Uint8Array, before: Uint8Array): void {
    const isOrdered = before.length === 0 || compareBytes(after, before) <= 0
    const range = { start: withoutVersion(after), end: before.length === 0 ? EMPTY : nextKey(before) }
    const cause = cf === "lock" ? "the locks of unfinished commits are damaged" : "a part of the file is damaged"
    this.doubt(cause, isOrdered ? range : undefined, this.modesOf(cf))
  }

  /**
   * Copies one row. An undefined `value` means that it is damaged: the row gets a placeholder, unless it was already
   * copied.
   */
  private put(cf: ColumnFamily, key: Uint8Array, value: Uint8Array | undefined): void {
    const mode = this.modeOf(cf, key)
    const family = this.familyOf(cf, mode)
    if (family === undefined) {
      const cause = `the new database has no raw keys in the column family ${cf}`
      this.leftOut.set(`${cf} ${mapKey(key)}`, { type: "lost", ...only(this.requestKey(mode, key)), cause })
      return
    }
    // A key of the wrong form belongs to another table, reached through a wrong pointer or a misplaced page. The whole
    // family is then doubtful.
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
    // Skip shared locks, which change no value.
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

  /** Turns each version whose long value is missing into a deletion, so that no older value reappears in its place. */
  private deleteVersionsWithoutValue({ end, start }: KeyRange): void {
    const deletions: Array<readonly [key: Uint8Array, startTs: bigint]> = []
    const storedEnd = encodeMemcomparable(end)
    let previous: Uint8Array = EMPTY
    for (const [key, value] of this.to.write.rowsFrom(encodeMemcomparable(start))) {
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

  /**
   * Reports the keys of unfinished commits as doubtful. The first reader resolves such a lock by looking at the other
   * keys of its transaction, which may be damaged.
   */
  private checkLocks(): void {
    for (const [stored, value] of [...this.to.lock.rowsFrom(EMPTY)]) {
      const lock = decodeStoredLock(value)
      if (lock.type !== "put" && lock.type !== "delete") continue
      if (this.lacksValue(stored, lock)) this.to.lock.put(stored, encodeLock({ ...lock, type: "delete" }))
      this.losses.push({ type: "doubtful", ...only(decodeMemcomparable(stored)), cause: "its commit was unfinished" })
    }
  }
}
