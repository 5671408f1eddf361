/** What a scan finds that counts keys instead of returning them. */
import { decodeMemcomparable, EMPTY, type kvrpcpb } from "@reefkv/wire"
import { bytesOfName } from "./summary/Block.ts"

/** Rows of the write family after which a count answers with the key at which to resume. */
export const countRowsMax = 32_768
/** A lock counts as so many rows, because the locks between two rows are all read in one slice. */
export const rowsPerLock = 16

export class KeyCount {
  readonly limit: number
  private count = 0
  private isCut = false
  /** The count is complete up to the stored key from `lastStart` to `lastEnd` in these bytes. */
  private last: Uint8Array | string | undefined
  private lastStart = 0
  private lastEnd = 0

  constructor(limit: number) {
    this.limit = limit
  }

  /** Counts the stored key `bytes[start..end)`. False at the limit. */
  add(bytes: Uint8Array, start: number, end: number): boolean {
    this.setLast(bytes, start, end)
    this.isCut = ++this.count >= this.limit
    return !this.isCut
  }

  /** The number of keys up to the limit. */
  get left(): number {
    return this.limit - this.count
  }

  /** Counts fewer keys than are `left`, which completes the count up to the key with this name. */
  addMany(keys: number, last: string): void {
    this.count += keys
    this.setLast(last, 0, last.length)
  }

  /** Ends the count with this key, or with the last one that it has counted. */
  cut(stored?: Uint8Array): void {
    if (stored !== undefined) this.setLast(stored, 0, stored.length)
    this.isCut = this.last !== undefined
  }

  get reply(): kvrpcpb.ScanCount {
    const { count, isCut } = this
    const last = typeof this.last === "string" ? bytesOfName(this.last) : this.last
    const lastKey =
      isCut && last !== undefined ? decodeMemcomparable(last.subarray(this.lastStart, this.lastEnd)) : EMPTY
    return { count, isCut, lastKey }
  }

  private setLast(last: Uint8Array | string, start: number, end: number): void {
    this.last = last
    this.lastStart = start
    this.lastEnd = end
  }
}
