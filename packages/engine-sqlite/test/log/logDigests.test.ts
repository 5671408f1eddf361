/** Lost and misplaced page writes in `raft.db`. */
import { expect, test } from "bun:test"
import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, groupSum } from "@reefkv/engine"
import { dumpLog, entriesFrom, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Cause, Effect, Exit } from "effect"
import { makeSqliteRaftLog } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const pageBytes = 4_096
const fileOf = (directory: string): string => join(directory, "raft.db")
const withLog = (directory: string, use) =>
  Effect.scoped(
    Effect.flatMap(makeSqliteRaftLog({ directory, checkpointWorker: false, syncThread: false }), (log) => {
      const work = use(log)
      return Effect.isEffect(work) ? work : Effect.succeed(work)
    })
  )
const withSql = (directory: string, use) => {
  const db = new Database(fileOf(directory))
  try {
    return use(db)
  } finally {
    db.close()
  }
}
const mismatchesOf = (log) => log.mismatches().map(({ groupId }) => groupId)
const vote = (groupId: number, term: number) => ({ groupId, entries: [], state: new Uint8Array(200).fill(term) })
const groupIds = Array.from({ length: 40 }, (_, i) => i + 1)

/** Votes, appends, replaces, compacts, destroys and creates. */
const writeRound = Effect.fnUntraced(function* (log, term: number) {
  for (const groupId of groupIds.filter((id) => term === 1 || (id + term) % 3 !== 0)) {
    const { lastIndex = 0, truncated = { index: 0 } } = log.group(groupId) ?? {}
    const first = Math.max(truncated.index, lastIndex - (groupId % 2)) + 1
    const entries = groupId % 4 === 0 ? [] : entriesFrom(first, first + 1, term, groupId === 7 ? 6_000 : 100)
    yield* log.append([{ ...vote(groupId, term), entries }])
    if (groupId % 10 === 5) yield* log.compact([{ groupId, mark: { index: first, term } }])
  }
  yield* log.destroy([term + 20])
  yield* log.append([vote(100 + term, term)])
})

const dumpsOf = (log) =>
  Object.fromEntries(log.groups().map((id) => [id, dumpLog({ ...log, groups: () => [id] }).join()]))

const judge = Effect.fnUntraced(function* (directory: string, expected: Record<string, string>) {
  const exit = yield* Effect.exit(withLog(directory, (log) => ({ found: dumpsOf(log), reported: mismatchesOf(log) })))
  if (Exit.isFailure(exit)) {
    const error = Cause.squash(exit.cause)
    if (error instanceof EngineError) return "error"
    throw error
  }
  const { found, reported } = exit.value
  const wrong = Object.keys({ ...found, ...expected }).filter((id) => found[id] !== expected[id])
  if (wrong.some((id) => !reported.includes(Number(id)))) return "silent"
  return reported.length > 0 ? "reported" : "right"
})

test.each(["closed", "killed"])("no outdated or misplaced page of a %s log goes unnoticed", (state) =>
  runScoped(
    Effect.gen(function* () {
      const [directory, whole, copy] = [yield* newPath, yield* newPath, yield* newPath]
      const versions: Array<Buffer> = []
      for (const term of [1, 2, 3]) {
        yield* withLog(directory, (log) => writeRound(log, term))
        versions.push(readFileSync(fileOf(directory)))
      }
      const expected = yield* withLog(directory, (log) =>
        Effect.gen(function* () {
          if (state === "killed") yield* writeRound(log, 4)
          cpSync(directory, whole, { recursive: true })
          return dumpsOf(log)
        })
      )
      const latest = readFileSync(fileOf(whole))
      const pageOf = (file: Buffer, page: number) => file.subarray(page * pageBytes, (page + 1) * pageBytes)
      const pages = latest.length / pageBytes
      const outcomes = { error: 0, reported: 0, right: 0, silent: 0 }
      for (let page = 0; page < pages; page++) {
        const stale = versions.slice(0, -1).map((version) => pageOf(version, page))
        for (const content of [...stale, pageOf(latest, (page + 1) % pages), pageOf(latest, (page * 7 + 3) % pages)]) {
          if (content.length === 0 || content.equals(pageOf(latest, page))) continue
          rmSync(copy, { recursive: true, force: true })
          cpSync(whole, copy, { recursive: true })
          const damaged = Buffer.from(latest)
          content.copy(damaged, page * pageBytes)
          writeFileSync(fileOf(copy), damaged)
          outcomes[yield* judge(copy, expected)]++
        }
      }
      expect(outcomes.silent).toBe(0)
      expect(outcomes.reported).toBeGreaterThan(2)
      expect(yield* judge(whole, expected)).toBe("right")
    })
  )
)

