/** The model test with tiny limits. `REEFKV_SEEDS` sets the number of seeds. */
import { test } from "bun:test"
import { openFilesIn, runModel, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { seedRange } from "../../../scripts/testSeed.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { lowerRocksdbLimits, tinyRocksdbOptions } from "../src/testing.ts"
import { newPath } from "./temporary.ts"

for (const seed of seedRange(Number(process.env["REEFKV_SEEDS"] ?? 100), { fixed: 2 })) {
  test(
    `the engine agrees with the model, finishes its background work, and leaves nothing open (seed ${seed})`,
    () =>
      runScoped(
        Effect.flatMap(newPath, (directory) =>
          runModel({
            seed,
            open: Effect.fnUntraced(function* (random) {
              const limits = lowerRocksdbLimits(random)
              yield* Effect.addFinalizer(() => Effect.sync(() => limits[Symbol.dispose]()))
              return yield* makeRocksdbEngine({ directory, ...tinyRocksdbOptions(random), syncThread: random(2) === 0 })
            }),
            leftovers: () => openFilesIn(directory)
          })
        )
      ),
    300_000
  )
}
