import { expect, test } from "bun:test"
import { encode, kvrpcpb } from "@reefkv/wire"
import { countFields } from "../src/cluster/message.ts"

test("pairs of a reply are counted, whatever their length", () => {
  const pairs = [0, 1, 100, 200, 20_000].map((length) =>
    kvrpcpb.KvPair.create({ key: new Uint8Array(3), value: new Uint8Array(length) })
  )
  const reply = encode(kvrpcpb.RawScanResponse, kvrpcpb.RawScanResponse.create({ kvs: pairs }))
  expect(countFields(reply, 2)).toBe(pairs.length)
  expect(countFields(reply, 1)).toBe(0)
  expect(countFields(new Uint8Array(0), 2)).toBe(0)
})

test("fields that are numbers are passed over", () => {
  // Field 3 is 300, then field 2 is the byte 7.
  expect(countFields(Uint8Array.of(0x18, 0xac, 0x02, 0x12, 0x01, 0x07), 2)).toBe(1)
})
