/**
 * Damaged and missing files. A store is written and closed, its files are changed, and it is opened again. Every read returns
 * what was written or fails with "corrupt".
 */

import { expect, test } from "bun:test"
import { createHash } from "node:crypto"
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { bytes, everything, runScoped } from "@reefkv/engine/testing"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { Cause, Effect, Exit } from "effect"
import { seedOr } from "../../../scripts/testSeed.ts"
import { makeRocksdbEngine, makeRocksdbStore } from "../src/store.ts"
import { newPath, temporaryDirectory } from "./temporary.ts"

const ascii = (text: string): Uint8Array => new TextEncoder().encode(text)
const keyOf = (n: number): Uint8Array => ascii(`key ${String(n).padStart(5, "0")}`)
/** Every 50th value is so large that RocksDB stores it in a blob file. */
const valueOf = (n: number): Uint8Array => ascii(`value ${n} `.repeat(n % 50 === 0 ? 400 : 10))
const keys = 3000

const writtenStore = Effect.gen(function* () {
  const directory = yield* newPath
  yield* Effect.scoped(
    Effect.gen(function* () {
      const { engine, raftLog } = yield* makeRocksdbStore({ directory })
      const batch = new WriteBatch()
      // Only the keys of even numbers exist.
      for (let n = 0; n < keys; n += 2) batch.put("default", keyOf(n), valueOf(n))
      yield* engine.write(batch, { sync: true })
      yield* raftLog.append([{ groupId: 1, entries: [], state: bytes(1) }])
    })
  )
  return directory
})

const seeded = (seed: number): ((below: number) => number) => {
  let state = seed
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}

/** Reads everything; returns the number of reads that failed. */
const readAll = (engine: EngineService): number => {
  let damaged = 0
  const guarded = (read: () => void) => {
    try {
      read()
    } catch (error) {
      if (!(error instanceof EngineError)) throw error
      expect(error.reason).toBe("corrupt")
      damaged++
    }
  }
  for (let n = -1; n <= keys; n++) {
    guarded(() => {
      const value = engine.latest.get("default", keyOf(n))
      const right = n >= 0 && n < keys && n % 2 === 0 ? valueOf(n) : undefined
      if ((value && Buffer.from(value).toString()) !== (right && Buffer.from(right).toString())) {
        throw new Error(`key ${n} is ${value}`)
      }
    })
  }
  for (const reverse of [false, true]) {
    guarded(() => {
      let found = 0
      engine.latest.scan("default", { ...everything, limit: 1e6, reverse }, () => {
        found++
      })
      if (found !== keys / 2) throw new Error(`a scan finds ${found} rows`)
    })
  }
  return damaged
}

/** For a longer search: `REEFKV_FLIPS=2000 REEFKV_SEED=7 bun test …`. */
const flips = Number(process.env["REEFKV_FLIPS"] ?? 60)
const seed = seedOr(20261222)

test(
  `any byte of the data may change: each answer is right or "corrupt" (${flips} flips, seed ${seed})`,
  () =>
    runScoped(
      Effect.gen(function* () {
        const whole = yield* writtenStore
        const names = readdirSync(join(whole, "data")).filter((name) => /\.(sst|blob)$|^MANIFEST/.test(name))
        expect(names.length).toBeGreaterThanOrEqual(3)
        const random = seeded(seed)
        const outcomes = { refused: 0, damaged: 0, harmless: 0 }
        const directory = yield* newPath
        for (let i = 0; i < flips; i++) {
          cpSync(whole, directory, { recursive: true })
          const file = join(directory, "data", names[i % names.length]!)
          const content = readFileSync(file)
          const at = random(content.length)
          content[at]! ^= 1 + random(255)
          writeFileSync(file, content)
          const exit = yield* Effect.exit(
            Effect.scoped(Effect.map(makeRocksdbEngine({ directory }), (engine) => readAll(engine)))
          )
          rmSync(directory, { recursive: true })
          if (Exit.isSuccess(exit)) outcomes[exit.value > 0 ? "damaged" : "harmless"]++
          else {
            expect(Cause.squash(exit.cause)).toMatchObject({ _tag: "EngineError" })
            outcomes.refused++
          }
        }
        expect(outcomes.refused).toBeGreaterThan(0)
        expect(outcomes.damaged).toBeGreaterThan(0)
      })
    ),
  flips * 1000
)

/** Names and hashes of the files, without locks and RocksDB's own log of messages. */
const contents = (directory: string): Array<string> =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/lock$|^LOG|^LOCK$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .map((path) => `${path} ${createHash("sha256").update(readFileSync(path)).digest("hex")}`)
    .sort()

/** Opening fails with this reason and message, and changes no file. */
const refused = (directory: string, reason: string, words: RegExp) =>
  Effect.gen(function* () {
    const before = contents(directory)
    const error = yield* Effect.flip(Effect.scoped(makeRocksdbStore({ directory })))
    expect(`${error.reason}: ${error.message}`).toMatch(new RegExp(`^${reason}: .*${words.source}`))
    expect(contents(directory)).toEqual(before)
  }) as Effect.Effect<void>

test("a missing part is not replaced by an empty one", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* writtenStore
      const away = yield* temporaryDirectory
      for (const part of ["data", "raft", "data/CURRENT", "raft/raft.db"]) {
        renameSync(join(directory, part), join(away, "part"))
        yield* refused(directory, "corrupt", /is missing.*restore the store from its peers/)
        renameSync(join(away, "part"), join(directory, part))
      }
      yield* Effect.scoped(makeRocksdbStore({ directory }))
    })
  ))

test("parts of two stores do not open together", () =>
  runScoped(
    Effect.gen(function* () {
      const one = yield* writtenStore
      const other = yield* writtenStore
      rmSync(join(one, "raft"), { recursive: true })
      cpSync(join(other, "raft"), join(one, "raft"), { recursive: true })
      yield* refused(one, "other-store", /belong to different stores/)
    })
  ))

test("the directory of a running store, of another engine, or a file is refused", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(
        Effect.andThen(makeRocksdbStore({ directory }), refused(directory, "locked", /stop it first/))
      )
      const sqlite = yield* newPath
      yield* Effect.scoped(makeSqliteStore({ directory: sqlite }))
      yield* refused(sqlite, "other-engine", /written by engine "sqlite"/)
      const foreign = yield* newPath
      mkdirSync(foreign)
      writeFileSync(join(foreign, "CURRENT"), "MANIFEST-000001\n")
      yield* refused(foreign, "other-engine", /a file of RocksDB/)
      expect(existsSync(join(foreign, "data"))).toBe(false)
    })
  ))

test("after a crash while the files are created the next start goes on", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(makeRocksdbStore({ directory }))
      for (const part of ["data", "raft"]) {
        rmSync(join(directory, "engine"))
        rmSync(join(directory, part), { recursive: true })
        yield* Effect.scoped(makeRocksdbStore({ directory }))
        expect(existsSync(join(directory, part))).toBe(true)
      }
    })
  ))
