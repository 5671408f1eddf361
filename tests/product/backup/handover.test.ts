/** Databases with `restoreIfEmpty` that overlap on one archive. The simulator's workload `deploys` adds crashes and faults. */
import { expect, test } from "bun:test"
import {
  embeddedEndpoint,
  Handover,
  keepBackup,
  logName,
  makeMemoryArchive,
  markRestored,
  readTimeline,
  restoreAt,
  restoreIfEmpty,
  within
} from "@reefkv/backup"
import { Clock, Effect, Exit, Fiber, Scope, Semaphore } from "effect"
import {
  closeArchive,
  dayMs,
  gated,
  inWorld,
  keysAt,
  moment,
  namesIn,
  openStore,
  startWriter,
  until,
  viewOf
} from "../writerWorld.ts"

/** With `kept`, a container starts again on its volume. */
const start = Effect.fnUntraced(function* (shared, kept?, archive = viewOf(shared)) {
  const store = kept ?? (yield* openStore())
  const { gate, ungatedClients } = store.embedded
  yield* restoreIfEmpty(store.endpoint, archive)
  const endGuard = gate.guard()
  const scope = yield* Scope.fork(yield* Effect.scope)
  const handover = new Handover({ gate, wasGuest: false, openFolder: (name) => Effect.succeed(within(archive, name)) })
  const warnings: Array<string> = []
  const connect = Effect.flatMap(ungatedClients, (own) => embeddedEndpoint(own, store.embedded))
  const onNotice = ({ isWarning, message }) => isWarning && warnings.push(message)
  const options = { archive, connect, handover, keepMs: dayMs, onNotice, source: "option", writer: "test" }
  const backup = yield* Scope.provide(Effect.andThen(gate.control(handover), keepBackup(options)), scope)
  yield* Effect.sleep(50)
  const kill = Effect.map(Scope.close(scope, Exit.void), endGuard)
  const stop = Effect.flatMap(backup.finish, (why) => Effect.map(kill, () => expect(why).toBeUndefined()))
  return { ...store, ...backup, archive, warnings, kill, stop }
})

const msOf = Effect.fnUntraced(function* (work) {
  const beganMs = yield* Clock.currentTimeMillis
  yield* work
  return (yield* Clock.currentTimeMillis) - beganMs
})

/** Runs a write of a standby, and closes the holder while that write waits. */
const whileClosing = (holder, write) =>
  Effect.all([write, Effect.delay(holder.stop, 2_000)], { concurrency: "unbounded" })

test(
  "a standby follows with GETs alone, and the old database refuses all writes until its successor dies",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* old.write({ a: "1" })
    const next = yield* start(archive)
    const { list } = next.archive.requests
    yield* old.write({ b: "1" })
    yield* Effect.sleep(3_000)
    expect(yield* next.all).toEqual({ a: "1", b: "1" })
    expect(next.archive.requests).toMatchObject({ create: 0, list })
    yield* old.raw.put("raw", "1")
    const release = Effect.delay(old.finish, 2_000)
    expect(yield* msOf(Effect.all([next.write({ migrated: "1" }), release], { concurrency: 2 }))).toBeLessThan(3_000)
    expect(yield* next.raw.get("raw")).toBeDefined()
    const { raw } = old
    for (const write of [
      old.write({ c: "1" }),
      raw.put("r", ""),
      raw.delete("raw"),
      raw.compareAndSwap("r", undefined, "")
    ]) {
      expect(yield* Effect.flip(write)).toMatchObject({
        reason: "refused",
        message: expect.stringContaining("a newer one holds")
      })
      yield* Effect.sleep(6_000)
    }
    expect(old.report().problem).toContain("a newer one holds")
    yield* next.kill
    yield* old.write({ d: "1" })
    yield* old.stop
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1", d: "1", migrated: "1" })
    expect([...old.warnings, ...next.warnings]).toEqual([])
    expect(yield* msOf((yield* start(archive)).write({ e: "1" }))).toBeLessThan(100)
  })
)

