/** Directories and files that a store refuses to open: the reasons, and that the files are not changed. */
import { expect, test } from "bun:test"
import { spawnSync } from "node:child_process"
import { createHash } from "node:crypto"
import {
  chmodSync,
  chownSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { crc32 } from "@reefkv/base/checksum"
import { Engine, EngineError, RaftLog, WriteBatch } from "@reefkv/engine"
import { bytes, dumpView, entriesFrom, failureReason, reasonOf, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { drizzle } from "drizzle-orm/better-sqlite3"
import { getTableConfig } from "drizzle-orm/sqlite-core"
import { Effect, Fiber, Layer } from "effect"
import { dataSchema } from "../src/schema/data.ts"
import { raftSchema } from "../src/schema/raft.ts"
import {
  engineFactory,
  makeSqliteEngine,
  makeSqliteRaftLog,
  makeSqliteStore,
  SqliteEngine,
  SqliteRaftLog
} from "../src/store/store.ts"
import { newPath, temporaryDirectory } from "./temporary.ts"

/** A closed store with data in both files. */
const filledStore = Effect.gen(function* () {
  const directory = yield* newPath
  yield* fill(directory)
  return directory
})
const fill = (directory: string) =>
  Effect.scoped(
    Effect.gen(function* () {
      const { engine, raftLog } = yield* makeSqliteStore({ directory })
      const batch = new WriteBatch()
      for (let i = 0; i < 200; i++) batch.put("default", bytes(i), new Uint8Array(300).fill(i))
      yield* engine.write(batch, { sync: false })
      yield* raftLog.append([{ groupId: 1, entries: entriesFrom(1, 50, 1, 300), state: bytes(1) }])
    })
  )

/** Names and hashes of all files. */
const contents = (directory: string): Array<string> =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => {
      const file = join(entry.parentPath, entry.name)
      return `${file} ${createHash("sha256").update(readFileSync(file)).digest("hex")}`
    })
    .sort()

/** Opening fails with this reason and message, and changes no file. */
const refused = (directory: string, reason: string, words: RegExp) =>
  Effect.gen(function* () {
    const before = contents(directory)
    const error = yield* Effect.flip(Effect.scoped(makeSqliteStore({ directory })))
    expect(error).toBeInstanceOf(EngineError)
    expect(`${(error as EngineError).reason}: ${(error as EngineError).message}`).toMatch(new RegExp(`^${reason}: `))
    expect((error as EngineError).message).toMatch(words)
    expect(contents(directory)).toEqual(before)
  }) as Effect.Effect<void>

for (const name of ["data.db", "raft.db"]) {
  test(`a truncated ${name} is corrupt: cut within a page, between pages, or empty`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filledStore
        const file = join(directory, name)
        const size = readFileSync(file).length
        for (const length of [size - 100, size - 4096, 4096, 100, 0]) {
          copyFileSync(file, `${file}.whole`)
          truncateSync(file, length)
          yield* refused(directory, "corrupt", /restore the store from its peers/)
          renameSync(`${file}.whole`, file)
        }
        yield* Effect.scoped(makeSqliteStore({ directory }))
      })
    ))

  test(`a ${name} that is not a database is corrupt`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filledStore
        writeFileSync(join(directory, name), Buffer.alloc(8192, "no database at all "))
        yield* refused(directory, "corrupt", /not a database/)
      })
    ))

  test(`a ${name} of a newer version is refused`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filledStore
        const db = new Database(join(directory, name))
        db.pragma("user_version = 99")
        db.close()
        yield* refused(directory, "newer-version", /version 99, this program knows versions up to [35]/)
      })
    ))

  test(`a SQLite database of another program in place of ${name} is refused with other-store`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filledStore
        rmSync(join(directory, name))
        const db = new Database(join(directory, name))
        db.exec("CREATE TABLE notes (text)")
        db.close()
        yield* refused(directory, "other-store", /no (data|raft)\.db of a store/)
      })
    ))

  test(`${name} of another store is refused`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filledStore
        const other = yield* filledStore
        copyFileSync(join(other, name), join(directory, name))
        yield* refused(directory, "other-store", /belongs to store [0-9a-f]{32}/)
      })
    ))

  test(`a missing ${name} is not replaced by an empty one`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filledStore
        rmSync(join(directory, name))
        yield* refused(directory, "corrupt", /is missing from store/)
      })
    ))
}

