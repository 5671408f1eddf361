import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { AppliedSafePoints } from "../../../src/raftstore/state/AppliedSafePoints.ts"

test("after a restart a store knows the highest safe points of its log entries and snapshots", async () => {
  const engine = makeMemoryEngine()
  const start = () =>
    new AppliedSafePoints(
      () => engine.latest,
      () => {}
    )
  const [before, batch] = [start(), new WriteBatch()]
  before.raise([{ keyspaceId: 1, ts: 10n }], "snapshot", batch)
  before.raise([{ keyspaceId: 1, ts: 30n }], "log", batch)
  before.raise([{ keyspaceId: 2, ts: 20n }], "log", batch)
  await Effect.runPromise(engine.write(batch, { sync: true }))
  expect(start().all()).toEqual([
    { keyspaceId: 1, ts: 30n },
    { keyspaceId: 2, ts: 20n }
  ])
})
