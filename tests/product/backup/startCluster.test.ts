/** The attempts of starting clusters beside one archive, on virtual time. An embedded store stands for each cluster. */
import { expect, test } from "bun:test"
import { ArchiveError, keepBackup, restoreAt, restoreIfEmpty, startCluster } from "@reefkv/backup"
import { Clock, Effect, Fiber, Stream } from "effect"
import { dayMs, gated, inWorld, keysAt, openStore, type Store, until, viewOf } from "../writerWorld.ts"

const timeoutMs = 60_000
const names = { source: "option", writer: "test" } as const

/** Returns the writer of a cluster that may serve, and otherwise the code or the reason of its failure. */
const attempt = (store: Store, archive, { isWithheld = false, restores = false } = {}) => {
  const connect = Effect.succeed({ ...store.endpoint, noun: "cluster" as const })
  const startWriter = keepBackup({ archive, connect, keepMs: dayMs, isServing: () => false, onNotice() {}, ...names })
  const restore = restores ? (endpoint) => Effect.asVoid(restoreIfEmpty(endpoint, archive)) : undefined
  const start = startCluster({ archive, connect, restore, startWriter, reports: [], isWithheld })
  return Effect.catch(start, ({ code, reason }) => Effect.succeed(code ?? reason))
}
const serving = expect.objectContaining({ flush: expect.anything() })
const fill = Effect.fnUntraced(function* (store: Store, archive) {
  const writer = yield* attempt(store, archive)
  yield* store.write({ key: "1" })
  yield* writer.flush
  return writer
}, Effect.scoped)
const silentOf = (archive) => ({ ...archive, read: () => Effect.never, list: () => Stream.never })

test(
  "of two new clusters that both find the archive empty, one serves, and the other restores after its close",
  inWorld(function* ({ archive, store }) {
    const second = yield* openStore()
    const slow = gated(viewOf(archive), (name) => name.startsWith("log/"))
    const late = yield* Effect.forkScoped(attempt(second, slow, { isWithheld: true, restores: true }))
    yield* until("the first log object", () => slow.waiting.length > 0)
    const writer = yield* fill(store, archive)
    yield* slow.latch.open
    expect(yield* Fiber.join(late)).toBe("behind-archive")
    expect(yield* attempt(second, archive, { isWithheld: true, restores: true })).toBe("archive-in-use")
    yield* writer.recordClose
    expect(yield* attempt(second, archive, { isWithheld: true, restores: true })).toEqual(serving)
    expect(yield* second.all).toEqual({ key: "1" })
  }),
  timeoutMs
)

test(
  "a silent archive delays a cluster with data by 3 s, and does not end a refusal",
  inWorld(function* ({ archive, store }) {
    yield* fill(store, archive)
    const seeded = yield* openStore()
    yield* seeded.write({ seed: "1" })
    expect(yield* attempt(seeded, archive)).toBe("behind-archive")
    expect(yield* attempt(seeded, silentOf(archive), { isWithheld: true })).toBe("unavailable")
    const beganMs = yield* Clock.currentTimeMillis
    expect(yield* attempt(store, silentOf(archive))).toEqual(serving)
    expect((yield* Clock.currentTimeMillis) - beganMs).toBeWithin(3_000, 3_100)
  }),
  timeoutMs
)

test(
  "with API version V1, a region without a quorum delays a cluster by 3 s, and an older copy is still refused",
  inWorld(function* ({ archive, store }) {
    yield* fill(store, archive)
    const data = { ...store.endpoint.data, form: { ...store.endpoint.data.form, apiVersion: "V1" as const } }
    const start = (records) =>
      startCluster({
        archive,
        connect: Effect.never,
        connectAsRaw: Effect.succeed({ ...store.endpoint, noun: "cluster" as const, data, records }),
        startWriter: keepBackup({ archive, connect: Effect.never, keepMs: dayMs, onNotice() {}, ...names }),
        reports: [],
        isWithheld: false
      })
    const { records } = store.endpoint
    const earlier = yield* records.list("log/")
    yield* fill(store, archive)
    const ofCopy = { ...records, list: () => Effect.succeed(earlier) }
    expect(yield* Effect.flip(start(ofCopy))).toMatchObject({ code: "behind-archive" })
    const beganMs = yield* Clock.currentTimeMillis
    expect(yield* start(records)).toEqual(serving)
    expect((yield* Clock.currentTimeMillis) - beganMs).toBeWithin(3_000, 3_100)
  }),
  timeoutMs
)

test(
  "a new cluster serves beside an empty archive that takes no uploads, and a restored one beside any such archive",
  inWorld(function* ({ archive, store }) {
    const create = (name) => new ArchiveError({ reason: "denied", message: `${name} may not be created` })
    const readOnly = { ...viewOf(archive), create: (name) => Effect.fail(create(name)) }
    expect(yield* Effect.scoped(attempt(yield* openStore(), readOnly, { isWithheld: true }))).toEqual(serving)
    yield* fill(store, archive)
    const copy = yield* openStore()
    expect(yield* attempt(copy, readOnly, { isWithheld: true })).toBe("behind-archive")
    yield* restoreAt(viewOf(archive), copy.endpoint, {})
    expect(yield* attempt(copy, readOnly, { isWithheld: true })).toEqual(serving)
    expect(yield* keysAt(archive)).toEqual({ key: "1" })
  }),
  timeoutMs
)
