/** `ctl convert`: round trips, refusals, interruptions, and what the previous release makes of both directories. */

import { expect, test } from "bun:test"
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync
} from "node:fs"
import { join } from "node:path"
import { open } from "@reefkv/embedded"
import { allFamilies, checkDirectoryMarker, Engine, WriteBatch } from "@reefkv/engine"
import { takeLock } from "@reefkv/engine-sqlite"
import { startNode } from "@reefkv/node"
import { directoryBytes, freeAddresses } from "@reefkv/node/testing"
import { EMPTY } from "@reefkv/wire"
import { Context, Effect, Layer, Logger } from "effect"
import { watchSyncs } from "../../../packages/base/src/disk/testing.ts"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { MemoryEngine } from "../../../packages/engine-memory/src/index.ts"
import { damageLeaf } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { pairsIn, unpack } from "../releases/archives.ts"
import { checkoutOf, hasCommit, previousRelease } from "../releases/checkout.ts"
import { centurySeconds, rawPairs } from "../releases/sample.ts"
import { upgraded } from "../releases/upgraded.ts"
import { changeFile, salvage, scratch } from "../salvage/support.ts"
import { convert, failingAt, logEngine, undo, withLogEngine, withStore } from "./support.ts"

const text = (value: string) => new TextEncoder().encode(value)
const hex = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString("hex")

/** With `count` above the size of a batch, rows and entries span several batches. */
const fillStore = (directory: string, count = 3) =>
  withStore(directory, "sqlite", (engine, raftLog) => {
    const batch = new WriteBatch()
    for (const cf of allFamilies) batch.put(cf, text("k"), text(`value in ${cf}`)).put(cf, text("k\0"), EMPTY)
    for (let i = 0; i < count; i++) batch.put("write", text(`row ${i}`), text(`${i}`))
    const entries = Array.from({ length: count }, (_, i) => ({
      index: 8 + i,
      term: 3,
      kind: i % 3,
      data: text(`${i}`)
    }))
    const appended = raftLog.append([
      { groupId: 1, entries: [], state: text("only a vote") },
      { groupId: 2, entries, reset: { index: 7, term: 2 }, state: text("state") },
      { groupId: 9, entries: [], reset: { index: 5, term: 5 } }
    ])
    return Effect.andThen(engine.write(batch, { sync: true }), appended)
  })

const dump = (directory: string, kind: string) =>
  withStore(directory, kind, (engine, raftLog) =>
    Effect.sync(() => {
      const lines: Array<string> = []
      for (const cf of allFamilies) {
        engine.latest.scan(cf, { start: EMPTY, end: EMPTY, limit: 1e6 }, (key, value) => {
          lines.push(`${cf} ${hex(key)} ${hex(value)}`)
        })
      }
      for (const id of raftLog.groups()) {
        const { lastIndex, state, truncated } = raftLog.group(id)!
        lines.push(`group ${id} ${truncated.index} ${truncated.term} ${hex(state)}`)
        if (lastIndex === truncated.index) continue
        for (const { data, index, kind, term } of raftLog.entries(id, truncated.index + 1, lastIndex + 1, 1e9)) {
          lines.push(`${index} ${term} ${kind} ${hex(data)}`)
        }
      }
      return lines
    })
  )

const accepts = (directory: string, kind: string): boolean => {
  try {
    checkDirectoryMarker(directory, kind)
    return existsSync(directory)
  } catch {
    return false
  }
}

test("a store keeps all families and its log on every engine, and only the source's marker changes", async () => {
  using files = scratch()
  using _ = withLogEngine()
  await fillStore(files.source, 4_200)
  const expected = await dump(files.source, "sqlite")
  const { engine: __, ...before } = directoryBytes(files.source)
  let from = files.source
  for (const [i, engine] of ["rocksdb", logEngine, "sqlite"].entries()) {
    const to = join(files.root, `copy-${i}`)
    expect((await convert(from, to, engine)).copied).toEqual([{ part: "", rows: 4_214, groups: 3, entries: 4_200 }])
    expect(await dump(to, engine)).toEqual(expected)
    from = to
  }
  expect(directoryBytes(files.source)).toEqual({ ...before, engine: expect.any(String) })
  await expect(dump(files.source, "sqlite")).rejects.toThrow(/is retired, .* to \S+copy-0; use that directory/)
  await expect(dump(from, "rocksdb")).rejects.toThrow("use `reefkv ctl convert")
})

