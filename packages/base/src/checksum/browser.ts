/**
 * A JavaScript implementation of CRC-32 for browsers, which have none built in. The package's `browser` export points
 * to this file.
 */

/**
 * The eight lookup tables of the "slicing by 8" algorithm. The first table holds the checksum of each byte value. The
 * other seven hold the checksum of that byte followed by one to seven zero bytes.
 */
const table = new Int32Array(8 * 256)
for (let byte = 0; byte < 256; byte++) {
  let sum = byte
  for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? (sum >>> 1) ^ 0xedb88320 : sum >>> 1
  table[byte] = sum
}
for (let at = 256; at < table.length; at++) table[at] = table[table[at - 256]! & 0xff]! ^ (table[at - 256]! >>> 8)

/** CRC-32 (zlib's) of `bytes`, continuing from `previous` when the data comes in pieces. */
export const crc32 = (bytes: Uint8Array, previous = 0): number => {
  const end = bytes.length
  let sum = ~previous
  let at = 0
  for (; at + 8 <= end; at += 8) {
    sum =
      table[0x700 + ((sum ^ bytes[at]!) & 0xff)]! ^
      table[0x600 + (((sum >>> 8) ^ bytes[at + 1]!) & 0xff)]! ^
      table[0x500 + (((sum >>> 16) ^ bytes[at + 2]!) & 0xff)]! ^
      table[0x400 + ((sum >>> 24) ^ bytes[at + 3]!)]! ^
      table[0x300 + bytes[at + 4]!]! ^
      table[0x200 + bytes[at + 5]!]! ^
      table[0x100 + bytes[at + 6]!]! ^
      table[bytes[at + 7]!]!
  }
  for (; at < end; at++) sum = table[(sum ^ bytes[at]!) & 0xff]! ^ (sum >>> 8)
  return ~sum >>> 0
}

/**
 * Builds the checksum function with the lookup table as a closure parameter. V8 treats the parameter as a constant, and
 * omits the bounds checks on the table. A module-level `const` would not work, because bundlers turn it into a
 * variable.
 */
const summingBy =
  (sums: Int32Array) =>
  (view: DataView, start: number, end: number, previous: number): number => {
    let sum = ~previous
    let at = start | 0
    for (const last = (end - 8) | 0; at <= last; at = (at + 8) | 0) {
      const low = sum ^ view.getInt32(at, true)
      const high = view.getInt32((at + 4) | 0, true)
      // The lookups of `high` come first, because they need not wait for the previous sum.
      sum =
        sums[0x300 + (high & 0xff)]! ^
        sums[0x200 + ((high >>> 8) & 0xff)]! ^
        sums[0x100 + ((high >>> 16) & 0xff)]! ^
        sums[high >>> 24]! ^
        sums[0x700 + (low & 0xff)]! ^
        sums[0x600 + ((low >>> 8) & 0xff)]! ^
        sums[0x500 + ((low >>> 16) & 0xff)]! ^
        sums[0x400 + (low >>> 24)]!
    }
    if (at + 4 <= end) {
      const word = sum ^ view.getInt32(at, true)
      at += 4
      sum =
        sums[0x300 + (word & 0xff)]! ^
        sums[0x200 + ((word >>> 8) & 0xff)]! ^
        sums[0x100 + ((word >>> 16) & 0xff)]! ^
        sums[word >>> 24]!
    }
    for (; at < end; at++) sum = sums[(sum ^ view.getUint8(at)) & 0xff]! ^ (sum >>> 8)
    return ~sum
  }

/** Like `crc32In`, but returns a signed 32-bit integer, which can be returned without a heap allocation. */
const signedCrc32In = summingBy(table)

/**
 * Returns the `crc32` of the bytes from `start` up to `end`. It reads four bytes at a time, which is faster if many
 * calls share one view.
 */
export const crc32In = (view: DataView, start: number, end: number, previous: number): number =>
  signedCrc32In(view, start, end, previous | 0) >>> 0