/** A store as a killed process leaves it: with data in its write-ahead logs and its journals. */
const killedStore = Effect.gen(function* () {
  const [directory, copy] = [yield* newPath, yield* newPath]
  const { engine, raftLog } = yield* makeSqliteStore({ directory, checkpointWorker: false })
  yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(1)), { sync: true })
  yield* engine.flush
  yield* engine.write(new WriteBatch().put("default", bytes(2), bytes(2)), { sync: true })
  for (const index of [1, 2]) yield* raftLog.append([{ groupId: 1, entries: entriesFrom(index, index, 1, 300) }])
  cpSync(directory, copy, { recursive: true })
  return copy
})
const change = (file: string, edit: (content: Buffer) => unknown) => {
  const content = readFileSync(file)
  edit(content)
  writeFileSync(file, content)
}

test.each([
  ["newer-version", /version 9,/, (directory) => writeFileSync(join(directory, "format"), "9\n")],
  [
    "newer-version",
    /the journal has format version 9/,
    (directory) =>
      change(join(directory, "data.journal1"), (head) => {
        head.writeUInt32LE(9, 4)
        head.writeUInt32LE(crc32(head.subarray(0, 40)), 40)
      })
  ],
  ["corrupt", /a record of the log's/, (directory) => change(join(directory, "raft.journal0"), (all) => all[1_100]++)],
  ["corrupt", /data.db is missing/, (directory) => rmSync(join(directory, "data.db"))],
  [
    "corrupt",
    /raft.db is missing, but its journal has data/,
    (directory) => ["raft.db", "data.db"].map((name) => rmSync(join(directory, name)))
  ]
])("a refusal after a kill changes no byte and adds no file: %s, %s", (reason, words, damage) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* killedStore
      damage(directory)
      rmSync(join(directory, "data.lock"))
      yield* refused(directory, reason, words)
    })
  )
)

test("a corrupt page is reported as corrupt when it is read", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filledStore
      const file = join(directory, "data.db")
      const content = readFileSync(file)
      // Overwrite all pages but the first, which has the schema, and the last.
      for (let at = 4096; at < content.length - 4096; at += 4096) content.fill(0x5a, at, at + 200)
      writeFileSync(file, content)
      yield* refusedOrRead(directory)
    })
  ))

/** Corruption is found when the store is opened or by a later read, depending on the page; it is never returned as data. */
const refusedOrRead = (directory: string) =>
  Effect.gen(function* () {
    const reason = yield* failureReason(
      Effect.scoped(
        Effect.flatMap(makeSqliteStore({ directory }), ({ engine }) =>
          Effect.sync(() => {
            expect(reasonOf(() => dumpView(engine.latest))).toBe("corrupt")
          })
        )
      )
    )
    expect(["corrupt", "did not fail"]).toContain(reason)
  })

test("the sync of a large append does not block the calling thread", () =>
  runScoped(
    Effect.gen(function* () {
      const log = yield* makeSqliteRaftLog({ directory: yield* newPath })
      const entries = Array.from({ length: 5 }, (_, i) => ({ index: i + 1, term: 1, kind: 0, data: bytes(1) }))
      const fiber = Effect.runFork(log.append([{ groupId: 1, entries }]))
      expect(fiber.pollUnsafe()).toBeUndefined()
      yield* Fiber.join(fiber)
      expect(log.group(1)?.lastIndex).toBe(5)
    })
  ))

test("a data.db in the place of raft.db, and the reverse, is refused", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filledStore
      renameSync(join(directory, "data.db"), join(directory, "x"))
      renameSync(join(directory, "raft.db"), join(directory, "data.db"))
      renameSync(join(directory, "x"), join(directory, "raft.db"))
      yield* refused(directory, "other-store", /no data\.db of a store/)
    })
  ))

test("after a crash between the creation of the two files the second is created; an incomplete file is replaced", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(makeSqliteRaftLog({ directory }))
      writeFileSync(join(directory, "data.db.creating"), "half a file")
      yield* fill(directory)
      expect(readdirSync(directory).sort()).toEqual([
        "data.db",
        "data.lock",
        "engine",
        "format",
        "raft.db",
        "raft.lock"
      ])
    })
  ))

test("a directory of another engine is refused, by its marker or by typical files of other databases", () =>
  runScoped(
    Effect.gen(function* () {
      const marked = yield* temporaryDirectory
      writeFileSync(join(marked, "engine"), "lmdb\n")
      yield* refused(marked, "other-engine", /written by engine "lmdb"/)
      expect(readdirSync(marked)).toEqual(["engine"])
      const foreign = yield* temporaryDirectory
      writeFileSync(join(foreign, "CURRENT"), "MANIFEST-000001\n")
      yield* refused(foreign, "other-engine", /RocksDB or LevelDB/)
    })
  ))

test("a path that is a file, or below a file, is refused", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      writeFileSync(join(directory, "file"), "x")
      for (const path of ["file", "file/below"]) {
        expect(yield* failureReason(Effect.scoped(makeSqliteStore({ directory: join(directory, path) })))).toBe("io")
      }
      expect(readFileSync(join(directory, "file"), "utf8")).toBe("x")
    })
  ))