test("an embedded database keeps versions, TTLs and other files", async () => {
  using files = scratch()
  using _ = withLogEngine()
  const first = await open(files.source)
  await first.put("expires", "soon", { ttlSeconds: 5_000 })
  await first.transaction(async (tx) => void (await tx.put("k", "old")))
  const past = await first.snapshot().timestamp()
  await first.transaction(async (tx) => void (await tx.put("k", "new")))
  await first.close()
  mkdirSync(join(files.source, "scheduler/backups"))
  for (const name of ["scheduler/backups/report", "secret"])
    writeFileSync(join(files.source, name), name, { mode: 0o400 })
  let from = files.source
  for (const [i, engine] of ["rocksdb", logEngine, "sqlite"].entries()) {
    const to = join(files.root, `copy-${i}`)
    expect(await runAt(usualAddress, "convert", from, to, "--engine", engine)).toEqual([
      expect.stringContaining(`${to} is ready`)
    ])
    await using kv = await open({ directory: to, engine })
    expect(await kv.getTtl("expires")).toBeWithin(4_000, 5_002)
    expect(await pairsIn(kv.snapshot({ timestamp: past }))).toEqual([[hex(text("k")), hex(text("old"))]])
    expect(await pairsIn(kv.snapshot())).toEqual([[hex(text("k")), hex(text("new"))]])
    from = to
  }
  expect(readFileSync(join(from, "scheduler/backups/report"), "utf8")).toBe("scheduler/backups/report")
  expect(statSync(join(from, "secret")).mode & 0o777).toBe(0o400)
  await expect(open(files.source)).rejects.toThrow("is retired")
})

test("a killed database of the first release keeps both of its stores", async () => {
  using files = await unpack("306224a8/embedded-killed")
  const [source, target] = [join(files.directory, "store"), join(files.directory, "copy")]
  await expect(convert(source, target, "rocksdb")).rejects.toThrow(`reefkv ctl upgrade ${source}`)
  await convert(await upgraded(source), target, "rocksdb")
  // This creates the second store.
  const first = await open({ directory: target, engine: "rocksdb" })
  await first.transaction(async (tx) => void (await tx.put("k", "v")))
  await first.close()
  expect((await convert(target, `${target}-2`, "sqlite")).copied).toHaveLength(4)
  await using kv = await open(`${target}-2`)
  expect(await pairsIn(kv)).toEqual(rawPairs)
  expect(await pairsIn(kv.snapshot())).toEqual([[hex(text("k")), hex(text("v"))]])
  expect(await kv.getTtl("century")).toBeWithin(centurySeconds / 2, centurySeconds * 1.01)
})

test("a node starts on the new engine with its ids, and its source does not", async () => {
  using files = scratch()
  const [host = ""] = freeAddresses(1)
  const idsOf = (directory: string, engine: string) =>
    startNode({
      directory,
      host,
      settings: { "storage.engine": engine, "server.graceful-shutdown-timeout": "0s" }
    }).pipe(
      Effect.map(({ clusterId, store }) => [clusterId, store.storeId]),
      Effect.scoped,
      Effect.provide(Logger.layer([])),
      Effect.runPromise
    )
  const ids = await idsOf(files.source, "sqlite")
  await expect(convert(join(files.source, "store"), files.target, "rocksdb")).rejects.toThrow("only one part of a node")
  await convert(files.source, files.target, "rocksdb")
  await expect(idsOf(files.source, "sqlite")).rejects.toThrow("is retired")
  expect(await idsOf(files.target, "rocksdb")).toEqual(ids)
  await expect(undo(files.source, files.target)).rejects.toThrow("has been started")
  await convert(files.target, join(files.root, "back"), "sqlite")
  expect(await idsOf(join(files.root, "back"), "sqlite")).toEqual(ids)
})

test("bad input is refused before anything is written", async () => {
  using files = scratch()
  const { root, source, target } = files
  const running = await open(source)
  await expect(convert(source, target, "rocksdb")).rejects.toThrow("has this directory open")
  await running.close()
  const guest = takeLock(join(source, `scheduler/guest-${crypto.randomUUID()}.lock`))
  const before = directoryBytes(root)
  await expect(convert(source, target, "rocksdb")).rejects.toThrow("is in use")
  guest.release()
  for (const [from, to, engine, message] of [
    [source, root, "rocksdb", "it is not empty"],
    [source, join(source, "inner"), "rocksdb", "is inside the source"],
    [source, target, "memory", "it is not durable"],
    [source, target, "./absent.ts", "unknown engine"],
    [root, `${root}-copy`, "rocksdb", "it is not the data directory"],
    [join(root, "absent"), target, "rocksdb", "no such directory"]
  ] as const) {
    await expect(convert(from, to, engine)).rejects.toThrow(message)
  }
  await expect(undo(source, target)).rejects.toThrow("it is not retired")
  expect(directoryBytes(root)).toEqual(before)
  await convert(source, target, "sqlite")
  await expect(convert(source, join(root, "second"), "sqlite")).rejects.toThrow(/it is retired, .* to \S+target/)
  expect(existsSync(join(root, "second"))).toBe(false)
})

