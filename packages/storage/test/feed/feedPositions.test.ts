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

const earlier = { regionId: 1, term: 5, index: 7 }
const current = { regionId: 1, term: 6, index: 9 }

/** Returns the events that a leader sends before its scan, and then with INITIALIZED. */
const eventsOf = ({ seen = [earlier], ledAt = false, role = "leader", version = 1 }) => {
  const sent = []
  const stream = new FeedStream({ write: ({ events }) => sent.push(...events) > 0, fail() {} }, () => {})
  const router = {
    region: () => ({ role, region: { regionEpoch: { version } } }),
    history: () => ({ judge: ({ verdict = "kept" }) => verdict, position: () => current })
  }
  const registration = { stream, regionId: 1, requestId: 1, version: 1, sinceTs: 3n, seen, position: () => current }
  new InitialScans({ router, ledAt: () => ledAt }).advancePositions(registration)
  stream.initialized(registration)
  stream.flush()
  return sent
}

test("a new leader sends its position before the scan, resolves nothing with it, and repeats it afterwards", () => {
  expect(eventsOf({})).toMatchObject([
    { event: { case: "resolvedTs", value: 3n }, position: current },
    { event: { case: "entries" }, position: current }
  ])
})

test.each([
  ["one position is unknown", { seen: [earlier, { ...earlier, verdict: "unknown" }] }],
  ["one position is lost", { seen: [earlier, { ...earlier, verdict: "lost" }] }],
  ["one position is of its own term", { seen: [earlier, { ...current, index: 8 }] }],
  ["the client may have cut its list", { seen: Array(64).fill(earlier) }],
  ["it led at the checkpoint", { ledAt: true }],
  ["it has lost the leadership", { role: "follower" }],
  ["the region has another range", { version: 2 }]
])("a leader sends no position before the scan if %s", (_, situation) => {
  expect(eventsOf(situation).map(({ event }) => event.case)).toEqual(["entries"])
})
