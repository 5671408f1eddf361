/**
 * Corrupt data. A store is written and closed, bytes of its files are changed, and it is opened again. Every read returns
 * what was written or fails with "corrupt", with the key, range or group if only that is lost.
 */

import { expect, spyOn, test } from "bun:test"
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { everything, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Cause, Effect, Exit } from "effect"
import { seedOr } from "../../../scripts/testSeed.ts"
import { BlockCache } from "../src/blocks/BlockCache.ts"
import { TreeReader } from "../src/blocks/TreeReader.ts"
import { createFile, dataRole, type FileRole, raftRole } from "../src/info/storeFile.ts"
import { migrationsOf } from "../src/schema/migrations.ts"
import { dataVersions, raftVersions } from "../src/schema/versions.ts"
import type { SqliteStore } from "../src/store/store.ts"
import { makeSqliteRaftLog, makeSqliteStore } from "../src/store/store.ts"
import { TreeTable } from "../src/trees/TreeTable.ts"
import { newPath } from "./temporary.ts"

const ascii = (text: string): Uint8Array => new TextEncoder().encode(text)
/** Long keys, so that the tree has three levels and inner pages contain keys too. */
const keyOf = (n: number): Uint8Array => ascii(`key ${String(n).padStart(5, "0")} ${"-".repeat(200)}`)
const valueOf = (n: number): Uint8Array => ascii(`value ${n} `.repeat(3 + (n % 30)))
/** Long enough for its own row in the table of blocks. */
const longValue = ascii("a long value ".repeat(400))
/** Only the keys of even numbers exist. */
const keys = 1500

const dataOf = (group: number, index: number): Uint8Array => ascii(`entry ${index} of group ${group} `.repeat(4))

const options = (directory: string) => ({ directory, checkpointWorker: false, syncThread: false })

const withStore = <A>(directory: string, use: (store: SqliteStore) => Effect.Effect<A, EngineError>) =>
  Effect.scoped(Effect.flatMap(makeSqliteStore(options(directory)), use))

const writtenStore = Effect.gen(function* () {
  const directory = yield* newPath
  yield* withStore(directory, ({ engine, raftLog }) =>
    Effect.gen(function* () {
      const batch = new WriteBatch()
      for (let n = 0; n < keys; n += 2) batch.put("default", keyOf(n), valueOf(n))
      batch.put("raft", ascii("store/ident"), ascii("this is the store"))
      yield* engine.write(batch, { sync: true })
      for (let group = 1; group <= 3; group++) {
        const entries = Array.from({ length: 200 }, (_, i) => ({
          index: i + 1,
          term: 2,
          kind: 0,
          data: dataOf(group, i + 1)
        }))
        yield* raftLog.append([{ groupId: group, entries, state: ascii(`hard state of group ${group}`) }])
      }
    })
  )
  return directory
})

/** Changes the byte at `offset` after each occurrence of `needle` in the file. */
const flip = (path: string, needle: Uint8Array, offset: number): void => {
  const bytes = readFileSync(path)
  expect(bytes.includes(needle)).toBe(true)
  for (let at = bytes.indexOf(needle); at >= 0; at = bytes.indexOf(needle)) bytes[at + offset]! ^= 0x15
  writeFileSync(path, bytes)
}

const damageOf = (read: () => unknown): EngineError => {
  try {
    read()
  } catch (error) {
    if (error instanceof EngineError) return error
    throw error
  }
  throw new Error("the read did not fail")
}
const scanned = (engine: EngineService, keyOnly = false): number => {
  let found = 0
  engine.latest.scan("default", { ...everything, limit: 10_000, keyOnly }, () => {
    found++
  })
  return found
}

test("reads of a corrupt long value fail, other reads work, and after a new write the key is right again", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* writtenStore
      yield* withStore(directory, ({ engine }) =>
        engine.write(new WriteBatch().put("default", keyOf(700), longValue), { sync: false })
      )
      flip(join(directory, "data.db"), longValue.subarray(0, 26), 4)
      yield* withStore(directory, ({ engine }) =>
        Effect.gen(function* () {
          const snapshot = yield* Effect.scoped(
            Effect.map(engine.snapshot, (view) => damageOf(() => view.get("default", keyOf(700))))
          )
          const found = [
            snapshot,
            damageOf(() => engine.latest.get("default", keyOf(700))),
            damageOf(() => engine.latest.getMany("default", [keyOf(2), keyOf(700)])),
            damageOf(() => scanned(engine)),
            damageOf(() => engine.latest.scan("default", { ...everything, limit: 100, start: keyOf(690) }, () => true))
          ]
          for (const { reason, cf, key } of found) {
            expect({ reason, cf, key: Buffer.from(key!) }).toEqual({
              reason: "corrupt",
              cf: "default",
              key: Buffer.from(keyOf(700))
            })
          }
          for (let n = 0; n < keys; n++) {
            if (n === 700) continue
            const value = engine.latest.get("default", keyOf(n))
            expect(value && Buffer.from(value)).toEqual(n % 2 === 0 ? Buffer.from(valueOf(n)) : undefined)
          }
          expect(scanned(engine, true)).toBe(keys / 2)
          yield* engine.write(new WriteBatch().put("default", keyOf(700), valueOf(1)), { sync: false })
          expect(scanned(engine)).toBe(keys / 2)
        })
      )
    })
  ))

