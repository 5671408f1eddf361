/** Raw writes reach the log as soon as commits do, and what they cost does not depend on the unchanged raw keys. */
import { expect, test } from "bun:test"
import { readTimeline, restoreAt, runWriter, verifyArchive } from "@reefkv/backup"
import { Effect, Stream } from "effect"
import {
  baseFolders,
  dayMs,
  gated,
  inWorld,
  moment,
  namesIn,
  openStore,
  startWriter,
  until,
  viewOf
} from "../writerWorld.ts"

const entriesOf = ({ raw }) =>
  Effect.map(Stream.runCollect(raw.scan()), (all) =>
    all.map(([key, value]) => `${Buffer.from(key)}=${Buffer.from(value)}`)
  )

const rawKeysIn = Effect.fnUntraced(function* (archive, at?: number) {
  const target = yield* openStore()
  const { keys } = yield* restoreAt(viewOf(archive), target.endpoint, { at })
  const entries = yield* entriesOf(target)
  expect(keys).toBe(entries.length + Object.keys(yield* target.all).length)
  return entries
}, Effect.scoped)

const storedBytes = ({ objects }) => [...objects.values()].reduce((sum, { length }) => sum + length, 0)

/** Writes 2,000 raw keys with 1 MB of values that do not compress. */
const fill = ({ raw }) =>
  raw.batchPut(
    Array.from({ length: 2_000 }, (_, i) => [
      `k${String(i).padStart(4, "0")}`,
      new Bun.CryptoHasher("sha512").update(`${i}`).digest("hex") +
        [1, 2, 3].map((part) => new Bun.CryptoHasher("sha512").update(`${i}/${part}`).digest("hex")).join("")
    ])
  )

/** The store with a count of the raw bytes that the writer reads. With `isSilent`, it neither reports nor lists raw writes. */
const watched = (store, { isSilent = false } = {}) => {
  const { data } = store.endpoint
  const seen = { bytes: 0 }
  const counting = (kind) => ({
    ...kind,
    block: (range, timestamp, since) =>
      Effect.map(
        kind.block(range, timestamp, since && { ...since, ...(isSilent && { wantsRawChanges: false }) }),
        (block) => {
          seen.bytes += block.items.length
          return block
        }
      )
  })
  const silent = (...args) =>
    Effect.map(data.openCommitFeed(...args), (feed) => ({
      ...feed,
      rawWrites: { regions: new Set(), reporting: new Set() }
    }))
  const kinds = data.kinds.map((kind) => (kind.kind === "raw" ? counting(kind) : kind))
  return {
    ...store,
    seen,
    endpoint: { ...store.endpoint, data: { ...data, kinds, ...(isSilent && { openCommitFeed: silent }) } }
  }
}

test(
  "a flush includes raw writes, also those made while no writer ran, and each moment has its own values",
  inWorld(function* ({ archive, store }) {
    const first = yield* startWriter(store, archive)
    yield* first.flush
    const moments: Array<number> = []
    for (const value of ["1", "2"]) {
      yield* store.raw.put("r", value)
      yield* first.flush
      expect(yield* rawKeysIn(archive)).toEqual([`r=${value}`])
      moments.push(yield* moment)
    }
    yield* first.close
    yield* store.raw.delete("r")
    yield* store.raw.put("s", "3")
    yield* (yield* startWriter(store, archive)).flush
    expect(yield* rawKeysIn(archive)).toEqual(["s=3"])
    expect(yield* Effect.forEach(moments, (at) => rawKeysIn(archive, at))).toEqual([["r=1"], ["r=2"]])
    expect([baseFolders(archive), (yield* verifyArchive(archive)).problems]).toEqual([1, []])
  })
)

