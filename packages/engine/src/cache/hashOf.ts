/** Rotates, adds four bytes, and multiplies, as the hash maps of Firefox and of the Rust compiler do (FxHash). */
const multiplier = 0x9e3779b9

/**
 * A hash of the first `length` bytes, with 32 bits. Finding a row by hash takes half as long as by text. Clients can
 * choose keys with equal hashes, so at most one key per hash may be kept.
 */
export const hashOf = (bytes: Uint8Array, length: number): number => {
  let hash = length
  let at = 0
  for (; at + 4 <= length; at += 4) {
    const four = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    hash = Math.imul(((hash << 5) | (hash >>> 27)) ^ four, multiplier)
  }
  for (; at < length; at++) hash = Math.imul(((hash << 5) | (hash >>> 27)) ^ bytes[at]!, multiplier)
  return hash
}
