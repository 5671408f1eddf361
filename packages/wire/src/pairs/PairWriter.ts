/**
 * Builds the `repeated KvPair` field of a reply in its encoded form. A pair is first recorded as offsets into the
 * caller's arrays, and is then pending. `copyPending` later copies all pending pairs into a buffer of exactly their
 * size. A pair's value can therefore be supplied after later pairs have been added.
 */
import { encode } from "../codec/Codec.ts"
import { EncodedList, encodedListOf } from "../codec/EncodedList.ts"
import { EMPTY } from "../codec/Reader.ts"
import { KvPair, readKvPair } from "../generated/kvrpcpb.ts"
import { copyInto, loopBytesMax } from "../keys/copyBytes.ts"
import { LastView } from "../keys/LastView.ts"
import { copyDecoded } from "../keys/memcomparable.ts"
import { newBytes } from "../keys/slab.ts"
import { ownedBytes, ownedBytesMin, releaseOwned } from "../ownedBytes.ts"

const DELIMITED = 2
const keyTag = (2 << 3) | DELIMITED
const valueTag = (3 << 3) | DELIMITED

/** The field numbers of the pairs in the replies to KvScan, RawScan and RawBatchScan, and in the reply to KvRead. */
export const PairsField = { scan: 2, read: 4 } as const
export type PairsField = (typeof PairsField)[keyof typeof PairsField]

/** How the source holds the key of a pair. With `encodedPair`, the "value" is the whole encoded KvPair. */
export const KeyForm = { plain: 0, memcomparable: 1, encodedPair: 2 } as const
export type KeyForm = (typeof KeyForm)[keyof typeof KeyForm]

// The positions, within `numbers`, of the fields that are recorded for each pending pair.
const formAt = 0
const keyStartAt = 1
const keyLengthAt = 2
const valueStartAt = 3
const valueLengthAt = 4
const numbersPerPair = 5

const varintBytes = (value: number): number =>
  value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5

/** Returns the encoded size of a bytes field. It is 0 for an empty field, which protobuf omits. */
const fieldBytes = (length: number): number => (length === 0 ? 0 : 1 + varintBytes(length) + length)

const putHead = (out: Uint8Array, start: number, tag: number, length: number): number => {
  let at = start
  let rest = length
  out[at++] = tag
  for (; rest >= 0x80; rest >>>= 7) out[at++] = (rest & 0x7f) | 0x80
  out[at++] = rest
  return at
}

/** Copies the full eight-byte groups of a memcomparable key without their markers. Returns the number of groups. */
const copyGroups = (keys: DataView, start: number, keyLength: number, out: DataView, at: number): number => {
  const groups = keyLength >> 3
  for (let from = start, to = at, end = at + 8 * groups; to < end; from += 9, to += 8) {
    out.setInt32(to, keys.getInt32(from, true), true)
    out.setInt32(to + 4, keys.getInt32(from + 4, true), true)
  }
  return groups
}

/**
 * `copyIfLarge` copies the pending pairs at this size, because they keep the engine's buffers alive. The pages that
 * ReefKV's client requests are smaller, so they are copied only once.
 */
const pendingBytesMax = 16 * 1024 * 1024

/**
 * Concatenates the chunks, and frees each chunk once it is copied, so that a large reply is not in memory twice. The
 * first chunk is not freed, because an earlier result of `list` may still refer to it.
 */
const joined = (chunks: ReadonlyArray<Uint8Array>): Uint8Array => {
  const all = ownedBytes(chunks.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const chunk of chunks) {
    all.set(chunk, at)
    at += chunk.length
    if (chunk !== chunks[0]) releaseOwned(chunk)
  }
  return all
}

/**
 * Frees the pairs of a reply after it has been encoded for a socket. Nothing may read the reply afterwards. The pairs
 * of a received reply are not freed.
 */
export const releasePairs = (reply: object): void => {
  const list = encodedListOf(reply)
  if (list !== undefined) releaseOwned(list.bytes)
}

export class PairWriter {
  count = 0
  hasErrors = false
  private readonly fieldNumber: number
  /** The number of pairs in `chunks`. */
  private copied = 0
  private chunks: Array<Uint8Array> = []
  /** The arrays with the key and with the value of each pending pair. */
  private sources: Array<Uint8Array> = []
  private numbers: Array<number> = []
  private pendingValueBytes = 0

  constructor(fieldNumber: PairsField) {
    this.fieldNumber = fieldNumber
  }

