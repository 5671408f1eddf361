import { afterEach, beforeEach, expect, test } from "bun:test"
import { openTarget } from "../../../../../tests/product/tikv/openTarget.ts"
import {
  CollectionError,
  collection,
  type Database,
  KvError,
  type RowChange,
  unchecked
} from "../../../../reefkv/src/index.ts"

const messages = collection("messages", {
  key: [String, Number],
  value: unchecked<{ text: string }>(),
  index: ["text"]
})

let db: Database
beforeEach(async () => {
  db = await openTarget()
})
afterEach(() => db.close())

const take = async <K, V>(count: number, watch: AsyncIterable<RowChange<K, V>>): Promise<Array<RowChange<K, V>>> => {
  const taken: Array<RowChange<K, V>> = []
  for await (const change of watch) if (taken.push(change) === count) break
  return taken
}

test("changes have the key and the value of the row; index entries and other collections are no changes", async () => {
  const watch = db.in(messages).watch()
  const general = db.in(messages).watch({ prefix: ["general"] })
  await db.in(messages).put(["general", 1], { text: "hello" })
  await db.in(messages).put(["random", 1], { text: "hi" }, { ttl: "1h" })
  await db.add(["visits"], 1n)
  await db.in(messages).delete("general", 1)
  const [first, second, third] = await take(3, watch)
  expect([first, second, third]).toMatchObject([
    { type: "put", key: ["general", 1], value: { text: "hello" } },
    { type: "put", key: ["random", 1], value: { text: "hi" } },
    { type: "delete", key: ["general", 1], value: undefined }
  ])
  expect((await take(2, general)).map(({ type }) => type)).toEqual(["put", "delete"])
  expect(await take(1, db.in(messages).watch({ since: second?.revision ?? 0n }))).toEqual([third as never])
})

test("a signal ends the loop", async () => {
  const stop = new AbortController()
  const changes = db.in(messages).watch({ signal: stop.signal })
  await db.in(messages).put(["general", 1], { text: "hello" })
  const seen: Array<string> = []
  for await (const { key } of changes) {
    seen.push(key.join("/"))
    setImmediate(() => stop.abort())
  }
  expect(seen).toEqual(["general/1"])
})

test("calls of next that overlap get one change each, and those that wait end with the watch", async () => {
  const iterator = db.in(messages).watch()[Symbol.asyncIterator]()
  const calls = Array.from({ length: 5 }, () => iterator.next())
  for (const id of [1, 2, 3]) await db.in(messages).put(["general", id], { text: "hello" })
  expect((await Promise.all(calls.slice(0, 3))).map(({ value }) => value.key[1])).toEqual([1, 2, 3])
  await iterator.return?.()
  expect((await Promise.all(calls.slice(3))).map(({ done }) => done)).toEqual([true, true])
})

test("a wrong prefix and an unknown option are refused at once", () => {
  expect(() => db.in(messages).watch({ prefix: [1] as unknown as [string] })).toThrow(CollectionError)
  expect(() => db.in(messages).watch({ from: 5n } as object)).toThrow(KvError)
})
