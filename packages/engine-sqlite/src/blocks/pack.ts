/**
 * Compresses one value against its block's sample, which is another value. Rows of a collection share their field names
 * and much of their text. Unlike with a compressed block, a get expands only its own row, and a flush copies the other
 * rows as they are.
 *
 *     u16 length of the value, then repeatedly: u8 length · literal bytes · u16 (length of a match << 10 | its offset)
 */
import { copy, viewOf } from "./Block.ts"

const sampleBytesMax = 512
const matchMin = 5
const matchMax = 63
/** Longer values are not packed. */
export const packedBytesMax = 4096
/** `pack` may write this far past `bytesMax` before it gives up. */
export const overrunBytes = 264

const slotOf = (word: number): number => Math.imul(word, 0x9e3779b1) >>> 21

/** Where each hash of four bytes first occurs in the sample `indexed`. A flush uses one sample after the other. */
const places = new Int16Array(2048)
let indexed: Uint8Array | undefined

const index = (sample: Uint8Array): void => {
  const view = viewOf(sample)
  places.fill(-1)
  for (let at = sample.length - 4; at >= 0; at--) places[slotOf(view.getInt32(at, true))] = at
  indexed = sample
}

export const sampleOf = (value: Uint8Array): Uint8Array => new Uint8Array(value.subarray(0, sampleBytesMax))

/** Packs `value` to `out` at `start`, and returns the end. Returns -1 if that takes more than `bytesMax`. */
export const pack = (sample: Uint8Array, value: Uint8Array, out: Uint8Array, start: number, bytesMax: number) => {
  if (indexed !== sample) index(sample)
  const { length } = value
  out[start] = length
  out[start + 1] = length >> 8
  let to = start + 2
  for (let at = 0; at < length;) {
    const head = to++
    let match = 0
    let place = 0
    for (; at < length && to - head <= 255; at++) {
      if (at + matchMin <= length) {
        place = places[slotOf(value[at]! | (value[at + 1]! << 8) | (value[at + 2]! << 16) | (value[at + 3]! << 24))]!
        const most = place < 0 ? 0 : Math.min(matchMax, length - at, sample.length - place)
        while (match < most && sample[place + match] === value[at + match]) match++
        if (match >= matchMin) break
        match = 0
      }
      out[to++] = value[at]!
    }
    out[head] = to - head - 1
    const code = match === 0 ? 0 : (match << 10) | place
    out[to++] = code
    out[to++] = code >> 8
    at += match
    if (to - start > bytesMax) return -1
  }
  return to
}

/** Expands the value at `start`, and returns its end in `out`. May overwrite three more bytes. */
export const unpack = (
  from: DataView,
  start: number,
  samples: DataView,
  sampleStart: number,
  out: DataView,
  outStart: number
): number => {
  const end = outStart + from.getUint16(start, true)
  for (let at = start + 2, to = outStart; to < end;) {
    const literals = from.getUint8(at++)
    copy(from, at, literals, out, to)
    const code = from.getUint16(at + literals, true)
    at += literals + 2
    to += literals
    copy(samples, sampleStart + (code & 1023), code >> 10, out, to)
    to += code >> 10
  }
  return end
}