test("an open store is locked for this and other processes until it is closed", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filledStore
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { engine } = yield* makeSqliteStore({ directory })
          expect(yield* failureReason(Effect.scoped(makeSqliteStore({ directory })))).toBe("locked")
          expect(yield* failureReason(Effect.scoped(makeSqliteEngine({ directory })))).toBe("locked")
          const child = Bun.spawnSync([process.execPath, join(import.meta.dir, "killedStore.ts"), directory, "idle"])
          expect(child.exitCode).not.toBe(0)
          expect(child.stderr.toString()).toContain("another process")
          // The store that has the lock still works.
          yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(1)), { sync: true })
        })
      )
      yield* Effect.scoped(makeSqliteStore({ directory }))
    })
  ))

/** Root ignores permissions, so this runs under another user id. */
const isRoot = process.geteuid?.() === 0
const otherUserId = 65534
const asNobody = <A>(call: () => A): A => {
  process.seteuid!(otherUserId)
  try {
    return call()
  } finally {
    process.seteuid!(0)
  }
}

test.skipIf(!isRoot)("a directory or file that may not be written is read-only", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filledStore
      chmodSync(join(directory, ".."), 0o755)
      chmodSync(directory, 0o755)
      const before = contents(directory)
      const open = () => Effect.runSync(failureReason(Effect.scoped(makeSqliteStore({ directory }))))
      for (const name of readdirSync(directory)) chmodSync(join(directory, name), 0o644)
      expect(asNobody(open)).toBe("read-only")
      const fresh = join(directory, "fresh")
      expect(asNobody(() => Effect.runSync(failureReason(Effect.scoped(makeSqliteStore({ directory: fresh })))))).toBe(
        "read-only"
      )
      // This user owns the directory and the locks, but not one of the files.
      chownSync(directory, otherUserId, otherUserId)
      for (const name of readdirSync(directory)) {
        if (name !== "data.db") chownSync(join(directory, name), otherUserId, otherUserId)
      }
      expect(asNobody(open)).toBe("read-only")
      expect(contents(directory)).toEqual(before)
    })
  )
)

const tmpfs = ["-t", "tmpfs", "-o", "size=2m", "tmpfs"]
/** Tries the mount in a private namespace, which ends with the command. */
const canMount =
  isRoot && process.platform === "linux" && spawnSync("unshare", ["--mount", "mount", ...tmpfs, tmpdir()]).status === 0

test.skipIf(!canMount)("a full device fails a write with disk-full and loses nothing of what was written", () =>
  runScoped(
    Effect.gen(function* () {
      const mountPoint = yield* temporaryDirectory
      const mount = yield* Effect.acquireRelease(
        Effect.sync(() => spawnSync("mount", [...tmpfs, mountPoint], { encoding: "utf8" })),
        ({ status }) => Effect.sync(() => status === 0 && spawnSync("umount", ["-l", mountPoint]))
      )
      expect(mount.status, `the mount failed: ${mount.error ?? mount.stderr}`).toBe(0)
      const directory = join(mountPoint, "store")
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { engine, raftLog } = yield* makeSqliteStore({ directory })
          yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(1)), { sync: true })
          yield* raftLog.append([{ groupId: 1, entries: entriesFrom(1, 5, 1) }])
          const before = dumpView(engine.latest)
          const large = new WriteBatch().put("default", bytes(1), bytes(2))
          large.put("write", bytes(2), new Uint8Array(3_000_000))
          expect(yield* failureReason(engine.write(large, { sync: false }))).toBe("disk-full")
          expect(dumpView(engine.latest)).toEqual(before)
          const entries = [{ index: 6, term: 1, kind: 0, data: new Uint8Array(3_000_000) }]
          expect(yield* failureReason(raftLog.append([{ groupId: 1, entries }]))).toBe("disk-full")
          expect(raftLog.group(1)?.lastIndex).toBe(5)
          // The failed writes keep no space, which SQLite needs for its -shm file.
          const { availableBytes } = engine.stats()
          expect(availableBytes).toBeGreaterThan(1_000_000)
          // A smaller write still works.
          yield* engine.write(new WriteBatch().put("default", bytes(3), bytes(3)), { sync: true })
          yield* raftLog.append([{ groupId: 1, entries: entriesFrom(6, 6, 1) }])
        })
      )
      const { engine, raftLog } = yield* makeSqliteStore({ directory })
      expect(engine.latest.get("default", bytes(3))).toEqual(Buffer.from([3]))
      expect(raftLog.group(1)?.lastIndex).toBe(6)
    })
  )
)

