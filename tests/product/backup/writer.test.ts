import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import {
  ArchiveError,
  forgetArchive,
  logName,
  makeMemoryArchive,
  markRestored,
  readLogObject,
  readTimeline,
  restorableOf
} from "@reefkv/backup"
import { KvError } from "@reefkv/client"
import { composeTimestamp, kvrpcpb, physicalMsOf, services } from "@reefkv/wire"
import { Clock, Effect, Random } from "effect"
import {
  baseFolders,
  dayMs,
  gated,
  inWorld,
  keysAt,
  moment,
  namesIn,
  openStore,
  problemOf,
  safePointMsOf,
  startWriter,
  typesOf,
  until,
  viewOf
} from "../writerWorld.ts"

/** The same store, but `replace` gets each feed that the writer opens, and the number of the earlier ones. */
const withFeeds = ({ endpoint, ...store }, replace) => {
  let opened = 0
  const openCommitFeed = (sinceTs, onProgress) =>
    Effect.map(endpoint.data.openCommitFeed(sinceTs, onProgress), (feed) => replace(feed, opened++, sinceTs))
  return { ...store, endpoint: { ...endpoint, data: { ...endpoint.data, openCommitFeed } } }
}

test(
  "each moment can be restored, through failures, lost answers, late requests and kills of the writer",
  inWorld(function* ({ store }) {
    const archive = makeMemoryArchive({ failureRate: 0.1, lostAnswerRate: 0.15, lateRate: 0.1, delayMsMax: 60 })
    yield* store.write({ before: "the backup" })
    let writer = yield* startWriter(store, archive)
    yield* writer.flush
    const moments = []
    for (let step = 0; step < 120; step++) {
      const key = `k${yield* Random.nextIntBetween(0, 9)}`
      yield* store.write({ [key]: step % 4 === 0 ? undefined : `${step}`, step: `${step}`, empty: "" })
      if (step % 12 === 0) moments.push([yield* moment, yield* store.all])
      yield* Effect.sleep(yield* Random.nextIntBetween(0, 600))
      if (step % 10 === 9) {
        yield* writer.close
        writer = yield* startWriter(store, archive)
      }
    }
    yield* writer.flush
    for (const [atMs, keys] of moments) expect(yield* keysAt(archive, atMs)).toEqual(keys)
    expect(yield* keysAt(archive)).toEqual(yield* store.all)
    expect(writer.status().restorable).toEqual(restorableOf(yield* readTimeline(viewOf(archive))))
    expect(writer.status().restorable).toHaveLength(1)
    // The claims of the killed runs do not pile up.
    expect((yield* store.endpoint.records.list("log/")).length).toBeLessThanOrEqual(3)
  })
)

test(
  "a commit is in the archive within a second, and a flush makes the time before it restorable",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    const before = namesIn(archive, "log/").length
    for (let i = 0; i < 50; i++) {
      yield* store.write({ i: `${i}` })
      yield* Effect.sleep(100)
      expect(writer.status().lagMs).toBeLessThan(1_000)
    }
    yield* Effect.sleep(900)
    expect(yield* keysAt(archive)).toEqual({ i: "49" })
    expect(namesIn(archive, "log/").length - before).toBeLessThanOrEqual(8)
    yield* Effect.sleep(5_000)
    const atMs = yield* moment
    yield* writer.flush
    expect(yield* keysAt(archive, atMs)).toEqual({ i: "49" })
  })
)

test(
  "an idle store makes no request for days, GC goes on, and a restart causes no gap",
  inWorld(function* ({ archive, skip, store }) {
    yield* store.write({ a: "1" })
    yield* store.raw.put("raw", "1")
    const first = yield* startWriter(store, archive)
    yield* first.flush
    yield* Effect.sleep(1_000)
    const requests = { ...archive.requests }
    for (let day = 0; day < 3; day++) yield* skip(dayMs * 0.9)
    expect(archive.requests).toEqual(requests)
    expect(first.status()).toMatchObject({ state: "following", lagMs: 0 })
    expect((yield* Clock.currentTimeMillis) - (yield* safePointMsOf(store))).toBeLessThan(dayMs)
    const idleMs = yield* moment
    yield* first.close

    const names = namesIn(archive, "")
    const second = yield* startWriter(store, archive)
    yield* second.flush
    // Each run begins with one log object.
    expect(namesIn(archive, "")).toEqual([...names, "log/00000000/000000000003"])
    yield* store.write({ a: "2" })
    yield* second.flush
    expect(second.status().restorable).toHaveLength(1)
    expect(yield* keysAt(archive, idleMs)).toEqual({ a: "1" })
  })
)