for (const isSilent of [false, true]) {
  const stores = isSilent ? "a store that cannot report them" : "a store that reports them"
  test(
    `raw writes of ${stores} reach the archive within a second, without a flush`,
    inWorld(function* ({ archive, store }) {
      yield* store.raw.put("r", "first")
      yield* (yield* startWriter(watched(store, { isSilent }), archive)).flush
      for (const value of ["a", "b", "c"]) {
        yield* Effect.sleep(20_100)
        yield* store.raw.put("r", "overwritten at once")
        yield* Effect.sleep(10)
        yield* store.raw.put("r", value)
        yield* Effect.sleep(1_000)
        expect(yield* rawKeysIn(archive)).toEqual([`r=${value}`])
      }
    })
  )

  test(
    `a flush uploads only the changed raw keys of ${stores}`,
    inWorld(function* ({ archive, store: plain }) {
      const store = watched(plain, { isSilent })
      yield* fill(store)
      let writer = yield* startWriter(store, archive)
      yield* writer.flush
      const restart = Effect.gen(function* () {
        yield* writer.close
        yield* store.raw.put("k1000", "while no writer ran")
        writer = yield* startWriter(store, archive)
      })
      for (const change of [
        store.raw.put("k0007", "changed"),
        store.raw.batchDelete(["k0000", "k1999"]),
        store.raw.deleteRange({ start: "k0100", end: "k0110" }),
        restart,
        store.write({ row: "1" })
      ]) {
        const before = storedBytes(archive)
        store.seen.bytes = 0
        yield* change
        yield* writer.flush
        expect(storedBytes(archive) - before).toBeLessThan(3_000)
        if (!isSilent) expect(store.seen.bytes).toBeLessThan(1_000)
        expect(yield* rawKeysIn(archive)).toEqual(yield* entriesOf(store))
      }
    })
  )
}

test(
  "a store lists the raw writes before the first request of a writer",
  inWorld(function* ({ archive, store: plain }) {
    const store = watched(plain)
    yield* fill(store)
    const slow = gated(archive, (name) => name.endsWith("manifest.json"))
    const writer = yield* startWriter(store, slow)
    yield* Effect.sleep(1_000)
    yield* store.raw.put("k0001", "early")
    store.seen.bytes = 0
    yield* Effect.andThen(slow.latch.open, writer.flush)
    expect(store.seen.bytes).toBeWithin(1, 1_000)
  })
)

test(
  "the marks of the first raw keys are saved at once, so that the writer's successor need not compare all keys",
  inWorld(function* ({ archive, store }) {
    const savedMarks = store.endpoint.records.list("raw-marks/")
    yield* (yield* startWriter(store, archive)).flush
    expect(yield* savedMarks).toHaveLength(0)
    yield* store.raw.put("r", "1")
    yield* Effect.sleep(1_000)
    expect(yield* savedMarks).toHaveLength(1)
  })
)

test(
  "after more raw writes than a store lists, the writer finds them by a comparison",
  inWorld(function* ({ archive }) {
    const store = watched(yield* openStore())
    yield* fill(store)
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* writer.close
    yield* store.raw.put("k0001", "forgotten by the store")
    const hot = "h".repeat(4_000)
    for (let round = 0; round < 50; round++)
      yield* store.raw.batchPut(Array.from({ length: 100 }, (_, i) => [hot + i, `${round}`]))
    store.seen.bytes = 0
    yield* (yield* startWriter(store, archive)).flush
    expect(store.seen.bytes).toBeGreaterThan(1_000_000)
    expect(yield* rawKeysIn(archive)).toEqual(yield* entriesOf(store))
  })
)

test(
  "a key whose new value has expired does not get its old value back",
  inWorld(function* ({ archive, store }) {
    yield* store.raw.put("r", "lasting")
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.raw.put("r", "brief", { ttlSeconds: 60 })
    yield* writer.flush
    yield* writer.close
    expect(yield* rawKeysIn(archive)).toEqual(["r=brief"])
    yield* Effect.sleep(61_000)
    expect(yield* rawKeysIn(archive)).toEqual([])
  })
)

test(
  "a flush does not end before its raw writes are sent, and the lag counts them",
  inWorld(function* ({ archive, store }) {
    let isSlow = false
    const slow = gated(archive, (name) => isSlow && name.startsWith("log/"))
    const writer = yield* startWriter(store, slow)
    yield* writer.flush
    isSlow = true
    yield* store.raw.put("r", "1")
    expect(yield* Effect.flip(Effect.timeout(writer.flush, 8_000))).toMatchObject({ _tag: "TimeoutError" })
    expect(writer.status().lagMs).toBeGreaterThan(7_000)
    yield* slow.latch.open
    yield* Effect.sleep(2_000)
    expect([writer.status().lagMs, yield* rawKeysIn(archive)]).toEqual([0, ["r=1"]])
  })
)

