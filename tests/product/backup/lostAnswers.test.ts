/** Uploads whose answers are lost, and the pauses of a durable database after a failure. */
import { expect, test } from "bun:test"
import { ArchiveError, makeMemoryArchive, readBase } from "@reefkv/backup"
import { Effect } from "effect"
import { writeBase } from "../../../packages/backup/src/base/writeBase.ts"
import { inWorld, keysAt, namesIn, startWriter, typesOf } from "../writerWorld.ts"
import { msOf, startDurable } from "./durableWorld.ts"

/** Each upload takes effect, and the caller gets the answer to its repetition. */
const repeating = (archive) => ({
  ...archive,
  create: (name, content) => Effect.as(archive.create(name, content), "exists")
})

test(
  "a manual backup succeeds if every first answer is lost",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1" })
    const options = { timestamp: yield* store.endpoint.data.timestamp, jobs: 1 }
    const { items, sha256 } = yield* writeBase(store.endpoint, repeating(archive), options)
    expect([items, sha256]).toEqual([1, (yield* readBase(archive))[0].sha256])
  })
)

test(
  "a manual backup fails if another one has written its plan first",
  inWorld(function* ({ archive, store }) {
    const create = (name, content) =>
      Effect.andThen(archive.create(name, Buffer.from("{}")), archive.create(name, content))
    const options = { timestamp: yield* store.endpoint.data.timestamp, jobs: 1 }
    const { message } = yield* Effect.flip(writeBase(store.endpoint, { ...archive, create }, options))
    expect([message, namesIn(archive, "")]).toEqual(["another backup has written memory/plan.json", ["plan.json"]])
  })
)

test(
  "a continuous backup reports no failure if every first answer is lost",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1" })
    const writer = yield* startWriter(store, repeating(archive))
    yield* Effect.sleep(5_000)
    expect(typesOf(writer)).toEqual(["base"])
    yield* Effect.andThen(store.write({ b: "2" }), writer.flush)
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "2" })
  })
)

test.each([
  ["base/", "denied"],
  ["base/", "unreachable"],
  ["log/", "invalid"]
])("a durable write does not wait for a long pause after uploads to %s were %s", (prefix, reason) =>
  inWorld(function* () {
    const link = { isFailing: true, failures: 0 }
    const db = yield* startDurable(makeMemoryArchive(), undefined, (archive) => ({
      ...archive,
      create: (name, content) =>
        Effect.suspend(() => {
          if (!link.isFailing || !name.startsWith(prefix)) return archive.create(name, content)
          link.failures++
          return Effect.fail(new ArchiveError({ reason, message: "no upload", isLasting: true }))
        })
    }))
    for (let i = 0; i < 3; i++) yield* Effect.flip(db.write({ a: "1" }))
    // The archive recovers at the beginning of a pause.
    for (const before = link.failures; link.failures === before;) yield* Effect.sleep(100)
    link.isFailing = false
    expect(yield* msOf(db.write({ a: "2" }))).toBeLessThan(3_000)
  })()
)
