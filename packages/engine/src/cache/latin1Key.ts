/** This Buffer method also works on a Uint8Array. Wrapping the array in a Buffer would take much longer. */
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string
}

/**
 * Converts the first `length` bytes to a string with one character per byte, for use as a Map key. A Map finds a row in
 * half the time that a Tree needs.
 */
export const latin1Key = (key: Uint8Array, length = key.length): string => latin1Slice.call(key, 0, length)

/**
 * Returns `bytes`, or a plain copy of them, for keeping in a cache. A view would keep its whole underlying buffer in
 * memory, such as a network frame. A Buffer from SQLite's or RocksDB's binding takes about 200 bytes more than a
 * Uint8Array.
 */
export const owned = (bytes: Uint8Array): Uint8Array =>
  bytes.byteOffset === 0 && bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes)
