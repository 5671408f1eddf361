/** Compares every message with protobufjs: both write the same bytes and read the same values. */
import { describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { type Codec, decode, encode } from "../../src/codec/Codec.ts"
import { codecs } from "../../src/generated/registry.ts"
import { arbitraryOf, decodeByTwin, encodeByTwin, hasMaps, normalOfOurs, types } from "../twin.ts"

const RUNS = ciOrHunt(3, 12)

test("the registry has exactly the messages of the .proto files", () => {
  expect(codecs.map((codec) => codec.name).sort()).toEqual([...types.keys()].sort())
})

describe("round trip", () => {
  for (const codec of codecs as readonly Codec<{ [property: string]: unknown }>[]) {
    const type = types.get(codec.name)
    if (type === undefined) throw new Error(`${codec.name} is in no .proto file`)

    const ordered = !hasMaps(type)

    test(codec.name, async () => {
      await fc.assert(
        fc.property(arbitraryOf(type), (message) => {
          const bytes = encode(codec, message)
          const normal = normalOfOurs(type, message)
          expect(decode(codec, bytes)).toEqual(message)
          expect(decodeByTwin(type, bytes)).toEqual(normal)
          const twinBytes = encodeByTwin(type, normal)
          if (ordered) expect(Buffer.compare(bytes, twinBytes)).toBe(0)
          else expect(bytes.length).toBe(twinBytes.length)
          expect(normalOfOurs(type, decode(codec, twinBytes))).toEqual(normal)
        }),
        { numRuns: RUNS }
      )
    })

    test(`${codec.name} without values has no bytes`, () => {
      const empty = codec.create()
      expect(encode(codec, empty).length).toBe(0)
      expect(decode(codec, new Uint8Array(0))).toEqual(empty)
      expect(codec.create(empty)).toEqual(empty)
    })
  }
})
