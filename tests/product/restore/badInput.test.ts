/** A restore refuses what it cannot restore exactly, names the cause, and leaves nothing that looks whole. */
import { expect, test } from "bun:test"
import { logName, makeMemoryArchive, readTimeline, restoreAt, restoreIfEmpty, verifyArchive } from "@reefkv/backup"
import { Deferred, Effect } from "effect"
import { closeArchive, inWorld, moment, openStore, startWriter } from "../writerWorld.ts"

/** A restore keeps no copies of a folder's objects, so a test can stop it at its second read of the log. */
const folderName = "/archive"

const fill = Effect.fnUntraced(function* (store, archive) {
  yield* store.write({ a: "0", b: "0" })
  const writer = yield* startWriter(store, archive)
  yield* writer.flush
  const times = []
  for (const value of ["1", "2", "3"]) {
    yield* store.write({ a: value, b: undefined })
    times.push(yield* moment)
    yield* writer.flush
  }
  yield* Effect.andThen(writer.close, closeArchive(archive))
  return times
})

const refusalOf = Effect.fnUntraced(function* (restore) {
  const target = yield* openStore()
  const { message } = yield* Effect.flip(restore(target.endpoint))
  expect(yield* target.all).toEqual({})
  return message
}, Effect.scoped)

test(
  "a time outside the archive or in a gap, a target with data, and an archive that is away are refused",
  inWorld(function* ({ archive, store }) {
    const [first] = yield* fill(store, archive)
    const at = (ms) => refusalOf((target) => restoreAt(archive, target, { at: ms }))
    expect(yield* at(first - 60_000)).toMatch(/before the archive's oldest base.*can restore the times from/)
    expect(yield* at(first + 60_000)).toContain("after the archive's last entry")
    expect((yield* Effect.flip(restoreAt(archive, store.endpoint))).message).toContain("is not empty")
    const away = makeMemoryArchive({ isAway: true })
    expect(yield* refusalOf((target) => restoreIfEmpty(target, away))).toContain("the archive is away")

    const inGap = yield* moment
    const next = yield* openStore()
    yield* restoreAt(archive, next.endpoint, { at: first })
    expect(yield* next.all).toEqual({ a: "1" })
    yield* (yield* startWriter(next, archive)).flush
    expect(yield* at(inGap)).toContain("in a gap of the archive")
  })
)

test(
  "a missing, cut, changed or foreign object is named by a restore and by a verification",
  inWorld(function* ({ archive, store }) {
    yield* store.raw.put("raw", "bytes")
    yield* fill(store, archive)
    const foreign = makeMemoryArchive()
    yield* fill(yield* openStore(), foreign)
    expect((yield* verifyArchive(archive)).problems).toEqual([])
    const inLog = logName((yield* readTimeline(archive)).last.number - 1)
    const inBase = [...archive.objects.keys()].filter((name) => name.startsWith("base/"))
    const damages = [
      () => undefined,
      (bytes) => bytes.subarray(0, bytes.length >> 1),
      (bytes) => Uint8Array.from(bytes, (byte, i) => (i === bytes.length >> 1 ? byte ^ 1 : byte))
    ]
    const cases = [inLog, ...inBase].flatMap((name) => damages.map((damage) => [name, damage]))
    for (const [name, damage] of [...cases, [inLog, () => foreign.objects.get(inLog)]]) {
      const objects = new Map(archive.objects)
      const bytes = damage(objects.get(name))
      if (bytes === undefined) objects.delete(name)
      else objects.set(name, bytes)
      const damaged = makeMemoryArchive({ objects })
      const named = name === inLog ? name : name.split("/")[1]
      expect(yield* refusalOf((target) => restoreIfEmpty(target, damaged))).toContain(named)
      expect((yield* verifyArchive(damaged)).problems.join()).toContain(named)
    }
  })
)

test(
  "a damaged last object hides the newest state, and the times before it can be restored",
  inWorld(function* ({ archive, store }) {
    const [first] = yield* fill(store, archive)
    const name = logName((yield* readTimeline(archive)).last.number)
    archive.objects.set(name, archive.objects.get(name).subarray(0, -1))
    expect(yield* refusalOf((target) => restoreIfEmpty(target, archive))).toContain(name)
    expect(yield* refusalOf((target) => restoreAt(archive, target))).toContain("can restore the times from")
    expect((yield* verifyArchive(archive)).problems.join()).toContain(name)
    const target = yield* openStore()
    yield* restoreAt(archive, target.endpoint, { at: first })
    expect(yield* target.all).toEqual({ a: "1" })
  })
)

test(
  "an interrupted restore is marked, refuses another time and another archive, and continues",
  inWorld(function* ({ archive, store }) {
    const [first, second] = yield* fill(store, archive)
    const foreign = makeMemoryArchive()
    yield* fill(yield* openStore(), foreign)
    const { endpoint, ...target } = yield* openStore()
    const reached = Deferred.makeUnsafe()
    let isWriting = false
    const read = (name) =>
      isWriting && name.startsWith("log/")
        ? Effect.andThen(Deferred.succeed(reached, undefined), Effect.never)
        : archive.read(name)
    const onProgress = ({ step }) => (isWriting ||= step === "base")
    yield* Effect.raceFirst(
      restoreAt({ ...archive, name: folderName, read }, endpoint, { at: second, onProgress }),
      Deferred.await(reached)
    )
    expect(yield* target.all).toEqual({ a: "0", b: "0" })
    const others = [
      restoreAt(archive, endpoint, { at: first }),
      restoreAt(archive, endpoint),
      restoreAt(foreign, endpoint)
    ]
    for (const other of [...others, restoreIfEmpty(endpoint, archive)]) {
      expect((yield* Effect.flip(other)).message).toContain("unfinished restore")
    }
    yield* restoreAt(archive, endpoint, { at: second })
    expect(yield* target.all).toEqual({ a: "2" })
    expect(yield* endpoint.records.get("restore")).toBeUndefined()
  })
)

test(
  "an interrupted restore begins again if its target was emptied meanwhile",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ c: "only in the base" })
    yield* fill(store, archive)
    const { endpoint, ...target } = yield* openStore()
    const reached = Deferred.makeUnsafe()
    let isWriting = false
    const read = (name) =>
      isWriting && name.startsWith("log/")
        ? Effect.andThen(Deferred.succeed(reached, undefined), Effect.never)
        : archive.read(name)
    const onProgress = ({ step }) => (isWriting ||= step === "base")
    yield* Effect.raceFirst(
      restoreAt({ ...archive, name: folderName, read }, endpoint, { onProgress }),
      Deferred.await(reached)
    )
    yield* target.write({ a: undefined, b: undefined, c: undefined })
    expect(yield* restoreAt(archive, endpoint)).toMatchObject({ keys: 2 })
    expect(yield* target.all).toEqual({ a: "3", c: "only in the base" })
  })
)

test(
  "new timestamps are above those of an archive whose clock was ahead",
  inWorld(function* ({ archive, store }) {
    yield* store.endpoint.raiseTimestamps((yield* store.endpoint.data.timestamp) + (60_000n << 18n))
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.endpoint.raiseTimestamps((yield* store.endpoint.data.timestamp) + (60_000n << 18n))
    yield* store.write({ a: "1" })
    yield* writer.flush
    const { bases, last } = yield* readTimeline(archive)
    const { endpoint } = yield* openStore()
    yield* restoreAt(archive, endpoint, { at: bases[0].timestamp })
    expect(yield* endpoint.data.timestamp).toBeGreaterThan(last.to)
  })
)