test.each([
  [
    "a changed byte",
    (path: string) =>
      changeFile(path, (bytes) => Buffer.from(bytes.toString("latin1").replace("in lock", "in lack"), "latin1"))
  ],
  ["a lost block", (path: string) => expect(damageLeaf(path, "lock", text("k"), "delete")).toBe(true)]
])("a source with %s is refused, and not retired", async (_, damage) => {
  using files = scratch()
  await fillStore(files.source)
  damage(join(files.source, "data.db"))
  await expect(convert(files.source, files.target, "rocksdb")).rejects.toThrow(
    /the source is damaged: .*from its peers/
  )
  expect([accepts(files.source, "sqlite"), accepts(files.target, "rocksdb")]).toEqual([true, false])
})

test("an undo takes no backup of the source for the target", async () => {
  using files = scratch()
  await fillStore(files.source)
  const backup = join(files.root, "backup")
  cpSync(files.source, backup, { recursive: true })
  await convert(files.source, files.target, "sqlite")
  await expect(undo(files.source, backup)).rejects.toThrow("is not its copy")
  expect([accepts(files.source, "sqlite"), accepts(backup, "sqlite")]).toEqual([false, true])
})

test.each([
  ["a vote", (_, raftLog) => raftLog.append([{ groupId: 1, entries: [], state: text("other vote!") }])],
  ["a value", (engine) => engine.write(new WriteBatch().put("write", text("row 1"), text("9")), { sync: true })]
])("an undo is refused if the target has changed only %s", async (_, changeTarget) => {
  using files = scratch()
  await fillStore(files.source)
  await convert(files.source, files.target, "sqlite")
  await withStore(files.target, "sqlite", changeTarget)
  await expect(undo(files.source, files.target)).rejects.toThrow("has been started")
})

test.each(["mounted", "new/inner"])("the target %s gets the owner and the mode of the source", async (name) => {
  using files = scratch()
  await fillStore(files.source)
  mkdirSync(join(files.root, "mounted"), { mode: 0o700 })
  chmodSync(files.source, 0o700)
  if (process.geteuid() === 0)
    for (const path of [files.source, join(files.root, "mounted")]) chownSync(path, 1234, 1234)
  const target = join(files.root, name)
  await convert(files.source, target, "sqlite")
  const paths = [join(files.root, name.split("/")[0]), target, join(target, "data.db")]
  expect(paths.map((path) => statSync(path).uid)).toEqual(Array(3).fill(statSync(files.source).uid))
  expect(paths.map((path) => statSync(path).mode & 0o077)).toEqual([0, 0, 0])
})

test("a target that is a dangling link is refused", async () => {
  using files = scratch()
  await fillStore(files.source)
  symlinkSync(join(files.root, "absent"), files.target)
  await expect(convert(files.source, files.target, "sqlite")).rejects.toThrow("is a symbolic link")
})

/** It claims to be durable, and is empty at each open. */
const forgetful = (hasRawFamilies: boolean) => ({
  kind: "forgetful",
  durable: true,
  openEngine: () =>
    Effect.map(Layer.build(MemoryEngine.layer()), (built) => ({ ...Context.get(built, Engine), hasRawFamilies }))
})

test("an engine that loses rows or lacks the raw families is not used", async () => {
  using files = await unpack("384ad4f6/nodes-killed")
  const [source, target] = [await upgraded(join(files.directory, "node-1")), join(files.directory, "copy")]
  await expect(convert(source, target, forgetful(true))).rejects.toThrow("differs from the source")
  await expect(salvage(target, `${target}-saved`)).rejects.toThrow("has not finished")
  const store = join(files.directory, "lone")
  cpSync(join(source, "store"), store, { recursive: true })
  await expect(convert(store, `${store}-copy`, forgetful(false))).rejects.toThrow("needs an engine with raw families")
  await expect(convert(store, target, "sqlite")).rejects.toThrow("it is not empty")
  await convert(source, target, "rocksdb")
})

