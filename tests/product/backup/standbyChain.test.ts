/** A database shows only states of its log's hash chain, and appends only to the state at the chain's end. */
import { expect, test } from "bun:test"
import { logName, readLogObject, readTimeline, restoreAt } from "@reefkv/backup"
import { KvError } from "@reefkv/client"
import { composeTimestamp } from "@reefkv/wire"
import { Duration, Effect, Fiber, Latch } from "effect"
import { encodeLogObject } from "../../../packages/backup/src/log/LogObject.ts"
import { withoutTimestamp } from "../../../packages/client/test/reads.ts"
import { inWorld, moment, namesIn, openStore, until, viewOf } from "../writerWorld.ts"
import { away, lastNumberIn, restoredKeys, startLinked } from "./standbyWorld.ts"

const merging = { objectsPerMerge: 5 }
/** Like a holder of release 0.12. */
const mergingAtOnce = { ...merging, unmergedMs: 0 }
const expiring = { keepMs: 1_000, tuning: { baseEveryMs: 1_000 } }

const send = (db, changes) => Effect.andThen(db.write(changes), db.flush)
const burst = (db, count = 30) => Effect.forEach(Array(count).keys(), (i) => send(db, { burst: `${i}` }))

/** Holds the database's requests that `isHeld` selects, until the latch opens. */
const hold = (db, isHeld = (_request) => true) => {
  const latch = Latch.makeUnsafe(false)
  const held = []
  db.link.send = (request, run) => {
    if (!isHeld(request)) return run
    held.push(request)
    return Effect.andThen(latch.await, run)
  }
  return { held, open: latch.open }
}

/** Collects the different states that the database shows from now on. */
const watchStates = Effect.fnUntraced(function* (db, describe = JSON.stringify) {
  const states = new Set<string>()
  const look = Effect.map(db.all, (keys) => states.add(describe(keys)))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(look, Effect.sleep(20))))
  return states
})

/** Makes what a stale writer could have uploaded in place of the object `number`: a change of the key `stray`. */
const strayFor = Effect.fnUntraced(function* (archive, number: number, fields = {}) {
  const { changes: _, sha256: __, ...head } = yield* readLogObject(archive, number)
  const changes = [{ commitTs: head.from + 1n, key: Buffer.from("stray"), value: Buffer.from("1") }]
  return (yield* encodeLogObject({ ...head, ...fields }, changes)).bytes
})

const writeUntilDeleted = Effect.fnUntraced(function* (db, archive, number: number) {
  for (let i = 0; i < 100 && archive.objects.has(logName(number)); i++) {
    yield* Effect.delay(send(db, { later: `${i}` }), 500)
  }
  expect(archive.objects.has(logName(number))).toBe(false)
})

test(
  "a rival's upload that lands under a merged name makes no standby skip a durable write",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { tuning: mergingAtOnce })
    yield* holder.write({ a: "1" })
    const [standby, rival] = [yield* startLinked(archive), yield* startLinked(archive)]
    const name = logName(lastNumberIn(archive) + 1)
    const outage = hold(holder)
    const payment = yield* Effect.forkScoped(holder.write({ paid: "1" }))
    const upload = hold(rival, (request) => request.kind === "create" && request.name === name)
    yield* Effect.forkScoped(Effect.ignore(rival.write({ rival: "1" })))
    yield* until("the rival's upload", () => upload.held.length > 0)
    yield* rival.kill
    const slowPoll = hold(standby)
    yield* until("the poll", () => slowPoll.held.length > 0)
    yield* Effect.all([outage.open, Fiber.join(payment), burst(holder), Effect.sleep(100)])
    expect(yield* archive.create(name, upload.held[0].content)).toBe("created")
    yield* Effect.all([slowPoll.open, Effect.sleep(1_500), holder.stop, standby.write({ b: "1" })])
    const keys = { a: "1", paid: "1", burst: "29", b: "1" }
    expect([yield* standby.all, yield* restoredKeys(archive)]).toEqual([keys, keys])
  })
)

