/** `backup: { durable: true }` on virtual time. The simulator's workload `durable` adds random faults. */
import { expect, test } from "bun:test"
import {
  embeddedEndpoint,
  Handover,
  keepBackup,
  logName,
  readTimeline,
  restoreIfEmpty,
  verifyArchive,
  within
} from "@reefkv/backup"
import { Clock, Effect, Fiber, Stream } from "effect"
import { readAtOnce, withoutTimestamp } from "../../../packages/client/test/reads.ts"
import {
  dayMs,
  gated,
  inWorld,
  keysAt,
  namesIn,
  openStore,
  problemOf,
  splitAt,
  startWriter,
  until,
  viewOf
} from "../writerWorld.ts"

/** While `link.isStalled` is set, an upload to the log waits for the latch. */
const start = Effect.fnUntraced(function* (shared, volume?) {
  const link = { isStalled: false }
  const archive = gated(viewOf(shared), (name) => link.isStalled && name.startsWith("log/"))
  const store = volume ?? (yield* openStore())
  const { gate, ungatedClients } = store.embedded
  yield* restoreIfEmpty(store.endpoint, archive)
  const openFolder = (name) => Effect.succeed(within(archive, name))
  const handover = new Handover({ gate, isDurable: true, wasGuest: false, openFolder })
  const connect = Effect.flatMap(ungatedClients, (own) => embeddedEndpoint(own, store.embedded))
  yield* gate.control(handover)
  yield* keepBackup({ archive, connect, handover, keepMs: dayMs, onNotice() {}, source: "option", writer: "test" })
  const get = (key) =>
    Effect.suspend(() => store.txn.snapshot().get(key)).pipe(Effect.map((value) => value && textOf(value)))
  return { ...store, archive, get, handover, link }
})

const textOf = (bytes) => Buffer.from(bytes).toString()
const soon = (work) => Effect.tap(Effect.forkScoped(work), Effect.sleep(50))
const isRunning = (fiber) => fiber.pollUnsafe() === undefined
const msOf = Effect.fnUntraced(function* (work) {
  const beganMs = yield* Clock.currentTimeMillis
  yield* work
  return (yield* Clock.currentTimeMillis) - beganMs
})
const watching = Effect.fnUntraced(function* ({ txn }) {
  const keys: Array<string> = []
  const fiber = yield* soon(Stream.runForEach(txn.watch(), ({ key }) => Effect.sync(() => keys.push(textOf(key)))))
  return { keys, fiber }
})

const afterReads = (length) => (db) =>
  db.txn.transaction(
    Effect.fnUntraced(function* (own) {
      yield* own.batchGet(Array.from({ length }, (_, i) => `r${i}`))
      own.put("b", "1")
      own.put("c", "1")
    }),
    { isolation: "serializable" }
  )

const commits = {
  "two regions": (db) => db.write({ b: "1", c: "1" }),
  "one phase": (db) => db.write({ b: "1", c: "1" }),
  "one phase with checked reads": afterReads(1),
  // With so many reads, they are checked between the two phases.
  "two phases": afterReads(1_100)
}

for (const [name, commit] of Object.entries(commits)) {
  const startWithRow = Effect.fnUntraced(function* (archive) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    if (name === "two regions") yield* splitAt(db, "c")
    return db
  })

  test(
    `a commit in ${name}, and all that would show it, wait for its upload`,
    inWorld(function* ({ archive }) {
      const db = yield* startWithRow(archive)
      const watch = yield* watching(db)
      db.link.isStalled = true
      const write = yield* soon(commit(db))
      expect(db.archive.waiting).toHaveLength(1)
      const insert = Effect.flip(db.txn.transaction((own) => Effect.sync(() => own.insert("c", "2"))))
      const locked = db.txn.transaction((own) => Effect.map(own.getForUpdate("b"), textOf))
      const reads = yield* Effect.forEach([db.get("c"), db.all, insert, locked], soon)
      yield* Effect.sleep(2_000)
      expect([write, ...reads].map(isRunning)).not.toContain(false)
      expect([watch.keys, withoutTimestamp(db.txn, Buffer.from("c")), yield* db.get("a")]).toEqual([[], undefined, "1"])
      yield* Effect.andThen(db.archive.latch.open, Fiber.join(write))
      const all = { a: "1", b: "1", c: "1" }
      expect(yield* keysAt(archive)).toEqual(all)
      expect(yield* Effect.forEach(reads, Fiber.join)).toMatchObject(["1", all, { reason: "exists" }, "1"])
      yield* Effect.sleep(100)
      expect(watch.keys).toEqual(["b", "c"])
    })
  )

  test(
    `a commit in ${name} of a fenced holder is undetermined, and is never shown`,
    inWorld(function* ({ archive }) {
      const old = yield* startWithRow(archive)
      const watch = yield* watching(old)
      old.link.isStalled = true
      const write = yield* soon(Effect.flip(commit(old)))
      const read = yield* soon(Effect.flip(old.get("c")))
      yield* (yield* start(archive)).write({ d: "1" })
      yield* old.archive.latch.open
      expect(yield* Fiber.join(write)).toMatchObject({ reason: "undetermined" })
      expect(yield* Fiber.join(read)).toMatchObject({ code: "history-restored" })
      expect(yield* Effect.flip(Fiber.join(watch.fiber))).toMatchObject({ reason: "too-old" })
      expect([watch.keys, yield* old.all, namesIn(archive, "unsent/")]).toEqual([[], { a: "1", d: "1" }, []])
    })
  )

  test(
    `in an outage a commit in ${name} is undetermined, later ones fail, and other rows can be read`,
    inWorld(function* ({ archive }) {
      const db = yield* startWithRow(archive)
      db.archive.faults.isAway = true
      const message = expect.stringContaining("the archive is away")
      expect(yield* Effect.flip(commit(db))).toMatchObject({ reason: "undetermined", message })
      for (const call of [db.write({ a: "2" }), db.get("c")]) {
        expect(yield* Effect.flip(call)).toMatchObject({ reason: "deadline", message })
      }
      expect(yield* db.get("a")).toBe("1")
      db.archive.faults.isAway = false
      expect(yield* db.all).toEqual({ a: "1", b: "1", c: "1" })
    })
  )
}

