/** The model test of all engines. This engine has no limits to lower. */
import { test } from "bun:test"
import { runModel } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { seedRange } from "../../../scripts/testSeed.ts"
import { MemoryDisk } from "../src/MemoryDisk.ts"
import { makeMemoryEngine } from "../src/MemoryEngine.ts"

for (const seed of seedRange(20, { fixed: 2 })) {
  test(`the engine agrees with the model (seed ${seed})`, () => {
    const disk = new MemoryDisk()
    const open = Effect.acquireRelease(
      Effect.sync(() => makeMemoryEngine({ disk })),
      (engine) => Effect.sync(engine.close)
    )
    return Effect.runPromise(runModel({ seed, open: () => open }))
  })
}
