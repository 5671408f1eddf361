/** An encoded list of pairs is the same on the wire, and for its readers, as an array of pairs. */
import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { decode, encode } from "../../src/codec/Codec.ts"
import { encodedListOf, withEncodedList } from "../../src/codec/EncodedList.ts"
import { WireError } from "../../src/codec/WireError.ts"
import * as kvrpcpb from "../../src/generated/kvrpcpb.ts"
import { concatBytes } from "../../src/keys/bytes.ts"
import { decodedLength, decodeMemcomparable, encodeMemcomparable } from "../../src/keys/memcomparable.ts"
import { PairPage } from "../../src/pairs/PairPage.ts"
import { KeyForm, PairsField, PairWriter, releasePairs } from "../../src/pairs/PairWriter.ts"

const { KeyError, KvPair, RawBatchGetResponse, RawScanResponse, ReadResponse, ScanResponse } = kvrpcpb
const runs = { numRuns: 100 }
const bytes = (...codes: Array<number>) => Uint8Array.from(codes)
const pairOf = (key: number, value: number) => KvPair.create({ key: bytes(7, key), value: bytes(value) })
const outcomeOf = (call: () => unknown) => {
  try {
    return call()
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return error.reason
  }
}

/** The lengths include those at which a length takes another byte. */
const values = fc
  .constantFrom(0, 1, 49, 120, 127, 128, 16_383, 16_384)
  .map((length) => new Uint8Array(length).fill(length))
const pairs = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: fc.record({ key: fc.uint8Array({ maxLength: 18 }), value: values }).map(KvPair.create) },
    { weight: 1, arbitrary: fc.constant(KvPair.create({ error: KeyError.create({ abort: "no" }) })) }
  ),
  { maxLength: 8 }
)

test("a written page has the bytes of the encoded array, and reads as that array", async () => {
  await fc.assert(
    fc.property(pairs, fc.nat(7), (all, stepAt) => {
      const writer = new PairWriter(PairsField.scan)
      for (const [i, pair] of all.entries()) {
        const { error, key, value } = pair
        if (i === stepAt) writer.copyPending()
        if (error !== undefined || i % 2 === 0) writer.add(pair)
        else {
          const at = writer.addKey(
            KeyForm.memcomparable,
            concatBytes(bytes(9), encodeMemcomparable(key)),
            1,
            key.length
          )
          writer.setValue(at, concatBytes(bytes(9, 9), value), 2, 2 + value.length)
        }
      }
      const expected = ScanResponse.create({ pairs: all, showsReadable: true })
      const reply = withEncodedList(ScanResponse.create({ showsReadable: true }), "pairs", writer.list())
      const sent = encode(ScanResponse, reply)
      expect(sent).toEqual(encode(ScanResponse, expected))
      const errorAt = all.findIndex(({ error }) => error !== undefined)
      for (const one of [reply, decode(ScanResponse, sent), expected]) {
        const page = PairPage.ofReply(one)
        expect(page.views()).toEqual((errorAt < 0 ? all : all.slice(0, errorAt)).map(({ key, value }) => [key, value]))
        expect(page.endsAtError).toBe(errorAt >= 0)
        expect(one).toEqual(expected)
      }
    }),
    runs
  )
})

test("a damaged page fails to decode exactly when a list of objects does", async () => {
  const sent = encode(
    ScanResponse,
    ScanResponse.create({ pairs: [pairOf(1, 2), KvPair.create({ commitTs: 300n }), pairOf(3, 4)] })
  )
  await fc.assert(
    fc.property(fc.nat(sent.length - 1), fc.nat(255), (at, byte) => {
      const damaged = sent.with(at, byte)
      // The two messages have the same fields.
      const expected = outcomeOf(() => decode(RawBatchGetResponse, damaged).pairs)
      const reply = outcomeOf(() => decode(RawScanResponse, damaged))
      if (typeof expected === "string") expect(reply).toBe(expected)
      else expect((reply as kvrpcpb.RawScanResponse).kvs).toEqual(expected)
    }),
    { ...runs, numRuns: ciOrHunt(125, 500) }
  )
})

test("other fields can stand between the pairs", () => {
  const parts = [{ pairs: [pairOf(1, 2)], showsReadable: true }, { pairs: [pairOf(3, 4), pairOf(5, 6)] }]
  const reply = decode(
    ScanResponse,
    concatBytes(
      encode(ScanResponse, ScanResponse.create(parts[0])),
      encode(ScanResponse, ScanResponse.create(parts[1]))
    )
  )
  expect(encodedListOf(reply)?.count).toBe(3)
  expect(reply.pairs).toEqual([pairOf(1, 2), pairOf(3, 4), pairOf(5, 6)])
})

