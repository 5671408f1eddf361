/** A restore gets the newest raw keys that its archive has, also if it takes its transactions from an older base. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ArchiveError, readTimeline, restoreAt, restoreDirectoryIfEmpty, restoreIfEmpty } from "@reefkv/backup"
import { Effect } from "effect"
import { closeArchive, dayMs, inWorld, openStore, startWriter, viewOf } from "../writerWorld.ts"
import { without } from "./twoBases.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-raw-"))
afterAll(() => rmSync(root, { recursive: true }))

const rawKeysOf = ({ raw }) =>
  Effect.forEach(["changed", "deleted"], (key) =>
    Effect.map(raw.get(key), (value) => value && String(Buffer.from(value)))
  )

/** `before` is the archive with its first base. `after` has a second base, with other raw keys. */
const twoStates = Effect.fnUntraced(function* ({ archive, skip, store }) {
  yield* store.write({ a: "1" })
  yield* store.raw.put("changed", "old")
  yield* store.raw.put("deleted", "old")
  const writer = yield* startWriter(store, archive)
  yield* writer.flush
  yield* store.write({ b: "1".repeat(2_000) })
  yield* writer.flush
  yield* store.write({ c: "1" })
  yield* writer.flush
  const before = without(archive, () => false)
  yield* closeArchive(before)
  yield* store.raw.put("changed", "new")
  yield* store.raw.delete("deleted")
  yield* skip(2 * dayMs)
  yield* writer.flush
  yield* Effect.andThen(writer.close, closeArchive(archive))
  const { bases } = yield* readTimeline(archive)
  expect(bases).toHaveLength(2)
  return { before, after: viewOf(archive), bases, all: yield* store.all }
})

/** Fails once the base is written. A restore keeps no copies of a folder's objects, so it reads the log again then. */
const interrupted = (archive, restore) => {
  let isWriting = false
  const denied = new ArchiveError({ reason: "denied", message: "expired" })
  const read = (name) => (isWriting && name.startsWith("log/") ? Effect.fail(denied) : archive.read(name))
  const onProgress = ({ step }) => (isWriting ||= step === "base")
  return Effect.flip(restore({ ...archive, name: "/archive", read }, { onProgress }))
}

test(
  "the transactions and the raw keys each come from the newest base in which they are intact",
  inWorld(function* (world) {
    const { after, all, bases } = yield* twoStates(world)
    const isOfNewest = (name, ending) => name.includes(bases[1].timestamp) && name.endsWith(ending)
    const target = yield* openStore()
    const lostRows = without(after, (name) => isOfNewest(name, ".txn") || name.includes("/raw/"))
    expect(yield* restoreAt(lostRows, target.endpoint)).toMatchObject({
      baseTimestamp: bases[0].timestamp,
      rawTimestamp: bases[1].timestamp
    })
    expect([yield* target.all, yield* rawKeysOf(target)]).toEqual([all, ["new", undefined]])

    const other = yield* openStore()
    const lostRaw = without(after, (name) => isOfNewest(name, ".raw") || name.endsWith(`${bases[0].firstLog}`))
    const { baseTimestamp, rawTimestamp } = yield* restoreAt(lostRaw, other.endpoint)
    expect([baseTimestamp, rawTimestamp]).toEqual([bases[1].timestamp, bases[0].raw?.at(-1) ?? bases[0].timestamp])
    expect(yield* other.all).toEqual(all)
  })
)

test(
  "an interrupted restoreIfEmpty gets the raw keys that the archive has gained, from the log if the base is damaged",
  inWorld(function* (world) {
    const { after, all, bases, before } = yield* twoStates(world)
    const lost = without(after, (name) => name.endsWith(".raw") && !name.startsWith(`base/${bases[0].timestamp}/0`))
    for (const archive of [after, lost]) {
      const target = yield* openStore()
      yield* interrupted(before, (failing, options) => restoreIfEmpty(target.endpoint, failing, options))
      expect(yield* rawKeysOf(target)).toEqual(["old", "old"])
      const restored = yield* restoreIfEmpty(target.endpoint, archive)
      expect([yield* target.all, yield* rawKeysOf(target), restored.keys]).toEqual([all, ["new", undefined], 4])
      expect(restored.damaged.length > 0).toBe(archive === lost)
    }
  })
)

test(
  "with API version V1, an interrupted restore of transactions deletes nothing that a raw scan returns",
  inWorld(function* ({ archive, skip, store }) {
    const writer = yield* startWriter(store, archive)
    for (const key of ["a", "b", "c"]) {
      yield* store.write({ [key]: "1".repeat(2_000) })
      yield* writer.flush
    }
    yield* closeArchive(archive)
    const target = yield* openStore()
    const endpoint = { ...target.endpoint, data: { ...target.endpoint.data, form: { apiVersion: "V1" } } }
    yield* interrupted(archive, (failing, options) => restoreIfEmpty(endpoint, failing, options))
    yield* target.raw.put("deleted", "a row of a transaction")
    yield* skip(2 * dayMs)
    yield* Effect.andThen(writer.flush, closeArchive(archive))
    const { baseTimestamp, rawTimestamp } = yield* restoreIfEmpty(endpoint, archive)
    expect(rawTimestamp).toBeGreaterThan(baseTimestamp)
    expect(yield* rawKeysOf(target)).toEqual([undefined, "a row of a transaction"])
  })
)

test("an interrupted load of a new directory gets the raw keys that the archive has gained", async () => {
  let made: Effect.Success<ReturnType<typeof twoStates>>
  await inWorld(function* (world) {
    made = yield* twoStates(world)
  })()
  const directory = join(root, "interrupted")
  const story = Effect.gen(function* () {
    yield* interrupted(made.before, (failing, options) => restoreDirectoryIfEmpty(directory, failing, options))
    yield* restoreDirectoryIfEmpty(directory, made.after)
    const target = yield* openStore({ directory, onClockWarning() {} })
    expect([yield* target.all, yield* rawKeysOf(target)]).toEqual([made.all, ["new", undefined]])
  })
  await Effect.runPromise(Effect.scoped(story))
})
