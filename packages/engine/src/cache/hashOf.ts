/**
 * The multiplier of FxHash, the hash function of the hash maps in Firefox and in the Rust compiler. Each round rotates
 * the hash, mixes in four bytes, and multiplies.
 */
const multiplier = 0x9e3779b9

/**
 * Returns a 32-bit hash of the first `length` bytes. Looking up a row by this hash takes half as long as by a string.
 * Clients can choose keys that collide, so a cache must bound the number of keys that it keeps per hash.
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
