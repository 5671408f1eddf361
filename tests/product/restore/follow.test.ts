/** A restore that follows an archive, on virtual time. */
import { expect, test } from "bun:test"
import { compareData, finishFollowing, followRestore, makeMemoryArchive, restoreAt, runWriter } from "@reefkv/backup"
import { composeTimestamp } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { dayMs, gated, inWorld, moment, namesIn, openStore, startWriter, until } from "../writerWorld.ts"

const send = (store, writer, changes) => Effect.andThen(store.write(changes), writer.flush)
const follow = Effect.fnUntraced(function* (archive, { endpoint }) {
  const [rounds, notes] = [[], []]
  const onRound = (round) => Effect.sync(() => rounds.push(round))
  const onProgress = ({ note, step }) => step === "wait" && notes.push(note)
  const fiber = yield* Effect.forkScoped(followRestore(archive, endpoint, { onProgress, onRound }))
  const caughtUp = Effect.suspend(() => {
    const before = rounds.length
    return until("two rounds", () => rounds.length > before + 1)
  })
  yield* caughtUp
  return { caughtUp, fiber, notes, rounds, kill: Fiber.interrupt(fiber) }
})
const differences = (a, b) =>
  Effect.map(
    compareData([a.endpoint.data, b.endpoint.data], () => {}),
    ({ first }) => first.map(({ key, kind, problem }) => `${kind} ${Buffer.from(key)} ${problem}`)
  )

test(
  "the follower applies the log and newer raw keys, outlasts an outage, and ends when the restore is finished",
  inWorld(function* ({ archive, store }) {
    yield* store.raw.put("gone", "1")
    const writer = yield* startWriter(store, archive)
    yield* send(store, writer, { a: "1", b: "1" })
    const copy = yield* openStore()
    const follower = yield* follow(archive, copy)
    expect(yield* differences(store, copy)).toEqual([])
    yield* store.raw.delete("gone")
    yield* store.raw.put("new", "2", { ttlSeconds: 3_600 })
    yield* store.write({ a: "2", b: undefined })
    archive.faults.isAway = true
    expect(yield* differences(store, copy)).toEqual([
      "txn a differs",
      "txn b only-there",
      "raw gone only-there",
      "raw new only-here"
    ])
    yield* until("a note", () => follower.notes.length > 0)
    archive.faults.isAway = false
    yield* writer.flush
    yield* follower.caughtUp
    expect(yield* differences(store, copy)).toEqual([])
    expect(follower.rounds.at(-1).lagMs).toBe(0)
    expect((yield* Effect.flip(restoreAt(archive, copy.endpoint))).message).toContain("follows that archive")

    yield* send(store, writer, { c: "3" })
    yield* finishFollowing(archive, copy.endpoint, {})
    yield* copy.write({ c: "of the new database" })
    yield* send(store, writer, { c: "late" })
    yield* Fiber.join(follower.fiber)
    expect(yield* copy.all).toEqual({ a: "2", c: "of the new database" })
    expect((yield* copy.endpoint.records.list("restore")).map(({ name }) => name)).toEqual(["restorer"])
  })
)

test(
  "a gap is not finished over, and its new base replaces the keys",
  inWorld(function* ({ archive, skip, store }) {
    const first = yield* startWriter(store, archive)
    yield* send(store, first, { a: "1", b: "1" })
    const copy = yield* openStore()
    yield* (yield* follow(archive, copy)).kill
    yield* first.close
    yield* store.write({ a: undefined, c: "in the gap" })
    yield* skip(dayMs / 2)
    yield* skip(dayMs)
    const slow = gated(archive, (name) => name.startsWith("base/"))
    const second = yield* startWriter(store, slow)
    yield* until("the base", () => slow.waiting.length > 0)
    const follower = yield* follow(archive, copy)
    expect(follower.rounds.at(-1).gap).toContain("deleted changes")
    expect((yield* Effect.flip(finishFollowing(archive, copy.endpoint, {}))).message).toContain("lacks the newest")
    yield* slow.latch.open
    yield* send(store, second, { b: "2" })
    yield* follower.caughtUp
    expect(yield* copy.all).toEqual({ b: "2", c: "in the gap" })
  })
)

for (const days of [1, 4]) {
  test(
    `a follower that pauses for ${days} days at a time goes on over new bases, merges and retention`,
    inWorld(function* ({ archive, skip, store }) {
      const writer = yield* runWriter(store.endpoint, archive, { keepMs: dayMs * 1.2, objectsPerMerge: 3 })
      yield* send(store, writer, { first: "1" })
      const copy = yield* openStore()
      const notes = []
      for (let day = 0; day <= 4; day++) {
        if (day % days === 0) {
          const follower = yield* follow(archive, copy)
          yield* follower.kill
          notes.push(...follower.notes)
          expect(yield* copy.all).toEqual(yield* store.all)
        }
        for (let i = 0; i < 8; i++)
          yield* send(store, writer, { [`${day}/${i}`]: "x", [`${day - 1}/${i % 4}`]: undefined })
        if (day < 4) yield* skip(dayMs * 0.9)
      }
      expect(namesIn(archive, "merged/").length).toBeGreaterThan(0)
      expect(notes.length).toBe(days === 1 ? 0 : 1)
    })
  )
}

