import { expect, test } from "bun:test"
import { Engine, RaftLog, WriteBatch } from "@reefkv/engine"
import { engineFactory } from "@reefkv/engine-memory"
import { Clock, Duration, Effect } from "effect"
import { scrub } from "../../../src/raftstore/workers/scrub.ts"
import { runTest } from "../support/run.ts"
import { bytes } from "../support/values.ts"

test.each([
  [0, 50],
  [10, 490],
  [5_000, 1_000]
])("in a large scrub, a slice of %d ms is followed by a pause of %d ms", (sliceMs, pauseMs) =>
  runTest(
    Effect.gen(function* () {
      const engine = yield* Engine
      const batch = new WriteBatch()
      for (let n = 0; n < 35_000; n++) batch.put("raft", bytes(String(n)), bytes("v"))
      yield* engine.write(batch, { sync: false })
      const pauses = new Set<number>()
      let looks = 0
      const clock: Clock.Clock = {
        ...(yield* Clock.Clock),
        monotonicTimeNanosUnsafe: () => BigInt(looks++ * sliceMs * 1e6),
        sleep: (duration) => Effect.sync(() => void pauses.add(Duration.toMillis(duration)))
      }
      const scrubbing = scrub(engine, yield* RaftLog, { region: undefined, allRecords: true }, 512)
      expect(yield* Effect.provideService(scrubbing, Clock.Clock, clock)).toEqual([])
      expect([...pauses]).toEqual([pauseMs])
    }).pipe(Effect.provide(engineFactory.layer({ directory: "" })))
  )
)
