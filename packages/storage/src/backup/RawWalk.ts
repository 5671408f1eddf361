/** Reads the raw keys of a range into a block of a backup. Expired ones are left out. */

import type { ReadView } from "@reefkv/engine"
import { decodeRawValue, EMPTY, ItemsWriter, isExpired, type KeyRange, nextKey } from "@reefkv/wire"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { familyOf, usualFamily } from "../raw/checks.ts"
import { fromStoredKey } from "../raw/entries.ts"
import type { RowsRead } from "../region/RowChecks.ts"
import type { Walk } from "../region/Walk.ts"
import type { BlockOptions } from "./VersionsWalk.ts"

export class RawWalk implements Walk {
  over = false
  readonly refusal = undefined
  readonly items: ItemsWriter
  /** The key at which the next block starts. It is empty if this block contains the rest of the range. */
  next: Uint8Array = EMPTY
  private readonly config: StorageConfig
  private readonly nowSeconds: number
  private readonly options: BlockOptions
  private readonly first: Uint8Array
  private start: Uint8Array
  /** `next` in stored form. */
  private cut: Uint8Array | undefined
  private readonly end: Uint8Array
  private isLate = false

  constructor(config: StorageConfig, nowSeconds: number, { end, start }: KeyRange, options: BlockOptions) {
    this.config = config
    this.nowSeconds = nowSeconds
    this.options = options
    this.items = new ItemsWriter(options.bytes)
    this.first = start
    this.start = start
    this.end = end
  }

  endSoon(): void {
    this.isLate = true
  }

  /**
   * Returns the ranges whose digests must be verified. They include the other column families of raw keys, because a
   * backup reads those with plain scans and relies on a later block to verify them.
   */
  rowsRead(): ReadonlyArray<RowsRead> {
    const range = { start: this.first, end: this.cut ?? this.end }
    return ["", "lock", "write"].flatMap((name) => {
      const cf = familyOf(this.config, name)
      return cf === undefined ? [] : [{ cf, range }]
    })
  }

  step(view: ReadView, entries: number): number {
    const { items, nowSeconds, options } = this
    const { apiVersion } = this.config
    let seen = 0
    let last: Uint8Array | undefined
    view.scan(usualFamily(apiVersion), { start: this.start, end: this.end, limit: entries }, (key, stored) => {
      seen++
      if (items.bytes >= options.bytes || (this.isLate && last !== undefined)) {
        this.cut = key
        this.next = fromStoredKey(apiVersion, key)
        return false
      }
      last = key
      const { expirySeconds, value } = decodeRawValue(apiVersion, stored)
      if (!isExpired(expirySeconds, nowSeconds)) {
        items.add(fromStoredKey(apiVersion, key), value, expirySeconds, options.keyFrom)
      }
      return true
    })
    this.over = this.next.length > 0 || seen < entries
    if (last !== undefined) this.start = nextKey(last)
    return seen
  }
}