/** Reverts a table's root page to its content in `before`. */
const loseWrite = (directory: string, before: Buffer, table: string): void => {
  const root = withSql(directory, (db) =>
    db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").pluck().get(table)
  )
  const file = readFileSync(fileOf(directory))
  before.copy(file, (root - 1) * pageBytes, (root - 1) * pageBytes, root * pageBytes)
  writeFileSync(fileOf(directory), file)
}

/** The lost write stored a new vote of group 1, destroyed group 3 and created group 4. Group 2 is unchanged. */
const logThatLost = Effect.fnUntraced(function* (table: string) {
  const directory = yield* newPath
  yield* withLog(directory, (log) => log.append([vote(1, 1), vote(2, 1), vote(3, 1)]))
  const before = readFileSync(fileOf(directory))
  yield* withLog(directory, (log) =>
    Effect.andThen(log.append([{ ...vote(1, 2), entries: entriesFrom(1, 2, 2, 10) }, vote(4, 2)]), log.destroy([3]))
  )
  loseWrite(directory, before, table)
  return directory
})

test("a mismatch outlasts writes, restarts and a VACUUM, and ends when its group is destroyed", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* logThatLost("raft_group")
      expect(yield* withLog(directory, mismatchesOf)).toEqual([1, 3, 4])
      yield* withLog(directory, (log) => log.append([vote(1, 3), vote(2, 3), vote(3, 3)]))
      withSql(directory, (db) => db.exec("VACUUM"))
      const killed = yield* newPath
      yield* withLog(directory, (log) =>
        Effect.gen(function* () {
          expect(mismatchesOf(log)).toEqual([1, 3, 4])
          yield* Effect.andThen(log.destroy([1, 4]), log.append([vote(1, 4)]))
          expect(mismatchesOf(log)).toEqual([3])
          cpSync(directory, killed, { recursive: true })
        })
      )
      for (const one of [directory, killed, killed]) {
        expect(yield* withLog(one, (log) => [mismatchesOf(log), log.groups()])).toEqual([[3], [1, 2, 3]])
      }
    })
  ))

test("a log with a mismatch is not shrunk until the group is destroyed", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* logThatLost("raft_group")
      withSql(directory, (db) => db.exec("CREATE TABLE filler AS SELECT zeroblob(1500000); DROP TABLE filler"))
      const { size } = statSync(fileOf(directory))
      const reclaimAll = Effect.fnUntraced(function* (log) {
        while ((yield* log.reclaim) === "worked");
      })
      yield* withLog(directory, reclaimAll)
      expect(statSync(fileOf(directory)).size).toBe(size)
      yield* withLog(directory, (log) => log.destroy([1, 3, 4]))
      yield* withLog(directory, reclaimAll)
      expect(statSync(fileOf(directory)).size).toBeLessThan(size / 4)
    })
  ))

test("an outdated store_info is refused before an entry is deleted", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* logThatLost("store_info")
      const before = readFileSync(fileOf(directory))
      const error = yield* Effect.flip(withLog(directory, mismatchesOf))
      expect(error).toMatchObject({ reason: "corrupt", message: expect.stringContaining("store_info") })
      expect(readFileSync(fileOf(directory)).equals(before)).toBe(true)
    })
  ))

test.each([
  ["has written to a file with digests", ""],
  ["has created the file", "DROP TRIGGER raft_digest_outdated; DROP TABLE raft_digest"]
])("if an older release %s, the next move writes all digests", (_, change) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* withLog(directory, (log) => log.append([vote(1, 1), vote(2, 1), vote(3, 1)]))
      const setState = (db, term: number) => {
        const { state } = vote(1, term)
        const sum = groupSum(1, { index: 0, term: 0 }, 1, state)
        db.prepare("UPDATE raft_group SET state = ?, sum = ? WHERE group_id = 1").run(state, sum)
      }
      withSql(directory, (db) => {
        db.exec(`${change}; DELETE FROM raft_group WHERE group_id = 3`)
        setState(db, 2)
        db.exec("REPLACE INTO store_info SELECT * FROM store_info WHERE name = 'last_record'")
      })
      expect(yield* withLog(directory, (log) => Effect.as(log.append([vote(2, 2)]), mismatchesOf(log)))).toEqual([])
      expect(yield* withLog(directory, mismatchesOf)).toEqual([])
      withSql(directory, (db) => setState(db, 1))
      expect(yield* withLog(directory, mismatchesOf)).toEqual([1])
    })
  )
)
