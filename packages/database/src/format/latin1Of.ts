type Latin1 = (start: number, end: number) => string

/**
 * Returns a function that decodes a part of the buffer as Latin-1. It prefers `latin1Slice`, because `toString` first
 * looks up the encoding, which is noticeable for short strings. Node and Bun have that method, but a browser's Buffer
 * polyfill does not.
 */
export const latin1Of = (bytes: Buffer & { readonly latin1Slice?: Latin1 }): Latin1 =>
  bytes.latin1Slice?.bind(bytes) ?? ((start, end) => bytes.toString("latin1", start, end))
