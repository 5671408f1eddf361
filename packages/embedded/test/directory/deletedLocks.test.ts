/** A directory has one owner, even if an operator or a cleaner of old files deletes its lock files. */
import { Database } from "bun:sqlite"
import { afterAll, describe, expect, test } from "bun:test"
import {
  chmodSync,
  cpSync,
  linkSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Engine, WriteBatch } from "@reefkv/engine"
import { makeSqliteEngine, SqliteEngine, SqliteRaftLog, engineFactory as sqlite } from "@reefkv/engine-sqlite"
import { Context, Effect, Layer } from "effect"
import { loadEngine } from "../../src/engines/loadEngine.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-locks-"))
afterAll(() => rmSync(root, { recursive: true }))

const run = (body) => Effect.runPromise(Effect.scoped(Effect.gen(body)))
const key = Uint8Array.of(1)
const newDirectory = () => mkdtempSync(join(root, "store-"))
const remove = (directory, names) => {
  const found = readdirSync(directory, { recursive: true }).filter((name) => names.test(name))
  expect(found).not.toEqual([])
  for (const name of found) rmSync(join(directory, name))
}
const open = (factory, directory) =>
  Effect.map(Layer.build(factory.layer({ directory })), (context) => Context.get(context, Engine))
const write = (engine) => engine.write(new WriteBatch().put("default", key, key), { sync: true })
const expectRefused = function* (factory, directory) {
  for (const opening of [factory.peek(directory), open(factory, directory)]) {
    expect((yield* Effect.flip(Effect.scoped(opening))).reason).toBe("locked")
  }
}

describe.each([
  ["sqlite", "sqlite"],
  ["rocksdb", "rocksdb"],
  ["a custom engine", { kind: "data", durable: true, openEngine: ({ directory }) => makeSqliteEngine({ directory }) }],
  ["a custom store", { ...sqlite, kind: "whole" }]
])("%s", (_, choice) => {
  const load = () => Effect.runPromise(loadEngine(choice))

  test("a second store is refused after the lock files are deleted, in a new and in an old directory", async () => {
    const [factory, directory] = [await load(), newDirectory()]
    for (const expected of [undefined, key]) {
      await run(function* () {
        const engine = yield* open(factory, directory)
        expect(engine.latest.get("default", key)).toEqual(expected)
        remove(directory, /(\.lock|LOCK)$/)
        yield* expectRefused(factory, directory)
        yield* write(engine)
      })
    }
  })

  test("the store's own marker refuses a second store if a lock file is replaced, in a new and in an old directory", async () => {
    const [factory, directory] = [await load(), newDirectory()]
    for (const _ of ["new", "old"]) {
      await run(function* () {
        yield* open(factory, directory)
        for (const name of readdirSync(directory).filter((name) => name.endsWith(".lock"))) {
          rmSync(join(directory, name))
          writeFileSync(join(directory, name), "")
        }
        for (const opening of [factory.peek(directory), open(factory, directory)]) {
          const { path, reason } = yield* Effect.flip(Effect.scoped(opening))
          // The locks of a store's inner folders would refuse it too, but a custom engine need not have any.
          expect([reason, path.replace(/\/\w+\.lock$/, "")]).toEqual(["locked", directory])
        }
      })
    }
  })

  test.each([
    ["hard", linkSync],
    ["symbolic", symlinkSync]
  ])("two stores open although their markers are one file through a %s link, or are read-only", async (_, link) => {
    const [factory, first, second] = [await load(), newDirectory(), newDirectory()]
    for (const directory of [first, second]) await Effect.runPromise(Effect.scoped(open(factory, directory)))
    rmSync(join(second, "engine"))
    link(join(first, "engine"), join(second, "engine"))
    chmodSync(join(first, "format"), 0o444)
    await run(function* () {
      for (const directory of [first, second]) yield* write(yield* open(factory, directory))
    })
    expect(readFileSync(join(second, "engine"), "utf8")).toBe(`${factory.kind}\n`)
  })
})

test("SQLite: a second store is refused after the markers are deleted too, and a copy of the files opens", () =>
  run(function* () {
    const [directory, copy] = [newDirectory(), newDirectory()]
    const engine = yield* open(sqlite, directory)
    remove(directory, /\.lock$|^engine$|^format$/)
    yield* expectRefused(sqlite, directory)
    yield* write(engine)
    cpSync(directory, copy, { recursive: true })
    expect((yield* open(sqlite, copy)).latest.get("default", key)).toEqual(key)
  }))

test("SQLite: a refused store creates no lock file, which would let another store skip its check for an owner", () =>
  run(function* () {
    const directory = newDirectory()
    yield* open(sqlite, directory)
    remove(directory, /\.lock$|^engine$|^format$/)
    utimesSync(directory, 1, 1)
    yield* expectRefused(sqlite, directory)
    expect(statSync(directory).mtimeMs).toBe(1_000)
  }))

test("SQLite: a store without lock files opens beside a viewer, and so does a crashed store with lock files", async () => {
  const [closed, crashed] = [newDirectory(), newDirectory()]
  await run(function* () {
    yield* write(yield* open(sqlite, closed))
    cpSync(closed, crashed, { recursive: true })
  })
  remove(closed, /\.lock$/)
  for (const directory of [closed, crashed]) {
    using viewer = new Database(join(directory, "data.db"))
    viewer.query("SELECT count(*) FROM blocks").get()
    await run(function* () {
      expect((yield* open(sqlite, directory)).latest.get("default", key)).toEqual(key)
    })
  }
})

test("SQLite: the engine and the Raft log of one directory open separately, and each stays locked", () =>
  run(function* () {
    const directory = newDirectory()
    const layers = [SqliteEngine.layer({ directory }), SqliteRaftLog.layer({ directory })]
    for (const layer of layers) yield* Layer.build(layer)
    remove(directory, /\.lock$/)
    for (const layer of layers) expect((yield* Effect.flip(Layer.build(Layer.fresh(layer)))).reason).toBe("locked")
  }))
