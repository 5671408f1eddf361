/** Scans and batch gets of large values, on stores that limit a page by its bytes and on stores that do not. */
import { expect, test } from "bun:test"
import { replyBytes } from "@reefkv/wire"
import { toText } from "../src/contract/Bytes.ts"
import { connect } from "../src/facade/connect.ts"
import type { Behaviour } from "./tikv/Behaviour.ts"
import { startTikv } from "./tikv/startTikv.ts"

const mib = 1024 * 1024
const keyOf = (i: number) => `k${1_000 + i}`
/** Large rows, one above the size of a page, and then many small ones. */
const sizes = [...Array(24).fill(150_000), 1.5 * mib, ...Array(600).fill(3)]
const rows = sizes.map((size, i) => [keyOf(i), new Uint8Array(size).fill(i)] as const)
const summary = (key: string | Uint8Array, value: Uint8Array | undefined) =>
  `${typeof key === "string" ? key : toText(key)} ${value?.length} ${value?.at(-1)}`
const expected = rows.map(([key, value]) => summary(key, value))

/** A store up to 0.7 drops the unknown field of the request. */
const start = async (knowsPages: ((request: number) => boolean) | "TiKV") => {
  const replies: Array<number> = []
  const releases: Behaviour = () => ({
    calls: {
      every: async (request, next, { method }) => {
        if (!/Scan$|BatchGet$/.test(method.name)) return next(request)
        const reply = await next(knowsPages(replies.length) ? request : { ...request, page: undefined })
        replies.push(replyBytes(reply))
        return reply
      }
    }
  })
  const front = await startTikv({ apiVersion: "V2", behaviours: knowsPages === "TiKV" ? undefined : [releases] })
  const [direct, kv] = [await connect(front.cluster.address), await connect(front.address, { apiVersion: "V2" })]
  await direct.transaction((tx) => {
    for (const [key, value] of rows) tx.put(key, value)
  })
  await direct.putMany(rows)
  const close = () => Promise.all([kv.close(), direct.close()]).then(front.close)
  return { kv, replies, [Symbol.asyncDispose]: close }
}

const listed = async (scan) => (await scan.toArray()).map(([key, value]) => summary(key, value))

const readsAll = async (reader) => {
  expect(await listed(reader.scan({}))).toEqual(expected)
  expect(await listed(reader.scan({ reverse: true }))).toEqual(expected.toReversed())
  expect(await listed(reader.scan({ limit: 20 }))).toEqual(expected.slice(0, 20))
  const keys = ["absent", ...rows.map(([key]) => key), keyOf(0)]
  const values = await reader.getMany(keys)
  expect(keys.map((key, i) => summary(key, values[i]))).toEqual([
    summary("absent", undefined),
    ...expected,
    expected[0]
  ])
}

test("no reply has more than a page and one row, from a client's first request on", async () => {
  await using t = await start(() => true)
  for (const reader of [t.kv, t.kv.snapshot()]) await readsAll(reader)
  expect(Math.max(...t.replies)).toBeLessThan(2.5 * mib)
  // The small rows behind a large one must not be read one by one.
  expect(t.replies.length).toBeLessThan(80)
})

test("small rows need one request", async () => {
  await using t = await start(() => true)
  for (const reader of [t.kv, t.kv.snapshot()]) {
    await reader.get("connects")
    t.replies.length = 0
    expect(await listed(reader.scan({ start: keyOf(200) }))).toEqual(expected.slice(200))
    await reader.getMany(rows.slice(200).map(([key]) => key))
    expect(t.replies).toHaveLength(2)
  }
})

test("a transaction merges its writes into full pages, and commits after it has checked them", async () => {
  await using t = await start(() => true)
  const seen = await t.kv.transaction(async (tx) => {
    for (let i = 5; i < 9; i++) tx.delete(keyOf(i))
    return listed(tx.scan({ limit: 12 }))
  })
  expect(seen).toEqual([...expected.slice(0, 5), ...expected.slice(9, 16)])
})

for (const [name, knowsPages] of [
  ["stores of earlier releases", () => false],
  ["a cluster in which every other request reaches an earlier release", (request) => request % 2 === 0],
  ["TiKV, which must not get the limit", "TiKV"]
] as const) {
  test(`all rows are read from ${name}`, async () => {
    await using t = await start(knowsPages)
    for (const reader of [t.kv, t.kv.snapshot()]) await readsAll(reader)
  })
}
