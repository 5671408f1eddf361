/** The writer of a continuous backup, with an archive that loses objects or never answers. */
import { expect, test } from "bun:test"
import { logName, readTimeline } from "@reefkv/backup"
import { Clock, Effect, Fiber } from "effect"
import {
  baseFolders,
  dayMs,
  gated,
  inWorld,
  keysAt,
  moment,
  namesIn,
  openStore,
  problemOf,
  safePointMsOf,
  startWriter,
  typesOf,
  until
} from "../writerWorld.ts"

const remove = (archive, names) => {
  for (const name of names) archive.objects.delete(name)
}
const losses = {
  "all objects": (archive) => archive.objects.clear(),
  "its log": (archive) => remove(archive, namesIn(archive, "log/")),
  "its base": (archive) => remove(archive, namesIn(archive, "base/")),
  "all but its last object": (archive) => remove(archive, namesIn(archive, "").slice(0, -1)),
  "its newest objects": (archive) => remove(archive, namesIn(archive, "log/").slice(-2))
}
const olderLosses = {
  "an object in the middle": (archive) => remove(archive, [namesIn(archive, "log/").at(-2)]),
  "the end of its last object": (archive) => {
    const name = namesIn(archive, "log/").at(-1)
    archive.objects.set(name, archive.objects.get(name).subarray(0, 50))
  }
}

/** Returns a time at which the store had only `a: "0"`. */
const fill = Effect.fnUntraced(function* (store, writer) {
  yield* writer.flush
  yield* store.write({ a: "0" })
  const atMs = yield* moment
  for (const a of ["1", "2", "3"]) {
    yield* writer.flush
    yield* store.write({ a })
  }
  yield* writer.flush
  return atMs
})

for (const [what, lose] of Object.entries(losses)) {
  test(
    `an archive that loses ${what} is begun again within seconds of a write, and at a flush`,
    inWorld(function* ({ archive, store }) {
      const writer = yield* startWriter(store, archive)
      yield* fill(store, writer)
      lose(archive)
      yield* store.write({ b: "1" })
      yield* Effect.sleep(7_000)
      expect(typesOf(writer)).toContain("gap")
      expect(yield* keysAt(archive)).toEqual({ a: "3", b: "1" })

      yield* fill(store, writer)
      lose(archive)
      yield* writer.flush
      expect(yield* keysAt(archive)).toEqual({ a: "3", b: "1" })
    })
  )
}

for (const [what, lose] of Object.entries({ ...losses, ...olderLosses })) {
  test(
    `an archive that has lost ${what} is begun again at the next start, and no object is deleted`,
    inWorld(function* ({ archive, store }) {
      const first = yield* startWriter(store, archive)
      const atMs = yield* fill(store, first)
      yield* first.close
      lose(archive)
      const left = namesIn(archive, "")
      const second = yield* startWriter(store, archive)
      yield* second.flush
      yield* Effect.sleep(1_000)
      expect(typesOf(second)).toEqual(["gap", "base"])
      expect(yield* keysAt(archive)).toEqual({ a: "3" })
      expect(namesIn(archive, "")).toEqual(expect.arrayContaining(left))
      if (what in olderLosses || what === "its newest objects") expect(yield* keysAt(archive, atMs)).toEqual({ a: "0" })
      for (const { until } of second.status().restorable) yield* keysAt(archive, until)
      yield* second.close
      const third = yield* startWriter(store, archive)
      yield* third.flush
      expect(third.events).toEqual([])
    })
  )
}

test(
  "an archive that has lost all objects of the last writer is continued, but not by another database",
  inWorld(function* ({ archive, store }) {
    const first = yield* startWriter(store, archive)
    yield* first.flush
    yield* first.close
    const kept = namesIn(archive, "")
    const second = yield* startWriter(store, archive)
    yield* fill(store, second)
    yield* second.close
    remove(
      archive,
      namesIn(archive, "").filter((name) => !kept.includes(name))
    )
    expect(yield* problemOf(yield* startWriter(yield* openStore(), archive))).toContain("another database")
    yield* (yield* startWriter(store, archive)).flush
    expect(yield* keysAt(archive)).toEqual({ a: "3" })
  })
)

test(
  "a base whose log was lost is deleted only after `keep`",
  inWorld(function* ({ archive, skip, store }) {
    const writer = yield* startWriter(store, archive, 1.5 * dayMs)
    yield* writer.flush
    const [orphan] = namesIn(archive, "base/")
    losses["its log"](archive)
    yield* writer.flush
    for (const isKept of [true, false]) {
      yield* store.write({ isKept: `${isKept}` })
      yield* skip(dayMs)
      expect(archive.objects.has(orphan)).toBe(isKept)
    }
    expect(baseFolders(archive)).toBe((yield* readTimeline(archive)).bases.length)
  })
)

test(
  "a busy writer needs fewer lists than uploads for its checks, and an idle one needs none",
  inWorld(function* ({ archive, store }) {
    yield* (yield* startWriter(store, archive)).flush
    const before = { ...archive.requests }
    for (let i = 0; i < 60; i++) yield* Effect.delay(store.write({ i: `${i}` }), 500)
    expect(archive.requests.list - before.list).toBeLessThan((archive.requests.create - before.create) / 2)
    yield* Effect.sleep(7_000)
    const idle = { ...archive.requests }
    yield* Effect.sleep(60_000)
    expect(archive.requests).toEqual(idle)
  })
)

/** Like a call on a file, a creation cannot be interrupted. */
const uninterruptible = (archive) => ({
  ...archive,
  create: (name, content) => Effect.uninterruptible(archive.create(name, content))
})

test(
  "a writer closes within a second although a call of its archive never returns",
  inWorld(function* ({ archive, store }) {
    const dead = gated(archive, (name) => name === logName(3))
    const writer = yield* startWriter(store, uninterruptible(dead))
    yield* writer.flush
    yield* store.write({ a: "1" })
    yield* until("the call", () => dead.waiting.length > 0)
    const closing = yield* Effect.forkDetach(Effect.andThen(writer.close, Clock.currentTimeMillis))
    const limitMs = (yield* Clock.currentTimeMillis) + 1_000
    yield* Effect.delay(dead.latch.open, 5_000)
    expect(yield* Fiber.join(closing)).toBeLessThan(limitMs)
  })
)

test(
  "a base that hangs beside the log is reported, and gives up its old versions after an hour",
  inWorld(function* ({ archive, skip, store }) {
    let isHanging = false
    const dead = gated(archive, (name) => isHanging && name.startsWith("base/"))
    const writer = yield* startWriter(store, uninterruptible(dead))
    yield* Effect.addFinalizer(() => dead.latch.open)
    yield* writer.flush
    isHanging = true
    yield* store.write({ a: "1" })
    yield* skip(dayMs)
    const stuckMs = yield* moment
    yield* Effect.sleep(60_000)
    expect(writer.status()).toMatchObject({ state: "failing", problem: expect.stringContaining("no progress") })
    for (let i = 0; i < 3; i++) yield* skip(3_600_000)
    expect(yield* safePointMsOf(store)).toBeGreaterThan(stuckMs)
    yield* dead.latch.open
    yield* until("the next base", () => writer.status().state === "following")
  })
)
