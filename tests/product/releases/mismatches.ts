import { verifyRows } from "@reefkv/engine"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import Database from "better-sqlite3"
import { Effect } from "effect"

/** Opens a SQLite store, lets it compute the digests that it lacks, and compares all digests with the rows. */
export const mismatchesIn = (directory: string) =>
  Effect.gen(function* () {
    const { engine, raftLog } = yield* makeSqliteStore({ directory })
    while ((yield* engine.reclaim) === "worked");
    return [...(yield* verifyRows(engine)), ...(raftLog.mismatches?.() ?? [])].map(({ message }) => message)
  }).pipe(Effect.scoped, Effect.runPromise)

/** Removes a row without updating its digest, as a lost write does. */
export const loseRow = (file: string) => {
  const db = new Database(file)
  db.exec("DELETE FROM cf_write WHERE key = (SELECT min(key) FROM cf_write)")
  db.close()
}
