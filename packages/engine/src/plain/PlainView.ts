/**
 * Implements `ReadView` on a plain engine or on its snapshot. A scan reads a page of entries before it visits them. A
 * visitor can therefore read from the engine too, without the engine ever having two iterators open.
 */
import type { ColumnFamily } from "../ColumnFamily.ts"
import type { ReadView, ScanOptions, Visit } from "../Engine.ts"
import { compareBytes } from "../tree/node.ts"
import { successor } from "../tree/successor.ts"
import { storedKey, storedRange } from "./families.ts"
import type { EngineReader, EngineScan } from "./PlainEngine.ts"

/** Most visitors stop after a few entries, so the pages begin small and double. */
const firstPageEntries = 4
const pageEntriesMax = 256
const pageBytesMax = 1024 * 1024
const noValue = new Uint8Array(0)

/** Runs a call to the engine if the engine is still open, and converts any exception to an EngineError. */
export type Guard = <A>(what: string, call: () => A) => A

interface Page {
  readonly entries: ReadonlyArray<readonly [key: Uint8Array, value: Uint8Array]>
  readonly isLast: boolean
}

export class PlainView implements ReadView {
  openScans = 0
  private readonly reader: EngineReader
  private readonly guard: Guard

  constructor(reader: EngineReader, guard: Guard) {
    this.reader = reader
    this.guard = guard
  }

  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    return this.guard("get", () => {
      const value = this.reader.get(storedKey(cf, key))
      if (value === undefined || ArrayBuffer.isView(value)) return value
      throw new TypeError("the result is neither a Uint8Array nor undefined")
    })
  }

  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    return keys.map((key) => this.get(cf, key))
  }

  scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void {
    const { keyOnly = false, reverse = false } = options
    let left = options.limit
    if (!(left >= 0)) throw new Error(`scan: limit ${left}`)
    let { end, start } = storedRange(cf, options.start, options.end)
    this.openScans++
    try {
      for (let size = firstPageEntries; left > 0 && compareBytes(start, end) < 0; size *= 2) {
        const limit = Math.min(size, pageEntriesMax, left)
        const { entries, isLast } = this.guard("scan", () => this.readPage({ start, end, reverse, limit }))
        for (const [key, value] of entries) if (visit(key.subarray(1), keyOnly ? noValue : value) === false) return
        if (isLast) return
        left -= entries.length
        const [last] = entries.at(-1)!
        if (reverse) end = last
        else start = successor(last)
      }
    } finally {
      this.openScans--
    }
  }

  private readPage(range: EngineScan): Page {
    const entries: Array<Page["entries"][number]> = []
    let bytes = 0
    for (const [key, value] of this.reader.scan(range)) {
      // Reject a key outside the range, because it could belong to another family or make the scan endless.
      if (compareBytes(key, range.start) < 0 || compareBytes(key, range.end) >= 0)
        throw new Error("it returned a key outside the range")
      entries.push([key, value])
      bytes += value.length
      if (entries.length >= range.limit || bytes >= pageBytesMax) return { entries, isLast: false }
    }
    return { entries, isLast: true }
  }
}
