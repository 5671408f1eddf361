/** What a continuous backup does to need few requests and few bytes. */
import { expect, test } from "bun:test"
import { ArchiveError, logName, readTimeline, restoreAt, runWriter, verifyArchive } from "@reefkv/backup"
import { findBackupProblem, parseBackupReport } from "@reefkv/wire"
import { Effect } from "effect"
import { checkBackup } from "../../../packages/reefkv/src/backup/checkBackup.ts"
import { addRawCopy } from "../restore/rawCopy.ts"
import {
  baseFolders,
  dayMs,
  gated,
  inWorld,
  moment,
  namesIn,
  openStore,
  problemOf,
  startWriter,
  until,
  viewOf
} from "../writerWorld.ts"

const merging = { keepMs: dayMs, objectsPerMerge: 5 }
const restoredAt = Effect.fnUntraced(function* (archive, at?: number) {
  const store = yield* openStore()
  yield* restoreAt(viewOf(archive), store.endpoint, { at })
  return store
})
const writeEach = (store, count: number, everyMs: number) =>
  Effect.forEach(Array(count).keys(), (i) =>
    Effect.tap(Effect.andThen(store.write({ i: `${i}` }), moment), () => Effect.sleep(everyMs))
  )

test(
  "each moment of a merged log can be restored, verify names a damaged merged object, and retention deletes it",
  inWorld(function* ({ archive, skip, store }) {
    const writer = yield* runWriter(store.endpoint, archive, merging)
    yield* writer.flush
    const times = yield* writeEach(store, 20, 1_000)
    yield* writer.flush
    expect(namesIn(archive, "log/").length).toBeLessThan(11)
    expect(baseFolders(archive)).toBe(1)
    for (const [i, at] of times.entries()) expect(yield* (yield* restoredAt(archive, at)).all).toEqual({ i: `${i}` })
    const name = namesIn(archive, "merged/")[1]
    archive.objects.set(name, archive.objects.get(name).subarray(0, 100))
    expect((yield* verifyArchive(archive)).problems).toEqual([expect.stringContaining(name)])
    expect((yield* Effect.flip(restoredAt(archive))).message).toContain(name)
    for (let day = 0; day < 2; day++) yield* skip(dayMs)
    expect(archive.objects.has(name)).toBe(false)
  })
)

test.each([true, false])("a frozen writer stops although its next number was merged (has written: %p)", (hasWritten) =>
  inWorld(function* ({ archive, store }) {
    const slow = gated(archive, (name) => name === logName(3))
    const startOther = Effect.tap(runWriter(store.endpoint, archive, merging), ({ flush }) => flush)
    const early = hasWritten ? undefined : yield* startOther
    const frozen = yield* startWriter(store, slow)
    if (hasWritten) yield* frozen.flush
    yield* store.write({ a: "1" })
    yield* until("the frozen upload", () => slow.waiting.length > 0)
    const other = early ?? (yield* startOther)
    yield* writeEach(store, 12, 1_000)
    expect(archive.objects.has(logName(3))).toBe(hasWritten)
    yield* slow.latch.open
    if (hasWritten) expect(yield* problemOf(frozen)).toContain("another writer")
    yield* Effect.sleep(5_000)
    expect(archive.objects.has(logName(4))).toBe(false)
    expect(other.status().state).toBe("following")
    expect((yield* verifyArchive(archive)).problems).toEqual([])
    expect(yield* (yield* restoredAt(archive)).all).toEqual({ a: "1", i: "11" })
  })()
)

test.each(["create", "delete"])("credentials that expire at a merge's %s only delay the merge", (step) =>
  inWorld(function* ({ archive, store }) {
    let isExpired: boolean | undefined
    const signed = (request, expiresNow = false) =>
      Effect.suspend(() => {
        if (expiresNow) isExpired ??= true
        return isExpired ? Effect.fail(new ArchiveError({ reason: "denied", message: "ExpiredToken" })) : request
      })
    const expiring = {
      ...archive,
      read: (name) => signed(archive.read(name)),
      create: (name, content) => signed(archive.create(name, content), step === "create" && name.startsWith("merged/")),
      delete: (name) => signed(archive.delete(name), step === "delete" && name === logName(4))
    }
    const writer = yield* runWriter(store.endpoint, expiring, merging)
    yield* Effect.andThen(writer.flush, writeEach(store, 12, 1_000))
    expect(writer.status().problem).toContain("ExpiredToken")
    isExpired = false
    yield* Effect.andThen(Effect.sleep(60_000), writeEach(store, 12, 1_000))
    expect(namesIn(archive, "merged/")[0]).toStartWith("merged/000000000005")
    expect([4, 5, 6, 7].filter((number) => archive.objects.has(logName(number)))).toEqual([])
  })()
)

