/** The sizes of the transactions in which a list's `delete` and the cleanup of expired rows work. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { yieldToEventLoop } from "@reefkv/client"
import { isOnTikv } from "../../../../../tests/product/tikv/target.ts"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"
import { deleteExpired } from "../../../src/collections/rows/deleteExpired.ts"
import { Shapes } from "../../../src/collections/shapes/shapes.ts"
import { readLeading } from "../../../src/store/read.ts"

const posts = collection("posts", { key: [Number], value: unchecked(), index: ["tags[]"] })
const ignore = () => {}

let world: Awaited<ReturnType<typeof virtualStore>>
let db: ReturnType<typeof world.process>
/** The keys that each run of a transaction has written. */
let steps: Array<number>
let beforeCommit: () => unknown
let current: { readonly writtenKeyCount: number } | undefined
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  steps = []
  current = undefined
  beforeCommit = ignore
})
afterEach(() => world.close())

const transaction = (body, options) =>
  world.store.transaction(async (txn) => {
    current = txn
    const result = await body(txn)
    if (txn.writtenKeyCount === 0) return result
    steps.push(txn.writtenKeyCount)
    await beforeCommit()
    return result
  }, options)

const fill = async (length: number, value: object, options = {}) => {
  const rows = Array.from({ length }, (_, id) => [id, { tags: [0], ...value }])
  await db.in(posts).putMany(rows, options)
  await world.clock.pause(10)
}
const deleting = () => world.process({}, { transaction }).in(posts)
const sweep = () =>
  deleteExpired(
    { ...world.store, transaction },
    new Shapes(world.store, world.clock, 100, ignore, ignore),
    0,
    () => false
  )

describe.each([
  ["a delete by key", 128, 2, {}, () => deleting().list().delete()],
  ["expiry", 64, 3, { ttl: "1ms" }, sweep]
])("%s", (_, smallRows, keysOfRow, options, remove) => {
  const largestStep = async () => {
    await remove()
    expect(await db.checkIndexes(posts)).toMatchObject({ rows: 0, entries: 0, faults: 0 })
    return Math.max(...steps)
  }

  test("takes large steps on an embedded store", async () => {
    await fill(1_100, {}, options)
    expect(await largestStep()).toBe(keysOfRow * (isOnTikv() ? smallRows : 512))
  })

  test("keeps small steps while the program makes other calls", async () => {
    await fill(1_200, {}, options)
    beforeCommit = () => db.in(posts).get(0)
    // The first calls come too late for the second step.
    await largestStep()
    expect(Math.max(...steps.slice(2))).toBeLessThanOrEqual(keysOfRow * smallRows)
  })

  test("keeps small steps for rows with many entries", async () => {
    await fill(400, { tags: Array.from({ length: 40 }, (_, tag) => tag) }, options)
    expect(await largestStep()).toBe((keysOfRow + 39) * smallRows)
  })
})

test("a step of expiry ends after a megabyte of large rows, also if small rows came first", async () => {
  await fill(576, {}, { ttl: "1ms" })
  const large = Array.from({ length: 30 }, (_, i) => [1_000 + i, { text: "x".repeat(100_000) }])
  await db.in(posts).putMany(large, { ttl: "1ms" })
  await world.clock.pause(10)
  await sweep()
  expect(steps.slice(-3)).toEqual([22, 22, 16])
})

test.skipIf(isOnTikv())("a prefetch from an embedded store ends after a megabyte", async () => {
  const keys = Array.from({ length: 30 }, (_, id) => Uint8Array.of(0xf0, id))
  await world.store.transaction((txn) => {
    for (const key of keys) txn.put(key, new Uint8Array(100_000))
  })
  expect(await readLeading(world.store.snapshot(), keys)).toHaveLength(16)
})

describe.skipIf(isOnTikv())("between two turns of the event loop", () => {
  /** Returns the most by which `progress` has grown in one turn while `work` ran. */
  const longestTurn = async (work: Promise<unknown>, progress: () => number) => {
    let isDone = false
    const ending = work.finally(() => {
      isDone = true
    })
    let longest = 0
    while (!isDone) {
      const before = progress()
      await yieldToEventLoop()
      longest = Math.max(longest, progress() - before)
    }
    await ending
    return longest
  }

  test("expiry deletes the rows of one small step", async () => {
    await fill(1_100, {}, { ttl: "1ms" })
    expect(await longestTurn(sweep(), () => current?.writtenKeyCount ?? 0)).toBe(3 * 64)
    expect(Math.max(...steps)).toBe(3 * 512)
  })

  test("an update in batches selects or changes 128 rows", async () => {
    await fill(1_100, {})
    let [selected, changed] = [0, 0]
    const list = db.in(posts).by("tags[]", 0, { where: () => ++selected > 0 })
    const update = () => list.update((post) => ({ ...post, order: ++changed }), { batchSize: 1_000 })
    expect(await longestTurn(update(), () => changed)).toBe(128)
    // The rows that an update changes are tested again, so one turn can see the last selected page and the first slice.
    expect(await longestTurn(update(), () => selected)).toBeLessThanOrEqual(2 * 128)
  })
})
