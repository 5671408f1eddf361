/** The promises of "Convert to another engine" in docs/engines.md, on small directories. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { allFamilies, Engine, RaftLog, readMarkerFile } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { MemoryEngine } from "@reefkv/engine-memory"
import { takeLock } from "@reefkv/engine-sqlite"
import { Context, Effect, Layer } from "effect"
import { damageLeaf } from "../../../engine-sqlite/src/testingBlocks.ts"
import { open } from "../../src/clients/open.ts"
import { convertDirectory, type Step, undoConversion } from "../../src/convert/convert.ts"
import { loadEngine } from "../../src/engines/loadEngine.ts"
import { directoryBytes, expectRefusal, scratch } from "../scratch.ts"
import { dump, fill, type Store, text } from "./sample.ts"

type Paths = { readonly source: string; readonly target: string }

const ignore = (_: Step) => {}
const convert = (paths: Paths, engine = "sqlite", onStep = ignore) => convertDirectory({ ...paths, onStep }, engine)
const undo = (paths: Paths, onStep = ignore) => undoConversion({ ...paths, onStep }, undefined)

const withStore = <A>(directory: string, use: (store: Store) => Effect.Effect<A, unknown>, engine = "sqlite") =>
  Effect.flatMap(loadEngine(engine), ({ layer }) =>
    Effect.provide(Effect.flatMap(Effect.all({ engine: Engine, raftLog: RaftLog }), use), layer({ directory }))
  ).pipe(Effect.runPromise)
const dumpOf = (directory: string, engine?: string) =>
  withStore(directory, (store) => Effect.succeed(dump(store)), engine)
const vote = (directory: string) =>
  withStore(directory, ({ raftLog }) => raftLog.append([{ groupId: 1, entries: [], state: text("a later vote") }]))

/** Whether another process could start SQLite here. The conversion's own thread is exempt from the marks. */
const opens = (directory: string): boolean =>
  existsSync(join(directory, "data.db")) && (readMarkerFile(directory) ?? "sqlite") === "sqlite"

const shared = scratch()
let expected: ReadonlyArray<string>
beforeAll(async () => {
  expected = await withStore(shared.source, (store) => Effect.map(fill(store), () => dump(store)))
})
afterAll(() => shared[Symbol.dispose]())

const nodeParts = ["scheduler", "store"]
const withSource = (parts = [""]) => {
  const files = scratch()
  for (const part of parts) cpSync(shared.source, join(files.source, part), { recursive: true })
  if (parts === nodeParts) writeFileSync(join(files.source, ".node"), "")
  return files
}
const openParts = (directory: string) => nodeParts.filter((part) => opens(join(directory, part)))

/** Fails before a step, as a crash would. Before each earlier step it checks that at most one side opens. */
const interrupt = async (paths: Paths, run: (onStep: typeof ignore) => Effect.Effect<unknown, unknown>, at: string) => {
  const crash = new Error("crash")
  const running = run(({ action, part }) => {
    expect([openParts(paths.source), openParts(paths.target)]).toContainEqual([])
    if (`${action} ${part}` === at) throw crash
  })
  expect(await Effect.runPromise(Effect.catchDefect(running, Effect.succeed))).toBe(crash)
}

test("a store keeps its rows and its log on another engine, and its source is retired", async () => {
  using files = withSource()
  const { copied, engine } = await runScoped(convert(files, "rocksdb"))
  expect([engine, copied]).toEqual(["rocksdb", [{ part: "", rows: 3 + 2 * allFamilies.length, groups: 3, entries: 3 }]])
  expect(await dumpOf(files.target, "rocksdb")).toEqual(expected)
  await expect(dumpOf(files.source)).rejects.toMatchObject({ reason: "other-store" })
  const before = directoryBytes(files.root)
  await expectRefusal(convert({ ...files, target: join(files.root, "second") }), "it is retired")
  expect(directoryBytes(files.root)).toEqual(before)
})

test("an embedded database keeps its ids, versions, TTLs and other files, and its scheduler stays on SQLite", async () => {
  using files = scratch()
  const regionsOf = async (kv) => (await runScoped(kv.client.regions())).map(({ leader: _, ...region }) => region)
  const first = await open(files.source)
  await first.put("expires", "soon", { ttlSeconds: 500_000 })
  await first.transaction((txn) => txn.put("k", "old"))
  const past = await first.snapshot().timestamp()
  await first.transaction((txn) => txn.put("k", "new"))
  await runScoped(first.client.splitRegions(["m"]))
  const regions = await regionsOf(first)
  await expectRefusal(convert(files, "rocksdb"), "has this directory open")
  await first.close()
  mkdirSync(join(files.source, "scheduler/backups"))
  writeFileSync(join(files.source, "scheduler/backups/report"), "report", { mode: 0o400 })

  await runScoped(convert(files, "rocksdb"))
  const read = (path: string) => readFileSync(join(files.target, path), "utf8")
  expect(["scheduler/engine", "store/engine", "scheduler/backups/report"].map(read)).toEqual([
    "sqlite\n",
    "rocksdb\n",
    "report"
  ])
  expect(statSync(join(files.target, "scheduler/backups/report")).mode & 0o777).toBe(0o400)
  await using kv = await open({ directory: files.target, engine: "rocksdb" })
  expect(await regionsOf(kv)).toEqual(regions)
  expect(await kv.getTtl("expires")).toBeWithin(400_000, 500_002)
  expect(await kv.snapshot({ timestamp: past }).getString("k")).toBe("old")
  expect(await kv.snapshot().getString("k")).toBe("new")
})

