/** The check of a start, on archives whose log is long, merged, expired or interrupted. */
import { expect, test } from "bun:test"
import { checkStart, logName, makeMemoryArchive, readTimeline, restoreAt, runWriter } from "@reefkv/backup"
import { Clock, Effect, Fiber, Latch, Stream } from "effect"
import {
  closeArchive,
  dayMs,
  gated,
  inWorld,
  keysAt,
  openStore,
  type Store,
  startWriter,
  viewOf
} from "../writerWorld.ts"

const timeoutMs = 120_000

/** The database with the records that it has at this moment. They cannot be changed. */
const copyOf = Effect.fnUntraced(function* ({ endpoint }: Store) {
  const all = yield* endpoint.records.list("")
  const list = (prefix: string) => Effect.succeed(all.filter(({ name }) => name.startsWith(prefix)))
  const get = (name: string) => Effect.succeed(all.find((record) => record.name === name)?.text)
  return { ...endpoint, records: { list, get } }
})

/** Also checks that the archive gets no request that could change it. */
const startOf = Effect.fnUntraced(function* (endpoint, archive) {
  const view = viewOf(archive)
  const start = yield* Effect.catch(checkStart(endpoint, view), ({ code, message }) => Effect.succeed(code ?? message))
  expect(view.requests).toMatchObject({ create: 0, delete: 0 })
  return start
})

/** Sends each write in a log object of its own. */
const send = Effect.fnUntraced(function* (store: Store, archive, count: number, tuning = {}) {
  const writer = yield* runWriter(store.endpoint, archive, { keepMs: dayMs, ...tuning })
  yield* writer.flush
  for (let i = 0; i < count; i++) {
    yield* store.write({ key: String(i) })
    yield* writer.flush
  }
  yield* Effect.sleep(2_000)
}, Effect.scoped)

const displace = Effect.fnUntraced(function* (archive, count: number, tuning = {}) {
  const stranger = yield* openStore()
  yield* restoreAt(viewOf(archive), stranger.endpoint, {})
  yield* send(stranger, archive, count, tuning)
})

const lastNumber = (archive) => Effect.map(readTimeline(archive), (timeline) => timeline?.last.number ?? 0)

test(
  "merged objects tell an older copy from a displaced database",
  inWorld(function* ({ archive, store }) {
    const merging = { objectsPerMerge: 4, unmergedMs: 0 }
    // The first object of a run stays single, so the copy is made in the middle of a run.
    const running = yield* Effect.forkScoped(send(store, archive, 12, merging))
    while ((yield* lastNumber(archive)) < 6) yield* Effect.sleep(1)
    const [older, olderAt] = [yield* copyOf(store), yield* lastNumber(archive)]
    yield* Fiber.join(running)
    const displacedAt = yield* lastNumber(archive)
    expect(yield* startOf(older, archive)).toBe("behind-archive")
    yield* displace(archive, 16, merging)
    expect([olderAt + 1, displacedAt].filter((number) => archive.objects.has(logName(number)))).toEqual([])
    expect(yield* startOf(older, archive)).toBe("behind-archive")
    expect(yield* startOf(yield* copyOf(store), archive)).toBe("unconfirmed")
  }),
  timeoutMs
)

test(
  "an older copy whose later objects have expired is refused, also after a stranger has taken the archive",
  inWorld(function* ({ archive, skip, store }) {
    yield* send(store, archive, 1)
    const [older, olderAt] = [yield* copyOf(store), yield* lastNumber(archive)]
    const writer = yield* startWriter(store, archive, 3_600_000)
    for (const day of [1, 2, 3]) {
      yield* store.write({ day: String(day) })
      yield* writer.flush
      yield* skip(dayMs + 3_600_000)
    }
    yield* writer.close
    expect(archive.objects.has(logName(olderAt + 1))).toBe(false)
    expect(yield* startOf(older, archive)).toBe("behind-archive")
    expect(yield* startOf(yield* copyOf(store), archive)).toBe("current")
    yield* displace(archive, 1)
    expect(yield* startOf(older, archive)).toBe("behind-archive")
    expect(yield* startOf(yield* copyOf(store), archive)).toBe("unconfirmed")
  }),
  timeoutMs
)

