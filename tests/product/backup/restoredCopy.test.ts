/** A database that was restored from an archive, and then writes to it. */
import { expect, test } from "bun:test"
import { logName, restoreAt, restoreIfEmpty } from "@reefkv/backup"
import { Effect } from "effect"
import {
  closeArchive,
  gated,
  inWorld,
  keysAt,
  moment,
  openStore,
  problemOf,
  startWriter,
  typesOf,
  until
} from "../writerWorld.ts"

const send = (store, writer, changes) => Effect.andThen(store.write(changes), writer.flush)
const byHand = (archive, at) => Effect.tap(openStore(), ({ endpoint }) => restoreAt(archive, endpoint, { at }))
const atStart = (archive) =>
  Effect.tap(openStore(), ({ endpoint }) => Effect.andThen(closeArchive(archive), restoreIfEmpty(endpoint, archive)))
const withoutBases = (archive) => gated(archive, (name) => name.startsWith("base/"))

test(
  "a copy is refused without a change if the original has sent changes since the restore",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    const atMs = yield* moment
    yield* send(store, writer, { a: "1" })
    const copies = [yield* byHand(archive), yield* byHand(archive, atMs), yield* atStart(archive)]
    yield* send(store, writer, { a: "2" })
    yield* closeArchive(archive)
    const objects = new Map(archive.objects)
    for (const copy of copies) {
      expect(yield* problemOf(yield* startWriter(copy, archive))).toContain("has received changes since")
    }
    expect(archive.objects).toEqual(objects)
    yield* send(store, writer, { a: "3" })
    expect(yield* keysAt(archive)).toEqual({ a: "3" })
  })
)

test(
  "a database goes back in time on purpose, and a restore says so if its new base was never completed",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* send(store, writer, { a: "right" })
    const atMs = yield* moment
    yield* store.write({ a: "wrong" })
    yield* Effect.sleep(2_000)
    const copy = yield* byHand(archive, atMs)
    // The original closes only now, which adds an object without changes.
    yield* writer.flush
    yield* writer.close
    const slow = withoutBases(archive)
    const next = yield* startWriter(copy, slow)
    yield* until("the base", () => slow.waiting.length > 0)
    expect((yield* restoreAt(archive, (yield* openStore()).endpoint)).notes[0]).toContain("the archive ends in a gap")
    yield* slow.latch.open
    yield* next.flush
    expect(yield* keysAt(archive)).toEqual({ a: "right" })
  })
)

test(
  "containers that are killed before their base is complete lose no change",
  inWorld(function* ({ archive, store }) {
    const first = yield* startWriter(store, archive)
    yield* send(store, first, { first: "" })
    yield* first.close
    for (const key of ["second", "third"]) {
      const copy = yield* atStart(archive)
      yield* copy.write({ [`before the ${key}`]: "" })
      const writer = yield* startWriter(copy, withoutBases(archive))
      yield* copy.write({ [key]: "" })
      yield* Effect.sleep(2_000)
      expect(writer.status()).toMatchObject({ state: "following", restorable: [expect.anything()] })
      yield* writer.close
      expect(yield* keysAt(archive)).toEqual(yield* copy.all)
    }
    expect(Object.keys(yield* keysAt(archive))).toHaveLength(5)
  })
)

test(
  "the first part of a transaction at the end of the log does not appear after a takeover",
  inWorld(function* ({ archive, store }) {
    const slow = gated(archive, (name) => name === logName(4))
    const first = yield* startWriter(store, slow)
    yield* first.flush
    yield* store.write(Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`k${i}`, "x".repeat(500_000)])))
    yield* until("the second part", () => slow.waiting.length > 0)
    yield* first.close
    const next = yield* startWriter(yield* atStart(archive), archive)
    yield* next.flush
    expect(typesOf(next)).toEqual(["gap", "base"])
    expect(Object.keys(yield* keysAt(archive))).toEqual([])
  })
)