test("after a failure at any step only one side opens, and the same command finishes", async () => {
  using files = scratch()
  const parts = ["scheduler", "store-2"]
  for (const part of parts) await fillStore(join(files.source, part))
  writeFileSync(join(files.source, ".node"), "")
  const expected = await dump(join(files.source, "scheduler"), "sqlite")
  const opening = (directory: string) => parts.filter((part) => accepts(join(directory, part), "sqlite")).length
  const untilItSucceeds = async (from: ReadonlyArray<string>, run: typeof undo, winner: "source" | "target") => {
    for (let step = 0; ; step++) {
      const [source, target] = [join(files.root, `${winner}-s${step}`), join(files.root, `${winner}-t${step}`)]
      for (const [i, path] of from.entries()) cpSync(path, [source, target][i]!, { recursive: true })
      const failure = await run(source, target, failingAt(step)).then(() => undefined, String)
      if (failure === undefined) return { step, source, target }
      expect(failure).toContain("injected")
      expect(Math.min(opening(source), opening(target))).toBe(0)
      if (winner === "target" && Object.keys(directoryBytes(target)).length > 0) {
        await expect(open(target)).rejects.toThrow("is unfinished")
      }
      await run(source, target)
      expect([opening(source), opening(target)]).toEqual(winner === "source" ? [2, 0] : [0, 2])
      expect(await dump(join({ source, target }[winner], "store-2"), "sqlite")).toEqual(expected)
    }
  }
  const toSqlite: typeof undo = async (source, target, onStep) => void (await convert(source, target, "sqlite", onStep))
  const done = await untilItSucceeds([files.source], toSqlite, "target")
  expect(done.step).toBe(14)
  expect((await untilItSucceeds([done.source, done.target], undo, "source")).step).toBe(7)
})

test("a part that ran after an interrupted retirement is copied again", async () => {
  using files = scratch()
  for (const part of ["scheduler", "store-1"]) await fillStore(join(files.source, part))
  const failing = convert(files.source, files.target, "sqlite", ({ action, part }) => {
    if (action === "retire" && part === "store-1") throw new Error("injected")
  })
  await expect(failing).rejects.toThrow("injected")
  const vote = [{ groupId: 1, entries: [], state: text("a later vote") }]
  await withStore(join(files.source, "store-1"), "sqlite", (_, raftLog) => raftLog.append(vote))
  await convert(files.source, files.target, "sqlite")
  expect(await dump(join(files.target, "store-1"), "sqlite")).toContain(`group 1 0 0 ${hex(text("a later vote"))}`)
})

test("a failed sync of the retirement leaves the mark, and the target closed", async () => {
  using files = scratch()
  await fillStore(files.source)
  using syncs = watchSyncs()
  const isOfMark = ({ path }: { readonly path: string }) =>
    path === files.source && readFileSync(join(path, "engine"), "utf8").startsWith("retired")
  syncs.failOnce(isOfMark)
  await expect(convert(files.source, files.target, "sqlite")).rejects.toThrow("cannot retire")
  expect([accepts(files.source, "sqlite"), accepts(files.target, "sqlite")]).toEqual([false, false])
  await expect(convert(files.source, files.target, "rocksdb")).rejects.toThrow("has the engine sqlite")
  expect((await convert(files.source, files.target, "sqlite")).copied).toEqual([])
  await undo(files.source, files.target)
  expect([accepts(files.source, "sqlite"), accepts(files.target, "sqlite")]).toEqual([true, false])
})

test.skipIf(!hasCommit(previousRelease.commit))(
  "the previous release refuses a retired source and an unfinished target",
  async () => {
    using files = scratch()
    const released = await checkoutOf(previousRelease.commit)
    const at = (name: string) => join(files.root, name)
    await (await open(at("db"))).close()
    await fillStore(at("lone"))
    await expect(convert(at("db"), at("db-begun"), "rocksdb", failingAt(3))).rejects.toThrow("injected")
    for (const name of ["db", "lone"]) {
      const failing = convert(at(name), at(`${name}-copy`), "sqlite", ({ action }) => {
        if (action === "publish") throw new Error("injected")
      })
      await expect(failing).rejects.toThrow("injected")
    }
    const before = directoryBytes(files.root)
    const program = `
    const { open } = await import("@reefkv/embedded")
    const { Effect, Layer } = await import("effect")
    const { engineFactory } = await import(${JSON.stringify(join(released, "packages/engine-sqlite/src/index.ts"))})
    const show = (opening) => opening.then(() => console.log("opened"), (error) => console.log(error.message))
    for (const directory of ${JSON.stringify(["db", "db-copy", "db-begun"].map(at))}) await show(open(directory))
    for (const directory of ${JSON.stringify(["lone", "lone-copy"].map(at))})
      await show(Effect.runPromise(Effect.scoped(Layer.build(engineFactory.layer({ directory })))))
    process.exit()`
    const child = Bun.spawn([process.execPath, "-e", program], {
      cwd: join(released, "packages/ctl"),
      stderr: "inherit"
    })
    const [retired, unfinished] = ["the directory is retired", "that is unfinished or was undone"]
    const expected = [retired, unfinished, unfinished, retired, unfinished]
    expect((await child.stdout.text()).trim().split("\n")).toEqual(
      expected.map((part) => expect.stringContaining(part))
    )
    expect(directoryBytes(files.root)).toEqual(before)
  }
)
