/**
 * Seeks one or more keys with a single statement. The statement also reads the neighbouring rows that are needed to
 * verify each result. Checksums are not verified here.
 */

import { type ColumnFamily, perFamily } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import { seekRows } from "../generated/statements.ts"
import { PackedRows } from "./PackedRows.ts"

/** The maximum number of keys per statement. It bounds the memory of the result. */
export const seeksMax = 128
/**
 * The place of a key in the concatenated keys is encoded as `position * positionFactor + length`. Positions start at 1.
 */
const positionFactor = 2 ** 24

type Seek = Statement<Array<Uint8Array | string>, Uint8Array>

export class RowSeeks {
  private readonly db: Database
  private readonly kind: "exact" | "from"
  /**
   * The statements for one key and for many keys. Each statement is prepared at first use, because most connections
   * need only a few.
   */
  private readonly ofOne = perFamily<Seek | undefined>(() => undefined)
  private readonly ofMany = perFamily<Seek | undefined>(() => undefined)

  /** `seekRows` in queries/data.ts describes the kinds. */
  constructor(db: Database, kind: "exact" | "from") {
    this.db = db
    this.kind = kind
  }

  /** Throws the binding's errors. */
  one(cf: ColumnFamily, key: Uint8Array): PackedRows {
    this.ofOne[cf] ??= this.prepare(cf, false)
    // Copy the key into a pooled Buffer. The binding would otherwise move a small array out of V8's heap, which is
    // slower.
    const bound = Buffer.allocUnsafe(key.length)
    bound.set(key)
    return new PackedRows(this.ofOne[cf].get(bound)!)
  }

  /** Seeks between 1 and `seeksMax` keys. The results are in the order of the keys. */
  many(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): PackedRows {
    if (keys.length === 1) return this.one(cf, keys[0]!)
    // Allocate one extra byte, because `substr` of an empty blob is NULL.
    let length = 1
    for (const key of keys) length += key.length
    const joined = Buffer.allocUnsafe(length)
    const places: Array<number> = []
    let at = 0
    for (const key of keys) {
      joined.set(key, at)
      places.push((at + 1) * positionFactor + key.length)
      at += key.length
    }
    this.ofMany[cf] ??= this.prepare(cf, true)
    return new PackedRows(this.ofMany[cf].get(joined, JSON.stringify(places))!)
  }

  private prepare(cf: ColumnFamily, isMany: boolean): Seek {
    return this.db.prepare<Array<Uint8Array | string>, Uint8Array>(seekRows(cf, this.kind, isMany)).pluck()
  }
}
