import { expect, test } from "bun:test"
import { SpanHistories } from "../../src/watch/SpanHistories.ts"

const span = (start: number, end: number) => ({ range: { start: Uint8Array.of(start), end: Uint8Array.of(end) } })
const position = (regionId: number, term = 6) => ({ regionId, version: 1, term, runId: 77, index: 20 })

test("both parts of a split span return its position", () => {
  const [whole, left, right] = [span(0, 9), span(0, 5), span(5, 9)]
  const histories = new SpanHistories(whole, [])
  histories.onAccepted(whole, {}, position(1), true)
  histories.onSplit(whole, left, right)
  expect([left, right].map((part) => histories.toCheck(part))).toEqual([[position(1)], [position(1)]])
})

test.each([
  ["in a later term", 64, 7, false],
  ["in the same term", 2, 6, true],
  ["for only the positions that fit into a request", 65, 7, true]
])("the doubt after a store has answered kept %s", (_, regions, term, isInDoubt) => {
  const [whole, stream] = [span(0, regions), {}]
  const parts = Array.from({ length: regions }, (_, i) => span(i, i + 1))
  const histories = new SpanHistories(whole, [])
  for (const [i, part] of parts.entries()) histories.onAccepted(part, stream, position(i + 1), true)
  histories.onEnded(stream)
  histories.onJoin(whole, parts)
  histories.onAccepted(whole, {}, position(1, term), true)
  expect(histories.isInDoubt).toBe(isInDoubt)
})

test("the end of a stream without positions raises a doubt", () => {
  const [whole, stream] = [span(0, 9), {}]
  const histories = new SpanHistories(whole, [])
  histories.onAccepted(whole, stream, undefined, false)
  expect(histories.isInDoubt).toBe(false)
  histories.onEnded(stream)
  expect(histories.isInDoubt).toBe(true)
})

test.each([
  ["kept", false],
  ["not kept", true],
  ["kept after a lost connection", true]
])("the doubt after a refused token, if the positions of the same term are %s", (how, isInDoubt) => {
  const whole = span(0, 9)
  const histories = new SpanHistories(whole, [])
  const stream = histories.onOpened(1)
  histories.onAccepted(whole, stream, position(1), true)
  histories.onTokenRefused(stream)
  if (how.includes("lost")) histories.onEnded(histories.onOpened(1))
  histories.onAccepted(whole, histories.onOpened(1), position(1), how !== "not kept")
  expect(histories.isInDoubt).toBe(isInDoubt)
})
