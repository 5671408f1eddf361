/** How a durable standby gets the writes that its holder has acknowledged, on virtual time. */
import { expect, test } from "bun:test"
import { logName, readTimeline, restoreAt } from "@reefkv/backup"
import { Effect, Fiber, Latch, Stream } from "effect"
import { mergeBlock } from "../../../packages/backup/src/writer/mergeBlock.ts"
import { failedRead, inWorld, moment, namesIn, openStore, until } from "../writerWorld.ts"
import { isRunning, msOf, soon, startDurable } from "./durableWorld.ts"

const startBoth = Effect.fnUntraced(function* (archive, wrap?) {
  const holder = yield* startDurable(archive)
  yield* holder.write({ a: "0" })
  const standby = yield* startDurable(archive, undefined, wrap)
  expect(yield* standby.handover.catchUp).toBeUndefined()
  return { holder, standby }
})
const requestsOf = ({ archive }) => Object.values(archive.requests).reduce((sum, count) => sum + count)

test(
  "a standby catches up at once, and does not ask for the archive",
  inWorld(function* ({ archive }) {
    const { holder, standby } = yield* startBoth(archive)
    for (const value of ["1", "2", "3"]) {
      yield* holder.write({ a: value })
      expect(yield* msOf(standby.handover.catchUp)).toBeLessThan(100)
      expect(yield* standby.get("a")).toBe(value)
    }
    expect([standby.archive.requests.create, holder.handover.mayBeBehind]).toEqual([0, false])
    const before = requestsOf(standby)
    yield* standby.handover.catchUp
    expect(requestsOf(standby) - before).toBe(2)
  })
)

test(
  "a request that was sent before the call does not count, and waiting calls share later requests",
  inWorld(function* ({ archive }) {
    const answers = Latch.makeUnsafe(true)
    const late = (view) => ({
      ...view,
      list: (...args) =>
        Stream.fromIterableEffect(Effect.tap(Stream.runCollect(view.list(...args)), () => answers.await))
    })
    const { holder, standby } = yield* startBoth(archive, late)
    const read = Effect.andThen(standby.handover.catchUp, standby.get("a"))
    const many = Effect.all(Array(100).fill(read), { concurrency: "unbounded" })
    const { list } = standby.archive.requests
    yield* answers.close
    const earlier = yield* soon(many)
    yield* holder.write({ a: "1" })
    const later = yield* soon(many)
    expect([earlier, later].map(isRunning)).toEqual([true, true])
    yield* answers.open
    expect(new Set(yield* Fiber.join(later))).toEqual(new Set(["1"]))
    expect(standby.archive.requests.list - list).toBeLessThan(30)
  })
)

test(
  "a standby catches up although a merge has deleted the next object",
  inWorld(function* ({ archive }) {
    const { holder, standby } = yield* startBoth(archive)
    yield* holder.write({ a: "1" })
    yield* standby.handover.catchUp
    const next = logName((yield* readTimeline(archive)).last.number + 1)
    const polls = standby.archive.requests.read
    for (let i = 0; i < 4; i++) yield* holder.write({ a: `burst ${i}` })
    const timeline = yield* readTimeline(archive)
    yield* mergeBlock(archive, timeline, { first: 1, last: timeline.last.number - 1 }, {})
    expect([namesIn(archive, next), standby.archive.requests.read]).toEqual([[], polls])
    expect(yield* msOf(standby.handover.catchUp)).toBeLessThan(100)
    expect(yield* standby.get("a")).toBe("burst 3")
  })
)

test(
  "a standby reports an archive that is away or damaged, and its other reads continue",
  inWorld(function* ({ archive }) {
    const { holder, standby } = yield* startBoth(archive)
    standby.archive.faults.isAway = true
    yield* holder.write({ a: "1" })
    expect([yield* standby.handover.catchUp, yield* standby.get("a")]).toEqual(["memory: the archive is away", "0"])
    const last = logName((yield* readTimeline(archive)).last.number)
    const bytes = archive.objects.get(last)
    archive.objects.set(last, bytes.subarray(0, -1))
    standby.archive.faults.isAway = false
    expect(yield* standby.handover.catchUp).toContain("is damaged")
    archive.objects.set(last, bytes)
    expect([yield* standby.handover.catchUp, yield* standby.get("a")]).toEqual([undefined, "1"])
  })
)

test(
  "a copy that was restored to an earlier time keeps its data, also while the archive is away",
  inWorld(function* ({ archive }) {
    const holder = yield* startDurable(archive)
    yield* holder.write({ a: "1" })
    const atMs = yield* moment
    yield* holder.write({ a: "2" })
    const volume = yield* openStore()
    yield* restoreAt(archive, volume.endpoint, { at: atMs })
    const copy = yield* startDurable(archive, volume)
    expect(yield* copy.handover.catchUp).toBeUndefined()
    copy.archive.faults.isAway = true
    expect([copy.handover.mayBeBehind, yield* copy.handover.catchUp]).toEqual([false, undefined])
  })
)

test(
  "a standby follows the log again within a minute after failed reads of its own store",
  inWorld(function* ({ archive }) {
    const holder = yield* startDurable(archive)
    yield* holder.write({ a: "0" })
    let failures = 0
    const failing = (endpoint) => {
      const kindsFor = (names) =>
        endpoint.data.kindsFor(names).map((kind) => ({
          ...kind,
          write: (items) => (failures-- > 0 ? Effect.fail(failedRead) : kind.write(items))
        }))
      return { ...endpoint, data: { ...endpoint.data, kindsFor } }
    }
    const standby = yield* startDurable(archive, undefined, undefined, failing)
    expect(yield* standby.handover.catchUp).toBeUndefined()
    failures = 2
    yield* holder.write({ a: "1" })
    yield* until("the failure", () => failures < 2)
    yield* Effect.sleep(60_000)
    expect([yield* standby.get("a"), yield* standby.handover.catchUp]).toEqual(["1", undefined])
  })
)