test(
  "a store that changes only raw keys gets its daily base",
  inWorld(function* ({ archive, skip, store }) {
    yield* (yield* startWriter(store, archive)).flush
    yield* store.raw.put("raw", "1")
    yield* skip(dayMs)
    expect(baseFolders(archive)).toBe(2)
  })
)

test(
  "a transaction that is larger than an object is restored whole or not at all, also if the writer dies in it",
  inWorld(function* ({ archive, store }) {
    const slow = gated(archive, (name) => name === logName(4))
    const first = yield* startWriter(store, slow)
    yield* first.flush
    const large = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`k${i}`, "x".repeat(500_000)]))
    yield* store.write(large)
    yield* until("the second part", () => slow.waiting.length > 0)
    yield* first.close
    expect((yield* readTimeline(archive)).last.logBytes).toBeGreaterThan(4_000_000)
    expect(Object.keys(yield* keysAt(archive))).toEqual([])
    yield* (yield* startWriter(store, archive)).flush
    expect(Object.keys(yield* keysAt(archive)).sort()).toEqual(Object.keys(large).sort())
    for (let number = 1; archive.objects.has(logName(number)); number++) {
      expect((yield* readLogObject(archive, number)).changes.length).toBeLessThan(10)
    }
  })
)

test(
  "the log goes on while a base is written, and the files of a killed base are deleted",
  inWorld(function* ({ archive, skip, store }) {
    const slow = gated(archive, (name) => name.endsWith("manifest.json"))
    yield* store.write({ a: "1" })
    const first = yield* startWriter(store, slow)
    yield* until("the first base", () => slow.waiting.length > 0)
    expect(first.status()).toMatchObject({ state: "base", restorable: [] })
    yield* first.close
    yield* store.write({ a: "2" })

    const second = yield* startWriter(store, slow)
    yield* until("the next base", () => slow.waiting.length > 1)
    const baseMs = yield* moment
    const objects = namesIn(archive, "log/").length
    yield* store.write({ a: "3" })
    yield* skip(1_800_000)
    expect(namesIn(archive, "log/").length).toBe(objects + 1)
    expect(yield* safePointMsOf(store)).toBeLessThan(baseMs)
    yield* slow.latch.open
    yield* second.flush
    expect(yield* keysAt(archive, baseMs)).toEqual({ a: "2" })
    expect(yield* keysAt(archive)).toEqual({ a: "3" })
    expect(baseFolders(archive)).toBe(1)
  })
)

test(
  "an archive that is away for an hour is reported, holds up no write, and has no gap afterwards",
  inWorld(function* ({ archive, skip, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    archive.faults.isAway = true
    const moments = []
    for (let i = 0; i < 4; i++) {
      yield* store.write({ a: `${i}` })
      moments.push(yield* moment)
      yield* skip(15 * 60_000)
    }
    expect(writer.status().state).toBe("failing")
    expect(writer.status().lagMs).toBeGreaterThan(3_600_000)
    // A restart during the outage has only the durable hold.
    yield* writer.close
    const next = yield* startWriter(store, archive)
    yield* skip(3_600_000)
    archive.faults.isAway = false
    yield* next.flush
    expect(typesOf(next)).toEqual(["failing", "recovered"])
    for (const [i, atMs] of moments.entries()) expect(yield* keysAt(archive, atMs)).toEqual({ a: `${i}` })
  })
)

test(
  "more changes than the feed's memory are read again after an outage",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    archive.faults.isAway = true
    for (let i = 0; i < 45; i++) {
      yield* store.write({ [`k${i % 7}`]: `${i} `.padEnd(1_000_000, "x"), [`small${i}`]: "" })
      yield* Effect.sleep(100)
    }
    archive.faults.isAway = false
    yield* writer.flush
    expect(Bun.deepEquals(yield* keysAt(archive), yield* store.all)).toBe(true)
    expect(typesOf(writer)).not.toContain("gap")
  })
)

test(
  "a hold that nothing renews expires, and the lost changes become a recorded gap",
  inWorld(function* ({ archive, skip, store }) {
    const first = yield* startWriter(store, archive)
    yield* store.write({ a: "1" })
    const beforeMs = yield* moment
    yield* first.flush
    yield* first.close
    yield* store.write({ a: "2" })
    const lostMs = yield* moment
    yield* store.write({ a: "3" })
    yield* skip(dayMs / 2)
    expect(yield* safePointMsOf(store)).toBeLessThan(lostMs)
    yield* skip(dayMs)
    expect(yield* safePointMsOf(store)).toBeGreaterThan(lostMs)

    const second = yield* startWriter(store, archive)
    yield* second.flush
    expect(typesOf(second)).toEqual(["gap", "base"])
    expect(second.status().restorable).toHaveLength(2)
    expect(yield* keysAt(archive, beforeMs)).toEqual({ a: "1" })
    expect(yield* keysAt(archive)).toEqual({ a: "3" })
    expect((yield* Effect.flip(keysAt(archive, lostMs))).message).toContain(
      "in a gap of the archive, because the stores"
    )
  })
)

