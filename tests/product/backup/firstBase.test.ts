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

/** Makes a writer mark its log objects as those of a container with data. */
const asHolder = { tenure: { holderFor: () => ({ rank: "1", turn: 1 }), isObjectDue: () => false, onObject() {} } }
const files = ["plan.json", ".txn", "manifest.json"]

const stuckAt = Effect.fnUntraced(function* ({ archive, store }, file: string, options = {}) {
  const slow = gated(viewOf(archive), (name) => name.endsWith(file))
  yield* store.write({ a: "1" })
  const writer = yield* startWriter(store, slow, undefined, options)
  yield* until("the base", () => slow.waiting.length > 0)
  return { ...writer, ...slow }
})

test(
  "a new database waits for the first base of a living holder, and restores it after its close",
  inWorld(function* (world) {
    const { flush, latch } = yield* stuckAt(world, "manifest.json", asHolder)
    const next = yield* openStore()
    const restore = yield* Effect.forkChild(restoreIfEmpty({ ...next.endpoint, noun: "cluster" }, world.archive))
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

test.each(files)("silence before %s does not displace a plain writer, which then continues its archive", (file) =>
  inWorld(function* (world) {
    const { archive, skip, store } = world
    yield* (yield* stuckAt(world, file)).close
    const remains = namesIn(archive, "")
    yield* skip(30 * 24 * 3_600_000)
    const [empty, seeded] = [yield* openStore(), yield* openStore()]
    yield* seeded.write({ seed: "1" })
    for (const noun of ["database", "cluster"]) {
      const restore = restoreIfEmpty({ ...empty.endpoint, noun }, archive)
      expect(yield* Effect.flip(restore)).toMatchObject({ code: "archive-in-use" })
    }
    for (const newcomer of [empty, seeded]) {
      const { code, message } = yield* Effect.flip(checkStart(newcomer.endpoint, archive))
      expect([code, message.includes("a start after")]).toEqual(["behind-archive", false])
      expect(yield* problemOf(yield* startWriter(newcomer, archive))).toContain("another database")
    }
    expect(namesIn(archive, "")).toEqual(remains)
    expect(yield* checkStart(store.endpoint, archive)).toBe("current")
    yield* (yield* startWriter(store, archive)).flush
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
  })()
)

test.each(files)("a new database takes an archive that a holder has abandoned before %s", (file) =>
  inWorld(function* (world) {
    const { archive, skip } = world
    yield* (yield* stuckAt(world, file, asHolder)).close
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
