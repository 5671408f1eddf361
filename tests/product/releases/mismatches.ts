import { verifyRows } from "@reefkv/engine"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { upgraded } from "./upgraded.ts"

/** Upgrades a SQLite store, and returns all damage that its checks find. */
export const mismatchesIn = (directory: string) =>
  Effect.gen(function* () {
    yield* Effect.promise(() => upgraded(directory))
    const { engine, raftLog } = yield* makeSqliteStore({ directory })
    while ((yield* engine.reclaim) === "worked");
    return [...(yield* verifyRows(engine)), ...(raftLog.mismatches?.() ?? [])].map(({ message }) => message)
  }).pipe(Effect.scoped, Effect.runPromise)

/** Removes a row from the old layout without updating its digest, as a lost write does. */
export const loseRow = (file: string) => {
  const db = new Database(file)
  db.exec("DELETE FROM cf_write WHERE key = (SELECT min(key) FROM cf_write)")
  db.close()
}