test(
  "a kill before any write of the journal or of keys loses nothing",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* store.raw.put("raw", "1")
    yield* send(store, writer, { a: "0" })
    for (let steps = 0, isKilled = true; isKilled; steps++) {
      const copy = yield* openStore()
      let left = steps
      const dying =
        (work) =>
        (...given) =>
          Effect.suspend(() => (left-- > 0 ? work(...given) : Effect.never))
      const { data, records } = copy.endpoint
      const kindsFor = (kinds) =>
        data
          .kindsFor(kinds)
          .map((one) => ({ ...one, write: dying(one.write), writeIf: one.writeIf && dying(one.writeIf) }))
      const endpoint = {
        ...copy.endpoint,
        data: { ...data, kindsFor },
        records: { ...records, update: dying(records.update) }
      }
      yield* Effect.timeoutOption(followRestore(archive, endpoint, { onRound: () => Effect.void }), 2_000)
      yield* send(store, writer, { a: `${steps}`, [steps]: "x", [steps - 1]: undefined })
      isKilled = (yield* Effect.timeoutOption(finishFollowing(archive, endpoint, {}), 4_000))._tag === "None"
      if (isKilled) yield* finishFollowing(archive, copy.endpoint, {})
      expect(yield* differences(store, copy)).toEqual([])
      yield* copy.close
    }
  })
)

test(
  "the finish can name an earlier time, and a target with keys is refused",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* send(store, writer, { a: "right" })
    const at = yield* moment
    yield* send(store, writer, { a: "wrong", b: "wrong" })
    const copy = yield* openStore()
    yield* follow(archive, copy)
    yield* finishFollowing(archive, copy.endpoint, { at })
    expect(yield* copy.all).toEqual({ a: "right" })
    const again = followRestore(archive, copy.endpoint, { onRound: () => Effect.void })
    expect((yield* Effect.flip(again)).message).toContain("is not empty")
  })
)

test(
  "the finish is refused while the archive gets changes",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* send(store, writer, { a: "1" })
    const copy = yield* openStore()
    yield* follow(archive, copy)
    let count = 0
    const write = Effect.suspend(() => store.write({ a: `${++count}` }))
    const forgotten = yield* Effect.forkScoped(Effect.forever(Effect.delay(write, 1_000)))
    const refusal = yield* Effect.flip(finishFollowing(archive, copy.endpoint, {}))
    expect(refusal.message).toContain("is still receiving changes")
    yield* Fiber.interrupt(forgotten)
    yield* writer.flush
    yield* finishFollowing(archive, copy.endpoint, {})
    expect(yield* copy.all).toEqual({ a: `${count}` })
  })
)

test(
  "the finish raises the timestamps above a change that arrives after its first look at the archive",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* send(store, writer, { a: "1" })
    const copy = yield* openStore()
    yield* (yield* follow(archive, copy)).kill
    const ahead = (yield* store.endpoint.data.timestamp) + composeTimestamp(60_000, 0)
    const sendLate = yield* Effect.cached(
      Effect.andThen(store.endpoint.raiseTimestamps(ahead), send(store, writer, { a: "late" }))
    )
    const raiseTimestamps = (above) => Effect.andThen(sendLate, copy.endpoint.raiseTimestamps(above))
    yield* finishFollowing(archive, { ...copy.endpoint, raiseTimestamps }, {})
    expect(yield* copy.all).toEqual({ a: "late" })
    expect(yield* copy.endpoint.data.timestamp).toBeGreaterThan(ahead)
  })
)

test(
  "another archive neither follows nor finishes, and leaves the follower running",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    const [other, wrong, copy] = [yield* openStore(), makeMemoryArchive(), yield* openStore()]
    yield* send(store, writer, { a: "1" })
    yield* send(other, yield* startWriter(other, wrong), { b: "1" })
    const follower = yield* follow(archive, copy)
    const following = followRestore(wrong, copy.endpoint, { onRound: () => Effect.void })
    for (const attempt of [following, finishFollowing(wrong, copy.endpoint, {})]) {
      expect((yield* Effect.flip(attempt)).message).toContain("is not finished")
    }
    yield* send(store, writer, { a: "2" })
    yield* follower.caughtUp
    expect(yield* copy.all).toEqual({ a: "2" })
  })
)

test(
  "a comparison names the first 20 differences, and counts all",
  inWorld(function* ({ store }) {
    yield* store.write(Object.fromEntries(Array.from({ length: 30 }, (_, i) => [i, "x"])))
    const { differences, first } = yield* compareData(
      [store.endpoint.data, (yield* openStore()).endpoint.data],
      () => {}
    )
    expect([differences, first.length]).toEqual([30, 20])
  })
)