test.each([2, 700, 1498])("the corrupt key %d is never reported as absent, and never ends a scan early", (n) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* writtenStore
      const db = new Database(join(directory, "data.db"))
      // The leaf is the last block that a get reads.
      const table = new TreeTable(db)
      const reads = spyOn(table, "read")
      new TreeReader(table, new BlockCache(0), directory, () => {}).get("default", keyOf(n))
      const [id] = reads.mock.calls.at(-1)!
      const leaf = Buffer.from(table.read(id)!)
      leaf[leaf.indexOf(" ---") - 1]! ^= 0x40
      table.write(id, leaf)
      db.close()
      yield* withStore(directory, ({ engine }) =>
        Effect.gen(function* () {
          yield* engine.write(new WriteBatch().put("default", keyOf(n + 1), valueOf(1)), { sync: false })
          const found = [
            damageOf(() => engine.latest.get("default", keyOf(n))),
            damageOf(() => engine.latest.getMany("default", [keyOf(300), keyOf(n)])),
            ...[false, true].map((reverse) => {
              const range = { start: keyOf(n), end: keyOf(n + 2), limit: 2, reverse }
              return damageOf(() => engine.latest.scan("default", range, () => true))
            }),
            damageOf(() => scanned(engine)),
            damageOf(() => scanned(engine, true))
          ]
          for (const { cf, key, range, reason } of found)
            expect([reason, cf, key, range]).toEqual(["corrupt", "default", undefined, found[0]!.range])
          expect(engine.latest.get("default", keyOf(300))).toEqual(valueOf(300))
          yield* engine.flush
          expect(damageOf(() => engine.latest.get("default", keyOf(n))).range).toEqual(found[0]!.range)
        })
      )
    })
  )
)

test("a corrupt entry or state affects only its group; a corrupt position affects the whole file", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* writtenStore
      const file = join(directory, "raft.db")
      flip(file, dataOf(2, 100), 2)
      flip(file, ascii("hard state of group 3"), 3)
      yield* withStore(directory, ({ raftLog }) =>
        Effect.gen(function* () {
          expect(raftLog.groups()).toEqual([1, 2, 3])
          expect(raftLog.entries(1, 1, 201, 1e9).length).toBe(200)
          expect(damageOf(() => raftLog.entries(2, 90, 110, 1e9))).toMatchObject({ reason: "corrupt", groupId: 2 })
          expect(raftLog.entries(2, 1, 100, 1e9).length).toBe(99)
          expect(damageOf(() => raftLog.group(3))).toMatchObject({ reason: "corrupt", groupId: 3 })
          yield* raftLog.destroy([3])
          expect(raftLog.group(3)).toBeUndefined()
        })
      )
      const db = readFileSync(file)
      // An entry's record: lengths, then group, index (0x0096 for 150), term, kind, sum. The index becomes 151.
      const at = db.indexOf(Uint8Array.of(2, 0, 0x96, 2))
      expect(at).toBeGreaterThan(0)
      db[at + 2] = 0x97
      writeFileSync(file, db)
      const opened = yield* Effect.exit(withStore(directory, () => Effect.void))
      const error = Exit.isFailure(opened) ? Cause.squash(opened.cause) : undefined
      expect(error).toMatchObject({ reason: "corrupt" })
      expect(error).not.toHaveProperty("groupId", 2)
    })
  ))

const seeded = (seed: number): ((below: number) => number) => {
  let state = seed
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}

/** For a longer search: `REEFKV_FLIPS=5000 REEFKV_SEED=7 bun test …`. */
const flips = Number(process.env["REEFKV_FLIPS"] ?? 60)
const seed = seedOr(20261123)

