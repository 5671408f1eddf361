/**
 * Each range tombstone is stored as one record, in the same batch as its range delete. One more record counts the range
 * deletes so far.
 *
 *    "gone", space (1 byte), start    →  number (6 bytes), end
 *    "number"                         →  number (6 bytes)
 */
import { allFamilies, type ColumnFamily, perFamily } from "@reefkv/engine"
import { isEmpty, maybeRefilled, type RangeTombstone, RangeTombstones } from "./RangeTombstones.ts"
import type { Rows, Stage } from "./Rows.ts"
import { ownSpace, spaceOf } from "./spaces.ts"

/** The range tombstones of all families at one state of the data, and the number of range deletes up to then. */
export interface Tombstones {
  readonly number: number
  readonly families: Readonly<Record<ColumnFamily, RangeTombstones>>
  /**
   * The keys of the records of empty tombstones, which releases up to 0.12 could store. They are not in `families`. The
   * next change deletes them, because such a release would misread a new tombstone that covers one.
   */
  readonly emptyRecords?: ReadonlyArray<Uint8Array>
}

const numberBytes = 6
const tombstoneName = Buffer.from("gone")
const numberName = Buffer.from("number")
const noKey = new Uint8Array(0)

const numberOf = (bytes: Uint8Array): number => Buffer.from(bytes).readUIntBE(0, numberBytes)
const bytesOf = (number: number): Buffer => {
  const bytes = Buffer.alloc(numberBytes)
  bytes.writeUIntBE(number, 0, numberBytes)
  return bytes
}
const recordKey = (cf: ColumnFamily, { start }: RangeTombstone): Buffer =>
  Buffer.concat([tombstoneName, Uint8Array.of(spaceOf[cf]), start])

export const readTombstones = (rows: Rows): Tombstones => {
  const emptyRecords: Array<Uint8Array> = []
  const family = (cf: ColumnFamily): RangeTombstones => {
    const list: Array<RangeTombstone> = []
    const prefix = recordKey(cf, { start: noKey } as RangeTombstone)
    const end = Buffer.concat([tombstoneName, Uint8Array.of(spaceOf[cf] + 1)])
    const cursor = rows.scan(ownSpace, { start: prefix, end, reverse: false, values: true }, undefined)
    try {
      while (cursor.next()) {
        const { key, value } = cursor
        const range = { start: key.subarray(prefix.length), end: value.subarray(numberBytes) }
        if (isEmpty(range.start, range.end)) emptyRecords.push(key)
        else list.push({ ...range, number: numberOf(value), refilled: maybeRefilled() })
      }
    } finally {
      cursor.close()
    }
    return new RangeTombstones(list)
  }
  const number = rows.get(ownSpace, numberName, undefined)
  return { number: number === undefined ? 0 : numberOf(number), families: perFamily(family), emptyRecords }
}

/** Adds the differences between two states to a batch. */
export const stageTombstones = (stage: Stage, before: Tombstones, after: Tombstones): void => {
  if (after.number !== before.number) stage.put(ownSpace, numberName, bytesOf(after.number))
  for (const key of before.emptyRecords ?? []) stage.delete(ownSpace, key)
  for (const cf of allFamilies) {
    const old = before.families[cf].list
    const now = after.families[cf].list
    if (old === now) continue
    // Most ranges are unchanged, so skip the common prefix and suffix of the two lists.
    let from = 0
    while (from < old.length && old[from] === now[from]) from++
    let back = 0
    while (back < Math.min(old.length, now.length) - from && old.at(-1 - back) === now.at(-1 - back)) back++
    for (const range of old.slice(from, old.length - back)) stage.delete(ownSpace, recordKey(cf, range))
    for (const range of now.slice(from, now.length - back)) {
      stage.put(ownSpace, recordKey(cf, range), Buffer.concat([bytesOf(range.number), range.end]))
    }
  }
}
