/** When a holder keeps its archive, and what both sides of a handover report. */
import { expect, test } from "bun:test"
import { embeddedEndpoint, Handover, keepBackup, readTimeline, restoreIfEmpty, within } from "@reefkv/backup"
import { Clock, Duration, Effect, Exit, Fiber, Latch, Scope } from "effect"
import { dayMs, inWorld, keysAt, openStore, until, viewOf } from "../writerWorld.ts"

const start = Effect.fnUntraced(function* (
  shared,
  { archive = viewOf(shared), isDurable = false, beforeRegions = Effect.void } = {}
) {
  const store = yield* openStore()
  const { gate, ungatedClients } = store.embedded
  yield* restoreIfEmpty(store.endpoint, archive)
  gate.guard()
  const scope = yield* Scope.fork(yield* Effect.scope)
  const openFolder = (name) => Effect.succeed(within(archive, name))
  const handover = new Handover({ gate, isDurable, openFolder, wasGuest: false })
  const events: Array<string> = []
  const connect = Effect.flatMap(ungatedClients, (own) => embeddedEndpoint(own, store.embedded)).pipe(
    Effect.map((endpoint) => ({ ...endpoint, regions: Effect.andThen(beforeRegions, endpoint.regions) }))
  )
  const onNotice = ({ type }) => type !== "base" && events.push(type)
  const options = { archive, connect, handover, keepMs: dayMs, onNotice, source: "option", writer: "test" }
  const backup = yield* Scope.provide(Effect.andThen(gate.control(handover), keepBackup(options)), scope)
  yield* Effect.sleep(50)
  const workInBackground = Effect.forkChild(
    Effect.forever(
      Effect.delay(
        Effect.sync(() => handover.askIfVacant()),
        100
      )
    )
  )
  return { ...store, ...backup, archive, events, handover, workInBackground, kill: Scope.close(scope, Exit.void) }
})

for (const [isOldDurable, isDurable] of [true, false].flatMap((old) => [true, false].map((next) => [old, next]))) {
  test(
    `a ${isOldDurable ? "durable" : "plain"} holder keeps the archive until it closes, and a ${isDurable ? "durable" : "plain"} successor writes within a second`,
    inWorld(function* ({ archive }) {
      const old = yield* start(archive, { isDurable: isOldDurable })
      yield* old.write({ a: "1" })
      const next = yield* start(archive, { isDurable })
      const error = yield* Effect.flip(next.write({ never: "" }))
      expect([error.reason, error.message]).toEqual(["deadline", expect.stringContaining("readiness must not await")])
      const waiting = yield* Effect.forkChild(next.write({ c: "1" }))
      yield* Effect.delay(old.write({ b: "1" }), 5_000)
      expect(yield* old.finish).toBeUndefined()
      expect(Duration.toMillis((yield* Effect.timed(Fiber.join(waiting)))[0])).toBeLessThan(1_000)
      expect(yield* next.all).toEqual({ a: "1", b: "1", c: "1" })
      expect([...old.events, ...next.events]).toEqual([])
    })
  )
}

for (const [end, events] of [
  ["finish", []],
  ["kill", ["taken"]]
] as const) {
  test(
    `background work takes the archive only after the holder's ${end}`,
    inWorld(function* ({ archive }) {
      const old = yield* start(archive)
      yield* old.write({ a: "1" })
      const next = yield* start(archive)
      yield* next.workInBackground
      yield* Effect.sleep(30_000)
      expect([old.handover.isStandby, next.handover.isStandby]).toEqual([false, true])
      yield* old[end]
      yield* Effect.sleep(end === "kill" ? 16_000 : 1_500)
      expect([next.handover.isStandby, next.events]).toEqual([false, events])
    })
  )
}

test(
  "background work does not take an archive from the standby that has taken it",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* old.write({ a: "1" })
    const [next, unready] = [yield* start(archive), yield* start(archive)]
    yield* Effect.andThen(old.finish, next.write({ b: "1" }))
    yield* Effect.andThen(unready.workInBackground, Effect.sleep(30_000))
    yield* next.write({ c: "1" })
    expect([old.events, next.events, unready.handover.isStandby]).toEqual([[], [], true])
  })
)

test(
  "a holder and a standby whose requests hang report their lag",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* Effect.andThen(old.write({ a: "1" }), old.flush)
    const next = yield* start(archive)
    yield* Effect.sleep(5_000)
    expect(next.report().lag_ms).toBe(0)
    for (const one of [old, next]) one.archive.faults.delayMsMax = dayMs
    yield* Effect.andThen(old.write({ b: "1" }), Effect.sleep(20_000))
    for (const one of [old, next]) expect(one.report().lag_ms).toBeWithin(19_000, 22_000)
  })
)

