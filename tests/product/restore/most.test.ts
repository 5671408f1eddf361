/** A restore gives the most that its archive allows, and says what it could not know. */
import { expect, test } from "bun:test"
import { logName, readLogObject, readTimeline, restoreAt, verifyArchive } from "@reefkv/backup"
import { physicalMsOf } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { dayMs, inWorld, moment, openStore, startWriter } from "../writerWorld.ts"
import { addRawCopy } from "./rawCopy.ts"
import { counting, twoBases, without } from "./twoBases.ts"

const restored = Effect.fnUntraced(function* (archive, at?) {
  const target = yield* openStore()
  return { ...(yield* restoreAt(archive, target.endpoint, { at })), all: yield* target.all }
}, Effect.scoped)

test(
  "an older base replaces a damaged one, and the result names the damage",
  inWorld(function* (world) {
    const { archive, bases, all } = yield* twoBases(world)
    for (const file of ["manifest.json", ".txn"]) {
      const damaged = without(archive, (name) => name.includes(bases[1].timestamp) && name.endsWith(file))
      const result = yield* restored(damaged)
      expect(result).toMatchObject({ baseTimestamp: bases[0].timestamp, damaged: [expect.stringContaining(file)] })
      expect(result.all).toEqual(all)
      expect((yield* verifyArchive(damaged)).restorable.at(-1).until).toBeGreaterThanOrEqual(
        physicalMsOf(result.timestamp)
      )
    }
  })
)

test(
  "a newer base replaces a damaged one only if nothing changed until it",
  inWorld(function* (world) {
    const { archive, bases, early, quiet } = yield* twoBases(world)
    const damaged = without(archive, (name) => name.includes(bases[0].timestamp))
    const result = yield* restored(damaged, quiet.at)
    expect(result.baseTimestamp).toBe(bases[1].timestamp)
    expect(result.all).toEqual(quiet.all)
    expect((yield* Effect.flip(restored(damaged, early))).message).toContain("manifest.json")
  })
)

test(
  "if each base is damaged, the error names all of them and offers none of their times",
  inWorld(function* (world) {
    const { archive, bases } = yield* twoBases(world)
    const { message } = yield* Effect.flip(restored(without(archive, (name) => name.endsWith(".txn"))))
    for (const { timestamp } of bases) expect(message).toContain(`${timestamp}/`)
    expect(message).toContain("can restore no time")
  })
)

test(
  "a newer base does not replace a lost object that had changes after the time",
  inWorld(function* (world) {
    const { archive, bases, early } = yield* twoBases(world)
    let number = bases[0].firstLog
    while ((yield* readLogObject(archive, number)).changes.length === 0) number++
    const damaged = without(archive, (name) => name === logName(number) || name.includes(bases[0].timestamp))
    expect((yield* Effect.flip(restored(damaged, early))).message).toContain("manifest.json")
  })
)

test(
  "a database that was restored around damage continues the archive with a new base",
  inWorld(function* (world) {
    const { archive, bases } = yield* twoBases(world)
    const damaged = without(archive, (name) => name.includes(bases[1].timestamp) && name.endsWith(".txn"))
    const next = yield* openStore()
    yield* restoreAt(damaged, next.endpoint)
    const writer = yield* startWriter(next, damaged)
    yield* next.write({ later: "1" })
    yield* writer.flush
    yield* world.skip(60_000)
    yield* writer.flush
    expect(yield* restored(damaged)).toMatchObject({ all: yield* next.all, damaged: [] })
  })
)

test(
  "a lost object of the log is skipped exactly if it had no changes",
  inWorld(function* ({ archive, store }) {
    for (const key of ["a", "b", "c"]) {
      const writer = yield* startWriter(store, archive)
      yield* writer.flush
      yield* store.write({ [key]: "1" })
      yield* writer.flush
      yield* writer.close
    }
    const { last } = yield* readTimeline(archive)
    const outcomes = new Set()
    for (let number = last.catalogAt + 1; number < last.number; number++) {
      const isEmpty = (yield* readLogObject(archive, number)).changes.length === 0
      const restore = restored(without(archive, (name) => name === logName(number)))
      const named = expect.stringContaining(logName(number))
      if (isEmpty) expect(yield* restore).toMatchObject({ all: { a: "1", b: "1", c: "1" }, damaged: [named] })
      else expect((yield* Effect.flip(restore)).message).toEqual(named)
      const { problems, restorable } = yield* verifyArchive(without(archive, (name) => name === logName(number)))
      expect([problems, restorable.at(-1).until === physicalMsOf(last.to)]).toEqual([[named], isEmpty])
      outcomes.add(isEmpty)
    }
    expect(outcomes.size).toBe(2)
  })
)

