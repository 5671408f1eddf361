/** An archive whose writer has not completed its first base. */
import { expect, test } from "bun:test"
import { checkStart, declareDead, restoreIfEmpty, verifyArchive } from "@reefkv/backup"
import { Effect, Fiber } from "effect"
import {
  closeArchive,
  gated,
  inWorld,
  keysAt,
  namesIn,
  openStore,
  problemOf,
  startWriter,
  until,
  viewOf
} from "../writerWorld.ts"

const stuckAt = Effect.fnUntraced(function* ({ archive, store }, file: string) {
  const slow = gated(viewOf(archive), (name) => name.endsWith(file))
  yield* store.write({ a: "1" })
  const writer = yield* startWriter(store, slow)
  yield* until("the base", () => slow.waiting.length > 0)
  return { ...writer, ...slow }
})

test(
  "a new database waits for the first base of a living writer, and restores it after its close",
  inWorld(function* (world) {
    const { flush, latch } = yield* stuckAt(world, "manifest.json")
    const next = yield* openStore()
    const restore = yield* Effect.forkChild(restoreIfEmpty(next.endpoint, world.archive))
    yield* Effect.andThen(Effect.sleep(5_000), latch.open)
    expect(yield* Effect.flip(Fiber.join(restore))).toMatchObject({ code: "archive-in-use" })
    yield* Effect.andThen(flush, closeArchive(world.archive))
    yield* restoreIfEmpty(next.endpoint, world.archive)
    expect(yield* next.all).toEqual({ a: "1" })
  })
)

test.each(["a plain backup", "restoreIfEmpty"])(
  "a new database with %s starts at once after the command from its refusal",
  (kind) =>
    inWorld(function* (world) {
      const { archive } = world
      yield* (yield* stuckAt(world, "manifest.json")).close
      const next = yield* openStore()
      const start = kind === "restoreIfEmpty" ? restoreIfEmpty : checkStart
      const { message } = yield* Effect.flip(start(next.endpoint, archive))
      yield* declareDead(archive, /declare-dead \S+ --database ([\d-]+)`/.exec(message)[1])
      yield* start(next.endpoint, archive)
      yield* next.write({ b: "1" })
      yield* (yield* startWriter(next, archive)).flush
      expect(yield* keysAt(archive)).toEqual({ b: "1" })
    })()
)

test.each(["plan.json", ".txn", "manifest.json"])("a new database takes an archive abandoned before %s", (file) =>
  inWorld(function* (world) {
    const { archive, skip } = world
    yield* (yield* stuckAt(world, file)).close
    const remains = namesIn(archive, "")
    const next = yield* openStore()
    if (file !== "plan.json") {
      yield* skip(50 * 60_000)
      expect((yield* Effect.flip(restoreIfEmpty(next.endpoint, archive))).message).toContain("a start after 20")
      expect(yield* problemOf(yield* startWriter(yield* openStore(), archive))).toContain("another database")
      expect(namesIn(archive, "")).toEqual(remains)
      yield* skip(10 * 60_000)
    }
    const notes: Array<string> = []
    yield* restoreIfEmpty(next.endpoint, archive, { onProgress: ({ note }) => notes.push(note) })
    expect(notes.at(-1)).toContain("starts empty")
    yield* next.write({ b: "1" })
    // This run has claimed a number, and is killed before it has created the object.
    const slow = gated(archive, (name) => name.startsWith("log/"))
    const killed = yield* startWriter(next, slow)
    yield* until("the first object", () => slow.waiting.length > 0)
    yield* killed.close
    const writer = yield* startWriter(next, archive)
    yield* Effect.andThen(writer.flush, Effect.sleep(5_000))
    expect(writer.events[0]).toEqual({ type: "gap", message: expect.stringContaining("its data cannot be restored") })
    expect(yield* keysAt(archive)).toEqual({ b: "1" })
    expect(namesIn(archive, "")).toEqual(expect.arrayContaining(remains))
    expect((yield* verifyArchive(archive)).problems).toEqual([])
  })()
)