const expectOutageError = Effect.fnUntraced(function* (db) {
  const { message, reason } = yield* Effect.flip(db.write({ never: "" }))
  expect([reason, message]).toEqual([
    "deadline",
    expect.stringMatching(/is away.*With a volume, remove restoreIfEmpty/)
  ])
})

test(
  "a holder writes through a short outage, stops 6 s into a long one, and writes again after it",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* Effect.andThen(old.write({ a: "1" }), old.flush)
    old.archive.faults.isAway = true
    yield* Effect.sleep(4_500)
    expect(yield* msOf(old.write({ b: "1" }))).toBeLessThan(100)
    yield* Effect.andThen(Effect.sleep(1_500), expectOutageError(old))
    old.archive.faults.isAway = false
    expect(yield* msOf(old.write({ c: "1" }))).toBeLessThan(2_500)
    yield* old.stop
    expect([yield* keysAt(archive), old.warnings]).toEqual([{ a: "1", b: "1", c: "1" }, []])
  })
)

test(
  "a holder that restarts during an outage reads but does not write, and an outage does not count as its silence",
  inWorld(function* ({ archive }) {
    const first = yield* start(archive)
    yield* first.write({ a: "1" })
    yield* first.stop
    first.archive.faults.isAway = true
    const old = yield* start(archive, first, first.archive)
    expect(yield* old.all).toEqual({ a: "1" })
    yield* expectOutageError(old)
    old.archive.faults.isAway = false
    yield* Effect.andThen(old.write({ b: "1" }), old.flush)
    const next = yield* start(archive)
    old.archive.faults.isAway = true
    const waiting = yield* Effect.forkChild(expectOutageError(next))
    yield* Effect.sleep(4_000)
    next.archive.faults.isAway = true
    yield* Fiber.join(waiting)
    next.archive.faults.isAway = false
    const later = yield* Effect.forkChild(next.write({ d: "1" }))
    yield* Effect.sleep(5_000)
    old.archive.faults.isAway = false
    yield* old.write({ c: "1" })
    yield* Effect.andThen(old.stop, Fiber.join(later))
    expect(yield* next.all).toEqual({ a: "1", b: "1", c: "1", d: "1" })
  })
)

for (const isRestarted of [false, true]) {
  test(
    `a superseded holder sets its unsent writes aside${isRestarted ? ", after a restart" : ""}`,
    inWorld(function* ({ archive }) {
      let old = yield* start(archive)
      yield* old.write({ a: "1", b: "1" })
      yield* old.flush
      old.archive.faults.isAway = true
      yield* old.write({ a: undefined, unsent: "1" })
      const next = yield* start(archive)
      yield* next.write({ b: "2" })
      yield* next.raw.put("raw", "1")
      yield* next.stop
      if (isRestarted) old = yield* Effect.andThen(old.kill, start(archive, old))
      old.archive.faults.isAway = false
      yield* until("the warning", () => old.warnings.length > 0)
      yield* old.write({ c: "1" })
      yield* old.stop
      expect(old.warnings).toEqual([expect.stringContaining("its changes of 2 keys")])
      expect(namesIn(archive, "unsent/").at(-1)).toEndWith("manifest.json")
      expect(yield* old.all).toEqual({ a: "1", b: "2", c: "1" })
      expect(yield* old.raw.get("raw")).toBeDefined()
      expect(yield* keysAt(archive)).toEqual(yield* old.all)
    })
  )
}