test(
  "a time after the last change gives the last state, unless it is in the future or the end is damaged",
  inWorld(function* ({ archive, skip, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.write({ a: "1" })
    yield* writer.flush
    yield* skip(3_600_000)
    const now = yield* moment
    const { last } = yield* readTimeline(archive)
    expect(physicalMsOf(last.to)).toBeLessThan(now - 60_000)
    for (const at of [now - 60_000, BigInt(now) << 18n]) {
      expect(yield* restored(archive, at)).toMatchObject({
        all: { a: "1" },
        completeUntil: last.to,
        timestamp: last.to
      })
    }
    expect((yield* Effect.flip(restored(archive, now + 60_000))).message).toContain("in the future")
    archive.objects.set(logName(last.number), new Uint8Array(3))
    expect((yield* Effect.flip(restored(archive, now))).message).toContain(logName(last.number))
  })
)

test(
  "a timestamp from before a restore is too old for snapshots and watches, and a later one works",
  inWorld(function* ({ archive, store }) {
    const { endpoint, txn, write } = yield* openStore()
    yield* store.write({ a: "1", b: "1" })
    const timestamp = yield* store.endpoint.data.timestamp
    yield* store.write({ b: undefined })
    yield* (yield* startWriter(store, archive)).flush
    yield* restoreAt(archive, endpoint)
    const old = txn.snapshot({ timestamp })
    for (const read of [
      old.get("a"),
      old.batchGet(["a"]),
      Stream.runCollect(old.scan()),
      Stream.runHead(txn.watch({ since: timestamp }))
    ]) {
      expect(yield* Effect.flip(read)).toMatchObject({ reason: "too-old" })
    }
    expect(yield* Effect.promise(() => old.getAsync("a").catch(({ reason }) => reason))).toBe("too-old")
    const since = yield* endpoint.data.timestamp
    yield* write({ a: undefined })
    expect(yield* txn.snapshot({ timestamp: since }).get("a")).toEqual(Uint8Array.of(0x31))
    expect((yield* Stream.runHead(txn.watch({ since }))).value.type).toBe("delete")
  })
)

test(
  "each object is downloaded once, although all are checked before the first write",
  inWorld(function* (world) {
    const counted = counting((yield* twoBases(world)).archive)
    yield* restored(counted)
    expect(counted.names).toEqual([...new Set(counted.names)])
  })
)

test(
  "an earlier copy of the raw keys replaces a damaged one",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1".repeat(100_000) })
    yield* store.raw.put("raw", "old")
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* writer.close
    yield* store.raw.put("raw", "new")
    yield* addRawCopy(store, archive)
    const [{ raw, timestamp }] = (yield* readTimeline(archive)).bases
    expect(yield* restored(archive)).toMatchObject({ rawTimestamp: raw[0], damaged: [] })
    const damaged = without(archive, (name) => name.includes("/raw/") && name.endsWith(".raw"))
    expect(yield* restored(damaged)).toMatchObject({
      rawTimestamp: timestamp,
      damaged: [expect.stringContaining("/raw/")]
    })
    expect((yield* verifyArchive(damaged)).restorable).toEqual((yield* verifyArchive(archive)).restorable)
  })
)

test(
  "a restore does not need the files of a base that have no keys, and a verification names them",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.write({ a: "1" })
    yield* writer.flush
    const damaged = without(archive, (name) => /\.(txn|raw)$/.test(name))
    expect((yield* restored(damaged)).all).toEqual({ a: "1" })
    expect(yield* verifyArchive(damaged)).toMatchObject({
      problems: [expect.stringContaining(".txn"), expect.stringContaining(".raw")],
      restorable: (yield* verifyArchive(archive)).restorable
    })
  })
)