test(
  "raw writes during a new base survive it and the merge of the log, which has format 3",
  inWorld(function* ({ archive, skip, store }) {
    let isSlow = false
    const slow = gated(archive, (name) => isSlow && name.endsWith("manifest.json"))
    const writer = yield* startWriter(store, slow)
    yield* writer.flush
    const formatOf = (name) => /"format":(\d)/.exec(Buffer.from(archive.objects.get(name)).toString("latin1"))[1]
    expect(new Set(namesIn(archive, "log/").map(formatOf))).toEqual(new Set(["2"]))
    yield* store.raw.put("before", "1")
    isSlow = true
    yield* skip(2 * dayMs)
    expect(slow.waiting).toHaveLength(1)
    yield* store.raw.put("during", "1")
    yield* writer.flush
    yield* slow.latch.open
    for (let i = 0; i < 420; i++) {
      yield* store.raw.put("after", `${i}`)
      yield* Effect.sleep(800)
    }
    yield* writer.flush
    expect((yield* readTimeline(archive)).bases).toHaveLength(2)
    expect([namesIn(archive, "merged/").at(-1), namesIn(archive, "log/").at(-1)].map(formatOf)).toEqual(["3", "3"])
    expect(yield* rawKeysIn(archive)).toEqual(["after=419", "before=1", "during=1"])
  })
)

test(
  "a value that is changed back after a new base has read it reaches the archive, also from a store without lists",
  inWorld(function* ({ archive, block, store: plain }) {
    const store = watched(plain, { isSilent: true })
    let isSlow = false
    const slow = gated(archive, (name) => isSlow && name.endsWith("manifest.json"))
    // With this interval, the writer does not poll while the base is written.
    const writer = yield* runWriter(store.endpoint, slow, { keepMs: dayMs, intervalMs: 3_600_000, baseEveryMs: 60_000 })
    yield* store.raw.put("r", "usual")
    yield* Effect.andThen(writer.flush, store.write({ row: "1" }))
    yield* writer.flush
    yield* store.raw.put("r", "brief")
    isSlow = true
    block(60_000)
    yield* until("the base has read the keys", () => slow.waiting.length > 0)
    yield* store.raw.put("r", "usual")
    yield* Effect.andThen(slow.latch.open, Effect.sleep(1_000))
    yield* writer.flush
    expect([baseFolders(archive), yield* rawKeysIn(archive)]).toEqual([2, ["r=usual"]])
  })
)

test(
  "a write to another column family during a comparison is found by the next flush",
  inWorld(function* ({ archive, store: plain }) {
    const store = watched(plain, { isSilent: true })
    const locks = []
    let onRead = Effect.void
    const family = {
      kind: "raw-lock",
      pages: () => {
        const pages = [[...locks]]
        return Effect.suspend(() => (pages.length > 0 ? Effect.as(onRead, pages.pop()) : Effect.undefined))
      }
    }
    const endpoint = { ...store.endpoint, data: { ...store.endpoint.data, families: [family] } }
    const writer = yield* startWriter({ ...store, endpoint }, archive)
    yield* writer.flush
    // The write lands just after the family was read. Like any write, it advances the region's Raft log.
    onRead = Effect.suspend(() => {
      onRead = Effect.void
      locks.push({ key: Buffer.from("lock"), value: Buffer.from("1"), expiresAt: 0 })
      return store.raw.delete("absent")
    })
    yield* store.raw.put("r", "1")
    yield* Effect.andThen(writer.flush, writer.flush)
    const { leftOut } = yield* restoreAt(viewOf(archive), (yield* openStore()).endpoint, {})
    expect([locks.length, leftOut]).toEqual([1, [expect.stringContaining("the column family lock")]])
  })
)
