/** This Buffer method also works on a Uint8Array. Wrapping the array in a Buffer would take much longer. */
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string
}

/** The first `length` bytes, one character for each: a Map finds a row by its text in half the time of a Tree. */
export const latin1Key = (key: Uint8Array, length = key.length): string => latin1Slice.call(key, 0, length)

/**
 * Returns bytes that are safe to keep for a long time. A view into a larger buffer would keep the whole buffer, such as
 * a network frame, in memory. A Buffer of SQLite's or RocksDB's binding takes about 200 bytes more than a Uint8Array.
 */
export const owned = (bytes: Uint8Array): Uint8Array =>
  bytes.byteOffset === 0 && bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes)
