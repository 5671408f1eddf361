/** Where a range continues after the page of a KvRead. */
import { expect, test } from "bun:test"
import { decode, encode, kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { lookedUpIn } from "../../src/txn/reads/Lookup.ts"

const { KvPair, ReadResponse } = kvrpcpb
const bytes = (text: string) => new TextEncoder().encode(text)
const rangeOf = (start: string, end: string) => ({ start: bytes(start), end: bytes(end) })

const restAfter = (keys: Array<string>, reverse: boolean, cut?: kvrpcpb.PageCut) => {
  const pairs = keys.map((key) => KvPair.create({ key: bytes(key), value: bytes("value") }))
  const reply = decode(ReadResponse, encode(ReadResponse, ReadResponse.create({ version: 7n, pairs, cut })))
  const lookup = { keys: [], page: { range: rangeOf("a", "z"), limit: 10, reverse } }
  return lookedUpIn(makeKeyCodec("V1", "txn"), lookup, reply, rangeOf("", ""))!.page.rest
}

test("a short page ends its range only if the store has not cut it", () => {
  expect(restAfter(["b", "c"], false)).toBeUndefined()
  expect(restAfter(["b", "c"], false, { keys: 0 })).toEqual(rangeOf("c\0", "z"))
  expect(restAfter(["y", "x"], true)).toBeUndefined()
  expect(restAfter(["y", "x"], true, { keys: 0 })).toEqual(rangeOf("a", "x"))
})
