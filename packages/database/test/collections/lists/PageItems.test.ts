/** The iterator of lists behaves like an async generator. */
import { expect, test } from "bun:test"
import { PageItems } from "../../../src/collections/lists/PageItems.ts"

const itemsOf = (make: (item: number) => unknown) => {
  const state = { isClosed: false }
  const pages = async function* () {
    try {
      yield* [[1, 2], [], [3, 4, 5]]
    } finally {
      state.isClosed = true
    }
  }
  return { items: new PageItems(pages(), make), state }
}

test("calls that overlap get the items in their order", async () => {
  const { items } = itemsOf((item) => (item % 2 === 0 ? Promise.resolve(item) : item))
  const results = await Promise.all(Array.from({ length: 7 }, () => items.next()))
  expect(results.map(({ value }) => value)).toEqual([1, 2, 3, 4, 5, undefined, undefined])
})

test("leaving the loop closes the pages", async () => {
  const { items, state } = itemsOf((item) => item)
  for await (const item of items) if (item === 3) break
  expect([state.isClosed, (await items.next()).done]).toEqual([true, true])
})

test("an error that is thrown into a delegating generator closes the pages, and stays the same", async () => {
  const { items, state } = itemsOf((item) => item)
  const outer = (async function* () {
    yield* items
  })()
  await outer.next()
  await expect(outer.throw(new Error("the reader is gone"))).rejects.toThrow("the reader is gone")
  expect(state.isClosed).toBe(true)
})

test("an item that fails ends the iteration and closes the pages", async () => {
  for (const failing of [1, 2]) {
    for (const fail of [() => Promise.reject(new Error("bad")), () => JSON.parse("bad")]) {
      const { items, state } = itemsOf((item) => (item === failing ? fail() : item))
      await expect(Array.fromAsync(items)).rejects.toThrow("bad")
      expect([state.isClosed, (await items.next()).done]).toEqual([true, true])
    }
  }
})
