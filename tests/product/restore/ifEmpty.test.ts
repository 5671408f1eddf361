import { expect, test } from "bun:test"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makeMemoryArchive, restoreAt, restoreDirectoryIfEmpty, restoreIfEmpty } from "@reefkv/backup"
import { Deferred, Effect, Stream } from "effect"
import { closeArchive, dayMs, inWorld, moment, openStore, startWriter, viewOf } from "../writerWorld.ts"

const away = () => makeMemoryArchive({ isAway: true })

test(
  "an empty store gets the newest state and continues the archive, and a store with data does not need the archive",
  inWorld(function* ({ archive, store }) {
    expect(yield* restoreIfEmpty(store.endpoint, archive)).toBeUndefined()
    yield* store.write({ a: "1", b: "1" })
    expect(yield* restoreIfEmpty(store.endpoint, away())).toBeUndefined()
    const first = yield* startWriter(store, archive)
    yield* first.flush
    yield* store.write({ a: undefined, c: "2" })
    yield* first.flush
    yield* Effect.andThen(first.close, closeArchive(archive))

    const next = yield* openStore()
    expect(yield* restoreIfEmpty(next.endpoint, archive)).toMatchObject({ keys: 2, changes: 2 })
    expect(yield* next.all).toEqual({ b: "1", c: "2" })
    yield* next.write({ b: undefined, c: undefined })
    yield* (yield* startWriter(next, archive)).flush
    // Its user has deleted all keys, so it is not new.
    expect(yield* restoreIfEmpty(next.endpoint, away())).toBeUndefined()
  })
)

test(
  "a shared store is not restored from the archive that another of its processes has just begun",
  inWorld(function* ({ archive, store }) {
    const otherProcess = yield* Effect.cached(
      Effect.gen(function* () {
        yield* (yield* startWriter(store, archive)).flush
        yield* store.write({ a: "1" })
      })
    )
    const list = (...args) => Stream.unwrap(Effect.map(otherProcess, () => archive.list(...args)))
    expect(yield* restoreIfEmpty(store.endpoint, { ...archive, list })).toBeUndefined()
    expect(yield* store.all).toEqual({ a: "1" })
  })
)

test("a new directory gets the newest state once, however many ask at the same time", async () => {
  const archive = makeMemoryArchive()
  await inWorld(function* ({ store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.write({ a: "1" })
    yield* Effect.andThen(writer.flush, closeArchive(archive))
  })()
  const parent = mkdtempSync(join(tmpdir(), "reefkv-restore-"))
  const directory = join(parent, "app.db")
  const story = Effect.gen(function* () {
    expect(yield* restoreDirectoryIfEmpty(directory, makeMemoryArchive())).toBeUndefined()
    expect(existsSync(directory)).toBe(false)
    const restore = restoreDirectoryIfEmpty(directory, archive)
    const results = yield* Effect.all([restore, restore], { concurrency: 2 })
    expect(results.map((restored) => restored?.keys).sort()).toEqual([1, undefined])
    expect(yield* restoreDirectoryIfEmpty(directory, away())).toBeUndefined()
    expect(yield* (yield* openStore({ directory })).all).toEqual({ a: "1" })
  })
  await Effect.runPromise(Effect.scoped(story)).finally(() => rmSync(parent, { recursive: true }))
})

test(
  "an interrupted restore does not end with an old state if the archive has gone on",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* store.write({ a: "1" })
    yield* Effect.andThen(writer.flush, closeArchive(archive))
    const interrupted = Effect.fnUntraced(function* (restore) {
      const target = yield* openStore()
      const reached = Deferred.makeUnsafe()
      const onProgress = ({ step }) => step === "base" && Deferred.doneUnsafe(reached, Effect.void)
      yield* Effect.raceFirst(restore(target.endpoint, { onProgress }), Deferred.await(reached))
      return target
    })
    const ifEmpty = (endpoint, options) => restoreIfEmpty(endpoint, archive, options)
    const [early, late] = [yield* interrupted(ifEmpty), yield* interrupted(ifEmpty)]
    yield* store.write({ a: "2" })
    yield* Effect.andThen(writer.flush, closeArchive(archive))
    yield* ifEmpty(early.endpoint)
    expect(yield* early.all).toEqual({ a: "2" })

    // A database goes back in time, so the log of the first base ends.
    const atMs = yield* moment
    yield* store.write({ lost: "1" })
    yield* Effect.andThen(writer.flush, writer.close)
    const back = yield* Effect.tap(openStore(), ({ endpoint }) => restoreAt(archive, endpoint, { at: atMs }))
    yield* Effect.andThen((yield* startWriter(back, archive)).flush, closeArchive(archive))
    expect((yield* Effect.flip(ifEmpty(late.endpoint))).message).toContain("has a newer state")
  })
)

/** The states of an archive, in each of which retention has deleted the base that the state before restores. */
const agingStates = async (count: number) => {
  const states = []
  await inWorld(function* ({ archive, skip, store }) {
    const writer = yield* startWriter(store, archive, 3_600_000)
    for (let state = 0; state < count; state++) {
      for (const key of ["a", "b"]) {
        yield* store.write({ [`only${state - 1}`]: undefined, [`only${state}`]: key })
        yield* writer.flush
        yield* skip(21 * dayMs)
        yield* writer.flush
      }
      yield* closeArchive(archive)
      states.push(new Map(archive.objects))
    }
  })()
  return states
}

/** The archive advances to its next state whenever a restore reads the rows of a base that it still has. */
const advancing = ([first, ...later]) => {
  const archive = makeMemoryArchive({ objects: new Map(first) })
  const read = (name: string) =>
    Effect.suspend(() => {
      const next = name.endsWith(".txn") && archive.objects.has(name) ? later.shift() : undefined
      if (next !== undefined) archive.objects.clear()
      for (const [key, bytes] of next ?? []) archive.objects.set(key, bytes)
      return archive.read(name)
    })
  return { ...viewOf(archive), read }
}

test("a restore begins again if retention deletes its base, at most five times", async () => {
  const states = await agingStates(7)
  await inWorld(function* ({ store }) {
    expect((yield* Effect.flip(restoreIfEmpty(store.endpoint, advancing(states)))).message).toContain(
      "deleted the base"
    )
    yield* restoreIfEmpty(store.endpoint, advancing(states.slice(1)))
    expect(yield* store.all).toEqual({ only6: "b" })
  })()
  const parent = mkdtempSync(join(tmpdir(), "reefkv-restore-"))
  const directory = join(parent, "app.db")
  const story = Effect.gen(function* () {
    const restored = yield* restoreDirectoryIfEmpty(directory, advancing(states.slice(0, 3)))
    expect(restored).toMatchObject({ keys: 1, damaged: [] })
    expect(yield* (yield* openStore({ directory })).all).toEqual({ only2: "b" })
  })
  await Effect.runPromise(Effect.scoped(story)).finally(() => rmSync(parent, { recursive: true }))
})