test(
  "an archive that never answers is reported, and does not keep old versions for ever",
  inWorld(function* ({ archive, skip, store }) {
    let isHanging = false
    const hanging = gated(archive, () => isHanging)
    const writer = yield* startWriter(store, hanging)
    yield* writer.flush
    isHanging = true
    yield* store.write({ a: "1" })
    const atMs = yield* moment
    yield* Effect.sleep(200_000)
    expect(writer.status()).toMatchObject({ state: "failing", problem: expect.stringContaining("has not answered") })
    expect(typesOf(writer)).toEqual(["base", "failing"])
    yield* skip(dayMs / 2)
    expect(yield* safePointMsOf(store)).toBeLessThan(atMs)
    yield* skip(dayMs * 0.6)
    expect(yield* safePointMsOf(store)).toBeGreaterThan(atMs)
    yield* hanging.latch.open
    yield* writer.flush
    expect(writer.status().state).toBe("following")
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
  })
)

test(
  "the hold follows a writer that makes progress, although most of its uploads fail",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    const holds = []
    const { records } = store.endpoint
    const { update } = records
    records.update = (changes) => {
      if (changes.hold !== undefined) holds.push(changes.hold.ts)
      return update(changes)
    }
    for (let minute = 0; minute < 5; minute++) {
      archive.faults.isAway = true
      yield* store.write({ minute: `${minute}` })
      yield* Effect.sleep(minute === 0 ? 80_000 : 60_000)
      archive.faults.isAway = false
      yield* writer.flush
    }
    expect(new Set(holds).size).toBe(5)
  })
)

test(
  "a range deletion ends the restorable times, and its keys do not come back, also if no writer was running",
  inWorld(function* ({ archive, store }) {
    const { pd, stores } = store.embedded.parts.at(-1)
    const [{ id }] = yield* pd.allStores(Infinity)
    // The transactional keys of an embedded store begin with "x" and the keyspace.
    const destroy = (start, end) => {
      const [startKey, endKey] = [start, end].map((key) => Buffer.from(`x\0\0\0${key}`))
      const request = kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey, endKey })
      return stores.connected(id).call(services.Tikv.methods.UnsafeDestroyRange, request)
    }
    const first = yield* startWriter(store, archive)
    yield* store.write({ a: "1", b: "2", c: "3" })
    yield* first.flush
    const beforeMs = yield* moment
    yield* first.flush
    yield* destroy("a", "b")
    yield* first.flush
    expect(typesOf(first)).toEqual(["base", "gap", "base"])
    expect(yield* keysAt(archive)).toEqual({ b: "2", c: "3" })
    yield* first.close

    yield* destroy("b", "c")
    const lostMs = yield* moment
    const second = yield* startWriter(store, archive)
    yield* second.flush
    expect(yield* keysAt(archive)).toEqual({ c: "3" })
    expect(yield* keysAt(archive, beforeMs)).toEqual({ a: "1", b: "2", c: "3" })
    expect((yield* Effect.flip(keysAt(archive, lostMs))).message).toContain("in a gap of the archive")
  })
)

test(
  "a program that reuses the buffers of its writes and reads does not change the log",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    for (const length of [3, 300, 30_000]) {
      const [key, value] = [Buffer.from(`k${length}`), Buffer.alloc(length, "v")]
      yield* store.txn.transaction((own) => Effect.sync(() => own.put(key, value)))
      const read = yield* store.txn.snapshot().get(key)
      for (const bytes of [key, value, read]) bytes.fill(0x21)
    }
    yield* writer.flush
    expect(yield* keysAt(archive)).toEqual({ k3: "vvv", k300: "v".repeat(300), k30000: "v".repeat(30_000) })
  })
)