test(
  "commits share uploads, and an idle database uploads nothing",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    db.archive.faults.delayMsMax = 10
    const before = db.archive.requests.create
    const writes = Array.from({ length: 64 }, (_, i) => db.write({ [`k${i}`]: "1" }))
    expect(yield* msOf(Effect.all(writes, { concurrency: 64 }))).toBeLessThan(100)
    yield* Effect.sleep(60_000)
    expect(db.archive.requests.create - before).toBeLessThanOrEqual(2)
  })
)

test(
  "the check of a transaction's reads does not wait for a commit that its own locks hold back",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ r: "0" })
    db.link.isStalled = true
    yield* soon(db.write({ a: "1" }))
    const copy = Effect.fnUntraced(function* (own) {
      own.put("copy", yield* own.get("r"))
      yield* Effect.sleep(75)
    })
    const copying = yield* soon(db.txn.transaction(copy, { isolation: "serializable" }))
    yield* soon(db.write({ r: "1" }))
    yield* db.archive.latch.open
    expect(yield* msOf(Fiber.join(copying))).toBeLessThan(500)
    expect(yield* keysAt(archive)).toEqual({ a: "1", copy: "1", r: "1" })
  })
)

test(
  "a transaction that has its locks and waits for a later commit runs again",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    let runs = 0
    const body = Effect.fnUntraced(function* (own) {
      own.put("b", String(++runs))
      const renew = Effect.as(db.write({ lease: "1" }), 2n ** 62n)
      if (runs === 1) own.limitCommit({ timestamp: yield* own.timestamp, renew })
    })
    expect(yield* msOf(db.txn.transaction(body))).toBeLessThan(2_000)
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "2", lease: "1" })
  })
)

test(
  "raw writes are refused",
  inWorld(function* ({ archive }) {
    const { raw, write } = yield* start(archive)
    yield* write({ a: "1" })
    for (const call of [
      raw.put("k", "1"),
      raw.delete("k"),
      raw.compareAndSwap("k", undefined, "1"),
      raw.deleteRange({ start: "a", end: "z" })
    ]) {
      expect(yield* Effect.flip(call)).toMatchObject({
        reason: "refused",
        message: expect.stringContaining("raw writes")
      })
    }
    expect(yield* raw.get("k")).toBeUndefined()
  })
)

test(
  "the data of a volume is shown only when the archive has it",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1" })
    yield* store.all
    expect(withoutTimestamp(store.txn, Buffer.from("a"))).toBeDefined()
    const db = yield* start(archive, store)
    expect(withoutTimestamp(db.txn, Buffer.from("a"))).toBeUndefined()
    db.link.isStalled = true
    expect(yield* Effect.flip(db.get("a"))).toMatchObject({ reason: "deadline" })
    yield* db.archive.latch.open
    expect([yield* db.all, yield* keysAt(archive)]).toEqual([{ a: "1" }, { a: "1" }])
  })
)

test(
  "retention keeps the object that has fenced a durable writer",
  inWorld(function* ({ archive, skip }) {
    const old = yield* start(archive)
    yield* old.write({ a: "1" })
    const { number } = (yield* readTimeline(archive))!.last
    old.link.isStalled = true
    yield* soon(Effect.flip(old.write({ b: "1" })))
    const next = yield* start(archive)
    for (const c of "123") yield* Effect.andThen(next.write({ c }), skip(2 * dayMs))
    yield* until("retention", () => !archive.objects.has(logName(number)))
    expect([1, 2].map((ahead) => archive.objects.has(logName(number + ahead)))).toEqual([true, false])
    yield* Effect.andThen(old.archive.latch.open, Effect.sleep(2_000))
    for (const db of [old, yield* start(archive)]) expect(yield* db.all).toEqual({ a: "1", c: "3" })
    expect(yield* verifyArchive(archive)).toMatchObject({ problems: [] })
  })
)

