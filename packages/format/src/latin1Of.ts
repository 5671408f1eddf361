type Latin1 = (start: number, end: number) => string

/**
 * Reads parts of a buffer as Latin-1. `toString` first looks up the encoding, which matters for a short text. Node and Bun
 * have a direct method, but a browser's replacement for Buffer does not.
 */
export const latin1Of = (bytes: Buffer & { readonly latin1Slice?: Latin1 }): Latin1 =>
  bytes.latin1Slice?.bind(bytes) ?? ((start, end) => bytes.toString("latin1", start, end))
