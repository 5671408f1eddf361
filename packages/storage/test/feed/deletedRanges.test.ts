import { expect, test } from "bun:test"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { DeletedRanges } from "../../src/feed/DeletedRanges.ts"
import { bytes } from "../support/world.ts"

test("a range deletion that a snapshot brings is known at once, and after a restart", async () => {
  const engine = makeMemoryEngine()
  const start = () =>
    new DeletedRanges({
      engine,
      timestamp: Effect.never,
      fork: () => expect.unreachable("a deletion with a timestamp needs no other"),
      regionEnd: () => undefined,
      onDeleted: () => {}
    })
  const [ranges, batch, range] = [start(), new WriteBatch(), { start: bytes("b"), end: bytes("c") }]
  ranges.onDeletedRange({ ...range, ts: 30n }, batch)
  await Effect.runPromise(engine.write(batch, { sync: true }))
  for (const known of [ranges, start()]) {
    expect([known.since(29n, range), known.since(30n, range)]).toEqual(["deleted", "intact"])
    expect(known.since(29n, { start: bytes("c"), end: bytes("d") })).toBe("intact")
  }
})

const [deleted, other] = [
  { start: bytes("b"), end: bytes("c") },
  { start: bytes("x"), end: bytes("y") }
]

/** Starts on a record that has `deleted` at timestamp 30, while reads fail. The next timestamp is 100. */
const withFailedReads = (failure, body) =>
  Effect.gen(function* () {
    const engine = makeMemoryEngine()
    const fork = yield* FiberSet.makeRuntime()
    const disk = { fails: false }
    const get = (cf, key) => {
      if (disk.fails) throw new EngineError({ ...failure, message: "a failed read" })
      return engine.latest.get(cf, key)
    }
    const start = () =>
      new DeletedRanges({
        engine: { ...engine, latest: { get } },
        timestamp: Effect.succeed(100n),
        fork,
        regionEnd: () => undefined,
        onDeleted: () => {}
      })
    const add = (ranges, range, ts) => {
      const batch = new WriteBatch()
      ranges.onDeletedRange({ ...range, ts }, batch)
      return engine.write(batch, { sync: true })
    }
    yield* add(start(), deleted, 30n)
    disk.fails = true
    yield* body({ add, disk, ranges: start(), start })
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
const unreadable = { reason: "corrupt", isUnreadable: true }

test.each([unreadable, { reason: "io" }])("failed reads of the record that pass refuse no client (%p)", (failure) =>
  withFailedReads(failure, ({ disk, ranges, start }) =>
    Effect.gen(function* () {
      yield* TestClock.adjust(8_000)
      expect(ranges.since(20n, other)).toBe("not-known-yet")
      disk.fails = false
      yield* TestClock.adjust(60_000)
      for (const known of [ranges, start()])
        expect([known.since(20n, other), known.since(20n, deleted)]).toEqual(["intact", "deleted"])
    })
  )
)

test("a record that stays unreadable counts as a deletion of all keys", () =>
  withFailedReads(unreadable, ({ ranges }) =>
    Effect.gen(function* () {
      yield* TestClock.adjust(60_000)
      expect([ranges.since(99n, other), ranges.since(100n, other)]).toEqual(["deleted", "intact"])
    })
  ))

test("a deletion that overwrites an unread record hides no earlier one", () =>
  withFailedReads(unreadable, ({ add, disk, ranges, start }) =>
    Effect.gen(function* () {
      yield* add(ranges, other, 40n)
      disk.fails = false
      yield* TestClock.adjust(60_000)
      for (const known of [ranges, start()])
        expect([known.since(20n, deleted), known.since(100n, deleted)]).toEqual(["deleted", "intact"])
    })
  ))
