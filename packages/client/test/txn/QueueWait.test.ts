import { expect, test } from "bun:test"
import { KeyQueue } from "../../src/txn/locks/KeyQueue.ts"
import { QueueWait } from "../../src/txn/locks/QueueWait.ts"

/** Each letter is a key. */
const makeLine = () => {
  const [queue, timed, sent] = [new KeyQueue(), new Set<QueueWait>(), [] as Array<string>]
  const parts = { bodies: timed, routing: { runner: { nowMs: () => 0 } } }
  const request = (keys: string, deadlineMs = 15_000) => {
    const wait = new QueueWait(parts, queue, () => [...keys].map((key) => new TextEncoder().encode(key)))
    wait.whenReady(deadlineMs, () => sent.push(keys))
    return wait
  }
  return { queue, request, sent, timed }
}

test("requests with a common key follow each other, and others are sent at once", () => {
  const { request, sent, timed } = makeLine()
  const [first, second] = [request("ac"), request("bc"), request("d")]
  expect([sent, second.position.awaitedIndex]).toEqual([["ac", "d"], 1])
  first.leave()
  expect([sent, timed.size]).toEqual([["ac", "d", "bc"], 0])
})

test("a request behind a stalled one is sent once, before its own deadline", () => {
  const { queue, request, sent } = makeLine()
  const [stalled, urgent, patient] = [request("a"), request("ab", 10), request("ac")]
  expect([urgent.dueMs, patient.dueMs]).toEqual([5, 13_000])
  urgent.onDue()
  expect(sent).toEqual(["a", "ab"])
  for (const wait of [stalled, urgent, patient]) wait.leave()
  expect([sent, queue.size]).toEqual([["a", "ab", "ac"], 0])
})
