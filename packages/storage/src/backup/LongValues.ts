/**
 * Fetches values from the `default` column family for a reader that asks for them in key order. It reads several rows
 * ahead, because a scan costs less per row than a get. The read-ahead adapts to how many rows the reader uses, because
 * many rows may belong to old versions.
 */
import { EngineError, type ReadView } from "@reefkv/engine"
import { compareBytes, printable } from "@reefkv/wire"

const rowsMax = 128
const bytesMax = 256 * 1024

export class LongValues {
  private readonly end: Uint8Array
  private rows: Array<readonly [key: Uint8Array, value: Uint8Array]> = []
  private at = 0
  /** The number of rows of the last scan that the reader has used. */
  private used = 1

  /** `end` is the end of the range in the `default` column family. An empty key means no upper bound. */
  constructor(end: Uint8Array) {
    this.end = end
  }

  /** Returns the value stored at `key`. Throws EngineError if it is missing. */
  get(view: ReadView, key: Uint8Array): Uint8Array {
    let row = this.rows[this.at]
    while (row !== undefined && compareBytes(row[0], key) < 0) row = this.rows[++this.at]
    if (row === undefined) row = this.load(view, key)
    this.at++
    this.used++
    if (row !== undefined && compareBytes(row[0], key) === 0) return row[1]
    throw new EngineError({
      reason: "corrupt",
      message: `the value of ${printable(key)} is missing`,
      cf: "default",
      key
    })
  }

  private load(view: ReadView, start: Uint8Array): (typeof this.rows)[number] | undefined {
    const valueBytes = this.rows.at(-1)?.[1].length ?? bytesMax
    const limit = Math.min(rowsMax, this.used * 2, Math.ceil(bytesMax / (valueBytes + 1)))
    this.rows = []
    this.at = 0
    this.used = 0
    view.scan("default", { start, end: this.end, limit }, (key, value) => void this.rows.push([key, value]))
    return this.rows[0]
  }
}
