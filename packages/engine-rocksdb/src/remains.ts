/** What can still be read of a damaged RocksDB directory. */
import { join } from "node:path"
import type { ColumnFamily } from "@reefkv/engine"
import { hasJournalMark } from "@reefkv/engine"
import { batchesAfter, type Finding, type Remains } from "@reefkv/engine-sqlite"
import type { Binding } from "./binding.ts"
import { readDurableBatch } from "./durableBatch.ts"
import { defaults } from "./options.ts"
import { readLastBatch } from "./RocksdbJournal.ts"
import { Rows } from "./Rows.ts"
import { isLostData } from "./rocksdbError.ts"
import { spaceOf } from "./spaces.ts"
import { openStandIn } from "./standIn.ts"
import { dataFolder } from "./storeDirectory.ts"
import { readTombstones, type Tombstones } from "./tombstoneRecords.ts"

const noBound: Uint8Array = new Uint8Array(0)
/** The block cache can be small, because each block is read only once. */
const cacheBytes = 8 * 2 ** 20

const unlessDamaged = <A>(read: () => A): A | undefined => {
  try {
    return read()
  } catch (error) {
    if (isLostData(error)) return undefined
    throw error
  }
}

/** Keys after `key`, at growing distances. */
const keysAfter = (key: Uint8Array): ReadonlyArray<Uint8Array> =>
  [...key].flatMap((byte, at) => (byte === 0xff ? [] : Uint8Array.of(...key.subarray(0, at), byte + 1))).reverse()

/**
 * Yields the readable rows of a family. After a corrupt block, it finds a later readable key, scans backwards from
 * there to the corruption, and then continues forwards.
 */
function* readFamily(rows: Rows, tombstones: Tombstones | undefined, cf: ColumnFamily): Generator<Finding> {
  /**
   * Yields the rows of a range. Returns the last key before a corrupt block, or undefined if the scan hit no
   * corruption.
   */
  function* scan(start: Uint8Array, end: Uint8Array, reverse: boolean): Generator<Finding, Uint8Array | undefined> {
    const cursor = unlessDamaged(() => rows.scan(spaceOf[cf], { start, end, reverse, values: true }, undefined))
    let last = reverse ? end : start
    try {
      while (cursor !== undefined) {
        const hasRow = unlessDamaged(() => cursor.next())
        if (hasRow === false) return undefined
        if (hasRow === undefined) break
        last = cursor.key
        const isDeleted = rows.stamp < (tombstones?.families[cf].at(last)?.number ?? 0)
        if (!isDeleted) yield { type: "row", key: last, value: cursor.value }
      }
      return last
    } finally {
      cursor?.close()
    }
  }
  const hasRowsFrom = (key: Uint8Array): boolean => {
    const [first] = scan(key, noBound, false)
    return first !== undefined
  }
  let start = noBound
  do {
    const after = yield* scan(start, noBound, false)
    if (after === undefined) return
    start = keysAfter(after).find(hasRowsFrom) ?? noBound
    yield { type: "gap", after, before: (yield* scan(after, start, true)) ?? start }
  } while (start !== noBound)
}

export const rocksdbRemains = (binding: Binding, directory: string): Remains => {
  const path = join(directory, dataFolder)
  const { writeBufferBytes } = defaults
  const open = (folder: string) => new Rows(binding, { path: folder, cacheBytes, writeBufferBytes, readOnly: true })
  const inPlace = unlessDamaged(() => open(path))
  const standIn = inPlace === undefined ? openStandIn(path, open) : undefined
  const rows = inPlace ?? standIn!.opened
  const close = () => {
    rows.close()
    standIn?.remove()
  }
  try {
    const tombstones = unlessDamaged(() => readTombstones(rows))
    const lastBatch = unlessDamaged(() => readLastBatch(rows))
    // Compare with the durable batch only if the store was closed cleanly. After a crash, the Raft log shows whether
    // batches are missing.
    const isOutdated = lastBatch !== undefined && lastBatch < readDurableBatch(directory) && !hasJournalMark(directory)
    const outdated = isOutdated ? "RocksDB's MANIFEST is outdated" : undefined
    return {
      read: (cf) => readFamily(rows, tombstones, cf),
      batches: batchesAfter(path, lastBatch ?? 0),
      doubt: standIn?.doubt ?? (tombstones === undefined ? "the list of deleted ranges is damaged" : outdated),
      close
    }
  } catch (cause) {
    close()
    throw cause
  }
}
