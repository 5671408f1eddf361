/** Engines that are not built in: how they are found, what the store does for them, and what is refused. */
import { afterAll, expect, test } from "bun:test"
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync
} from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import type { DataEngineFactory, EngineFactory } from "@reefkv/engine"
import { findEngine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { makeSqliteEngine, engineFactory as sqlite } from "@reefkv/engine-sqlite"
import { Effect, Layer, type Scope } from "effect"
import { makeEmbeddedClient, makeToolClient } from "../../src/clients/embeddedClient.ts"
import { type EngineChoice, loadEngine } from "../../src/engines/loadEngine.ts"

const root = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-engines-")))
afterAll(() => rmSync(root, { recursive: true }))

const file = (name: string, text: string): string => {
  const path = join(root, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  return path
}
const bytesOf = (directory: string) =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .map((one) => [
      join(one.parentPath, one.name),
      one.isFile() && Bun.hash(readFileSync(join(one.parentPath, one.name)))
    ])
    .sort()
const run = <A, E>(work: Effect.Effect<A, E, Scope.Scope>) => Effect.runPromise(Effect.scoped(work))
const refusal = async (work: Effect.Effect<unknown, Error, Scope.Scope>) => (await run(Effect.flip(work))).message

const one = new Uint8Array([1])
const dataOnly: DataEngineFactory = {
  kind: "data",
  durable: true,
  openEngine: ({ directory }) => makeSqliteEngine({ directory })
}
const whole: EngineFactory = { ...sqlite, kind: "whole" }

test.each<[string, EngineChoice]>([
  ["data", dataOnly],
  ["whole", whole],
  ["rocksdb", "rocksdb"]
])("the engine %s keeps its data, and other engines leave its directory as it is", async (kind, engine) => {
  const directory = join(root, kind)
  const opened = makeEmbeddedClient({ directory, engine })
  const ofOther = `written by engine "${kind}"`
  await run(Effect.flatMap(opened, ({ raw }) => raw.put("a", one)))
  const before = bytesOf(directory)
  for (const other of ["sqlite", { ...dataOnly, kind: "other" }]) {
    expect(await refusal(makeEmbeddedClient({ directory, engine: other }))).toContain(ofOther)
  }
  expect(bytesOf(directory)).toEqual(before)
  expect(await run(Effect.flatMap(opened, ({ raw }) => raw.get("a")))).toEqual(one)
  expect(await refusal(Effect.andThen(opened, makeEmbeddedClient({ directory })))).toContain(ofOther)
})

test.each<[string, EngineChoice, boolean]>([
  ["sqlite", "sqlite", true],
  ["a custom engine", dataOnly, false],
  ["a custom engine with its own log", whole, false]
])("the advice for a damaged store on %s names a salvage only if it can work", async (name, engine, isAdvised) => {
  const directory = join(root, `damaged ${name}`)
  const opened = makeEmbeddedClient({ directory, engine })
  await run(Effect.flatMap(opened, ({ raw }) => raw.put("a", one)))
  const files = readdirSync(join(directory, "store"), { recursive: true, encoding: "utf8" })
  rmSync(join(directory, "store", files.find((path) => path.endsWith("raft.db"))!))
  const message = await refusal(opened)
  expect(message).toContain("the store has no other replica, so restore a backup")
  expect(message.includes("salvage")).toBe(isAdvised)
})

test("an engine that is not durable has no directory", async () => {
  const engine: DataEngineFactory = {
    kind: "heap",
    durable: false,
    openEngine: () => Effect.sync(() => makeMemoryEngine())
  }
  const read = Effect.flatMap(makeEmbeddedClient({ engine }), ({ raw }) =>
    Effect.andThen(raw.put("a", one), raw.get("a"))
  )
  expect(await run(read)).toEqual(one)
  expect(await refusal(makeEmbeddedClient({ engine, directory: root }))).toContain("the heap engine has no directory")
  const directory = dirname(file("durable/engine", "sqlite"))
  const inServer = Effect.flatMap(loadEngine(engine), ({ layer }) => Layer.build(layer({ directory })))
  expect(await refusal(inServer)).toContain('written by engine "sqlite"')
})

test("the store locks the directory for the engine, and does not replace a lost Raft log", async () => {
  const directory = join(root, "locked")
  let opens = 0
  const counted: DataEngineFactory = {
    ...dataOnly,
    openEngine: () =>
      Effect.map(
        Effect.sync(() => opens++),
        () => makeMemoryEngine()
      )
  }
  const opened = Effect.flatMap(loadEngine(counted), ({ layer }) => Layer.build(layer({ directory })))
  expect(await refusal(Effect.andThen(opened, opened))).toContain("has this directory open")
  rmSync(join(directory, "raft"), { recursive: true })
  expect(await refusal(opened)).toContain("raft/raft.db is missing")
  expect(opens).toBe(1)
})

test.each<[string, EngineChoice]>([
  ["there is no file", join(root, "absent.js")],
  ["no package of this name is installed", "@reefkv/absent"],
  ["cannot be loaded: no licence", file("throws.mjs", 'throw new Error("no licence")')],
  ["exports neither engineFactory nor a default", file("none.mjs", "export const a = 1")],
  ["expected a factory", file("number.mjs", "export default 1")],
  ["durable must be true or false", file("common.cjs", 'module.exports = { kind: "a", layer() {} }')],
  ["as defineEngine", file("plain.mjs", 'export default { kind: "a", durable: true, open() {} }')],
  ["its kind must be", { ...dataOnly, kind: "./a.js" }],
  ["of a built-in engine", { ...dataOnly, kind: "sqlite" }]
])("refused before a directory is created: %s", async (message, engine) => {
  const directory = join(root, "never")
  expect(await refusal(makeEmbeddedClient({ directory, engine }))).toContain(message)
  expect(existsSync(directory)).toBe(false)
})

test("a tool does not import what a marker names", async () => {
  file("marked/store/engine", file("named.mjs", 'throw new Error("imported")'))
  expect(await refusal(makeToolClient(join(root, "marked")))).toContain("set REEFKV_STORAGE_ENGINE")
})

test("paths and packages are found from the configuration file", () => {
  const config = join(root, "project/config/reefkv.toml")
  file("project/node_modules/@a/b/package.json", JSON.stringify({ exports: { "./c": { import: "./d.js" } } }))
  const places = {
    "./a.js": "config/a.js",
    "b/a.js": "config/b/a.js",
    "@a/b/c": "node_modules/@a/b/d.js",
    plain: "node_modules/plain/index.js"
  }
  for (const [name, place] of Object.entries(places)) {
    const path = file(`project/${place}`, "")
    expect(findEngine(name, config)).toBe(path)
  }
  expect(findEngine("RocksDB", config)).toBe("rocksdb")
})

test.each(["engineFactory", "default"])("%s is found inside the default, where Node puts CommonJS", async (name) => {
  const path = file(`${name}.mjs`, `export default { ${name}: { kind: "inner", durable: false, layer() {} } }`)
  expect((await run(loadEngine(path))).kind).toBe("inner")
})

test.each<[string, EngineChoice, EngineChoice]>([
  ["data.db", "sqlite", dataOnly],
  ["store.lock", "rocksdb", dataOnly],
  ["raft/raft.db", dataOnly, "sqlite"],
  ["data.lock", dataOnly, "rocksdb"]
])("without a marker, %s keeps another engine out (%#)", async (name, own, other) => {
  const directory = mkdtempSync(join(root, "unmarked-"))
  const opened = (engine: EngineChoice) =>
    Effect.flatMap(loadEngine(engine), ({ layer }) => Layer.build(layer({ directory })))
  await run(opened(own))
  rmSync(join(directory, "engine"))
  const before = bytesOf(directory)
  expect(await refusal(opened(other))).toContain(`holds ${name}`)
  expect(bytesOf(directory)).toEqual(before)
  await run(opened(own))
})

test("an engine does not get a folder that holds other files", async () => {
  const directory = dirname(dirname(file("withNotes/data/notes.txt", "mine")))
  const before = bytesOf(directory)
  const opened = Effect.flatMap(loadEngine(dataOnly), ({ layer }) => Layer.build(layer({ directory })))
  expect(await refusal(opened)).toContain("holds files that belong to no store")
  expect(bytesOf(directory)).toEqual(before)
})
