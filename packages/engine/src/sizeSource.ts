/** Reads entries to measure them, for SizeEstimate. */
import type { ReadView } from "./Engine.ts"
import type { SizeSource } from "./SizeEstimate.ts"

/** A step stops after this many bytes of values, which a scan must read to know their length. */
const stepBytesMax = 1024 * 1024
/** The number of value bytes that cost as much to read as one entry. */
const bytesPerEntry = 4096
const noEnd = new Uint8Array(0)

export const sizeSource = (latest: ReadView): SizeSource => ({
  measure: (cf, start, end = noEnd, rows) => {
    let keys = 0
    let bytes = 0
    let last: Uint8Array | undefined
    latest.scan(cf, { start, end, limit: rows }, (key, value) => {
      keys++
      bytes += key.length + value.length
      last = key
      return bytes < stepBytesMax
    })
    const complete = keys < rows && bytes < stepBytesMax
    return { keys, bytes, last, complete, cost: keys + bytes / bytesPerEntry }
  },
  firstKey: (cf, key) => {
    let first: Uint8Array | undefined
    latest.scan(cf, { start: key, end: noEnd, limit: 1, keyOnly: true }, (found) => {
      first = found
    })
    return first
  }
})