test(
  "the next run deletes the single objects that a killed merge has left",
  inWorld(function* ({ archive, store }) {
    const stuck = { ...archive, delete: (name) => (name === logName(4) ? Effect.never : archive.delete(name)) }
    const writeWith = (own) =>
      Effect.flatMap(runWriter(store.endpoint, own, merging), ({ flush }) =>
        Effect.andThen(flush, writeEach(store, 10, 1_000))
      ).pipe(Effect.scoped)
    yield* writeWith(stuck)
    expect([namesIn(archive, "merged/").length, archive.objects.has(logName(4))]).toEqual([1, true])
    yield* writeWith(archive)
    expect(archive.objects.has(logName(4))).toBe(false)
  })
)

test(
  "containers with short lives merge the log, and write no further base",
  inWorld(function* ({ archive, store }) {
    archive.faults.delayMsMax = 30
    for (let life = 0; life < 12; life++) {
      const own = life === 0 ? store : yield* restoredAt(archive)
      yield* own.write({ [life]: "1" })
      yield* Effect.scoped(Effect.flatMap(runWriter(own.endpoint, archive, merging), ({ flush }) => flush))
      yield* own.close
    }
    const { bases, last } = yield* readTimeline(archive)
    expect([bases.length, baseFolders(archive)]).toEqual([1, 1])
    expect(namesIn(archive, "merged/")).toHaveLength(Math.floor(last.number / 5) - 1)
    expect(Object.keys(yield* (yield* restoredAt(archive)).all)).toHaveLength(12)
  })
)

test(
  "a restore takes the raw copy of its time, or the one before a damaged one, so verify keeps its times",
  inWorld(function* ({ archive, store }) {
    yield* store.raw.put("r", "0")
    const writer = yield* startWriter(store, archive)
    const times = []
    for (const value of ["0", "1", "2", "3"]) {
      yield* store.raw.put("r", value)
      yield* value === "0" ? Effect.andThen(writer.flush, writer.close) : addRawCopy(store, archive)
      times.push(yield* moment)
    }
    for (const i of [0, 1, 2]) {
      expect(`${Buffer.from(yield* (yield* restoredAt(archive, times[i])).raw.get("r"))}`).toBe(`${i}`)
    }
    const name = namesIn(archive, "base/").find((name) => name.includes("/raw/"))
    archive.objects.delete(name)
    const { problems, restorable } = yield* verifyArchive(archive)
    expect(problems).toEqual([expect.stringContaining(name)])
    const isRestorable = (ms) => restorable.some(({ from, until }) => from <= ms && ms <= until)
    expect(times.slice(0, 3).map(isRestorable)).toEqual([true, true, true])
    expect(`${Buffer.from(yield* (yield* restoredAt(archive, times[1])).raw.get("r"))}`).toBe("0")
  })
)

test(
  "a writer uploads once in each interval without a list, shows its true lag, and flushes at once",
  inWorld(function* ({ archive, store }) {
    const writer = yield* runWriter(store.endpoint, archive, { keepMs: dayMs, intervalMs: 60_000 })
    yield* Effect.andThen(writer.flush, Effect.sleep(1_000))
    const { create, list } = archive.requests
    yield* writeEach(store, 7, 25_000)
    expect(archive.requests).toMatchObject({ create: create + 3, list })
    expect(Math.round(writer.status().lagMs / 1_000)).toBe(50)
    yield* Effect.timeout(writer.flush, 500)
    expect(yield* (yield* restoredAt(archive)).all).toEqual({ i: "6" })
  })
)

test("the interval is checked, and only a lag beyond it is a problem", () => {
  for (const interval of ["99ms", "61m", "10", 10, null]) {
    expect(() => checkBackup({ to: "s3://bucket/a", interval }, undefined)).toThrow(
      "interval must be a duration between 100ms"
    )
  }
  const report = { to: "a", source: "option", writer: "", state: "following", restorable: [], reported_ms: 0 }
  const problemAt = (lag_ms) =>
    findBackupProblem(parseBackupReport({ ...report, lag_ms, interval_ms: 60_000 }), "cluster")
  expect([problemAt(90_000), problemAt(90_001)?.kind]).toEqual([undefined, "backup-stands"])
})
