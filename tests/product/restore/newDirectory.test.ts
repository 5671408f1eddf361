/** A restore into a new directory writes straight into the engine. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ArchiveError, restoreAt, restoreDirectory, restoreManualDirectory } from "@reefkv/backup"
import { Effect } from "effect"
import { open } from "../../../packages/reefkv/src/index.ts"
import { inWorld, openStore, startWriter } from "../writerWorld.ts"
import { counting, twoBases, without } from "./twoBases.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-load-"))
afterAll(() => rmSync(root, { recursive: true }))
let made: Effect.Success<ReturnType<typeof twoBases>>
beforeAll(
  inWorld(function* (world) {
    made = yield* twoBases(world)
  })
)
const story = (steps) => () => Effect.runPromise(Effect.scoped(Effect.gen(steps)))

const expectWhole = Effect.fnUntraced(function* (directory: string, { keys }) {
  const store = yield* openStore({ directory, onClockWarning() {} })
  expect(yield* store.all).toEqual(made.all)
  expect(String(Buffer.from(yield* store.raw.get("raw")))).toBe("bytes")
  expect(keys).toBe(Object.keys(made.all).length + 1)
  yield* store.write({ kept: "changed" })
  expect(yield* store.all).toEqual({ ...made.all, kept: "changed" })
})

test(
  "an interrupted load does not open, and continues after its finished files with one download of each object",
  story(function* () {
    const directory = join(root, "interrupted")
    const denied = new ArchiveError({ reason: "denied", message: "expired" })
    const read = (name) => (name.endsWith(".raw") ? Effect.fail(denied) : made.archive.read(name))
    expect((yield* Effect.flip(restoreDirectory({ ...made.archive, read }, directory))).message).toBe("expired")
    expect((yield* Effect.flip(openStore({ directory }))).message).toContain("has not finished")
    const counted = counting(made.archive)
    yield* expectWhole(directory, yield* restoreDirectory(counted, directory))
    expect(counted.names).toEqual([...new Set(counted.names)].filter((name) => !name.endsWith(".txn")))
  })
)

test(
  "the keys of a base that turns out damaged do not stay",
  story(function* () {
    const { archive, bases, quiet } = made
    const directory = join(root, "damaged")
    const damaged = without(archive, (name) => name.includes(bases[0].timestamp) && name.endsWith(".raw"))
    expect((yield* restoreDirectory(damaged, directory, { at: quiet.at })).damaged).toHaveLength(1)
    expect(yield* (yield* openStore({ directory, onClockWarning() {} })).all).toEqual(quiet.all)
  })
)

test("the keys of a download that breaks off before its checksum do not stay", async () => {
  const large = "l".repeat(700_000)
  const archives = []
  for (const changes of [
    { a: large, b: large },
    { x: large, y: large }
  ]) {
    await inWorld(function* ({ archive, store }) {
      yield* store.write(changes)
      yield* (yield* startWriter(store, archive)).flush
      archives.push(without(archive, () => false))
    })()
  }
  const [archive, other] = archives
  const wrongNames = [...other.objects.keys()].filter((name) => name.endsWith(".txn"))
  const cut = new ArchiveError({ reason: "unreachable", message: "the connection was closed" })
  const read = (name) =>
    name.endsWith(".txn") && wrongNames.length > 0
      ? Effect.map(other.read(wrongNames.pop()), (pieces) =>
          Effect.filterOrFail(
            pieces,
            (piece) => piece !== undefined,
            () => cut
          )
        )
      : archive.read(name)
  const directory = join(root, "broken off")
  await story(function* () {
    yield* restoreDirectory({ ...archive, read }, directory)
    expect(Object.keys(yield* (yield* openStore({ directory, onClockWarning() {} })).all)).toEqual(["a", "b"])
  })()
})

test(
  "a stage that was begun with transactions, as by 0.4, is continued",
  story(function* () {
    const directory = join(root, "released")
    const staged = yield* openStore({ directory: join(directory, ".restoring", "database"), onClockWarning() {} })
    const data = {
      ...staged.endpoint.data,
      kindsFor: (kinds) =>
        staged.endpoint.data.kindsFor(kinds).map((kind) => ({ ...kind, write: () => Effect.fail("crash") }))
    }
    expect(yield* Effect.flip(restoreAt(made.archive, { ...staged.endpoint, data }, { jobs: 1 }))).toBe("crash")
    expect(yield* staged.all).toEqual(made.quiet.all)
    yield* staged.close
    yield* expectWhole(directory, yield* restoreDirectory(made.archive, directory))
  })
)

test("an incremental manual backup is loaded with its TTLs, and without its history", async () => {
  const [full, folder, directory] = ["full", "next", "manual"].map((name) => join(root, name))
  await using db = await open()
  const keys = Array.from({ length: 100 }, (_, i) => `key${i}`)
  await db.raw.transaction((tx) => {
    for (const [i, key] of keys.entries()) tx.put(key, "v".repeat(6 * i))
  })
  await db.raw.put("raw", "bytes", { ttlSeconds: 3_600 })
  await db.backup(full)
  await db.raw.transaction((tx) => tx.delete("key7"))
  const { timestamp } = await db.backup(folder, { since: full })
  const options = { folder, jobs: 4, progressOf: () => ({ show() {}, end() {} }) }
  expect(await Effect.runPromise(Effect.scoped(restoreManualDirectory(directory, options, () => {})))).toMatchObject({
    keys: 100
  })
  await using copy = await open(directory)
  expect(await copy.raw.snapshot().scan().toArray()).toEqual(await db.raw.snapshot().scan().toArray())
  expect(await copy.raw.getTtl("raw")).toBeWithin(3_000, 3_602)
  await expect(copy.raw.snapshot({ timestamp }).get("key1")).rejects.toMatchObject({
    reason: "too-old",
    code: "history-restored"
  })
})
