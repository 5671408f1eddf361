/** A parked reader may have read commits that a Watcher of the same range knows nothing about. */
import { expect, test } from "bun:test"
import { SharedWatchers } from "../../src/watch/SharedWatchers.ts"

const range = { start: new Uint8Array(0), end: new Uint8Array(0) }
const row = { type: "put", key: Uint8Array.of(1), value: new Uint8Array(100), startTs: 4n, commitTs: 5n }

/** Returns the positions of each Watcher that starts when the parked reader continues beside a Watcher that is behind it. */
const resume = (positions) => {
  const started = []
  const shared = new SharedWatchers({
    backlogBytesMax: 1,
    holds: new Set(),
    start: (_range, sinceTs, given) => {
      started.push(given.positions)
      const pages = started.length === 1 ? [[row]] : []
      return { positions, takenTs: sinceTs, isServed: true, hasEnded: false, take: () => pages.pop() }
    },
    stop: () => {}
  })
  const [slow, fast] = [shared.add(range, 1n), shared.add(range, 1n)]
  shared.take(fast, () => {})
  expect(slow.isParked).toBe(true)
  shared.remove(fast)
  shared.add(range, 1n)
  shared.take(slow, (backlog) => expect(backlog).toHaveLength(1))
  shared.take(slow, () => {})
  return started.slice(2)
}

test("a parked reader returns its positions with a Watcher of its own", () => {
  const positions = [{ range, position: { index: 7 }, stream: {} }]
  expect(resume(positions)).toEqual([positions])
})

test("a parked reader without positions shares the Watcher", () => {
  expect(resume([])).toEqual([])
})
