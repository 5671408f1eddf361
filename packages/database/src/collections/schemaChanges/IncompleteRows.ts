/** Collects the rows that lack a field or have a wrong type, for the result of `checkIndexes`. */

import { compareBytes } from "@reefkv/wire"
import { type Key, unpackKey } from "../../format/key.ts"
import type { IndexReport } from "../../inspect/check/IndexReport.ts"
import { readCheckOf } from "../../schemas/validation/readCheck.ts"
import { deepCopyOf } from "../../schemas/values/copies.ts"
import { differenceOf } from "../../schemas/values/differenceOf.ts"
import type { AnyCollection } from "../definitions/Collection.ts"

const keysMax = 100

export class IncompleteRows {
  private readonly definition: AnyCollection
  private readonly keys: Array<Key> = []
  private count = 0
  private lastCounted: Uint8Array | undefined

  constructor(definition: AnyCollection) {
    this.definition = definition
  }

  /**
   * Counts the row if a read would refuse it, or would set a missing field to null. Rows must be passed in key order, so
   * that the rows of a page that is retried after a conflict are not counted twice.
   */
  check(packed: Uint8Array, value: unknown): void {
    const { definition, keys, lastCounted } = this
    const read = deepCopyOf(value)
    if (readCheckOf(definition.schema)(read) === undefined && differenceOf(value, read) === undefined) return
    if (lastCounted !== undefined && compareBytes(packed, lastCounted) <= 0) return
    this.lastCounted = packed
    this.count += 1
    if (keys.length < keysMax) keys.push(unpackKey(packed, definition.keyTypes))
  }

  report(): Pick<IndexReport, "missingFields"> {
    const { count, keys } = this
    return count === 0 ? {} : { missingFields: { count, keys } }
  }
}
