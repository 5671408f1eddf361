import { expect, test } from "bun:test"
import { FeedStream } from "../../src/feed/FeedStream.ts"
import { InitialScans } from "../../src/feed/InitialScans.ts"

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

test("a store that has lost the leadership since its read judges no position, because it may be behind", () => {
  const router = {
    region: () => ({ role: "follower", region: { regionEpoch: { version: 1 } } }),
    history: () => ({ judge: () => "lost" })
  }
  const errors = []
  const scans = new InitialScans({ router, end: (_, error) => errors.push(error()) })
  expect(scans.attach({ regionId: 1, version: 1, seen: [{ index: 7 }] }).notLeader).toMatchObject({ regionId: 1 })
  expect(errors).toEqual([])
})