  /**
   * Adds a pair with an empty value, and returns its index for `setValue`. `keyLength` is the length of the decoded
   * key. The key's bytes must stay unchanged until `copyPending`, after which the value can no longer be set.
   */
  addKey(form: KeyForm, keys: Uint8Array, keyStart: number, keyLength: number): number {
    this.numbers.push(form, keyStart, keyLength, 0, 0)
    this.sources.push(keys, EMPTY)
    return this.count++
  }

  setValue(index: number, values: Uint8Array, start: number, end: number): void {
    const pair = index - this.copied
    this.sources[2 * pair + 1] = values
    this.numbers[pair * numbersPerPair + valueStartAt] = start
    this.numbers[pair * numbersPerPair + valueLengthAt] = end - start
    this.pendingValueBytes += end - start
  }

  add(pair: KvPair): void {
    const { commitTs, error, key, value } = pair
    this.hasErrors ||= error !== undefined
    if (error === undefined && commitTs === 0n) {
      this.setValue(this.addKey(KeyForm.plain, key, 0, key.length), value, 0, value.length)
    } else {
      const encoded = encode(KvPair, pair)
      this.setValue(this.addKey(KeyForm.encodedPair, EMPTY, 0, 0), encoded, 0, encoded.length)
    }
  }

  /** Keeps only the first `count` pairs. The removed pairs must still be pending. */
  truncate(count: number): void {
    const pending = count - this.copied
    this.numbers.length = pending * numbersPerPair
    this.sources.length = 2 * pending
    this.count = count
  }

  /** Copies the pending pairs if their values are large. Call it only when all pairs have their values. */
  copyIfLarge(): void {
    if (this.pendingValueBytes >= pendingBytesMax) this.copyPending()
  }

  copyPending(): void {
    const { numbers, sources } = this
    if (numbers.length === 0) return
    let length = 0
    for (let i = 0; i < numbers.length; i += numbersPerPair) {
      const bytes = this.pairBytes(i)
      length += 1 + varintBytes(bytes) + bytes
    }
    const out = length < ownedBytesMin ? newBytes(length) : ownedBytes(length)
    const pairTag = (this.fieldNumber << 3) | DELIMITED
    const outWords = new LastView().of(out)
    const keyWords = new LastView()
    // Cache `values.buffer`, because that getter is a call into the runtime, and consecutive values are mostly in the
    // same array.
    let viewed: Uint8Array | undefined
    let buffer: ArrayBufferLike | undefined
    for (let i = 0, source = 0, at = 0; i < numbers.length; i += numbersPerPair, source += 2) {
      const form = numbers[i + formAt]!
      const keyLength = numbers[i + keyLengthAt]!
      const valueLength = numbers[i + valueLengthAt]!
      at = putHead(out, at, pairTag, this.pairBytes(i))
      if (keyLength > 0) {
        at = putHead(out, at, keyTag, keyLength)
        const keys = sources[source]!
        const start = numbers[i + keyStartAt]!
        if (form === KeyForm.plain) copyInto(keys, start, keyLength, out, at)
        else {
          const words = outWords && keyWords.of(keys)
          const groups = outWords && words ? copyGroups(words, start, keyLength, outWords, at) : 0
          copyDecoded(keys, start + 9 * groups, keyLength - 8 * groups, out, at + 8 * groups)
        }
        at += keyLength
      }
      if (valueLength === 0) continue
      if (form !== KeyForm.encodedPair) at = putHead(out, at, valueTag, valueLength)
      const values = sources[source + 1]!
      const start = numbers[i + valueStartAt]!
      if (values === viewed && valueLength > loopBytesMax) {
        buffer ??= values.buffer
        out.set(new Uint8Array(buffer, values.byteOffset + start, valueLength), at)
      } else {
        copyInto(values, start, valueLength, out, at)
        viewed = values
        buffer = undefined
      }
      at += valueLength
    }
    this.chunks.push(out)
    this.copied = this.count
    this.sources = []
    this.numbers = []
    this.pendingValueBytes = 0
  }

  /** All pairs so far. */
  list(): EncodedList<KvPair> {
    this.copyPending()
    if (this.chunks.length > 1) this.chunks = [joined(this.chunks)]
    return new EncodedList(this.chunks[0] ?? EMPTY, this.count, this.fieldNumber, readKvPair)
  }

  /** The length of the pair whose numbers begin at `i`. */
  private pairBytes(i: number): number {
    const { numbers } = this
    const valueLength = numbers[i + valueLengthAt]!
    if (numbers[i + formAt] === KeyForm.encodedPair) return valueLength
    return fieldBytes(numbers[i + keyLengthAt]!) + fieldBytes(valueLength)
  }
}
