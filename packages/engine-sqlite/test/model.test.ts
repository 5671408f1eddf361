/** The model test with tiny limits. `REEFKV_SEEDS` sets the number of seeds. */
import { spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { openFilesIn, pick, runModel, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { seedRange } from "../../../scripts/testSeed.ts"
import { makeSqliteEngine } from "../src/store/store.ts"
import { lowerSqliteLimits, tinySqliteOptions } from "../src/testing.ts"
import { newPath } from "./temporary.ts"
import { watchThreads } from "./threads.ts"

const disposed = <A extends Disposable>(make: () => A) =>
  Effect.acquireRelease(Effect.sync(make), (made) => Effect.sync(() => made[Symbol.dispose]()))

/** The first `count` attempts to start a thread find too few file descriptors. */
const postponeThreads = (count: number) => {
  const { openSync } = fs
  return spyOn(fs, "openSync").mockImplementation((file, ...rest) => {
    if (file === process.execPath && count-- > 0) throw Object.assign(new Error("EMFILE"), { code: "EMFILE" })
    return openSync(file, ...rest)
  })
}

for (const seed of seedRange(Number(process.env["REEFKV_SEEDS"] ?? 40), { fixed: 2 })) {
  test(
    `the engine agrees with the model, finishes its background work, and leaves nothing open (seed ${seed})`,
    () =>
      runScoped(
        Effect.gen(function* () {
          const directory = yield* newPath
          const threads = yield* disposed(watchThreads)
          yield* runModel({
            seed,
            open: Effect.fnUntraced(function* (random) {
              yield* disposed(() => lowerSqliteLimits(random))
              yield* disposed(() => postponeThreads(pick(random, [0, 0, 3, 30])))
              return yield* makeSqliteEngine({
                directory,
                ...tinySqliteOptions(random),
                checkpointWorker: random(2) === 0,
                syncThread: random(4) > 0,
                blockingSyncs: random(3) === 0,
                reclaimAtCloseMs: pick(random, [0, 250])
              })
            }),
            leftovers: () => [...threads.unclosed().map(() => "a thread"), ...openFilesIn(directory)]
          })
        })
      ),
    300_000
  )
}
