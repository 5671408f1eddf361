import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { DeletedRanges } from "../../src/feed/DeletedRanges.ts"
import { bytes } from "../support/world.ts"

test("a range deletion that a snapshot brings is known at once, and after a restart", async () => {
  const engine = makeMemoryEngine()
  const start = () =>
    new DeletedRanges({
      engine,
      timestamp: Effect.never,
      fork: () => expect.unreachable("a deletion with a timestamp needs no other"),
      regionEnd: () => undefined,
      onDeleted: () => {}
    })
  const [ranges, batch, range] = [start(), new WriteBatch(), { start: bytes("b"), end: bytes("c") }]
  ranges.onDeletedRange({ ...range, ts: 30n }, batch)
  await Effect.runPromise(engine.write(batch, { sync: true }))
  for (const known of [ranges, start()]) {
    expect([known.since(29n, range), known.since(30n, range)]).toEqual(["deleted", "intact"])
    expect(known.since(29n, { start: bytes("c"), end: bytes("d") })).toBe("intact")
  }
})