/** Like a cluster, it has no handover. */
const restoredCopy = (archive) => Effect.tap(openStore(), ({ endpoint }) => restoreIfEmpty(endpoint, archive))

test(
  "a writer that cannot ask for the archive gets it only after the durable holder has closed",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    expect(yield* problemOf(yield* startWriter(yield* restoredCopy(archive), archive))).toContain("has not closed")
    yield* Effect.andThen(db.write({ b: "1" }), db.handover.release)
    const next = yield* restoredCopy(archive)
    yield* next.write({ c: "1" })
    yield* (yield* startWriter(next, archive)).flush
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1", c: "1" })
  })
)

test(
  "a cluster does not go on without the commits that a durable holder has made after the restore",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    const next = yield* restoredCopy(archive)
    yield* Effect.andThen(db.write({ b: "1" }), db.handover.release)
    const writer = yield* startWriter(next, archive)
    yield* Effect.sleep(5_000)
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1" })
    expect(yield* problemOf(writer)).toContain("a takeover would lose them")
  })
)

test(
  "the end of one upload shows no commit of the next",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    const watch = yield* soon(Stream.runHead(db.txn.watch({ start: "c", end: "d" })))
    db.link.isStalled = true
    const first = yield* soon(db.write({ b: "1" }))
    const second = yield* soon(db.write({ c: "1" }))
    const scans = yield* Effect.forEach(["b", "c"], (start) =>
      soon(Stream.runCollect(db.txn.snapshot().scan({ start, end: "d" })))
    )
    yield* Effect.andThen(db.archive.latch.release, Effect.sleep(2_000))
    expect([first, second, watch, ...scans].map(isRunning)).toEqual([false, true, true, true, true])
    yield* Effect.andThen(db.archive.latch.open, Fiber.join(watch))
    expect(yield* Effect.forEach(scans, Fiber.join)).toMatchObject([{ length: 2 }, { length: 1 }])
  })
)

test(
  "a successor whose first object arrives after retention has freed its name stays a standby",
  inWorld(function* ({ archive, skip }) {
    const old = yield* start(archive)
    yield* old.write({ a: "1" })
    const late = yield* start(archive)
    old.archive.faults.isAway = true
    late.link.isStalled = true
    expect(yield* Effect.flip(late.write({ b: "1" }))).toMatchObject({ reason: "deadline" })
    expect(late.archive.waiting).toHaveLength(1)
    const { number } = (yield* readTimeline(archive))!.last
    old.archive.faults.isAway = false
    for (const c of "123") yield* Effect.andThen(old.write({ c }), skip(2 * dayMs))
    yield* until("retention", () => !archive.objects.has(logName(number + 1)))
    yield* late.archive.latch.open
    expect(yield* Effect.flip(late.write({ b: "2" }))).toMatchObject({ reason: "deadline" })
    yield* Effect.andThen(old.handover.release, late.write({ d: "1" }))
    for (const all of [late.all, keysAt(archive)]) expect(yield* all).toEqual({ a: "1", c: "3", d: "1" })
    expect(yield* verifyArchive(archive)).toMatchObject({ problems: [] })
  })
)

test(
  "an emptied archive gets all data again",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ a: "1" })
    archive.objects.clear()
    yield* Effect.andThen(db.write({ b: "1" }), Effect.sleep(7_000))
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "1" })
  })
)

test(
  "a row that an index entry names is not shown before its upload, and other rows are",
  inWorld(function* ({ archive }) {
    const db = yield* start(archive)
    yield* db.write({ i1: "a", i2: "b", ra: "old", rb: "old" })
    const rowsOf = (entry) => {
      const [start, end, rowPrefix] = [entry, `${entry}0`, "r"].map((key) => Buffer.from(key))
      return [{ keys: [start] }, { keys: [], page: { range: { start, end }, limit: 1, reverse: false } }]
        .map((lookup) => readAtOnce(db.txn.snapshot().reader, { ...lookup, rowPrefix }))
        .map((found) => found && textOf(found.values.at(-1)))
    }
    db.link.isStalled = true
    const write = yield* soon(db.write({ ra: "new" }))
    expect([...rowsOf("i1"), ...rowsOf("i2")]).toEqual([undefined, undefined, "old", "old"])
    yield* Effect.andThen(db.archive.latch.open, Fiber.join(write))
    expect(rowsOf("i1")).toEqual(["new", "new"])
  })
)
