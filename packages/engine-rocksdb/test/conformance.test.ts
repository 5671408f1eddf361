/** Runs the shared suites on the RocksDB engine, and in the hunt also as a mirror with the memory engine. */

import { engineConformance, makeMirrorEngine, raftLogConformance } from "@reefkv/engine/testing"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { ciOrHunt, isHunt } from "../../../scripts/sample.ts"
import { makeRocksdbEngine, makeRocksdbStore } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const engine = Effect.flatMap(newPath, (directory) => makeRocksdbEngine({ directory }))

engineConformance("rocksdb", { make: engine, runs: ciOrHunt(0.3, 1) })

engineConformance("rocksdb with a table for each write", {
  make: Effect.flatMap(newPath, (directory) => makeRocksdbEngine({ directory, tableBytes: 1 })),
  runs: 0.3
})

if (isHunt) {
  engineConformance("mirror of memory and rocksdb", {
    make: Effect.gen(function* () {
      const memory = yield* Effect.acquireRelease(
        Effect.sync(() => makeMemoryEngine()),
        (handle) => Effect.sync(handle.close)
      )
      return makeMirrorEngine(memory, yield* engine)
    }),
    runs: 0.5
  })
}

raftLogConformance("rocksdb", {
  make: Effect.flatMap(newPath, (directory) => Effect.map(makeRocksdbStore({ directory }), ({ raftLog }) => raftLog)),
  runs: 0.2
})