test(
  "a container that starts does not take a stray for the last object that it has listed",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { tuning: mergingAtOnce })
    yield* Effect.andThen(holder.write({ a: "1" }), holder.write({ paid: "1" }))
    const number = lastNumberIn(archive)
    const to = composeTimestamp((yield* moment) + 1_000, 0)
    const stray = yield* strayFor(archive, number, { run: "of a rival", to })
    const slow = { link: {} }
    const read = hold(slow, ({ name }) => name === logName(number))
    const starting = yield* Effect.forkScoped(startLinked(archive, slow.link))
    yield* until("the read", () => read.held.length > 0)
    yield* Effect.andThen(burst(holder), Effect.sleep(100))
    expect(yield* archive.create(logName(number), stray)).toBe("created")
    const next = yield* Effect.andThen(read.open, Fiber.join(starting))
    yield* Effect.sleep(2_000)
    expect(yield* next.all).toEqual({ a: "1", paid: "1", burst: "29" })
  })
)

test(
  "a standby whose data belongs to another chain compares all keys before it appends",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive)
    yield* holder.write({ a: "1" })
    const standby = yield* startLinked(archive)
    const poll = hold(standby)
    yield* holder.write({ paid: "1" })
    const name = logName(lastNumberIn(archive))
    const real = archive.objects.get(name)
    archive.objects.set(name, yield* strayFor(archive, lastNumberIn(archive)))
    yield* Effect.andThen(poll.open, Effect.sleep(1_500))
    expect(yield* standby.all).toEqual({ a: "1", stray: "1" })
    archive.objects.set(name, real)
    yield* Effect.andThen(holder.stop, standby.write({ b: "1" }))
    expect(yield* standby.all).toEqual({ a: "1", paid: "1", b: "1" })
  })
)

for (const [when, tuning, slowMs, lagMs] of [
  ["between two polls", merging, 0, 1_100],
  ["during a slow poll", merging, 8_000, 1_100],
  ["between two polls, beside a holder that merges at once", mergingAtOnce, 0, 61_000]
] as const) {
  test(
    `a standby catches up after a burst that is merged ${when}`,
    inWorld(function* ({ archive }) {
      const holder = yield* startLinked(archive, { tuning })
      yield* holder.write({ a: "1" })
      const standby = yield* startLinked(archive)
      yield* Effect.sleep(3_000)
      const next = logName(lastNumberIn(archive) + 1)
      const poll = hold(standby)
      yield* until("the poll", () => poll.held.length > 0)
      yield* Effect.all([burst(holder), Effect.sleep(slowMs + 100), poll.open, Effect.sleep(lagMs)])
      expect(yield* standby.all).toEqual({ a: "1", burst: "29" })
      yield* until("the merge", () => !archive.objects.has(next), 10_000)
    })
  )
}

test.each([0, 3_000])("an idle standby makes one request a poll, if a request takes %d ms", (requestMs) =>
  inWorld(function* ({ archive }) {
    yield* (yield* startLinked(archive)).write({ a: "1" })
    const standby = yield* startLinked(archive)
    const kinds: Array<string> = []
    standby.link.send = ({ kind }, run) =>
      Effect.delay(
        Effect.tap(
          run,
          Effect.sync(() => kinds.push(kind))
        ),
        requestMs
      )
    yield* Effect.sleep(120 * (1_000 + requestMs))
    expect(kinds.length).toBeWithin(118, 121)
    if (requestMs === 0) expect(kinds.filter((kind) => kind !== "read")).toEqual(["list", "list"])
  })()
)

test(
  "holders with short lives still merge the log",
  inWorld(function* ({ archive }) {
    for (let life = 0; life < 12; life++) {
      const holder = yield* startLinked(archive, { tuning: merging })
      yield* Effect.all([holder.write({ a: "1" }), Effect.sleep(1_000), holder.write({ a: "2" }), holder.stop])
      yield* holder.close
    }
    expect(namesIn(archive, "merged/").length).toBeGreaterThan(2)
  })
)

test(
  "a standby writes no older values over newer ones after a failed read",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive)
    yield* holder.write({ a: "0", b: "0", c: "0" })
    const standby = yield* startLinked(archive, { tuning: { stepBytes: 1 } })
    yield* standby.disconnect
    yield* Effect.all([holder.write({ a: "-1", b: "1" }), holder.write({ b: "0", c: "1" }), burst(holder, 2)])
    const failing = logName(lastNumberIn(archive))
    yield* Effect.andThen(burst(holder, 2), Effect.sleep(1_000))
    const sums = yield* watchStates(standby, ({ a, b, c }) => `${Number(a) + Number(b) + Number(c)}`)
    standby.link.send = ({ name }, run) =>
      name === failing
        ? Effect.fail(away)
        : Effect.delay(run, name.startsWith("log/0") ? 50 * Number(name.slice(-12)) : 0)
    yield* Effect.all([Effect.sleep(15_000), standby.connectAgain, Effect.sleep(8_000)])
    expect([[...sums], yield* standby.all]).toEqual([["0"], yield* holder.all])
  })
)