test("a refusal changes no byte", async () => {
  using files = withSource(nodeParts)
  const { root, source, target } = files
  const at = (name: string) => join(root, name)
  cpSync(shared.source, at("other"), { recursive: true })
  cpSync(shared.source, at("outer"), { recursive: true })
  cpSync(shared.source, at("outer/inner"), { recursive: true })
  writeFileSync(at("file"), "")
  const before = directoryBytes(root)
  const lock = takeLock(join(source, ".node.lock"))
  await expectRefusal(convert(files), "is in use")
  lock.abandon()
  await expectRefusal(convert(files, "memory"), "it is not durable")
  await expectRefusal(undo(files), "it is not retired")
  for (const [from, to, message] of [
    [source, at("other"), "it is not empty"],
    [source, join(source, "inner"), "is inside the source"],
    [source, at("file"), "is a file"],
    [join(source, "store"), target, "only one part of a node"],
    [at("outer"), target, "inner is another data directory"],
    [root, `${root}-copy`, "it is not the data directory"],
    [at("absent"), target, "no such directory"]
  ]) {
    await expectRefusal(convert({ source: from, target: to }), message)
  }
  symlinkSync(at("absent"), target)
  await expectRefusal(convert(files), "is a symbolic link")
  rmSync(target)
  expect(directoryBytes(root)).toEqual(before)
})

test.each([
  [
    "a changed byte",
    (path) => writeFileSync(path, readFileSync(path, "latin1").replace("in lock", "in lack"), "latin1")
  ],
  ["a lost block", (path) => expect(damageLeaf(path, "lock", text("k"), "delete")).toBe(true)]
])("a source with %s is refused, and not retired", async (_, damage) => {
  using files = withSource()
  damage(join(files.source, "data.db"))
  await expectRefusal(convert(files), "the source is damaged")
  expect([files.source, files.target].map(opens)).toEqual([true, false])
})

test("a copy that differs after reopening is not used", async () => {
  using files = withSource()
  const openEngine = () => Effect.map(Layer.build(MemoryEngine.layer()), Context.get(Engine))
  await expectRefusal(convert(files, { kind: "forgetful", durable: true, openEngine }), "differs from the source")
  expect(opens(files.source)).toBe(true)
  await expectRefusal(convert({ source: files.target, target: join(files.root, "next") }), "unfinished")
})

test("an interrupted conversion or undo never leaves both sides open, and the same command finishes it", async () => {
  using files = withSource(nodeParts)
  const sides = () => [openParts(files.source), openParts(files.target)]
  const converting = (onStep) => convert(files, "sqlite", onStep)
  await interrupt(files, converting, "compare scheduler")
  expect(sides()).toEqual([nodeParts, []])
  await interrupt(files, converting, "retire store")
  expect(sides()).toEqual([["store"], []])
  // The part that is not retired can still run, so the next attempt must copy it again.
  await vote(join(files.source, "store"))
  const voted = await dumpOf(join(files.source, "store"))
  await interrupt(files, converting, "publish scheduler")
  expect(sides()).toEqual([[], ["store"]])
  await expectRefusal(convert(files, "rocksdb"), "has the engine sqlite")
  expect((await runScoped(convert(files))).copied).toEqual([])
  expect(sides()).toEqual([[], nodeParts])
  expect(existsSync(join(files.target, "engine"))).toBe(false)
  expect(await dumpOf(join(files.target, "store"))).toEqual(voted)

  await interrupt(files, (onStep) => undo(files, onStep), "reinstate store")
  await runScoped(undo(files))
  expect(sides()).toEqual([nodeParts, []])
  expect(await dumpOf(join(files.source, "scheduler"))).toEqual(expected)
})

test("an undo is refused for a backup of the source, and for a target that has voted", async () => {
  using files = withSource()
  const backup = join(files.root, "backup")
  cpSync(files.source, backup, { recursive: true })
  await runScoped(convert(files))
  await expectRefusal(undo({ ...files, target: backup }), "is not its copy")
  await vote(files.target)
  await expectRefusal(undo(files), "has been started")
  expect([files.source, files.target, backup].map(opens)).toEqual([false, true, true])
})

test("a copy whose raft.db has a wrong free list is not used", async () => {
  using files = withSource()
  const log = join(files.target, "raft.db")
  const onStep = ({ action }: Step) => {
    // The last byte of the number of free pages, in the header of the file.
    if (action === "compare") writeFileSync(log, readFileSync(log).fill(9, 39, 40))
  }
  await expectRefusal(convert(files, "sqlite", onStep), "checking raft.db")
  expect([opens(files.source), opens(files.target)]).toEqual([true, false])
})

test("a conversion stops if the copy of another file differs", async () => {
  using files = withSource(nodeParts)
  writeFileSync(join(files.source, "notes"), "of the operator")
  using _ = spyOn(fs, "copyFileSync").mockImplementation((from, to) => writeFileSync(to, readFileSync(from).fill(0)))
  await expectRefusal(convert(files), `differs from ${join(files.source, "notes")}`)
  expect([openParts(files.source), openParts(files.target)]).toEqual([nodeParts, []])
})
