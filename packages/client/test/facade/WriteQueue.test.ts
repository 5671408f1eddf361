import { expect, test } from "bun:test"
import { AsyncLocalStorage } from "node:async_hooks"
import { openWritesMax, startingMax, WriteQueue } from "../../src/facade/WriteQueue.ts"

const never = () => new Promise<never>(() => {})
const makeQueue = () => new WriteQueue({ nowMs: () => 0, pause: never })

test("the writes of a burst start in order and in their own contexts, also if they begin no transaction", async () => {
  const queue = makeQueue()
  const context = new AsyncLocalStorage<number>()
  const started: Array<number | undefined> = []
  const start = async () => void started.push(context.getStore())
  const all = Array.from({ length: 5_000 }, (_, i) => context.run(i, () => queue.run("rows", `${i}`, start)))
  expect(started).toHaveLength(startingMax)
  await Promise.all(all)
  expect(started).toEqual(all.map((_, i) => i))
})

test("the writes in groups count for the bound of open writes", async () => {
  const queue = makeQueue()
  for (let i = 0; i < openWritesMax; i++) void queue.run("rows", `${i % startingMax}`, never)
  await expect(queue.run("rows", "more", never)).rejects.toMatchObject({
    reason: "unavailable",
    code: "too-many-calls"
  })
})

test("close gives up when the cluster does not answer, unless a write has succeeded meanwhile", async () => {
  const pause = (ms, signal) =>
    new Promise((resolve) => (ms === 1_000 ? setImmediate(resolve) : signal.addEventListener("abort", resolve)))
  const queue = new WriteQueue({ nowMs: () => 0, pause })
  const slow = Promise.withResolvers()
  const written = queue.run("rows", "slow", () => slow.promise)
  void queue.run("rows", "stuck", never)
  let questions = 0
  await queue.close(async () => {
    if (++questions === 2) slow.resolve()
    if (questions >= 2) await written
    return questions === 1
  })
  expect(questions).toBe(3)
})