const rowsOf = (version: string) => Object.fromEntries([..."abcdef"].map((key) => [key, version]))

/** Returns a superseded holder that is still cut off. It has the unsent version 1 of all rows, and the archive has 0. */
const superseded = Effect.fnUntraced(function* (archive, tuning, beforeWrite: () => Effect.Effect<unknown, KvError>) {
  const slowed = (kind) => ({
    ...kind,
    write: (items) => Effect.andThen(Effect.suspend(beforeWrite), kind.write(items))
  })
  const wrapEndpoint = ({ data, ...rest }) => ({
    ...rest,
    data: { ...data, kindsFor: (kinds) => data.kindsFor(kinds).map(slowed) }
  })
  const old = yield* startLinked(archive, { isDurable: false, tuning, wrapEndpoint })
  yield* send(old, rowsOf("0"))
  const next = yield* startLinked(archive, { isDurable: false })
  yield* Effect.andThen(old.disconnect, old.write(rowsOf("1")))
  while (next.handover.isStandby)
    yield* Effect.delay(
      Effect.sync(() => next.handover.askIfVacant()),
      500
    )
  return { old, next }
})

test(
  "a database drops more than one step of unsent writes at once",
  inWorld(function* ({ archive }) {
    const { old } = yield* superseded(archive, { stepBytes: 1 }, () => Effect.sleep(100))
    const states = yield* watchStates(old, (keys) => Object.values(keys).join(""))
    yield* Effect.andThen(old.connectAgain, Effect.sleep(20_000))
    expect([...states]).toEqual(["111111", "000000"])
  })
)

test(
  "while a database drops its unsent writes in steps, an earlier snapshot reads on, and a later one waits for the end",
  inWorld(function* ({ archive }) {
    let writes = 0
    const beforeWrite = () => Effect.sleep(++writes === 3 ? 5_000 : 10)
    const { old } = yield* superseded(archive, { stepBytes: 1 }, beforeWrite)
    const endsIn = (snapshot) =>
      Effect.map(Effect.all([snapshot.get("a"), snapshot.get("f")]), (values) => Buffer.concat(values).toString())
    const earlier = old.txn.snapshot()
    expect(yield* endsIn(earlier)).toBe("11")
    yield* old.connectAgain
    yield* until("the third step", () => writes === 3)
    expect(yield* endsIn(earlier)).toBe("11")
    expect(withoutTimestamp(old.txn, Buffer.from("a"))).toBeUndefined()
    const between = old.txn.snapshot()
    const timestamp = yield* between.timestamp
    const [time, ends] = yield* Effect.timed(endsIn(between))
    expect([ends, Duration.toMillis(time) > 4_000]).toEqual(["00", true])
    expect((yield* Effect.flip(endsIn(old.txn.snapshot({ timestamp })))).reason).toBe("too-old")
  })
)

test.each([false, true])(
  "an interrupted drop of unsent writes never reaches the log (with a restart: %p)",
  (restarts) =>
    inWorld(function* ({ archive }) {
      let [writes, isFailing] = [0, true]
      const failure = new KvError({ reason: "refused", message: "the disk is full" })
      const beforeWrite = () => (++writes > 2 && isFailing ? Effect.fail(failure) : Effect.void)
      const { next, old } = yield* superseded(archive, { stepBytes: 1 }, beforeWrite)
      yield* old.connectAgain
      yield* until("the interruption", () => writes > 2)
      yield* Effect.andThen(old.disconnect, next.stop)
      expect((yield* Effect.flip(old.all)).message).toContain("reads wait until this standby has replaced its rows")
      isFailing = false
      const db = restarts
        ? yield* Effect.andThen(old.kill, startLinked(archive, { isDurable: false, volume: old }))
        : old
      yield* Effect.all([db.connectAgain, Effect.sleep(5_000), send(db, { later: "1" })])
      const keys = { ...rowsOf("0"), later: "1" }
      expect([yield* db.all, yield* restoredKeys(archive)]).toEqual([keys, keys])
      expect(old.warnings).toEqual([expect.stringContaining("its changes of 6 keys")])
    })()
)

