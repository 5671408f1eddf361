import { crc32 as crc32ByTable, crc32In as crc32InByTable } from "./browser.ts"

type Crc32 = typeof import("node:zlib").crc32

/**
 * The number of bytes that may still be checksummed in JavaScript before `node:zlib` is loaded. Loading is postponed
 * because it also loads the runtime's stream modules, which takes up to 9 ms.
 */
let bytesUntilZlib = 16 * 1024
let runtimeCrc32: Crc32 | undefined
/** Up to this length, the JavaScript implementation is faster than a call to the runtime's zlib. */
const shortBytesMax = 96
/**
 * The equivalent of `shortBytesMax` for a range of a DataView. It is higher, because calling zlib first requires
 * creating a `Uint8Array`.
 */
const shortViewBytesMax = 400

/**
 * Returns the CRC-32 (as in zlib) of `bytes`. For data that comes in pieces, pass the checksum so far as `previous`.
 * Empty input returns `previous` unchanged.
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
