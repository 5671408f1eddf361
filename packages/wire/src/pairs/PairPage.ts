/** The keys and values of a page of a scan, as offsets into one buffer. Reading them allocates nothing per pair. */
import { encodedListOf } from "../codec/EncodedList.ts"
import { EMPTY, Reader } from "../codec/Reader.ts"
import { WireError } from "../codec/WireError.ts"
import type { KvPair } from "../generated/kvrpcpb.ts"
import { copyInto, viewOf } from "../keys/copyBytes.ts"
import { newBytes } from "../keys/slab.ts"
import { PairsField, PairWriter } from "./PairWriter.ts"

type Pair = readonly [key: Uint8Array, value: Uint8Array]
type ReplyWithPairs = { readonly pairs: ReadonlyArray<KvPair> } | { readonly kvs: ReadonlyArray<KvPair> }

const [errorTag, keyTag, valueTag, commitTsTag] = [10, 18, 26, 32]
const knownFields = [1, 2, 3, 4]

/**
 * Returns the encoded pairs of a reply. A reply that holds its pairs as an array, such as a mock's reply, is encoded
 * first.
 */
const encodedPairsOf = (reply: ReplyWithPairs): Uint8Array => {
  const list = encodedListOf(reply)
  if (list !== undefined) return list.bytes
  const pairs = "pairs" in reply ? reply.pairs : reply.kvs
  if (pairs.length === 0) return EMPTY
  const writer = new PairWriter(PairsField.scan)
  for (const pair of pairs) writer.add(pair)
  return writer.list().bytes
}

/**
 * Adds the offsets of the reader's next pair. Returns false if it has an error. This is a separate function because V8
 * optimizes it much sooner than the body of a loop.
 */
const addPair = (reader: Reader, keyPrefix: Uint8Array, offsets: Array<number>): boolean => {
  reader.tag()
  const end = reader.enter()
  let keyStart = 0
  let keyEnd = 0
  let valueStart = 0
  let valueEnd = 0
  while (reader.pos < end) {
    const tag = reader.tag()
    if (tag === keyTag) {
      keyStart = reader.skipBytes()
      keyEnd = reader.pos
    } else if (tag === valueTag) {
      valueStart = reader.skipBytes()
      valueEnd = reader.pos
    } else if (tag === errorTag) return false
    else if (tag === commitTsTag) reader.uint32()
    else reader.unknown(tag, "kvrpcpb.KvPair", knownFields)
  }
  reader.leave(end)
  for (let i = 0; i < keyPrefix.length; i++, keyStart++) {
    if (keyStart === keyEnd || reader.buffer[keyStart] !== keyPrefix[i])
      throw new WireError("malformed-key", "the key is outside the client's keyspace", keyStart, "kvrpcpb.KvPair")
  }
  offsets.push(keyStart, keyEnd, valueStart, valueEnd)
  return true
}

export class PairPage {
  static readonly empty: PairPage = new PairPage(EMPTY, [], false)

  /**
   * The buffer with all keys and values. It is never overwritten, and callers must not change it. A view of it keeps
   * the whole reply in memory.
   */
  readonly bytes: Uint8Array
  /** The number of pairs. */
  readonly length: number
  /** True if the reply continues with a pair that has an error. */
  readonly endsAtError: boolean
  /** Four offsets per pair: the start and end of its key, and the start and end of its value. */
  private readonly offsets: ReadonlyArray<number>
  /** Caches `bytes.buffer`, because that getter is a call into the runtime. */
  private buffer: ArrayBufferLike | undefined

  private constructor(bytes: Uint8Array, offsets: ReadonlyArray<number>, endsAtError: boolean) {
    this.bytes = bytes
    this.offsets = offsets
    this.length = offsets.length >> 2
    this.endsAtError = endsAtError
  }

  /**
   * Creates a page from a reply's pairs, up to the first pair with an error. `keyPrefix` is removed from each key.
   * Throws WireError if a key lacks that prefix.
   */
  static ofReply(reply: ReplyWithPairs, keyPrefix: Uint8Array = EMPTY): PairPage {
    const encoded = encodedPairsOf(reply)
    if (encoded.length === 0) return PairPage.empty
    const bytes = viewOf(encoded, 0, encoded.length)
    const reader = new Reader(bytes)
    const offsets: Array<number> = []
    let isPlain = true
    while (isPlain && reader.pos < reader.limit) isPlain = addPair(reader, keyPrefix, offsets)
    return new PairPage(bytes, offsets, !isPlain)
  }

  /** Creates a page from copies of the pairs. */
  static of(pairs: ReadonlyArray<Pair>): PairPage {
    const bytes = newBytes(pairs.reduce((sum, [key, value]) => sum + key.length + value.length, 0))
    const offsets: Array<number> = []
    let at = 0
    for (const pair of pairs) {
      for (const part of pair) {
        bytes.set(part, at)
        offsets.push(at, at + part.length)
        at += part.length
      }
    }
    return new PairPage(bytes, offsets, false)
  }

  keyStart(i: number): number {
    return this.offsets[4 * i]!
  }
  keyEnd(i: number): number {
    return this.offsets[4 * i + 1]!
  }
  valueStart(i: number): number {
    return this.offsets[4 * i + 2]!
  }
  valueEnd(i: number): number {
    return this.offsets[4 * i + 3]!
  }

  /** Returns the key of pair `i`, as a view of `bytes`. */
  key(i: number): Uint8Array {
    return this.view(this.keyStart(i), this.keyEnd(i))
  }
  /** Returns the value of pair `i`, as a view of `bytes`. */
  value(i: number): Uint8Array {
    return this.view(this.valueStart(i), this.valueEnd(i))
  }

  /** Returns a copy of the key of pair `i`, or undefined if there is no such pair. */
  copyOfKey(i: number): Uint8Array | undefined {
    return i >= 0 && i < this.length ? this.copy(this.keyStart(i), this.keyEnd(i)) : undefined
  }

  /** The total length of the values. */
  get valueBytes(): number {
    let sum = 0
    for (let i = 0; i < this.length; i++) sum += this.valueEnd(i) - this.valueStart(i)
    return sum
  }

  /** A page with at most the first `count` pairs. */
  first(count: number): PairPage {
    return count >= this.length ? this : new PairPage(this.bytes, this.offsets.slice(0, 4 * count), false)
  }

  /** Returns a new page with copies of this page's pairs, followed by the pairs of `others`. */
  concat(...others: ReadonlyArray<PairPage>): PairPage {
    return PairPage.of([this, ...others].flatMap((page) => page.views()))
  }

  /** All pairs, as views of `bytes`. */
  views(): Array<Pair> {
    const pairs: Array<Pair> = []
    for (let i = 0; i < this.length; i++) pairs.push([this.key(i), this.value(i)])
    return pairs
  }

  /** Returns copies of all pairs, each key and value in its own buffer. A user's program may keep or change them. */
  copies(): Array<Pair> {
    const pairs: Array<Pair> = []
    for (let i = 0; i < this.length; i++)
      pairs.push([this.copy(this.keyStart(i), this.keyEnd(i)), this.copy(this.valueStart(i), this.valueEnd(i))])
    return pairs
  }

  private view(start: number, end: number): Uint8Array {
    this.buffer ??= this.bytes.buffer
    return new Uint8Array(this.buffer, this.bytes.byteOffset + start, end - start)
  }

  private copy(start: number, end: number): Uint8Array {
    const copy = new Uint8Array(end - start)
    copyInto(this.bytes, start, end - start, copy, 0)
    return copy
  }
}
