/**
 * Supplies the keys in RocksDB's write family to the filter of keys that have versions. New keys are added to the
 * filter by each commit, before RocksDB has them.
 */
import type { FilterSource } from "@reefkv/engine"
import type { Rows } from "./Rows.ts"
import { spaceOf } from "./spaces.ts"

const noKey = new Uint8Array(0)

export const filterSourceOf = (rows: Rows): FilterSource => ({
  rowsPerStep: 512,
  scanKeys: (start, limit, visit) => {
    const cursor = rows.scan(spaceOf.write, { start, end: noKey, reverse: false, values: false }, undefined)
    try {
      for (let left = limit; left > 0 && cursor.next(); left--) visit(cursor.key)
    } finally {
      cursor.close()
    }
  },
  hasShrunk: (keys) => rows.property("rocksdb.estimate-num-keys") <= keys / 2
})
