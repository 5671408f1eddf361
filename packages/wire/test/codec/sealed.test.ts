import { describe, expect, test } from "bun:test"
import { decode, encode } from "../../src/codec/Codec.ts"
import { sealed } from "../../src/codec/sealed.ts"
import { WireError } from "../../src/codec/WireError.ts"
import * as eraftpb from "../../src/generated/eraftpb.ts"
import * as raft_serverpb from "../../src/generated/raft_serverpb.ts"
import * as tikvpb from "../../src/generated/tikvpb.ts"

const batch = (size: number): tikvpb.BatchRaftMessage =>
  tikvpb.BatchRaftMessage.create({
    msgs: [
      raft_serverpb.RaftMessage.create({
        regionId: 7,
        message: eraftpb.Message.create({
          entries: [eraftpb.Entry.create({ index: 3, data: new Uint8Array(size).fill(5) })]
        })
      })
    ]
  })
const codec = sealed(tikvpb.BatchRaftMessage)

const reasonOf = (bytes: Uint8Array): string => {
  try {
    decode(codec, bytes)
    return "decoded"
  } catch (error) {
    return error instanceof WireError ? error.reason : String(error)
  }
}

describe("a sealed message", () => {
  test("decodes to the same message, also with the codec without checksum", () => {
    for (const size of [0, 1, 100, 100_000]) {
      const bytes = encode(codec, batch(size))
      expect(decode(codec, bytes)).toEqual(batch(size))
      expect(decode(tikvpb.BatchRaftMessage, bytes)).toEqual(batch(size))
    }
  })

  test("is rejected if any bit is changed, or if it is truncated or longer", () => {
    const bytes = encode(codec, batch(20))
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      const changed = bytes.slice()
      changed[bit >> 3] = changed[bit >> 3]! ^ (1 << (bit & 7))
      expect(reasonOf(changed)).not.toBe("decoded")
    }
    for (let length = 0; length < bytes.length; length++) expect(reasonOf(bytes.slice(0, length))).not.toBe("decoded")
    expect(reasonOf(new Uint8Array([...bytes, 0]))).toBe("checksum-mismatch")
  })

  test("is rejected without a checksum", () => {
    expect(reasonOf(encode(tikvpb.BatchRaftMessage, batch(3)))).toBe("checksum-mismatch")
  })
})
