/** Reads the raw keys of a range into a block of a backup. Expired ones are left out. */

import type { ReadView } from "@reefkv/engine"
import { decodeRawValue, EMPTY, ItemsWriter, isExpired, type KeyRange, nextKey } from "@reefkv/wire"
import { usualFamily } from "../raw/checks.ts"
import { fromStoredKey } from "../raw/entries.ts"
import type { Walk } from "../region/Walk.ts"
import type { StorageConfig } from "../StorageConfig.ts"
import type { BlockOptions } from "./VersionsWalk.ts"

export class RawWalk implements Walk {
  over = false
  readonly refusal = undefined
  readonly items: ItemsWriter
  /** The key with which the next block starts; empty if this one has the rest of the range. */
  next: Uint8Array = EMPTY
  private readonly apiVersion: StorageConfig["apiVersion"]
  private readonly nowSeconds: number
  private readonly options: BlockOptions
  private start: Uint8Array
  private readonly end: Uint8Array
  private isLate = false

  constructor({ apiVersion }: StorageConfig, nowSeconds: number, { end, start }: KeyRange, options: BlockOptions) {
    this.apiVersion = apiVersion
    this.nowSeconds = nowSeconds
    this.options = options
    this.items = new ItemsWriter(options.bytes)
    this.start = start
    this.end = end
  }

  endSoon(): void {
    this.isLate = true
  }

  step(view: ReadView, entries: number): number {
    const { apiVersion, items, nowSeconds, options } = this
    let seen = 0
    let last: Uint8Array | undefined
    view.scan(usualFamily(apiVersion), { start: this.start, end: this.end, limit: entries }, (key, stored) => {
      seen++
      if (items.bytes >= options.bytes || (this.isLate && last !== undefined)) {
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