test(
  "a directory refuses a program without the option, and keeps what such a program of release 0.13 has written",
  inWorld(function* ({ archive }) {
    const first = yield* start(archive)
    yield* Effect.andThen(first.write({ a: "1" }), first.stop)
    const built = yield* start(archive)
    yield* built.stop
    for (const write of [built.write({ a: "2" }), built.raw.put("r", ""), built.raw.compareAndSwap("r", undefined, "")])
      expect(yield* Effect.flip(write)).toMatchObject({
        reason: "refused",
        message: expect.stringContaining("--forget")
      })
    expect(yield* built.all).toEqual({ a: "1" })
    built.embedded.gate.isInHandovers = false
    yield* built.write({ seed: "1" })
    yield* (yield* start(archive, built)).stop
    expect(yield* keysAt(archive)).toEqual({ a: "1", seed: "1" })
  })
)

test(
  "a writer that cannot hand over keeps the archive until it has closed, and after it has taken the archive",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* Effect.andThen(writer.flush, closeArchive(archive))
    const next = yield* start(archive)
    yield* Effect.andThen(store.write({ b: "1" }), writer.flush)
    for (const silentMs of [0, 60_000]) {
      yield* Effect.sleep(silentMs)
      const refusal = yield* Effect.flip(next.write({ a: "1" }))
      expect(refusal).toMatchObject({ code: "archive-in-use", message: expect.stringContaining("declare-dead") })
    }
    yield* Effect.andThen(writer.close, closeArchive(archive))
    yield* Effect.sleep(250)
    yield* Effect.andThen(next.write({ a: "2" }), next.flush)
    expect(yield* next.all).toEqual({ ...(yield* store.all), a: "2" })
    const copy = yield* Effect.tap(openStore(), ({ endpoint }) => restoreIfEmpty(endpoint, archive))
    const early = yield* startWriter(copy, archive)
    expect((yield* Effect.flip(early.flush)).message).toContain("with restoreIfEmpty or durable holds")
    yield* Effect.andThen(early.close, next.finish)
    yield* (yield* startWriter(copy, archive)).flush
    yield* Effect.sleep(20_000)
    expect((yield* Effect.flip(next.write({ a: "3" }))).message).toContain("cannot hand it back")
  })
)

for (const isKilled of [false, true]) {
  test(
    `standbys apply a transaction of two objects ${isKilled ? "not at all if its end is lost" : "whole"}`,
    inWorld(function* ({ archive }) {
      let heldName = ""
      const slow = gated(viewOf(archive), (name) => name === heldName)
      const old = yield* start(archive, undefined, slow)
      yield* Effect.andThen(old.write({ a: "1" }), old.flush)
      const early = yield* start(archive)
      heldName = logName((yield* readTimeline(archive))!.last.number + 2)
      yield* old.write(Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`k${i}`, "x".repeat(500_000)])))
      yield* Effect.sleep(3_000)
      const late = yield* start(archive)
      expect([slow.waiting, Object.keys(yield* early.all)]).toEqual([[heldName], ["a"]])
      yield* isKilled ? old.kill : Effect.andThen(slow.latch.open, old.stop)
      yield* Effect.andThen(late.write({ b: "1" }), late.stop)
      yield* Effect.sleep(2_000)
      for (const keys of [yield* early.all, yield* late.all, yield* keysAt(archive)]) {
        expect(Object.keys(keys)).toHaveLength(isKilled ? 2 : 12)
      }
    })
  )
}

test(
  "a new container with a slow clock has precedence, and its answered request is deleted",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* Effect.andThen(old.write({ a: "1" }), old.flush)
    const clock = yield* Clock.Clock
    const slow = Object.create(clock, {
      currentTimeMillisUnsafe: { value: () => clock.currentTimeMillisUnsafe() - 60_000 },
      sleep: { value: (duration) => clock.sleep(duration) }
    })
    const next = yield* Effect.provideService(start(archive, yield* openStore()), Clock.Clock, slow)
    yield* Effect.andThen(whileClosing(old, next.write({ b: "1" })), next.stop)
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1" })
    expect(namesIn(archive, "handover/")).toEqual([])
  })
)

