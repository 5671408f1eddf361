import { expect, test } from "bun:test"
import { kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { lookedUpIn, lookUpInProcess, lookupCommand } from "../../../src/txn/reads/Lookup.ts"
import { plainRead } from "../../../src/txn/requests/commands.ts"
import { lockOn, pairOf, rangeOf, start, textOf } from "./fakeStore.ts"

const at = plainRead(7n)
const pageOf = (limit: number, reverse = false) => ({ keys: [], page: { range: rangeOf("a", "x"), limit, reverse } })

test("a lookup tells an absent key from an empty value", () => {
  const t = start({ isInProcess: true })
  const empty = toBytes("")
  t.replies.push({ version: 7n, values: [empty, empty], absent: [0] })
  const found = lookUpInProcess(t.routing, { keys: [toBytes("y"), toBytes("z")] }, at)
  expect([found.ts, found.values, found.entries, found.page.rest]).toEqual([7n, [undefined, empty], [], undefined])
  expect(t.requests[0]).toMatchObject({ keys: [toBytes("y"), toBytes("z")], limit: 0, version: 7n })
})

test.each([
  [9, false, "ab", rangeOf("c", "x")],
  [9, true, "dc", rangeOf("a", "c")],
  [1, false, "a", rangeOf("a\0", "x")],
  [1, true, "d", rangeOf("a", "d")]
])("a page ends at its limit or its region: limit %d, reverse %p", (limit, reverse, keys, rest) => {
  const t = start({ isInProcess: true, keys: [..."abcd"], splits: ["c"] })
  const found = lookUpInProcess(t.routing, pageOf(limit, reverse), at)
  expect([found.entries.map(([key]) => textOf(key)).join(""), found.page.rest]).toEqual([keys, rest])
  const { before, key } = lookupCommand(t.routing.codec, pageOf(limit, reverse), at, () => undefined)
  expect([textOf(key), before]).toEqual([reverse ? "x" : "a", reverse])
})

test.each([
  ["has no timestamp", "V1", { pairs: [pairOf("a")] }],
  ["ends at a lock", "V1", { version: 7n, pairs: [pairOf("a"), pairOf("b", lockOn("b"))] }],
  ["has a key of another keyspace", "V2", { version: 7n, pairs: [pairOf("a")] }]
])("a reply that %s is not used", (_what, api, reply) => {
  const found = lookedUpIn(makeKeyCodec(api, "txn"), pageOf(9), kvrpcpb.ReadResponse.create(reply), rangeOf("", ""))
  expect(found).toBeUndefined()
})

test("a synchronous lookup needs a store in this process, and a page also needs a cached region", () => {
  const [remote, embedded] = [start(), start({ isInProcess: true })]
  embedded.routing.cache.locate = () => undefined
  expect([remote, embedded].map(({ routing }) => lookUpInProcess(routing, pageOf(9), at))).toEqual([
    undefined,
    undefined
  ])
  expect(lookUpInProcess(embedded.routing, { keys: [toBytes("a")] }, at).values).toEqual([toBytes("A")])
})

test("a synchronous lookup has no result if the store cannot answer at once", () => {
  const { routing } = start({ isInProcess: true })
  routing.stores.readNow = () => undefined
  expect(lookUpInProcess(routing, pageOf(9), at)).toBeUndefined()
})

test("with API V2, keys and the prefix of rows are sent with their keyspace", () => {
  const t = start({ isInProcess: true })
  const codec = makeKeyCodec("V2", "txn", 3)
  const [key, rowPrefix] = [toBytes("a"), toBytes("r")]
  lookUpInProcess({ ...t.routing, codec }, { keys: [key], rowPrefix }, at)
  expect(t.requests[0]).toMatchObject({
    keys: [codec.encodeKey(key)],
    rowPrefix: codec.encodeKey(rowPrefix),
    context: { apiVersion: kvrpcpb.APIVersion.V2 }
  })
})
