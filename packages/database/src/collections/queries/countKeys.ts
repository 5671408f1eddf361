/**
 * Counts rows by their keys, or by their entries in an index, without reading them. The store counts the keys; this file subtracts the
 * rows that have expired and are not deleted yet. Each row with a TTL has an expiry entry, so the due entries name all of those.
 *
 * Expiry is no write. So a serializable transaction relies on the absence of due entries up to its commit, and a live query looks for
 * the next entry that will be due.
 */

import {
  decodeRow,
  decodeValue,
  expiriesBetween,
  expiryKey,
  type Index,
  join,
  msOf,
  type Range,
  restOf,
  rowsOf,
  storedEntriesOf,
  tuplesWith,
  unpackKey
} from "@reefkv/format/internal"
import { EMPTY, equalBytes, mapKey } from "@reefkv/wire"
import { isOutsideRights } from "../../common/errors.ts"
import { PageSize } from "../../common/PageSize.ts"
import { type KeyReads, keyReadsOf, type Reader, read, smallReadMax, storable, timestampOf } from "../../common/read.ts"
import { TimeSlices } from "../../common/TimeSlices.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import type { ShapeReader } from "../shapes/shapes.ts"

/** How a count tells a live query what its result depends on, beyond the keys that it has read. */
export interface LiveReads {
  /** A query with more reads depends on whole collections. */
  readonly readsMax: number
  dependOn(range: Range): void
  addExpiry(expiresMs: number): void
  /** Counts up to `limit` keys, without depending on them. */
  estimate(range: Range, limit: number): Promise<number>
  /** Reads a key, without depending on it. */
  peek(key: Uint8Array): Promise<Uint8Array | undefined>
}

export interface CountReader extends ShapeReader, Reader {
  readonly live?: LiveReads
}

export interface KeysToCount {
  readonly collection: string
  /** Of rows, or of entries of `index`. */
  readonly range: Range
  /** It has at most one entry for each row. */
  readonly index?: Index
  readonly limit: number
  readonly reverse: boolean
}

/**
 * The expiry entries of all collections are in one list. A count passes at most as many of them as it has counted keys, within these
 * bounds. With more it is left to reading the rows.
 */
const expiriesMin = 64
const expiriesMax = 65_536
const pageExpiriesMax = 2_048

type Keys = Omit<KeysToCount, "limit">

/** Undefined if the keys alone cannot answer. A locked row can be newer than the snapshot's entries. */
export const directFor = (reader: CountReader, { collection, index }: Keys): KeyReads | undefined => {
  const direct = keyReadsOf(reader)
  return index !== undefined && direct?.mayHaveLocked(tuplesWith(rowsOf(collection))) === true ? undefined : direct
}

/** Undefined if only the rows can tell the exact number. */
export const countKeys = async (reader: CountReader, keys: KeysToCount): Promise<number | undefined> => {
  const { limit, range, reverse } = keys
  const direct = directFor(reader, keys)
  if (direct === undefined) return undefined
  const { count } = await direct.count(storable(range), limit, reverse)
  if (count === 0) return 0
  const expired = (await expiredKeys(reader, keys, count))?.length
  if (expired === undefined) return undefined
  if (expired === 0 || count < limit) return count - expired
  // The expired rows may have taken the places of others.
  return Math.min(limit, (await direct.count(storable(range), limit + expired, reverse)).count - expired)
}

/** The keys in the range whose rows have expired. The caller uses `count` keys of the range. Undefined if only the rows can tell. */
export const expiredKeys = async (
  reader: CountReader,
  keys: Keys,
  count: number
): Promise<ReadonlyArray<Uint8Array> | undefined> => {
  const { collection, index } = keys
  const { live } = reader
  const direct = directFor(reader, keys)
  if (direct === undefined) return undefined
  if (live !== undefined && index !== undefined) {
    // A row gets a TTL without a write of its entries. A query that reads so many rows depends on the whole collection too.
    if (count < live.readsMax) return undefined
    live.dependOn(tuplesWith(rowsOf(collection)))
  }
  const nowMs = msOf(await timestampOf(reader))
  const expiries = new Expiries(keys)
  const entriesMax = Math.min(expiriesMax, Math.max(expiriesMin, count))
  const due = await expiries.due(reader, direct, nowMs, entriesMax)
  if (due === undefined) return undefined
  if (reader.isolation === "serializable") {
    if (due.length > 0) return undefined
    direct.relyOn(expiries.name, {
      rangeAt: (ts) => dueAt(msOf(ts)),
      isOfKind: (entry) => expiries.rowOf(entry) !== undefined,
      keysMax: 2 * expiriesMax
    })
  }
  return expiredAmong(reader, keys, due, nowMs)
}