test(
  "a database that was displaced while it was stopped serves after the objects that show it have expired",
  inWorld(function* ({ archive, skip, store }) {
    yield* send(store, archive, 1)
    const displacedAt = yield* lastNumber(archive)
    const stranger = yield* openStore()
    yield* restoreAt(viewOf(archive), stranger.endpoint, {})
    const writer = yield* startWriter(stranger, archive, 3_600_000)
    for (const day of [1, 2, 3]) {
      yield* stranger.write({ day: String(day) })
      yield* writer.flush
      yield* skip(dayMs + 3_600_000)
    }
    expect(archive.objects.has(logName(displacedAt + 1))).toBe(false)
    expect(yield* startOf(yield* copyOf(store), archive)).toBe("unconfirmed")
  }),
  timeoutMs
)

test(
  "a database starts after a kill before or after any request of its writer that changes something",
  inWorld(function* () {
    for (let killAt = 0, isKilled = true; isKilled; killAt++) {
      const [store, archive, killed] = [yield* openStore(), makeMemoryArchive(), Latch.makeUnsafe()]
      let steps = 0
      const step = Effect.suspend(() => (steps++ < killAt ? Effect.void : Effect.andThen(killed.open, Effect.never)))
      const stepped =
        (request) =>
        (...args) =>
          Effect.tap(Effect.andThen(step, request(...args)), step)
      const { records } = store.endpoint
      const endpoint = { ...store.endpoint, records: { ...records, update: stepped(records.update) } }
      const dying = { ...archive, create: stepped(archive.create) }
      yield* store.write({ first: "1" })
      const life = Effect.andThen(send({ ...store, endpoint }, dying, 1), send({ ...store, endpoint }, dying, 1))
      isKilled = yield* Effect.raceFirst(Effect.as(life, false), Effect.as(killed.await, true))
      expect([killAt, yield* startOf(yield* copyOf(store), archive)]).toEqual([killAt, "current"])
      yield* send(store, archive, 0)
      expect(yield* keysAt(archive)).toEqual(yield* store.all)
      if (!isKilled) expect(killAt).toBeGreaterThan(20)
      yield* store.close
    }
  }),
  timeoutMs
)

test(
  "a first base that is not complete keeps other databases out, until its writer has closed",
  inWorld(function* ({ archive, skip, store }) {
    const writer = yield* startWriter(
      store,
      gated(archive, (name) => name.endsWith("manifest.json"))
    )
    const [empty, seeded] = [yield* openStore(), yield* openStore()]
    yield* seeded.write({ seed: "1" })
    yield* Effect.sleep(1_000)
    yield* writer.close
    const starts = Effect.forEach([store, empty, seeded], ({ endpoint }) => startOf(endpoint, archive))
    yield* skip(2 * 3_600_000)
    expect(yield* starts).toEqual(["current", "behind-archive", "behind-archive"])
    yield* closeArchive(archive)
    expect(yield* starts).toEqual(["current", "current", "current"])
  }),
  timeoutMs
)

test(
  "a healthy start reads no range of keys, and its requests do not grow with the log",
  inWorld(function* ({ archive, store }) {
    const requestsOfStart = Effect.gen(function* () {
      const [view, copy] = [viewOf(archive), yield* copyOf(store)]
      const kinds = copy.data.kinds.map(({ kind }) => ({ kind }))
      expect(yield* checkStart({ ...copy, data: { ...copy.data, kinds } }, view)).toBe("current")
      return view.requests.list + view.requests.read
    })
    yield* send(store, archive, 2)
    const few = yield* requestsOfStart
    yield* send(store, archive, 40)
    expect(yield* requestsOfStart).toBe(few)
    expect(few).toBeLessThan(10)
  }),
  timeoutMs
)

test(
  "a start waits 3 s for an archive that hangs or fails, and uses an answer that comes within that time",
  inWorld(function* ({ archive, store }) {
    yield* send(store, archive, 1)
    const older = yield* copyOf(store)
    yield* send(store, archive, 1)
    const hanging = { ...archive, list: () => Stream.fromEffect(Effect.uninterruptible(Effect.sleep(60_000))) }
    archive.faults.isAway = true
    for (const silent of [hanging, archive]) {
      const startMs = yield* Clock.currentTimeMillis
      expect(yield* checkStart(older, silent)).toBe("unconfirmed")
      expect((yield* Clock.currentTimeMillis) - startMs).toBe(3_000)
    }
    const comeBack = Effect.sync(() => Object.assign(archive.faults, { isAway: false }))
    yield* Effect.forkScoped(Effect.delay(comeBack, 2_500))
    expect(yield* Effect.flip(checkStart(older, archive))).toMatchObject({ code: "behind-archive" })
  }),
  timeoutMs
)
