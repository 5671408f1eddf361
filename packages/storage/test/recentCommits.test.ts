import { expect, test } from "bun:test"
import { type EngineService, WriteBatch } from "@reefkv/engine"
import { appendTimestamp, EMPTY } from "@reefkv/wire"
import { chunkBytes, RecentCommits } from "../src/feed/RecentCommits.ts"
import { bytes } from "./support/world.ts"

/** Its newest commit is at 0. */
const engine = { latest: { get: (_cf, _key) => new Uint8Array(8) } } as EngineService
const commitAt = (ts: bigint, keyBytes = 9) =>
  ({ type: "put", cf: "write", key: appendTimestamp(new Uint8Array(keyBytes), ts), value: bytes("D") }) as const

test("the record has the highest timestamp of a write with several commits", () => {
  const batch = new WriteBatch()
  new RecentCommits(engine, 1).onApply(
    1,
    [5n, 5n, 0x0102n, 7n].map((ts) => commitAt(ts)),
    batch
  )
  expect(batch.takeOps()).toMatchObject([{ value: Uint8Array.of(0, 0, 0, 0, 0, 0, 1, 2) }])
})

test("a commit is unknown once a chunk with some of its keys is dropped", () => {
  const recent = new RecentCommits(engine, 1)
  recent.onApply(1, Array(3).fill(commitAt(20n, chunkBytes / 2)))
  expect(recent.capture()(19n, { start: EMPTY, end: EMPTY })).toBeUndefined()
})

test("each batch gets one record, with the highest timestamp up to its last write", () => {
  const recent = new RecentCommits(engine, 1)
  const [first, second] = [new WriteBatch(), new WriteBatch()]
  for (const ts of [3n, 9n, 4n]) recent.onApply(1, [commitAt(ts)], first)
  for (const ts of [10n, 11n]) recent.onApply(1, [commitAt(ts)], second)
  expect(first.takeOps()).toMatchObject([{ value: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 9) }])
  expect(second.takeOps()).toMatchObject([{ value: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 11) }])
})