test(
  "a standby does not show a stray of the same run under a name that retention has freed",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, expiring)
    yield* holder.write({ a: "1" })
    const standby = yield* startLinked(archive)
    const poll = hold(standby)
    yield* until("the poll", () => poll.held.length > 0)
    const number = Number(poll.held[0].name.slice(-12))
    yield* Effect.andThen(holder.write({ paid: "1" }), holder.write({ b: "1" }))
    const stray = yield* strayFor(archive, number)
    yield* writeUntilDeleted(holder, archive, number + 1)
    expect(yield* archive.create(logName(number), stray)).toBe("created")
    const states = yield* watchStates(standby, ({ stray }) => `${stray}`)
    yield* Effect.andThen(poll.open, Effect.sleep(3_000))
    expect([[...states], yield* standby.all]).toEqual([["undefined"], yield* holder.all])
  })
)

test(
  "a restore that races with retention does not end in a stray of the same run",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { keepMs: 10_000, tuning: { baseEveryMs: 5_000 } })
    yield* Effect.andThen(holder.write({ a: "1" }), holder.write({ paid: "1" }))
    const number = lastNumberIn(archive)
    const [{ to: at }, stray] = [yield* readLogObject(archive, number), yield* strayFor(archive, number)]
    yield* Effect.andThen(moment, holder.write({ b: "1" }))
    const [view, latch, copy] = [viewOf(archive), Latch.makeUnsafe(false), yield* openStore()]
    const read = (name) => Effect.andThen(name === logName(number) ? latch.await : Effect.void, view.read(name))
    const restoring = yield* Effect.forkScoped(Effect.flip(restoreAt({ ...view, read }, copy.endpoint, { at })))
    yield* writeUntilDeleted(holder, archive, number)
    yield* Effect.andThen(archive.create(logName(number), stray), latch.open)
    expect((yield* Fiber.join(restoring)).message).toContain("has deleted the base of this restore")
    expect((yield* copy.all).stray).toBeUndefined()
  })
)

test(
  "an empty holder whose fence retention has deleted acknowledges no write",
  inWorld(function* ({ archive }) {
    const slow = { link: {} }
    const announcement = hold(slow, ({ kind, name }) => kind === "create" && name === logName(2))
    const old = yield* startLinked(archive, { isDurable: false, ...slow.link })
    yield* until("the first base", () => announcement.held.length > 0)
    yield* old.disconnect
    // The successor is killed before its first base, so the log of the first complete base begins after the fence.
    for (const _ of [1, 2]) {
      const killed = yield* startLinked(archive, { isDurable: false })
      const base = hold(killed, ({ kind, name }) => kind === "create" && name.startsWith("base/"))
      yield* Effect.forkScoped(Effect.ignore(killed.write({ never: "1" })))
      yield* Effect.andThen(
        until("the base", () => base.held.length > 0),
        killed.kill
      )
    }
    // Release 0.13 marks only the fences against durable holders, which keeps retention from deleting them.
    expect(namesIn(archive, "log/-fence")).toContain("log/-fence-000000000003")
    for (const name of namesIn(archive, "log/-fence")) archive.objects.delete(name)
    const next = yield* startLinked(archive, { isDurable: false })
    yield* send(next, { a: "1" })
    yield* until("retention", () => !archive.objects.has(logName(3)))
    // Slow listings keep the periodic check of the archive from finding the successor first. The successor's request
    // still exists, and the holder reads it before it acknowledges a write.
    old.link.send = ({ kind }, run) => Effect.delay(run, kind === "list" ? 300 : 0)
    yield* announcement.open
    expect(yield* Effect.flip(old.write({ lost: "1" }))).toMatchObject({ reason: "refused" })
    expect(yield* restoredKeys(archive)).toEqual({ a: "1" })
  })
)

test(
  "a former holder that restarts during an outage acknowledges no write beside its successor",
  inWorld(function* ({ archive }) {
    const first = yield* startLinked(archive, { isDurable: false })
    yield* Effect.andThen(first.write({ a: "1" }), first.stop)
    yield* send(yield* startLinked(archive, { isDurable: false }), { b: "1" })
    const old = yield* startLinked(archive, { isDurable: false, volume: first, send: () => Effect.fail(away) })
    expect((yield* Effect.flip(old.write({ beside: "1" }))).reason).toBe("deadline")
    yield* Effect.andThen(old.connectAgain, Effect.sleep(5_000))
    expect(old.warnings).toEqual([])
    expect([yield* old.all, yield* restoredKeys(archive)]).toEqual(Array(2).fill({ a: "1", b: "1" }))
  })
)

