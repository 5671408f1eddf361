import { afterAll, beforeAll, expect, test } from "bun:test"
import { getEventListeners } from "node:events"
import { endedBy } from "../../src/facade/endedBy.ts"

/** An iterator whose items and errors the test gives it, and what was called. */
const controlled = () => {
  const calls: Array<string> = []
  const { promise: item, reject, resolve } = Promise.withResolvers<IteratorResult<number>>()
  const begin = (): AsyncIterator<number> => {
    calls.push("begin")
    return {
      next: () => {
        calls.push("next")
        return item
      },
      return: async () => {
        calls.push("return")
        throw new Error("closing failed")
      }
    }
  }
  return { calls, begin, resolve, reject }
}
const end: IteratorResult<number> = { done: true, value: undefined }
const listeners = ({ signal }: AbortController): number => getEventListeners(signal, "abort").length

const unhandled: Array<unknown> = []
const onUnhandled = (reason: unknown): number => unhandled.push(reason)
beforeAll(() => process.on("unhandledRejection", onUnhandled))
afterAll(async () => {
  // Rejections are reported in the next turn of the event loop.
  await new Promise((resolve) => setImmediate(resolve))
  process.off("unhandledRejection", onUnhandled)
  expect(unhandled).toEqual([])
})

test("the abort ends every call that waits, and the iterator, whose late results and errors are dropped", async () => {
  const stop = new AbortController()
  const { begin, calls, reject } = controlled()
  const iterator = endedBy(stop.signal, begin)
  const waiting = [iterator.next(), iterator.next()]
  expect(listeners(stop)).toBe(1)
  stop.abort()
  expect(await Promise.all(waiting)).toEqual([end, end])
  reject(new Error("late"))
  expect(await iterator.next()).toEqual(end)
  expect(calls).toEqual(["begin", "next", "next", "return"])
  expect(listeners(stop)).toBe(0)
})

test("an iteration that ends by itself, fails or is left does not listen to the signal any more", async () => {
  const stop = new AbortController()
  const ended = controlled()
  ended.resolve({ done: true, value: undefined })
  expect(await endedBy(stop.signal, ended.begin).next()).toEqual(end)

  const failed = controlled()
  const failing = endedBy(stop.signal, failed.begin).next()
  failed.reject(new Error("too old"))
  await expect(failing).rejects.toThrow("too old")

  const left = controlled()
  left.resolve({ done: false, value: 1 })
  const iterator = endedBy(stop.signal, left.begin)
  expect(await iterator.next()).toEqual({ done: false, value: 1 })
  await expect(iterator.return?.()).rejects.toThrow("closing failed")
  expect(listeners(stop)).toBe(0)
})

test("if the signal was aborted before, the iteration does not begin", async () => {
  const { begin, calls } = controlled()
  expect(await endedBy(AbortSignal.abort(), begin).next()).toEqual(end)
  expect(calls).toEqual([])
})