test("a change of the array counts, and a list of another field number is encoded anew", () => {
  const received = () => decode(ScanResponse, encode(ScanResponse, ScanResponse.create({ pairs: [pairOf(1, 2)] })))
  const [pushed, replaced] = [received(), received()]
  pushed.pairs.push(pairOf(3, 4))
  replaced.pairs = []
  expect(decode(ScanResponse, encode(ScanResponse, pushed)).pairs).toHaveLength(2)
  expect(PairPage.ofReply(replaced).length).toBe(0)
  const read = withEncodedList(ReadResponse.create(), "pairs", encodedListOf(received())!)
  expect(decode(ReadResponse, encode(ReadResponse, read)).pairs).toEqual([pairOf(1, 2)])
})

test("a page removes the keyspace's prefix, and its copies share no memory with it", () => {
  const reply = ScanResponse.create({ pairs: [pairOf(1, 2)] })
  const [key, value] = PairPage.ofReply(reply, bytes(7)).copies()[0]!
  expect([key, value]).toEqual([bytes(1), bytes(2)])
  expect([key.buffer.byteLength, value.buffer.byteLength]).toEqual([1, 1])
  for (const prefix of [bytes(8), bytes(7, 1, 26)])
    expect(() => PairPage.ofReply(reply, prefix)).toThrow("outside the client's keyspace")
})

test("decodedLength accepts the same keys as decodeMemcomparable", async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 17 }),
      fc.nat(30),
      fc.constantFrom(0, 1, 0xf6, 0xf7, 0xfe, 0xff),
      fc.constantFrom(0, 0, 0, 1, 9),
      (key, at, byte, cut) => {
        const whole = encodeMemcomparable(key)
        whole[at] = byte
        const encoded = whole.subarray(0, whole.length - cut)
        const framed = concatBytes(concatBytes(bytes(0xff), encoded), bytes(0xf7))
        expect(outcomeOf(() => decodedLength(framed, 1, 1 + encoded.length))).toBe(
          outcomeOf(() => decodeMemcomparable(encoded).length)
        )
      }
    ),
    { ...runs, numRuns: ciOrHunt(125, 500) }
  )
})

test("a large written page is released, but never the frame of a received one", () => {
  const writer = new PairWriter(PairsField.scan)
  writer.add(KvPair.create({ key: bytes(1), value: new Uint8Array(70_000) }))
  const list = writer.list()
  const written = withEncodedList(ScanResponse.create(), "pairs", list)
  const received = decode(ScanResponse, encode(ScanResponse, written))
  for (const reply of [written, received]) releasePairs(reply)
  expect(list.bytes).toHaveLength(0)
  expect(received.pairs[0]!.value).toHaveLength(70_000)
})

test("a large page that is copied in several chunks has all its pairs", () => {
  const writer = new PairWriter(PairsField.scan)
  const values = Array.from({ length: 7 }, (_, i) => new Uint8Array(6 * 1024 * 1024).fill(i + 1))
  for (const value of values) {
    writer.add(kvrpcpb.KvPair.create({ key: value.subarray(0, 1), value }))
    writer.copyIfLarge()
  }
  // The first six were copied, so their source may change.
  for (const value of values.slice(0, 6)) value.fill(0)
  const pairs = writer.list().decode()
  expect(pairs.map(({ key, value }) => [key[0], value.length, value.at(-1)])).toEqual(
    values.map(({ length }, i) => [i + 1, length, i + 1])
  )
})

test("pairs from several long arrays are copied, with keys and values of each length", () => {
  const writer = new PairWriter(PairsField.scan)
  const blobs = [1, 2, 3].map((offset) => new Uint8Array(20_000).subarray(offset))
  const filled = (length: number) => Uint8Array.from({ length }, (_, i) => length + 7 * i)
  const expected = Array.from({ length: 70 }, (_, i) => [filled(i), filled(i + 30)])
  for (const [i, [key, value]] of expected.entries()) {
    const [blob, at] = [blobs[(i >> 2) % blobs.length], 200 * i]
    blob.set(encodeMemcomparable(key), at)
    blob.set(value, at + 100)
    writer.setValue(writer.addKey(KeyForm.memcomparable, blob, at, key.length), blob, at + 100, at + 100 + value.length)
  }
  const list = writer.list()
  for (const blob of blobs) blob.fill(0)
  expect(list.decode().map(({ key, value }) => [key, value])).toEqual(expected)
})
