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
