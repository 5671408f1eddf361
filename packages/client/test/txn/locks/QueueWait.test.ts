import { expect, test } from "bun:test"
import { QueueWait } from "../../../src/txn/locks/QueueWait.ts"
import { scriptedStores } from "../scriptedStores.ts"

const behindAnother = () => {
  const stores = scriptedStores()
  const { nowMs, parts } = stores
  const [first, second] = [1, 2].map(() => new QueueWait(parts, parts.firstLocks, "a"))
  const sentAt: Array<number> = []
  const wait = (deadlineMs = 15_000) => second.whenReady(deadlineMs, () => sentAt.push(nowMs()))
  return { ...stores, first, second, sentAt, wait }
}

test.each([
  [15_000, 13_000],
  [1_000, 500]
])("a request with the deadline %d is sent at %d if the earlier one stalls", (deadlineMs, atMs) => {
  const { advance, first, sentAt, wait } = behindAnother()
  wait(deadlineMs)
  advance(20_000)
  first.leave()
  expect(sentAt).toEqual([atMs])
})

test("a request is sent when the earlier one leaves, and is then no longer watched", () => {
  const { first, parts, second, sentAt, wait } = behindAnother()
  wait()
  first.leave()
  expect(sentAt).toEqual([0])
  parts.bodies.close()
  expect(second.position.hasLeft).toBe(false)
})

test("a request that has left the queue does not wait", () => {
  const { second, sentAt, wait } = behindAnother()
  second.leave()
  wait()
  expect(sentAt).toEqual([0])
})

test("closing the client ends the wait", () => {
  const { first, parts, sentAt, wait } = behindAnother()
  wait()
  parts.bodies.close()
  expect(sentAt).toEqual([0])
  first.leave()
  expect(parts.firstLocks.size).toBe(0)
})