test(
  "a holder that was cut off reports the takeover, and remembers that it has dropped writes",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* Effect.andThen(old.write({ a: "1" }), old.flush)
    old.archive.faults.isAway = true
    yield* old.write({ unsent: "1" })
    const next = yield* start(archive)
    yield* Effect.andThen(next.write({ b: "1" }), next.flush)
    old.archive.faults.isAway = false
    yield* old.flush
    expect([old.events, next.events]).toEqual([["superseded", "gap"], ["taken"]])
    expect(old.handover.droppedBecause).toContain("its changes of 1 key")
  })
)

for (const isDurable of [true, false]) {
  test(
    `a holder that is cut off has stopped acknowledging before its successor begins (durable: ${isDurable})`,
    inWorld(function* ({ archive }) {
      const old = yield* start(archive, { isDurable })
      yield* Effect.andThen(old.write({ a: "1" }), old.flush)
      const next = yield* start(archive, { isDurable })
      yield* Effect.sleep(5_000)
      let lastMs = yield* Clock.currentTimeMillis
      const write = Effect.andThen(old.write({ a: "2" }), Clock.currentTimeMillis)
      const load = Effect.ignore(Effect.map(write, (ms) => (lastMs = ms)))
      old.archive.faults.isAway = true
      yield* Effect.forkChild(Effect.forever(Effect.delay(load, 50)))
      const firstMs = yield* Effect.andThen(next.write({ b: "1" }), Clock.currentTimeMillis)
      yield* Effect.sleep(40_000)
      expect(firstMs - lastMs).toBeGreaterThan(1_000)
    })
  )
}

test.each(["before", "after"])(
  "a holder that pauses between the phases of a commit acknowledges nothing %s it has noticed its successor",
  (when) =>
    inWorld(function* ({ archive }) {
      const old = yield* start(archive)
      yield* Effect.andThen(old.write({ a: "1" }), old.flush)
      const next = yield* start(archive)
      // Put a store that accepts everything behind the gate, so that the test decides when each phase arrives.
      const store = {
        runBatched: (request, _deadlineMs, done, instead) => {
          const refusal = instead?.({ refused: () => "refused", regionError: () => "undetermined" })
          done(refusal ?? { case: request.case, value: { errors: [], onePcCommitTs: 0n } })
        }
      }
      const gated = old.embedded.gate.wrap(store)
      const replies: Array<unknown> = []
      const send = (kind, value) => gated.runBatched({ case: kind, value }, 0, (one) => replies.push(one.case ?? one))
      const startVersion = yield* old.endpoint.data.timestamp
      send("prewrite", { startVersion })
      const commitVersion = yield* old.endpoint.data.timestamp
      old.archive.faults.isAway = true
      yield* next.write({ b: "1" })
      if (when === "before") send("commit", { startVersion, commitVersion })
      expect(replies).toEqual(["prewrite"])
      old.archive.faults.isAway = false
      yield* until("the event", () => old.events.includes("superseded"))
      if (when === "after") send("commit", { startVersion, commitVersion })
      expect(replies).toEqual(["prewrite", when === "before" ? "undetermined" : "refused"])
    })()
)

test(
  "a holder whose last flush times out releases nothing, and writes on",
  inWorld(function* ({ archive }) {
    // The log goes on, but the search for changed raw keys hangs.
    const latch = Latch.makeUnsafe(true)
    const old = yield* start(archive, { beforeRegions: latch.await })
    yield* Effect.andThen(old.write({ a: "1" }), old.flush)
    const next = yield* start(archive)
    yield* latch.close
    yield* old.raw.put("raw", "1")
    const releasing = yield* Effect.forkChild(old.handover.release)
    expect((yield* Effect.flip(next.write({ never: "" }))).reason).toBe("deadline")
    yield* until("the end of the handover", () => !old.handover.isStandby)
    yield* Fiber.interrupt(releasing)
    yield* old.write({ b: "1" })
    expect(yield* old.finish).toContain("within 8 s")
    expect([(yield* readTimeline(archive)).last.holder.isReleased, old.events]).toEqual([undefined, []])
    yield* latch.open
    expect(yield* old.finish).toBeUndefined()
    yield* Effect.andThen(next.write({ c: "1" }), next.flush)
    expect(yield* next.raw.get("raw")).toBeDefined()
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1", c: "1" })
  })
)