test(
  "a continued restore names the damage that its first attempt went around",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1" })
    const large = "1".repeat(5_000_000)
    for (const changes of [{ b: large }, { b: `${large}2` }, { a: "2" }, { c: "1" }]) {
      const writer = yield* startWriter(store, archive)
      yield* writer.flush
      yield* store.write(changes)
      yield* writer.flush
      yield* writer.close
    }
    let number = (yield* readTimeline(archive)).last.catalogAt + 1
    while ((yield* readLogObject(archive, number)).changes.length > 0) number++
    const lost = logName(number)
    const damaged = without(archive, (name) => name === lost)
    const { endpoint } = yield* openStore()
    const write = (kind) => (items) =>
      items.some(({ key }) => key[0] === 0x63) ? Effect.fail("crash") : kind.write(items)
    const kindsFor = (kinds) =>
      endpoint.data.kindsFor(kinds).map((kind) => ({ ...kind, writeIf: undefined, write: write(kind) }))
    expect(yield* Effect.flip(restoreAt(damaged, { ...endpoint, data: { ...endpoint.data, kindsFor } }))).toBe("crash")
    expect((yield* restoreAt(damaged, endpoint)).damaged).toEqual([expect.stringContaining(lost)])
  })
)

test(
  "the next object replaces a lost catalog, whether that announced the first base or a later base",
  inWorld(function* ({ archive, skip, store }) {
    yield* store.write({ a: "1".repeat(100_000) })
    const writer = yield* startWriter(store, archive)
    const steps = [Effect.void, skip(2 * dayMs)]
    const catalogs = new Set()
    for (const step of steps) {
      yield* step
      yield* writer.flush
      for (const key of ["b", "c"]) {
        yield* store.write({ [key]: String(catalogs.size) })
        yield* writer.flush
        const { catalogAt } = (yield* readTimeline(archive)).last
        catalogs.add(catalogAt)
        const damaged = without(archive, (name) => name === logName(catalogAt))
        const named = [expect.stringContaining(logName(catalogAt))]
        const { all, baseTimestamp, rawTimestamp } = yield* restored(archive)
        expect(yield* restored(damaged)).toMatchObject({ all, baseTimestamp, rawTimestamp, damaged: named })
        const { restorable } = yield* verifyArchive(archive)
        expect(yield* verifyArchive(damaged)).toMatchObject({ problems: named, restorable })
      }
    }
    expect(catalogs.size).toBe(steps.length)
  })
)

test(
  "a database that was restored around a lost catalog continues the archive, and the loss of its copy too is refused",
  inWorld(function* (world) {
    const { archive } = yield* twoBases(world)
    const writer = yield* startWriter(world.store, archive)
    yield* writer.flush
    yield* writer.close
    const { catalogAt } = (yield* readTimeline(archive)).last
    const bothLost = without(archive, (name) => name === logName(catalogAt) || name === logName(catalogAt + 1))
    expect((yield* Effect.flip(restored(bothLost))).message).toContain(logName(catalogAt))
    const damaged = without(archive, (name) => name === logName(catalogAt))
    const next = yield* openStore()
    yield* restoreAt(damaged, next.endpoint)
    yield* next.write({ later: "1" })
    yield* (yield* startWriter(next, damaged)).flush
    expect((yield* restored(damaged)).all).toEqual({ ...(yield* world.store.all), later: "1" })
  })
)

test(
  "the archive counts as complete only up to the first missing object after the restored time",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    const heads = []
    for (const key of ["a", "b", "c", "d"]) {
      yield* store.write({ [key]: "1" })
      yield* writer.flush
      heads.push((yield* readTimeline(archive)).last)
    }
    const at = heads[0].to
    expect((yield* restored(archive, at)).completeUntil).toBe(heads[3].to)
    for (const { number, to } of heads.slice(0, 2)) {
      const result = yield* restored(
        without(archive, (name) => name === logName(number + 1)),
        at
      )
      expect([result.all, result.completeUntil]).toEqual([{ a: "1" }, to])
      expect(result.notes.join()).toContain("A later object of the log is missing")
    }
  })
)
