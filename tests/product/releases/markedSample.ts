/**
 * SQLite engines with a copy of `data.db` whose check was interrupted, with a leftover write-ahead log, and with a
 * failed check of pages. The rules of sample.ts hold here too. The first release that can write them is 7d13fa79.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

export const markedRows = 400
/** The folders with a copy, and the position that its check has saved. */
export const copies = [
  ["within-family", "end:default:78"],
  ["between-families", "end:raft:"],
  ["before-pages", "end:pages"]
] as const

/** `load` imports a file of the release's folder `packages`. */
export const writeMarked = async (load, Effect, directory: string) => {
  const { WriteBatch } = await load("engine/src/index.ts")
  const { savePageCheck } = await load("core/src/raftstore/workers/pageCheck.ts")
  const { countCommit } = await load("engine-sqlite/src/file/commitCounter.ts")
  const { checkLimits } = await load("engine-sqlite/src/worker/checkDraft.ts")
  const { shrinkLimits } = await load("engine-sqlite/src/space/DataReclaimer.ts")
  const { keyOf, putRows, withEngine, withSql } = await load("engine-sqlite/test/digestFiles.ts")
  const run = (folder: string, use) => Effect.runPromise(withEngine(folder, use))

  const store = join(directory, "failed-page-check")
  const copyAs = (name: string) => {
    cpSync(store, join(directory, name), { recursive: true })
    return join(directory, name)
  }
  await run(store, function* (engine) {
    yield* putRows(engine, "write", 0, markedRows, "row")
    yield* putRows(engine, "default", 0, 1, "row")
    yield* engine.write(new WriteBatch().put("raw", keyOf(0), new Uint8Array(1_200_000)), { sync: true })
    yield* engine.flush
    yield* engine.write(new WriteBatch().delete("raw", keyOf(0)), { sync: true })
  })

  const leftover = copyAs("leftover-log")
  const logPath = join(leftover, "data.db-wal")
  let log: Buffer
  // These commits change nothing else, so only the counter shows that the log is older.
  withSql(leftover, (db) => {
    countCommit(db)
    log = readFileSync(logPath)
    countCommit(db)
  })
  writeFileSync(logPath, log)

  // With these limits, a small file is copied and checked in steps like a large one.
  const usual = [{ ...shrinkLimits }, { ...checkLimits }]
  Object.assign(shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 })
  checkLimits.stepBytes = 1
  for (const [at, [name]] of copies.entries()) {
    await run(copyAs(name), function* (engine) {
      for (let step = 0; step <= at; step++) yield* engine.reclaim
    })
  }
  Object.assign(shrinkLimits, usual[0])
  Object.assign(checkLimits, usual[1])

  await run(store, (engine) => savePageCheck(engine, "failed"))
}
