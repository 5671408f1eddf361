/** The result of a scan that counts keys instead of returning them. */
import { decodeMemcomparable, EMPTY, type kvrpcpb } from "@reefkv/wire"
import { bytesOfName } from "./summary/Block.ts"

/**
 * After reading this many rows of the `write` column family, a count stops and replies with the key at which to resume.
 */
export const countRowsMax = 32_768
/** The weight of a lock in that budget of rows. It is high because all locks between two rows are read in one slice. */
export const rowsPerLock = 16

export class KeyCount {
  readonly limit: number
  private count = 0
  private isCut = false
  /** The stored key up to which the count is complete. It is the part of `last` from `lastStart` to `lastEnd`. */
  private last: Uint8Array | string | undefined
  private lastStart = 0
  private lastEnd = 0

  constructor(limit: number) {
    this.limit = limit
  }

  /** Counts the stored key `bytes[start..end)`. Returns false once the limit is reached. */
  add(bytes: Uint8Array, start: number, end: number): boolean {
    this.setLast(bytes, start, end)
    this.isCut = ++this.count >= this.limit
    return !this.isCut
  }

  /** The number of keys that remain until the limit. */
  get left(): number {
    return this.limit - this.count
  }

  /**
   * Counts several keys at once, which must be fewer than `left`. The count is then complete up to `last`, a stored key
   * in string form.
   */
  addMany(keys: number, last: string): void {
    this.count += keys
    this.setLast(last, 0, last.length)
  }

  /** Ends the count early, at `stored` if it is given and otherwise at the last counted key. */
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