/** An entry can have a fraction of a millisecond, which its row rounds. */
const dueAt = (nowMs: number): Range => expiriesBetween(0, nowMs + 0.5)

const listStart = expiriesBetween(0, 0).start
/** In a tuple it follows a zero byte that is part of a string, and begins no part. */
const escape = 0xff

/** The expiry entries of the rows that may be among the counted ones. */
class Expiries {
  private readonly rows: Uint8Array
  /** An entry of the collection, up to the key of its row. */
  private readonly head: Uint8Array
  private readonly range: Range

  constructor({ collection, index, range }: Keys) {
    this.rows = rowsOf(collection)
    this.head = expiryKey(0, collection, EMPTY)
    this.range = index === undefined ? range : tuplesWith(this.rows)
  }

  get name(): string {
    return `${this.range.start.length} ${mapKey(this.range.start)}${mapKey(this.range.end)}`
  }

  /** The stored key of the entry's row. Undefined for other rows. */
  rowOf(entry: Uint8Array): Uint8Array | undefined {
    const { head } = this
    for (let at = listStart.length; at < head.length; at++) if (entry[at] !== head[at]) return undefined
    if (entry[head.length] === escape) return undefined
    const key = join(this.rows, entry.subarray(head.length))
    return isIn(this.range, key) ? key : undefined
  }

  /** The keys of the rows with due entries. Undefined if there are too many entries, or the client may not see them all. */
  async due(
    reader: CountReader,
    direct: KeyReads,
    nowMs: number,
    entriesMax: number
  ): Promise<ReadonlyArray<Uint8Array> | undefined> {
    const { live } = reader
    const due = new Map<string, Uint8Array>()
    const slices = new TimeSlices()
    let range = dueAt(live === undefined ? nowMs : Number.MAX_VALUE)
    for (
      let left = entriesMax, size = expiriesMin;
      left > 0;
      left -= size, size = Math.min(size * 4, pageExpiriesMax)
    ) {
      const entries = await visibleEntries(reader, direct, range, size)
      if (entries === undefined) return undefined
      await slices.before(entries.length)
      for (const entry of entries) {
        const key = this.rowOf(entry)
        if (key === undefined) continue
        const expiresMs = live === undefined ? nowMs : Math.round(Number(unpackKey(entry, [])[2]))
        if (expiresMs > nowMs) {
          live?.addExpiry(expiresMs)
          return [...due.values()]
        }
        due.set(mapKey(key), key)
      }
      const last = entries[size - 1]
      if (last === undefined) return [...due.values()]
      range = restOf(range, last)
    }
    return undefined
  }
}

/** Undefined if the store may hide entries of rows that the client can read. */
const visibleEntries = async (reader: CountReader, direct: KeyReads, range: Range, limit: number) => {
  try {
    const { keys, mayBeFiltered } = await direct.peekKeys(range, limit)
    // This key names no row, so only a client that may read the whole list gets an answer.
    if (mayBeFiltered) await reader.get(listStart)
    return keys
  } catch (error) {
    if (isOutsideRights(error)) return undefined
    throw error
  }
}

/** The counted keys that belong to these rows and have expired. A row can have got another expiry since its entry. */
const expiredAmong = async (
  reader: CountReader,
  { collection, index, range }: Keys,
  due: ReadonlyArray<Uint8Array>,
  nowMs: number
): Promise<ReadonlyArray<Uint8Array>> => {
  const keyStart = rowsOf(collection).length
  const size = new PageSize(smallReadMax)
  const slices = new TimeSlices()
  const found: Array<Uint8Array> = []
  for (let at = 0; at < due.length; ) {
    const keys = due.slice(at, at + size.rows)
    at += keys.length
    await slices.before(keys.length)
    const values = await read(reader, keys)
    size.cut(values, (bytes) => bytes?.length ?? 0)
    const expired = keys.flatMap((key, i) => {
      const row = values[i] && decodeRow(values[i])
      return row !== undefined && row.expiresMs <= nowMs ? [{ key, packed: key.subarray(keyStart), row }] : []
    })
    if (index === undefined) {
      for (const { key } of expired) found.push(key)
      continue
    }
    const entries = expired.flatMap(({ packed, row }) =>
      storedEntriesOf(collection, index, decodeValue(row.encoded), packed)
        .filter((entry) => isIn(range, entry))
        .map((entry) => ({ entry, packed }))
    )
    // An expired row can lack its entries, and another row can have its entry in a unique index; see writeRow.ts.
    const holders = await read(
      reader,
      entries.map(({ entry }) => entry)
    )
    for (const [i, { entry, packed }] of entries.entries()) {
      if (holders[i] !== undefined && equalBytes(holders[i], packed)) found.push(entry)
    }
  }
  return found
}