test(
  "a container starts and writes after a writer that cannot hand over has closed before its first base",
  inWorld(function* ({ archive, store }) {
    const slow = gated(viewOf(archive), (name) => name.startsWith("base/"))
    const plain = yield* startWriter(store, slow)
    yield* until("the base", () => slow.waiting.length > 0)
    yield* Effect.andThen(plain.close, closeArchive(archive))
    const next = yield* start(archive)
    yield* Effect.andThen(next.write({ a: "1" }), next.stop)
    expect(next.warnings).toEqual([expect.stringContaining("has not completed its first base")])
    expect(yield* (yield* start(archive)).all).toEqual({ a: "1" })
  })
)

for (const readMs of [300, 1_500]) {
  test(
    `a standby that is far behind, at ${readMs} ms for each object, stops no write of the holder and gets them all`,
    inWorld(function* ({ archive }) {
      const old = yield* start(archive)
      yield* Effect.andThen(old.write({ a: "1" }), old.flush)
      const volume = yield* Effect.tap(start(archive), ({ kill }) => kill)
      const times: Array<number> = []
      const write = (db) =>
        Effect.andThen(
          Effect.suspend(() => db.write({ [times.length]: "" })),
          Effect.map(Clock.currentTimeMillis, (ms) => times.push(ms))
        )
      const load = yield* Effect.forkChild(Effect.forever(Effect.delay(write(old), 200)))
      yield* Effect.sleep(readMs < 1_000 ? 40_000 : 5_000)
      // Each log object costs the standby the same time, once.
      const view = viewOf(archive)
      const link = Semaphore.makeUnsafe(1)
      const seen = new Set()
      const read = (name, ...rest) =>
        Effect.tap(view.read(name, ...rest), (found) =>
          found && name.startsWith("log/") && !seen.has(name) && seen.add(name)
            ? link.withPermit(Effect.sleep(readMs))
            : Effect.void
        )
      const next = yield* start(archive, volume, { ...view, read })
      const waiting = yield* Effect.forkChild(Effect.retry(next.write({ next: "" }), { times: 20 }))
      yield* Effect.sleep(30_000)
      expect(Math.max(...times.slice(1).map((ms, i) => ms - times[i]!))).toBeLessThan(300)
      expect((yield* Clock.currentTimeMillis) - times.at(-1)!).toBeLessThan(300)
      yield* Fiber.interrupt(load).pipe(Effect.andThen(old.stop), Effect.andThen(Fiber.join(waiting)))
      expect(yield* next.all).toEqual({ ...(yield* old.all), next: "" })
    })
  )
}

const byHand = (archive, at?) => Effect.tap(openStore(), ({ endpoint }) => restoreAt(archive, endpoint, { at }))
const send = (db, changes) => Effect.andThen(db.write(changes), db.flush)
const refusalOf = Effect.fnUntraced(function* (db) {
  const { message, reason } = yield* Effect.flip(db.write({ never: "" }))
  expect(reason).toBe("refused")
  return message
})

for (const isSent of [true, false]) {
  test(
    `a database that a user has restored is a standby, and gets the holder's ${isSent ? "sent" : "unsent"} writes`,
    inWorld(function* ({ archive }) {
      const old = yield* start(archive)
      yield* Effect.andThen(old.raw.put("raw", "1"), send(old, { a: "1" }))
      const copy = yield* byHand(archive)
      if (isSent) yield* send(old, { b: "1" })
      const next = yield* start(archive, copy)
      yield* Effect.sleep(6_000)
      yield* old.write({ b: "2" })
      yield* Effect.all([next.write({ c: "1" }), Effect.delay(old.finish, 2_000)], { concurrency: 2 })
      expect(yield* refusalOf(old)).toContain("a newer one holds")
      yield* next.stop
      expect(yield* keysAt(archive)).toEqual({ a: "1", b: "2", c: "1" })
      expect([...old.warnings, ...next.warnings]).toEqual([])
    })
  )
}