test(
  "the hold of a directory binds a program without a writer, also after a stop of a week",
  inWorld(function* ({ archive, block }) {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-writer-"))
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(directory, { recursive: true })))
    const first = yield* openStore({ directory })
    const writer = yield* startWriter(first, archive)
    yield* writer.flush
    yield* writer.close
    yield* first.write({ a: "1" })
    const atMs = yield* moment
    yield* first.write({ a: "2" })
    yield* first.close
    block(7 * dayMs)

    const second = yield* openStore({ directory })
    expect(physicalMsOf(yield* second.txn.collectGarbage({ historyMs: 1 }))).toBeLessThan(atMs)
    const next = yield* startWriter(second, archive)
    yield* next.flush
    expect(yield* keysAt(archive, atMs)).toEqual({ a: "1" })
    yield* next.close
    expect(yield* forgetArchive(second.endpoint, archive)).toBe(true)
    expect(physicalMsOf(yield* second.txn.collectGarbage({ historyMs: 1 }))).toBeGreaterThan(atMs + dayMs)
  })
)

test(
  "retention deletes old bases with their log, and keeps every time within `keep`",
  inWorld(function* ({ archive, skip, store }) {
    const keepMs = 2.5 * dayMs
    const writer = yield* startWriter(store, archive, keepMs)
    yield* writer.flush
    const moments = []
    for (let day = 0; day < 6; day++) {
      yield* store.write({ day: `${day}` })
      moments.push(yield* moment)
      yield* skip(dayMs)
      const wantedMs = Math.max(moments[0], (yield* Clock.currentTimeMillis) - keepMs)
      expect(writer.status().restorable[0].from).toBeLessThanOrEqual(wantedMs)
    }
    const { bases } = yield* readTimeline(archive)
    expect([bases.length, baseFolders(archive)]).toEqual([4, 4])
    expect(namesIn(archive, "log/")[0]).toBe(logName(bases[0].firstLog))
    expect(yield* keysAt(archive, writer.status().restorable[0].from)).toEqual({ day: "2" })
    expect(yield* keysAt(archive, moments[3])).toEqual({ day: "3" })
    expect((yield* Effect.flip(keysAt(archive, moments[1]))).message).toContain("before the archive's oldest base")
  })
)

test(
  "of two writers one stops, and the log has every change",
  inWorld(function* ({ archive, store }) {
    const writers = [yield* startWriter(store, archive), yield* startWriter(store, viewOf(archive))]
    for (let i = 0; i < 20; i++) {
      yield* store.write({ [`k${i}`]: "" })
      yield* Effect.sleep(500)
    }
    const [stopped, going] = writers[0].status().state === "stopped" ? writers : writers.toReversed()
    expect(yield* problemOf(stopped)).toContain("another writer has continued")
    yield* going.flush
    expect(yield* keysAt(archive)).toEqual(yield* store.all)
  })
)

test(
  "a frozen writer that wakes after retention has deleted its next number stops, and harms nothing",
  inWorld(function* ({ archive, skip, store }) {
    const slow = gated(archive, (name) => name === logName(3))
    const frozen = yield* startWriter(store, slow, dayMs)
    yield* frozen.flush
    yield* store.write({ day: "none" })
    yield* until("the frozen request", () => slow.waiting.length > 0)
    const next = yield* startWriter(store, archive, dayMs)
    for (let day = 0; day < 4; day++) {
      yield* store.write({ day: `${day}` })
      yield* skip(dayMs)
    }
    const names = namesIn(archive, "")
    expect(names).not.toContain(logName(3))
    yield* slow.latch.open
    expect(yield* problemOf(frozen)).toContain("another writer has continued")
    expect(namesIn(archive, "")).toEqual(names)
    yield* store.write({ day: "last" })
    yield* next.flush
    expect(yield* keysAt(archive)).toEqual({ day: "last" })
  })
)

test(
  "a feed that the stores refuse is one lasting problem, and adds no objects",
  inWorld(function* ({ archive, store }) {
    let isRefused = true
    const refusal = Effect.fail(new KvError({ reason: "denied", message: "the token has expired" }))
    const refusing = withFeeds(store, (feed) => (isRefused ? { ...feed, take: refusal } : feed))
    const writer = yield* startWriter(refusing, archive)
    yield* Effect.sleep(60_000)
    expect(writer.status()).toMatchObject({ state: "failing", problem: "the token has expired" })
    expect(namesIn(archive, "log/")).toHaveLength(1)
    isRefused = false
    yield* store.write({ a: "1" })
    yield* writer.flush
    expect(typesOf(writer)).toEqual(["failing", "recovered", "base"])
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
    yield* until("the sweep of the bases that were given up", () => baseFolders(archive) === 1)
  })
)

