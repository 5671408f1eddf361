/** Helpers for the tests of damage: numbered rows, short runs of an engine, and faults in its file. */
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { verifyRows, WriteBatch } from "@reefkv/engine"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { makeSqliteEngine } from "../src/store/store.ts"
import { TreeTable } from "../src/trees/TreeTable.ts"

export const pageBytes = 4_096
export const allKeys = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Infinity }
export const keyOf = (n: number): Uint8Array => Buffer.from(`key${String(n).padStart(6, "0")}`)
export const dataPath = (directory: string): string => join(directory, "data.db")

/** `use` returns an Effect, or is a generator of them. */
export const withEngine = (directory: string, use, options = {}) =>
  Effect.scoped(
    Effect.flatMap(
      makeSqliteEngine({ directory, checkpointWorker: false, syncThread: false, ...options }),
      (engine) => {
        const work = use(engine)
        return Effect.isEffect(work) ? work : Effect.gen(() => work)
      }
    )
  )

export const putRows = (engine, cf, from: number, to: number, text: string, step = 1) => {
  const batch = new WriteBatch()
  for (let n = from; n < to; n += step) batch.put(cf, keyOf(n), Buffer.from(`${text}-${n}-`))
  return engine.write(batch, { sync: false })
}

const textOf = (key: Uint8Array): string => Buffer.from(key).toString()
export const rangesOf = (errors): ReadonlyArray<string> =>
  errors.map(({ cf, key, range }) =>
    key ? `${cf} ${textOf(key)}` : `${cf} ${textOf(range.start)}..${textOf(range.end)}`
  )
export const check = (engine, options = {}) => Effect.map(verifyRows(engine, options), rangesOf)

/** Puts the content of `before` back into the page that has `text`. */
export const loseWrite = (directory: string, before: Buffer, text: string): void => {
  const file = readFileSync(dataPath(directory))
  const at = file.indexOf(text) & ~(pageBytes - 1)
  if (at < 0 || at >= before.length) throw new Error(`"${text}" is in no old page`)
  before.copy(file, at, at, at + pageBytes)
  writeFileSync(dataPath(directory), file)
}

export const withSql = (directory: string, use) => {
  const db = new Database(dataPath(directory))
  try {
    return use(db)
  } finally {
    db.close()
  }
}

/** The number of rows of `default` in the file alone, without the memtables. */
export const rowsInFile = (db): number => new TreeTable(db).roots().totals("default").keys

/** The numbers below `count` whose rows cannot be read, and which must be exactly those in the ranges of `errors`. */
export const lostRows = (engine, cf, count: number, errors = engine.digests.mismatches()): ReadonlyArray<number> => {
  const numbers = Array.from({ length: count }, (_, n) => n)
  const isIn = (n: number, { end, start }) =>
    Buffer.compare(start, keyOf(n)) <= 0 && (end.length === 0 || Buffer.compare(keyOf(n), end) < 0)
  const fails = (n: number): boolean => {
    try {
      engine.latest.get(cf, keyOf(n))
      return false
    } catch (error) {
      assert.deepEqual([error.reason, error.cf], ["corrupt", cf])
      return true
    }
  }
  const lost = numbers.filter(fails)
  assert.deepEqual(
    lost,
    numbers.filter((n) => errors.some((error) => error.cf === cf && isIn(n, error.range)))
  )
  return lost
}

export const reclaimAll = Effect.fnUntraced(function* (engine) {
  while ((yield* engine.reclaim) === "worked");
})