for (const [name, change] of [
  ["an earlier time", undefined],
  ["a write of its own", (copy) => copy.write({ own: "1" })],
  ["a raw key of its own", (copy) => copy.raw.put("own", "1")]
] as const) {
  const diverge = Effect.fnUntraced(function* (archive) {
    const old = yield* start(archive)
    yield* send(old, { a: "1" })
    const atMs = yield* moment
    yield* send(old, { a: "2" })
    const copy = yield* byHand(archive, change ? undefined : atMs)
    if (change) yield* change(copy)
    return { old, copy, keys: yield* copy.all }
  })

  test(
    `a restored database with ${name} refuses writes and changes nothing if the holder has sent more`,
    inWorld(function* ({ archive }) {
      const { copy, keys, old } = yield* diverge(archive)
      yield* send(old, { b: "1" })
      const objects = new Map(archive.objects)
      const next = yield* start(archive, copy)
      for (const isAway of [false, true, false]) {
        next.archive.faults.isAway = isAway
        yield* Effect.sleep(isAway ? 10_000 : 0)
        expect(yield* refusalOf(next)).toContain("restore again")
      }
      expect([yield* next.all, archive.objects]).toEqual([keys, objects])
      yield* next.kill
      const other = makeMemoryArchive()
      yield* send(yield* start(other, copy), { c: "1" })
      expect(yield* keysAt(other)).toEqual({ ...keys, c: "1" })
    })
  )

  for (const end of ["stop", "kill"] as const) {
    test(
      `a restored database with ${name} refuses writes beside an idle holder, and continues after its ${end}`,
      inWorld(function* ({ archive }) {
        const { copy, keys, old } = yield* diverge(archive)
        const next = yield* start(archive, copy)
        expect(yield* refusalOf(next)).toContain("Stop that database")
        expect(old.report().state).toBe("following")
        yield* Effect.andThen(old[end], Effect.sleep(4_000))
        yield* Effect.andThen(next.write({ c: "1" }), next.stop)
        expect(yield* keysAt(archive)).toEqual({ ...keys, c: "1" })
      })
    )
  }
}

/** The copy has 1 in the key `a`, and the archive has 2. */
const earlierCopy = Effect.fnUntraced(function* (archive, old) {
  yield* send(old, { a: "1" })
  const atMs = yield* moment
  yield* send(old, { a: "2" })
  return yield* byHand(archive, atMs)
})

test(
  "a restored database with an earlier time replaces a killed holder without a write",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    const copy = yield* earlierCopy(archive, old)
    yield* Effect.andThen(old.kill, start(archive, copy))
    yield* Effect.sleep(12_000)
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
  })
)

test(
  "a restored database with an earlier time does not wait for a writer that cannot hand over",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    const copy = yield* earlierCopy(archive, { ...store, flush: writer.flush })
    yield* writer.close
    expect(yield* msOf((yield* start(archive, copy)).write({ b: "1" }))).toBeLessThan(2_000)
  })
)

test(
  "a restored database with an earlier time does not fence a container that has just taken the free archive",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    const copy = yield* earlierCopy(archive, old)
    yield* old.stop
    const next = yield* start(archive)
    const slow = gated(viewOf(archive), () => true)
    yield* start(archive, copy, slow)
    yield* until("the copy has found the archive free", () => slow.waiting.length > 0)
    yield* next.write({ b: "1" })
    yield* Effect.andThen(slow.latch.open, Effect.sleep(12_000))
    expect(yield* keysAt(archive)).toEqual({ a: "2", b: "1" })
  })
)

test(
  "a database whose restore was continued after the archive had grown is a standby",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* send(old, { a: "1" })
    const facts = { target: (yield* readTimeline(archive))!.last.to, hasTime: false, isAutomatic: false }
    const copy = yield* byHand(archive)
    yield* send(old, { b: "1" })
    yield* markRestored(copy.endpoint, (yield* readTimeline(archive))!, facts)
    yield* whileClosing(old, send(yield* start(archive, copy), { c: "1" }))
    expect([yield* copy.all, yield* keysAt(archive)]).toEqual(Array(2).fill({ a: "1", b: "1", c: "1" }))
  })
)