test("layers: both services, or each alone in the same directory; closing one does not close the other", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const write = Effect.gen(function* () {
        const engine = yield* Engine
        const raftLog = yield* RaftLog
        yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(1)), { sync: false })
        yield* raftLog.append([{ groupId: raftLog.groups().length + 1, entries: [] }])
        return [engine.kind, raftLog.groups().length] as const
      })
      expect(engineFactory.kind).toBe("sqlite")
      expect(engineFactory.durable).toBe(true)
      expect(yield* Effect.provide(write, engineFactory.layer({ directory }))).toEqual(["sqlite", 1])
      const apart = Layer.merge(SqliteEngine.layer({ directory }), SqliteRaftLog.layer({ directory }))
      expect(yield* Effect.provide(write, apart)).toEqual(["sqlite", 2])
      expect(existsSync(join(directory, "data.db-wal"))).toBe(false)
    })
  ))

test("any SQLite tool can read the files: the tables of the drizzle schema, and views with printable keys", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { engine, raftLog } = yield* makeSqliteStore({ directory })
          const key = new TextEncoder().encode("reef\u0001~")
          yield* engine.write(new WriteBatch().put("write", key, bytes(1, 2)).put("write", bytes(), bytes()), {
            sync: false
          })
          yield* raftLog.append([{ groupId: 7, entries: entriesFrom(1, 4, 1), state: bytes(9) }])
          yield* raftLog.append([{ groupId: 7, entries: entriesFrom(3, 3, 2) }])
          yield* raftLog.compact([{ groupId: 7, mark: { index: 1, term: 1 } }])
        })
      )
      const data = new Database(join(directory, "data.db"), { readonly: true })
      const raft = new Database(join(directory, "raft.db"), { readonly: true })
      for (const [db, schema] of [
        [data, dataSchema],
        [raft, raftSchema]
      ] as const) {
        for (const table of Object.values(schema)) {
          const { columns, name } = getTableConfig(table)
          const described = columns.map((c) => [
            c.name,
            c.getSQLType().toUpperCase(),
            c.notNull || c.primary,
            c.primary
          ])
          const actual = db
            .prepare<[string], { name: string; type: string; notnull: number; pk: number }>(
              "SELECT * FROM pragma_table_info(?)"
            )
            .all(name)
          expect(actual.map((c) => [c.name, c.type, c.notnull === 1, c.pk === 1])).toEqual(described)
        }
      }
      expect(raft.prepare("SELECT group_id, log_index, term FROM raft_entry_readable").raw().all()).toEqual([
        [7, 2, 1],
        [7, 3, 2]
      ])
      expect(drizzle(data).select().from(dataSchema.blocks).all().length).toBe(2)
      const info = new Map(
        drizzle(data)
          .select()
          .from(dataSchema.storeInfo)
          .all()
          .map((row) => [row.name, row.value])
      )
      expect([info.get("engine"), info.get("part"), info.get("pair_id")?.length]).toEqual(["sqlite", "data.db", 32])
      data.close()
      raft.close()
    })
  ))

test(
  "a store killed with signal 9 opens again with all that it had synced",
  () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* newPath
        let last = 0
        for (let round = 0; round < 2; round++) {
          mkdirSync(join(directory, String(round)), { recursive: true })
          const store = join(directory, String(round))
          const child = Bun.spawn([process.execPath, join(import.meta.dir, "killedStore.ts"), store], {
            stdout: "pipe"
          })
          last = yield* Effect.promise(() => killAfter(child, 60 + round * 37))
          const { engine, raftLog } = yield* makeSqliteStore({ directory: store })
          // After a kill the operating system still has all writes: each is there as a whole.
          const applied = engine.latest.get("raft", bytes(1))!
          const number = (applied[0]! << 16) | (applied[1]! << 8) | applied[2]!
          expect(number).toBeGreaterThanOrEqual(last)
          let keys = 0
          engine.latest.scan("default", { start: bytes(), end: bytes(), limit: 1_000_000 }, () => {
            keys++
          })
          expect(keys).toBe(number)
          const group = raftLog.group(1)!
          expect(group.lastIndex).toBeGreaterThanOrEqual(last)
          expect(raftLog.entries(1, 1, group.lastIndex + 1, Number.MAX_SAFE_INTEGER).length).toBe(group.lastIndex)
        }
        expect(last).toBeGreaterThan(0)
      })
    ),
  120_000
)

/** Kills the process once it has reported `count` writes; returns the last number that it reported. */
const killAfter = async (child: Bun.Subprocess<"ignore", "pipe">, count: number): Promise<number> => {
  let text = ""
  for await (const chunk of child.stdout) {
    text += new TextDecoder().decode(chunk)
    if (text.split("\n").length > count + 1) {
      child.kill(9)
      break
    }
  }
  await child.exited
  return Math.max(0, ...text.split("\n").slice(0, -1).map(Number).filter(Number.isSafeInteger))
}
