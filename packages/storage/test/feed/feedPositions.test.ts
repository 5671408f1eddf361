import { expect, test } from "bun:test"
import { FeedStream } from "../../src/feed/FeedStream.ts"

test("a registration gets its position at first, and then only after a write", () => {
  const sent = []
  const stream = new FeedStream({ write: ({ events }) => sent.push(...events) > 0, fail() {} }, () => {})
  let index = 7
  const registration = { regionId: 1, requestId: 1, position: () => ({ index }) }
  stream.initialized(registration)
  stream.resolved(registration, 1n)
  index++
  for (const ts of [2n, 3n]) stream.resolved(registration, ts)
  stream.flush()
  expect(sent.map(({ position }) => position?.index)).toEqual([7, undefined, 8, undefined])
})