test.each([
  ["slower than the writes takes a base", 30_000, ["base", "gap", "base"]],
  ["faster than the writes goes on", 61_000, ["base"]]
])("a writer that reads its backlog %s", (_, coveredMs, events) =>
  inWorld(function* ({ archive, skip, store }) {
    const first = yield* startWriter(store, archive)
    yield* first.flush
    yield* first.close
    yield* skip(3_600_000)
    // Each piece of the backlog takes a minute.
    const slow = withFeeds(store, (feed, earlier, sinceTs) => {
      let untilMs = physicalMsOf(sinceTs)
      const take = Effect.map(Effect.sleep(60_000), () => {
        untilMs += coveredMs
        return { changes: [], untilTs: composeTimestamp(untilMs, 0) }
      })
      return earlier > 0 ? feed : { ...feed, hasReached: () => true, isFull: () => true, take }
    })
    const second = yield* startWriter(slow, archive)
    yield* Effect.sleep(15 * 60_000)
    expect([...typesOf(first), ...typesOf(second)]).toEqual(events)
  })()
)

test(
  "a base that cannot be finished leaves no files, and does not keep old versions for ever",
  inWorld(function* ({ archive, skip, store }) {
    let reason = "denied"
    const create = (name, content) =>
      name.endsWith("manifest.json") && reason !== undefined
        ? Effect.fail(new ArchiveError({ reason, message: "no manifest" }))
        : archive.create(name, content)
    const writer = yield* startWriter(store, { ...archive, create })
    yield* Effect.sleep(100_000)
    expect(writer.status()).toMatchObject({ state: "failing", problem: "the base could not be written: no manifest" })
    expect(baseFolders(archive)).toBe(0)
    reason = "unreachable"
    yield* Effect.sleep(60_000)
    const stuckMs = yield* moment
    for (let i = 0; i < 3; i++) yield* skip(3_600_000)
    expect(yield* safePointMsOf(store)).toBeGreaterThan(stuckMs)
    reason = undefined
    yield* writer.flush
    expect(writer.status().state).toBe("following")
  })
)

test(
  "a backup works without the right to delete objects",
  inWorld(function* ({ archive, store }) {
    const denied = Effect.fail(new ArchiveError({ reason: "denied", message: "AccessDenied" }))
    yield* store.write({ a: "1" })
    const writer = yield* startWriter(store, { ...archive, delete: () => denied })
    yield* until("a base or a failure", () => writer.events.length > 0)
    yield* store.write({ b: "2" })
    expect(typesOf(writer)).toEqual(["base"])
    yield* writer.flush
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "2" })
  })
)

test(
  "a foreign database and an older copy are refused without a change, and a restored one continues after a gap",
  inWorld(function* ({ archive, store }) {
    const first = yield* startWriter(store, archive)
    yield* first.flush
    const oldMarks = yield* store.endpoint.records.list("")
    yield* store.write({ a: "1" })
    const oldMs = yield* moment
    yield* first.flush
    yield* first.close
    const names = namesIn(archive, "")

    const other = yield* openStore()
    expect(yield* problemOf(yield* startWriter(other, archive))).toContain("is the archive of another database")
    const marks = yield* store.endpoint.records.list("")
    yield* store.endpoint.records.update({ put: oldMarks })
    expect(yield* problemOf(yield* startWriter(store, archive))).toContain("is an older copy")
    yield* store.endpoint.records.update({ put: marks })
    expect(namesIn(archive, "")).toEqual(names)

    yield* other.write({ b: "restored" })
    yield* other.endpoint.records.set("restore", "{}")
    yield* markRestored(other.endpoint, yield* readTimeline(archive), { target: 0n, hasTime: true, isAutomatic: false })
    const restored = yield* startWriter(other, archive)
    yield* until("the refusal", () => restored.status().problem?.includes("restore into this database is not complete"))
    yield* other.endpoint.records.set("restore", undefined)
    yield* restored.flush
    expect(yield* keysAt(archive)).toEqual({ b: "restored" })
    expect(yield* keysAt(archive, oldMs)).toEqual({ a: "1" })
    expect(yield* problemOf(yield* startWriter(store, archive))).toContain("a restored one has taken over")
  })
)

test(
  "a server that ignores conditions, a manual backup, and bases without a log are refused",
  inWorld(function* ({ store }) {
    const refusalOf = (options) => Effect.flatMap(startWriter(store, makeMemoryArchive(options)), problemOf)
    const holding = (name) => ({ objects: new Map([[name, Uint8Array.of(1)]]) })
    expect(yield* refusalOf({ ignoresConditions: true })).toContain("conditional writes")
    expect(yield* refusalOf(holding("manifest.json"))).toContain("holds a manual backup")
    expect(yield* refusalOf(holding("base/1/manifest.json"))).toContain("its log is missing")
  })
)