test(
  "a holder replaces an object that a late deletion for an earlier log has hit by a new base",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive)
    yield* holder.write({ a: "1" })
    const hit = lastNumberIn(archive)
    yield* Effect.andThen(holder.write({ b: "1" }), archive.delete(logName(hit)))
    yield* Effect.all([holder.write({ c: "1" }), holder.flush, Effect.sleep(10_000)])
    expect(holder.warnings).toContainEqual(expect.stringContaining("has lost objects"))
    expect((yield* readTimeline(archive)).bases.at(-1).firstLog).toBeGreaterThan(hit)
    expect(yield* restoredKeys(archive)).toEqual({ a: "1", b: "1", c: "1" })
  })
)

/** Returns a standby that has applied 12 objects which the archive has then lost, and their killed holder. */
const afterCut = Effect.fnUntraced(function* (archive) {
  const killed = yield* startLinked(archive)
  yield* burst(killed, 12)
  const standby = yield* startLinked(archive)
  yield* Effect.andThen(Effect.sleep(2_000), killed.kill)
  for (const name of namesIn(archive, "log/0").slice(-12)) archive.objects.delete(name)
  return { killed, standby }
})

test.each([false, true])(
  "a standby follows a log that continues under lower numbers after its end was lost (with an outage: %p)",
  (hasOutage) =>
    inWorld(function* ({ archive }) {
      const { killed, standby } = yield* afterCut(archive)
      if (hasOutage) yield* standby.disconnect
      const holder = yield* startLinked(archive, { volume: killed })
      yield* Effect.all([send(holder, { paid: "1" }), Effect.sleep(2_000), standby.connectAgain, Effect.sleep(61_000)])
      expect(yield* standby.all).toEqual({ burst: "11", paid: "1" })
      yield* Effect.andThen(holder.stop, standby.write({ b: "1" }))
      expect(yield* restoredKeys(archive)).toEqual({ burst: "11", paid: "1", b: "1" })
    })()
)

test(
  "a standby keeps the writes that the end of the log has lost, and archives them when it takes over",
  inWorld(function* ({ archive }) {
    const { standby } = yield* afterCut(archive)
    yield* Effect.all([standby.disconnect, Effect.sleep(2_000), standby.connectAgain, send(standby, { b: "1" })])
    expect(yield* restoredKeys(archive)).toEqual({ burst: "11", b: "1" })
  })
)

test(
  "an idle standby begins no log in an archive that was emptied",
  inWorld(function* ({ archive }) {
    const { standby } = yield* afterCut(archive)
    archive.objects.clear()
    yield* Effect.sleep(61_000)
    expect([standby.handover.isStandby, archive.objects.size]).toEqual([true, 0])
  })
)

test.each([false, true])(
  "after an interrupted comparison, a standby reports unsent writes only if it has some (it has: %p)",
  (hasUnsent) =>
    inWorld(function* ({ archive }) {
      const holder = yield* startLinked(archive, expiring)
      yield* holder.write({ a: "1" })
      const standby = yield* startLinked(archive, { isDurable: false })
      yield* Effect.all([Effect.sleep(2_000), standby.disconnect, holder.write({ a: "2" }), holder.write({ b: "1" })])
      yield* writeUntilDeleted(holder, archive, lastNumberIn(archive))
      const base = hold(standby, ({ name }) => name.startsWith("base/"))
      yield* until("the comparison", () => base.held.length > 0)
      yield* standby.kill
      // Release 0.13 lets a program write without the option `backup`.
      standby.embedded.gate.isInHandovers = false
      if (hasUnsent) yield* standby.write({ a: "without the backup" })
      const again = yield* startLinked(archive, { isDurable: false, volume: standby })
      yield* Effect.sleep(3_000)
      expect(again.warnings).toEqual(hasUnsent ? [expect.stringContaining("its changes of 1 key")] : [])
      expect([namesIn(archive, "unsent/").length > 0, yield* again.all]).toEqual([hasUnsent, yield* holder.all])
    })()
)

test(
  "a standby that restarts notices that its data belongs to another chain",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive)
    yield* holder.write({ a: "1" })
    const standby = yield* startLinked(archive)
    yield* Effect.andThen(standby.disconnect, holder.write({ paid: "1" }))
    const name = logName(lastNumberIn(archive))
    const real = archive.objects.get(name)
    archive.objects.set(name, yield* strayFor(archive, lastNumberIn(archive)))
    yield* Effect.all([standby.connectAgain, Effect.sleep(1_500), standby.kill])
    expect(yield* standby.all).toEqual({ a: "1", stray: "1" })
    archive.objects.set(name, real)
    const again = yield* startLinked(archive, { volume: standby })
    yield* Effect.andThen(holder.stop, again.write({ b: "1" }))
    expect(yield* again.all).toEqual({ a: "1", paid: "1", b: "1" })
  })
)

