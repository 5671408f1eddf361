/** What a commit and a scan get from the write buffer. */
import { expect, test } from "bun:test"
import { makeKeyCodec } from "@reefkv/wire"
import { toBytes, toText } from "../../../src/contract/Bytes.ts"
import { WriteBuffer } from "../../../src/txn/buffer/WriteBuffer.ts"

const [a, b, c, value] = ["a", "b", "c", "1"].map(toBytes)
const rangeOf = (start: string, end: string) => ({ start: toBytes(start), end: toBytes(end) })

test("mutations are in key order, and count as locked only if the lock came before the first write", () => {
  const buffer = new WriteBuffer()
  const mutations = () => buffer.mutations().map(({ isLocked, key, op }) => [toText(key), op, isLocked])
  buffer.setLocked(c, undefined)
  expect(mutations()).toEqual([["c", "lock", true]])
  buffer.set("put", b, value)
  for (const key of [a, b]) buffer.setLocked(key, undefined)
  for (const key of [a, b]) buffer.set("delete", key)
  expect(mutations()).toEqual([
    ["a", "delete", true],
    ["b", "delete", false],
    ["c", "lock", true]
  ])
  expect([a, b, c].map((key) => buffer.canConflict(key))).toEqual([false, true, false])
})

test("the client refuses an insert only of a key that existed when it was locked, before the insert", () => {
  const buffer = new WriteBuffer()
  buffer.setLocked(a, undefined)
  buffer.set("insert", a, value)
  buffer.set("insert", b, value)
  buffer.setLocked(b, value)
  buffer.setLocked(c, value)
  expect(buffer.insertOfExisting()).toBeUndefined()
  buffer.set("insert", c, value)
  expect(buffer.insertOfExisting().key).toEqual(c)
})

test("a key has a request key only for the prefix with which it was buffered", () => {
  const codec = makeKeyCodec("V2", "txn", 3)
  const requestKeys = [codec, undefined].map((known) => {
    const buffer = new WriteBuffer(known)
    buffer.set("put", a, value)
    return buffer.mutations()[0].requestKey(4)
  })
  expect(requestKeys).toEqual([codec.encodeKey(a), undefined])
})

test("a buffer of more than 1,024 keys is not searched for a range", () => {
  const buffer = new WriteBuffer()
  for (let i = 0; i < 1_024; i++) buffer.set("delete", toBytes(`${i}`))
  expect(buffer.view().mayHave(rangeOf("x", "y"))).toBe(false)
  buffer.set("delete", a)
  expect(buffer.view().mayHave(rangeOf("x", "y"))).toBe(true)
})

test("later scans skip only the gaps in which the buffer has replaced a stored key", () => {
  const buffer = new WriteBuffer()
  for (const key of "dj") buffer.set("delete", toBytes(key))
  const view = buffer.view()
  const stored = [..."bdfhj"].map((key) => [toBytes(key), value])
  view.merge(stored, rangeOf("a", "x"), { reverse: false, keysOnly: false, limit: 9 })
  expect([..."acgi"].map((start) => view.unread(rangeOf(start, "x"), false))).toEqual([
    rangeOf("a", "x"),
    rangeOf("f", "x"),
    rangeOf("g", "x"),
    undefined
  ])
})
