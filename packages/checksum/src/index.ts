import { crc32 as crc32ByTable, crc32In as crc32InByTable } from "./browser.ts"

type Crc32 = typeof import("node:zlib").crc32

/** With zlib the runtime loads its streams, which takes up to 9 ms. So the first bytes of a process are summed without it. */
let bytesUntilZlib = 16 * 1024
let runtimeCrc32: Crc32 | undefined
/** Up to this length the table is faster than a call of the runtime. */
const shortBytesMax = 96
/** The same for a part of a DataView, for which the runtime would first need an array. */
const shortViewBytesMax = 400

/**
 * CRC-32 (zlib's) of `bytes`, continuing from `previous` when the data comes in pieces. No bytes leave `previous` as it is.
 *
 * Node 22 answers 0 instead for an empty view of an empty ArrayBuffer, which is what SQLite's empty blobs are: the buffer
 * has no memory, and zlib takes a null pointer for the request to begin anew.
 */
export const crc32 = (bytes: Uint8Array, previous = 0): number => {
  if (bytes.length <= shortBytesMax) return crc32ByTable(bytes, previous)
  if (runtimeCrc32 === undefined) {
    bytesUntilZlib -= bytes.length
    if (bytesUntilZlib > 0) return crc32ByTable(bytes, previous)
    runtimeCrc32 = process.getBuiltinModule("node:zlib").crc32
  }
  return runtimeCrc32(bytes, previous)
}

/** `crc32` of the bytes from `start` up to `end`. */
export const crc32In = (view: DataView, start: number, end: number, previous: number): number =>
  end - start <= shortViewBytesMax
    ? crc32InByTable(view, start, end, previous)
    : crc32(new Uint8Array(view.buffer, view.byteOffset + start, end - start), previous)
