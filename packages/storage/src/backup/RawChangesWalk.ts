/** Reads the raw keys that were written (RawWrites.ts) into a block of a backup. An absent or expired key is a delete. */

import type { ReadView } from "@reefkv/engine"
import { type ApiVersion, EMPTY, ItemsWriter } from "@reefkv/wire"
import { usualFamily } from "../raw/checks.ts"
import { fromStoredKey, liveValue } from "../raw/entries.ts"
import type { RowsRead } from "../region/RowChecks.ts"
import type { Walk } from "../region/Walk.ts"
import type { BlockOptions } from "./VersionsWalk.ts"

/** Most blocks of changes are small, so their buffer begins at this size. */
const firstBytes = 4_096

export class RawChangesWalk implements Walk {
  over = false
  readonly refusal = undefined
  readonly items = new ItemsWriter(firstBytes)
  /** The key at which the next block starts. It is empty if this block contains the rest of the changes. */
  next: Uint8Array = EMPTY
  private readonly api: ApiVersion
  private readonly nowSeconds: number
  private readonly keys: ReadonlyArray<Uint8Array>
  private readonly options: BlockOptions
  private isLate = false

  /** `keys` are sorted, and in stored form. */
  constructor(api: ApiVersion, nowSeconds: number, keys: ReadonlyArray<Uint8Array>, options: BlockOptions) {
    this.api = api
    this.nowSeconds = nowSeconds
    this.keys = keys
    this.options = options
  }

  endSoon(): void {
    this.isLate = true
  }

  /**
   * No digests are verified, as for the live rows of a change feed. A digest covers many rows, so the cost would grow
   * with the unchanged data.
   */
  rowsRead(): ReadonlyArray<RowsRead> {
    return []
  }

  step(view: ReadView, entries: number): number {
    const { api, items, options } = this
    for (let seen = 0; seen < entries; seen++) {
      const key = this.keys[items.count]
      if (key === undefined || items.bytes >= options.bytes || (this.isLate && items.count > 0)) {
        if (key !== undefined) this.next = fromStoredKey(api, key)
        this.over = true
        return seen
      }
      const found = liveValue(api, view.get(usualFamily(api), key), this.nowSeconds)
      items.add(fromStoredKey(api, key), found?.value, found?.expirySeconds, options.keyFrom)
    }
    return entries
  }
}