test("a raft.db of version 1 gets checksums when it is opened, and a data.db with rows is refused unchanged", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory)
      const first = (role: FileRole): FileRole => ({
        ...role,
        initialize: undefined,
        migrations: migrationsOf(role.name, (role === dataRole ? dataVersions : raftVersions).slice(0, 1))
      })
      const pairId = createFile(join(directory, "data.db"), first(dataRole), undefined)
      createFile(join(directory, "raft.db"), first(raftRole), pairId)
      const data = new Database(join(directory, "data.db"))
      expect(data.pragma("user_version", { simple: true })).toBe(1)
      for (const cf of ["default", "write"]) {
        const put = data.prepare(`INSERT INTO cf_${cf} (key, value) VALUES (?, ?)`)
        for (let n = 0; n < 300; n++) put.run(keyOf(n), valueOf(n))
      }
      data.close()
      const raft = new Database(join(directory, "raft.db"))
      const append = raft.prepare(
        "INSERT INTO raft_entry (seq, group_id, log_index, term, kind, data) VALUES (?, 7, ?, 3, 1, ?)"
      )
      for (let i = 1; i <= 20; i++) append.run(i + 100, i + 10, dataOf(7, i + 10))
      raft.prepare("INSERT INTO raft_group VALUES (7, 10, 2, 100, NULL), (8, 0, 0, 5, x'0102')").run()
      raft.close()
      const files = () => ["data.db", "raft.db"].map((name) => readFileSync(join(directory, name)).toHex())
      const before = [readdirSync(directory), files()]
      expect(yield* Effect.flip(withStore(directory, () => Effect.void))).toMatchObject({
        reason: "older-version",
        message: expect.stringContaining("reefkv ctl upgrade DIRECTORY")
      })
      expect([readdirSync(directory), files()]).toEqual(before)
      for (let life = 0; life < 2; life++) {
        yield* Effect.scoped(
          Effect.map(makeSqliteRaftLog(options(directory)), (raftLog) => {
            expect(raftLog.entries(7, 11, 31, 1e9)[19]).toMatchObject({ index: 30, term: 3, kind: 1 })
            expect(raftLog.group(7)).toMatchObject({
              truncated: { index: 10, term: 2 },
              lastIndex: 30,
              state: undefined
            })
            expect([...raftLog.group(8)!.state!]).toEqual([1, 2])
          })
        )
      }
    })
  ))

test(
  `any byte of the data file may change: each answer is right or "corrupt" (${flips} flips, seed ${seed})`,
  () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* writtenStore
        const file = join(directory, "data.db")
        const whole = readFileSync(file)
        const random = seeded(seed)
        let harmless = 0
        let found = 0
        for (let i = 0; i < flips; i++) {
          const bytes = Buffer.from(whole)
          const at = random(bytes.length)
          bytes[at]! ^= 1 + random(255)
          writeFileSync(file, bytes)
          const exit = yield* Effect.exit(
            withStore(directory, ({ engine }) =>
              Effect.sync(() => {
                let damaged = 0
                for (let n = -1; n <= keys; n++) {
                  try {
                    const value = engine.latest.get("default", keyOf(n))
                    const right = n >= 0 && n < keys && n % 2 === 0 ? Buffer.from(valueOf(n)) : undefined
                    if (!(right === undefined ? value === undefined : value !== undefined && right.equals(value))) {
                      throw new Error(`byte ${at} changed: key ${n} is ${value}`)
                    }
                  } catch (error) {
                    if (!(error instanceof EngineError)) throw error
                    expect(error.reason).toBe("corrupt")
                    damaged++
                  }
                }
                try {
                  if (scanned(engine) !== keys / 2)
                    throw new Error(`byte ${at} changed: a scan finds ${scanned(engine)}`)
                } catch (error) {
                  if (!(error instanceof EngineError)) throw error
                  damaged++
                }
                return damaged
              })
            )
          )
          if (Exit.isFailure(exit)) expect(Cause.squash(exit.cause)).toMatchObject({ _tag: "EngineError" })
          if (Exit.isSuccess(exit) && exit.value === 0) harmless++
          else found++
        }
        expect(found + harmless).toBe(flips)
        expect(found).toBeGreaterThan(flips / 4)
      })
    ),
  flips * 400
)

test(
  `any byte of the log's file may change: what is answered is what was appended (${flips} flips, seed ${seed})`,
  () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* writtenStore
        const file = join(directory, "raft.db")
        const whole = readFileSync(file)
        const random = seeded(seed)
        let refused = 0
        let damaged = 0
        for (let i = 0; i < flips; i++) {
          const bytes = Buffer.from(whole)
          const at = random(bytes.length)
          bytes[at]! ^= 1 + random(255)
          writeFileSync(file, bytes)
          const exit = yield* Effect.exit(
            withStore(directory, ({ raftLog }) =>
              Effect.sync(() => {
                for (let group = 1; group <= 3; group++) {
                  try {
                    const log = raftLog.group(group)
                    const found = log && [log.lastIndex, log.lastTerm, Buffer.from(log.state!).toString()]
                    expect([at, found]).toEqual([at, [200, 2, `hard state of group ${group}`]])
                    for (const { index, term, kind, data } of raftLog.entries(group, 1, 201, 1e9)) {
                      const right = Buffer.from(dataOf(group, index)).equals(data)
                      if (term !== 2 || kind !== 0 || !right) throw new Error(`byte ${at}: entry ${index} of ${group}`)
                    }
                  } catch (error) {
                    if (!(error instanceof EngineError)) throw error
                    damaged++
                  }
                }
              })
            )
          )
          if (Exit.isFailure(exit)) {
            expect(Cause.squash(exit.cause)).toMatchObject({ _tag: "EngineError" })
            refused++
          }
        }
        expect(refused).toBeGreaterThan(0)
        expect(damaged).toBeGreaterThan(0)
      })
    ),
  flips * 400
)