test(
  "an idle standby reports that another log has replaced the one that it follows",
  inWorld(function* ({ archive }) {
    const { killed, standby } = yield* afterCut(archive)
    archive.objects.clear()
    yield* send(yield* startLinked(archive, { volume: killed }), { paid: "1" })
    yield* Effect.sleep(65_000)
    expect(standby.report()).toMatchObject({ state: "failing", problem: expect.stringContaining("another database") })
    expect(yield* restoredKeys(archive)).toEqual({ burst: "11", paid: "1" })
  })
)

test.each([
  ["before", false],
  ["after", false],
  ["after", true]
])("a standby that stops %s a step of its catch-up reports only real unsent writes (it has: %p)", (when, hasUnsent) =>
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive)
    yield* holder.write({ counter: "0" })
    let steps = 0
    const stopping = (data) => ({
      ...data,
      write: (items) => {
        if (++steps < 3) return data.write(items)
        return Effect.andThen(when === "after" ? data.write(items) : Effect.void, Effect.never)
      }
    })
    const wrapEndpoint = (own) => ({
      ...own,
      data: { ...own.data, kindsFor: (kinds) => own.data.kindsFor(kinds).map(stopping) }
    })
    const standby = yield* startLinked(archive, { isDurable: false, tuning: { stepBytes: 1 }, wrapEndpoint })
    yield* Effect.andThen(Effect.sleep(2_000), standby.disconnect)
    for (let i = 1; i <= 8; i++) yield* holder.write({ counter: `${i}`, [`row ${i}`]: "1" })
    yield* standby.connectAgain
    yield* until("the third step", () => steps === 3)
    yield* Effect.andThen(Effect.sleep(100), standby.kill)
    expect((yield* standby.all).counter).toBe(when === "after" ? "3" : "2")
    standby.embedded.gate.isInHandovers = false
    if (hasUnsent) yield* standby.write({ counter: "without the backup" })
    const again = yield* startLinked(archive, { isDurable: false, volume: standby })
    yield* Effect.sleep(3_000)
    expect(again.warnings).toEqual(hasUnsent ? [expect.stringContaining("its changes of 1 key")] : [])
    expect([namesIn(archive, "unsent/").length > 0, yield* again.all]).toEqual([hasUnsent, yield* holder.all])
  })()
)

/** Makes the database's listings of the log lack all objects from `number` on, as if they were merged meanwhile. */
const missSingles = (db, archive, number: number) => {
  db.link.send = (request, run) => {
    if (request.kind !== "list" || request.name !== "log/") return run
    if (db.hasMissed === true || namesIn(archive, "merged/").length === 0) return run
    db.hasMissed = true
    return Effect.map(run, (found) => found.filter(({ name }) => name < logName(number)))
  }
}

test(
  "a rival whose listing misses the later objects acknowledges no write under a merged name",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { tuning: mergingAtOnce })
    yield* holder.write({ a: "1" })
    const rival = yield* startLinked(archive)
    const number = lastNumberIn(archive) + 1
    const frozen = hold(holder)
    const upload = hold(rival, ({ kind, name }) => kind === "create" && name === logName(number))
    const write = yield* Effect.forkScoped(Effect.result(rival.write({ rival: "1" })))
    yield* until("the rival's upload", () => upload.held.length > 0)
    yield* Effect.andThen(frozen.open, burst(holder))
    yield* writeUntilDeleted(holder, archive, number)
    missSingles(rival, archive, number + 1)
    yield* upload.open
    const outcome = yield* Fiber.join(write)
    expect([rival.hasMissed, outcome._tag, (yield* restoredKeys(archive)).rival]).toEqual([true, "Failure", undefined])
  })
)

test(
  "a standby catches up although its listing misses the objects that are merged meanwhile",
  inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { tuning: mergingAtOnce })
    yield* holder.write({ a: "1" })
    const standby = yield* startLinked(archive)
    const number = lastNumberIn(archive) + 1
    yield* Effect.andThen(standby.disconnect, burst(holder))
    yield* writeUntilDeleted(holder, archive, number)
    missSingles(standby, archive, number)
    expect([yield* standby.handover.catchUp, standby.hasMissed]).toEqual([undefined, true])
    expect(yield* standby.all).toEqual(yield* holder.all)
  })
)