test(
  "a restored database with an earlier time that has met a living holder takes the archive only for a write",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    const reader = yield* start(archive, yield* earlierCopy(archive, old))
    yield* Effect.andThen(Effect.sleep(5_000), old.stop)
    yield* Effect.sleep(20_000)
    expect(yield* keysAt(archive)).toEqual({ a: "2" })
    yield* send(reader, { b: "1" })
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1" })
  })
)

test(
  "a restored database keeps its rows and refuses writes if its archive is an older copy",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* send(old, { a: "1" })
    const mirror = makeMemoryArchive({ objects: new Map(archive.objects) })
    yield* Effect.andThen(send(old, { b: "1" }), old.stop)
    const next = yield* start(mirror, yield* byHand(archive))
    expect(yield* refusalOf(next)).toContain("lacks changes")
    expect(yield* next.all).toEqual({ a: "1", b: "1" })
  })
)

test(
  "a restore to the time before a damaged last object continues the archive",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* send(old, { a: "1" })
    const atMs = yield* moment
    yield* send(old, { a: "2" })
    yield* Effect.andThen(send(old, { a: "3" }), old.kill)
    const name = namesIn(archive, "log/").at(-1)!
    yield* Effect.andThen(archive.delete(name), archive.create(name, new Uint8Array(100)))
    yield* send(yield* start(archive, yield* byHand(archive, atMs)), { b: "1" })
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1" })
  })
)

test(
  "a restored copy that has written to an archive of its own holds that archive at once",
  inWorld(function* ({ archive }) {
    yield* send(yield* start(archive), { a: "1" })
    const [copy, other] = [yield* byHand(archive), makeMemoryArchive()]
    const writer = yield* startWriter(copy, other)
    yield* Effect.andThen(writer.flush, writer.close)
    const next = yield* start(other, copy)
    expect(yield* msOf(next.write({ b: "1" }))).toBeLessThan(1_000)
    yield* next.stop
    expect(yield* keysAt(other)).toEqual({ a: "1", b: "1" })
  })
)

test(
  "a database with other data refuses writes beside a holder, until the archive is emptied",
  inWorld(function* ({ archive, store }) {
    const holder = yield* start(archive)
    yield* send(holder, { a: "1" })
    yield* store.write({ own: "1" })
    const other = yield* start(archive, store)
    for (let i = 0; i < 3; i++) {
      expect(yield* refusalOf(other)).toContain("is the archive of another database")
      yield* Effect.sleep(5_000)
    }
    yield* holder.stop
    archive.objects.clear()
    yield* Effect.sleep(35_000)
    yield* send(other, { b: "1" })
    expect(yield* keysAt(archive)).toEqual({ b: "1", own: "1" })
    // The old refusal does not return after a later handover.
    const script = yield* start(archive)
    yield* Effect.andThen(other.finish, Effect.andThen(script.write({ c: "1" }), script.stop))
    yield* other.write({ d: "1" })
  })
)

test(
  "only one of two databases goes on writing after their archive was emptied",
  inWorld(function* ({ archive }) {
    const old = yield* start(archive)
    yield* send(old, { a: "1" })
    const next = yield* start(archive)
    archive.objects.clear()
    yield* Effect.andThen(Effect.ignore(next.write({ b: "1" })), Effect.sleep(10_000))
    yield* send(old, { c: "1" })
    expect((yield* Effect.flip(next.write({ never: "" }))).message).toContain("another database holds it")
    expect([yield* next.all, yield* keysAt(archive)]).toEqual(Array(2).fill({ a: "1", c: "1" }))
  })
)
