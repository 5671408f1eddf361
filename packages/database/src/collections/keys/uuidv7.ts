/**
 * Generates UUIDs of version 7 (RFC 9562), with a 26-bit counter as in section 6.2, method 1. No library is used,
 * because a library would keep its counter in a module variable, which all processes and runs of `simulate` would
 * share.
 */
import { type LocalProcess, localProcess } from "@reefkv/client"

/**
 * The exclusive limit of the counter. The counter occupies the 12 bits after the version and the 14 bits after the
 * variant.
 */
const counterEnd = 2 ** 26

const lastIds = new WeakMap<LocalProcess, { readonly ms: number; readonly counter: number }>()

/** The character codes of the id that is being generated. The array is reused for every id. */
const charCodes = Array.from("00000000-0000-0000-0000-000000000000", (char) => char.charCodeAt(0))

/** Writes `value`, which has at most 32 bits, as hex digits into `charCodes`. */
const writeHex = (start: number, end: number, value: number): void => {
  for (let at = end - 1, rest = value; at >= start; at--, rest >>>= 4)
    charCodes[at] = "0123456789abcdef".charCodeAt(rest & 15)
}

const randomBytesPerId = 10
/** One call of `getRandomValues` gives at most 65,536 bytes. */
const idsPerDrawMax = 1_024

const randomFor = (ids: number): Buffer => Buffer.from(crypto.getRandomValues(new Uint8Array(ids * randomBytesPerId)))

/** Returns a new id. Each id of a process is greater than the previous id, even after the clock has stepped back. */
export const uuidv7 = (): string => idFrom(randomFor(1), 0)

/**
 * Returns a generator that works like `uuidv7`, for about `count` ids. It fetches the random bytes for many ids at
 * once, because fetching them is the main cost of an id.
 */
export const uuidv7Source = (count: number): (() => string) => {
  let random: Buffer | undefined
  let at = 0
  return () => {
    at += randomBytesPerId
    if (random === undefined || at === random.length) {
      random = randomFor(Math.min(count, idsPerDrawMax))
      at = 0
    }
    return idFrom(random, at)
  }
}

const idFrom = (random: Buffer, at: number): string => {
  const last = lastIds.get(localProcess) ?? { ms: -1, counter: 0 }
  const ms = Math.max(Math.floor(Date.now()), last.counter + 1 < counterEnd ? last.ms : last.ms + 1)
  // In each new millisecond the counter starts at a random value in the lower half of its range, so that it can grow
  // without overflowing.
  const counter = ms === last.ms ? last.counter + 1 : random.readUInt32BE(at + 6) % (counterEnd / 2)
  lastIds.set(localProcess, { ms, counter })
  // Build the string in one piece, because a concatenated string would have to be flattened before it is encoded.
  writeHex(0, 8, Math.floor(ms / 0x10000))
  writeHex(9, 13, ms % 0x10000)
  writeHex(14, 18, 0x7000 | (counter >>> 14))
  writeHex(19, 23, 0x8000 | (counter & 0x3fff))
  writeHex(24, 28, random.readUInt16BE(at))
  writeHex(28, 36, random.readUInt32BE(at + 2))
  return String.fromCharCode(...charCodes)
}
