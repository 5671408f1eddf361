/** Checks the stored keys of the collection as docs/internals/formats.md describes them: rows, index entries and expiries. */
import {
  decodeRow,
  decodeValue,
  describeKey,
  expiriesBetween,
  expiryKey,
  msOf,
  packKey,
  type Range,
  type Row,
  rowsOf,
  shapeKey,
  storedEntriesOf,
  tuplesWith,
  unpackKey,
  withoutGuards
} from "@reefkv/database"
import { mapKey } from "@reefkv/wire"
import type { Database } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { collectionName } from "./Program.ts"

type Shape = Parameters<typeof withoutGuards>[0]

export interface Stored {
  /** The stored names of the indexes that are filled. */
  readonly whole: ReadonlyArray<string>
  /** The number of indexes that are being filled or removed. */
  readonly changing: number
  /** The number of rows that have expired, and are not deleted yet. */
  readonly expired: number
}

const allEntries = tuplesWith(packKey([collectionName, 1n]))
const describeEntry = (entry: Uint8Array): string => describeKey(unpackKey(entry, []).slice(2))

/**
 * Checks the index entries at a timestamp. Every entry must belong to a row that has the entry's value, even while its
 * index is being filled or removed. A filled index must have every entry of every unexpired row. Together these rules
 * imply that two rows cannot share a value of a unique index.
 */
export const checkStored = async (run: ApplicationRun, db: Database, timestamp: bigint): Promise<Stored> => {
  const snapshot = db.raw.snapshot({ timestamp })
  const scan = (range: Range) => snapshot.scan(range).toArray()
  const rowsStart = rowsOf(collectionName)
  const [shapeBytes, rows, entries, expiries] = await Promise.all([
    snapshot.get(shapeKey(collectionName)),
    scan(tuplesWith(rowsStart)),
    scan(allEntries),
    scan(expiriesBetween(0, Number.MAX_SAFE_INTEGER))
  ])
  if (shapeBytes === undefined) return run.fail("the shape of the collection is missing")
  const { adding, index, unique } = withoutGuards(decodeValue(shapeBytes) as Shape)
  const whole = [...unique, ...index]
  const indexes = [
    ...whole.map((field) => ({ field, isUnique: unique.includes(field) })),
    ...adding.map(({ field, unique: isUnique }) => ({ field, isUnique }))
  ]
  const hasExpired = ({ expiresMs }: Row): boolean => expiresMs <= msOf(timestamp)
  const idOf = (entry: Uint8Array, packed: Uint8Array): string => `${mapKey(entry)} ${mapKey(packed)}`
  const stored = new Set([...entries, ...expiries].map(([entry, packed]) => idOf(entry, packed)))
  const ofRows = new Set<string>()
  let expired = 0
  for (const [key, bytes] of rows) {
    const packed = key.subarray(rowsStart.length)
    const row = decodeRow(bytes)
    const name = `row ${unpackKey(packed, [])[0]}`
    if (hasExpired(row)) expired++
    if (Number.isFinite(row.expiresMs) && !stored.has(idOf(expiryKey(row.expiresMs, collectionName, packed), packed))) {
      run.fail(`${name} has a TTL, but is not in the list of expiries`)
    }
    for (const one of indexes) {
      for (const entry of storedEntriesOf(collectionName, one, decodeValue(row.encoded), packed)) {
        ofRows.add(idOf(entry, packed))
        if (!whole.includes(one.field) || hasExpired(row) || stored.has(idOf(entry, packed))) continue
        run.fail(`${name} lacks its entry ${describeEntry(entry)} in a filled index`)
      }
    }
  }
  for (const [entry, packed] of entries) {
    if (ofRows.has(idOf(entry, packed))) continue
    run.fail(`the index entry ${describeEntry(entry)} is left over: it names row ${unpackKey(packed, [])[0]}`)
  }
  run.count("entriesChecked", entries.length)
  return { whole, changing: adding.length, expired }
}
