/** Runs the shared suites on the SQLite engine, and in the hunt also as a mirror with the memory engine. */

import { engineConformance, makeMirrorEngine, makeMirrorRaftLog, raftLogConformance } from "@reefkv/engine/testing"
import { makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { ciOrHunt, isHunt } from "../../../scripts/sample.ts"
import { makeSqliteEngine, makeSqliteRaftLog } from "../src/store/store.ts"
import { newPath } from "./temporary.ts"

const engine = Effect.flatMap(newPath, (directory) => makeSqliteEngine({ directory }))
const raftLog = Effect.flatMap(newPath, (directory) => makeSqliteRaftLog({ directory }))

engineConformance("sqlite", { make: engine, runs: ciOrHunt(0.3, 0.5) })

// Writes reach the file all the time, so that reads combine the tables in memory with it.
engineConformance("sqlite with small tables in memory", {
  make: Effect.flatMap(newPath, (directory) =>
    makeSqliteEngine({ directory, tableBytes: 1000, checkpointWorker: false })
  ),
  runs: 0.5
})

raftLogConformance("sqlite", { make: raftLog, runs: 0.5 })

// Without a cache every entry is read from the file.
raftLogConformance("sqlite without entry cache", {
  make: Effect.flatMap(newPath, (directory) =>
    makeSqliteRaftLog({ directory, entryCacheBytes: 0, logJournalBytes: 2_000 })
  ),
  runs: 0.5
})

if (isHunt) {
  engineConformance("mirror of memory and sqlite", {
    make: Effect.gen(function* () {
      const memory = yield* Effect.acquireRelease(
        Effect.sync(() => makeMemoryEngine()),
        (handle) => Effect.sync(handle.close)
      )
      return makeMirrorEngine(memory, yield* engine)
    }),
    runs: 0.5
  })

  raftLogConformance("mirror of memory and sqlite", {
    make: Effect.gen(function* () {
      const memory = yield* Effect.acquireRelease(
        Effect.sync(() => makeMemoryRaftLog()),
        (handle) => Effect.sync(handle.close)
      )
      return makeMirrorRaftLog(memory, yield* raftLog)
    }),
    runs: 0.5
  })
}
