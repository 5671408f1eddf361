/**
 * Ranges of etcd's keys. A key is held as a Latin-1 string with one character per byte, because such strings compare in
 * byte order and can be the keys of a Map.
 */
import { etcdserverpb } from "@reefkv/wire"

/** `[start, end)`; an undefined `end` is +∞. */
export interface KeyRange {
  readonly start: string
  readonly end: string | undefined
}

export const nameOf = (key: Uint8Array): string =>
  Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString("latin1")

const isZeroByte = (bytes: Uint8Array): boolean => bytes.length === 1 && bytes[0] === 0

/** Converts a request's fields to a range. An empty `rangeEnd` selects only `key`, and a single zero byte means +∞. */
export const rangeOf = (key: Uint8Array, rangeEnd: Uint8Array): KeyRange => {
  const start = nameOf(key)
  if (rangeEnd.length === 0) return { start, end: `${start}\0` }
  return { start, end: isZeroByte(rangeEnd) ? undefined : nameOf(rangeEnd) }
}

export const includes = (range: KeyRange, name: string): boolean =>
  name >= range.start && (range.end === undefined || name < range.end)

/** A request for all keys below `prefix`, which ends with "/". The range ends at "0", the byte after "/". */
export const prefixRequest = (prefix: string): etcdserverpb.RangeRequest => {
  const utf8 = new TextEncoder()
  return etcdserverpb.RangeRequest.create({
    key: utf8.encode(prefix),
    rangeEnd: utf8.encode(`${prefix.slice(0, -1)}0`)
  })
}
