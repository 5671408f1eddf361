/** A writer whose store is damaged, or lacks commits that the scheduler's records say were sent. */
import { expect, test } from "bun:test"
import { readLogObject, readTimeline } from "@reefkv/backup"
import { KvError } from "@reefkv/client"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import {
  dayMs,
  failedRead,
  gated,
  inWorld,
  keysAt,
  namesIn,
  openStore,
  problemOf,
  type Store,
  startWriter,
  until
} from "../writerWorld.ts"

/** The store as it was at a timestamp, with the current records of the scheduler. */
const setBack = (store: Store, ts: bigint): Store => {
  const { data } = store.endpoint
  const kinds = data.kinds.map((kind) => ({ ...kind, pages: (range) => kind.pages(range, ts) }))
  const commitTsAt = (key: Uint8Array) => data.commitTsAt!(key, ts)
  return { ...store, endpoint: { ...store.endpoint, data: { ...data, kinds, commitTsAt } } }
}

/** Each change gets an object of its own, and empty objects follow. */
const send = Effect.fnUntraced(function* (store: Store, archive, all: ReadonlyArray<Parameters<Store["write"]>[0]>) {
  const writer = yield* startWriter(store, archive)
  yield* writer.flush
  for (const changes of all) {
    yield* store.write(changes)
    yield* Effect.sleep(2_000)
  }
  yield* writer.flush
  yield* writer.close
})

const lost = {
  "a put": [{ b: "2" }],
  "a delete": [{ a: undefined }],
  "a put of the same value": [{ a: "1" }],
  "a put, and then a key that comes and goes": [{ b: "2" }, { job: "1" }, { job: undefined }]
}
for (const [name, changes] of Object.entries(lost)) {
  test(
    `a store that lacks ${name} does not continue the archive`,
    inWorld(function* ({ archive, store }) {
      yield* send(store, archive, [{ a: "1" }])
      const copyTs = yield* store.endpoint.data.timestamp
      yield* send(store, archive, changes)
      const names = namesIn(archive, "")
      const writer = yield* startWriter(setBack(store, copyTs), archive)
      expect(yield* problemOf(writer)).toMatch(/^the data is damaged: .* but its store lacks that/)
      expect(namesIn(archive, "")).toEqual(names)
      yield* send(store, archive, [{ c: "3" }])
      expect(yield* keysAt(archive)).toEqual(yield* store.all)
    })
  )
}

test(
  "a store that lacks keys which only the base has does not continue the archive",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1" })
    const copyTs = yield* store.endpoint.data.timestamp
    yield* store.write({ b: "2" })
    yield* send(store, archive, [])
    expect(yield* problemOf(yield* startWriter(setBack(store, copyTs), archive))).toContain("keys of the base")
    yield* send(store, archive, [])
  })
)

test(
  "the refusal outlasts the versions that have proved it",
  inWorld(function* ({ archive, skip, store }) {
    const copyTs = yield* store.endpoint.data.timestamp
    yield* send(store, archive, [{ a: "1" }])
    yield* problemOf(yield* startWriter(setBack(store, copyTs), archive))
    yield* store.write({ b: "2" })
    yield* skip(2 * dayMs)
    expect(yield* problemOf(yield* startWriter(store, archive))).toContain("its store lacks that")
  })
)

test(
  "later writes, GC and a range deletion are no loss",
  inWorld(function* ({ archive, skip, store }) {
    yield* send(store, archive, [{ a: "1", b: "1" }, { b: undefined }])
    yield* store.write({ a: undefined, b: "2" })
    yield* skip(3_600_000)
    yield* send(store, archive, [{ c: "1" }])
    yield* store.write({ c: undefined })
    yield* skip(2 * dayMs)
    yield* send(store, archive, [{ d: "1" }])
    const { stores, pd } = store.embedded.parts[0]!
    const { region, leader } = (yield* pd.region(Buffer.from("x"), Number.POSITIVE_INFINITY))!
    const context = kvrpcpb.Context.create({
      regionId: region.id,
      regionEpoch: region.regionEpoch,
      peer: leader,
      apiVersion: kvrpcpb.APIVersion.V2
    })
    const request = kvrpcpb.DeleteRangeRequest.create({
      context,
      startKey: Buffer.from("x\0\0\0d"),
      endKey: Buffer.from("x\0\0\0e")
    })
    yield* stores.connected(leader!.storeId)!.call(services.Tikv.methods.KvDeleteRange, request, 1_000)
    expect(yield* store.all).toEqual({ b: "2" })
    yield* send(store, archive, [])
    expect(yield* keysAt(archive)).toEqual({ b: "2" })
  })
)

test(
  "a log that ends inside a large transaction is no loss",
  inWorld(function* ({ archive, store }) {
    let objectsLeft = Number.POSITIVE_INFINITY
    const stalling = gated(archive, (name) => name.startsWith("log/") && objectsLeft-- <= 0)
    const writer = yield* startWriter(store, stalling)
    yield* store.write({ a: "1" })
    yield* writer.flush
    objectsLeft = 1
    yield* store.write(Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`large ${i}`, "x".repeat(2 ** 19)])))
    yield* until("the second object of the transaction", () => stalling.waiting.length > 0)
    yield* writer.close
    const last = yield* readLogObject(archive, (yield* readTimeline(archive))!.last.number)
    expect(last.changes.at(-1)!.commitTs).toBeGreaterThan(last.to)
    yield* send(store, archive, [])
    expect(Object.keys(yield* keysAt(archive))).toHaveLength(10)
  })
)

test(
  "a damaged database keeps its last base and all of its log, and seldom tries another base",
  inWorld(function* ({ archive, skip }) {
    const store = yield* openStore()
    const { data } = store.endpoint
    let attempts: number | undefined
    const error = new KvError({ reason: "refused", code: "damaged", message: "readBlock: the data is damaged: a page" })
    const kinds = data.kinds.map((kind) => ({
      ...kind,
      block: (range, ts, since) => {
        if (attempts === undefined || kind.kind !== "txn") return kind.block!(range, ts, since)
        attempts++
        return Effect.fail(error)
      }
    }))
    const writer = yield* startWriter(
      { ...store, endpoint: { ...store.endpoint, data: { ...data, kinds } } },
      archive,
      dayMs
    )
    yield* writer.flush
    const { bases } = (yield* readTimeline(archive))!
    attempts = 0
    for (let day = 1; day <= 2; day++) {
      yield* store.write({ [`day ${day}`]: "1" })
      yield* writer.flush
      yield* skip(dayMs / 2)
      yield* skip(dayMs / 2 + 3_600_000)
    }
    expect(attempts).toBeWithin(2, 5)
    expect(writer.status()).toMatchObject({
      state: "failing",
      problem: expect.stringContaining("keeps its older ones: a page")
    })
    expect((yield* readTimeline(archive))!.bases).toEqual(bases)
    expect(yield* keysAt(archive)).toEqual(yield* store.all)
    yield* store.raw.put("raw", "key")
    yield* writer.flush
    expect((yield* readTimeline(archive))!.last.rawTs).toBeDefined()
  })
)

test(
  "a further family of raw keys is checked around its scan, and is copied although it looked empty at first",
  inWorld(function* ({ archive, store }) {
    const { data } = store.endpoint
    const steps: Array<string> = []
    const kinds = data.kinds.map((kind) => ({
      ...kind,
      block: (range, ts, since) => {
        if (kind.kind === "raw") steps.push("check")
        return kind.block!(range, ts, since)
      }
    }))
    // The first check moves the reads to an intact replica.
    const pages = () => {
      const left = steps.includes("check") ? [[{ key: Buffer.from("k"), value: Buffer.from("v"), expiresAt: 0 }]] : []
      return Effect.sync(() => {
        steps.push("scan")
        return left.pop()
      })
    }
    const families = [{ kind: "raw-lock" as const, pages, write: () => Effect.succeed(0) }]
    const endpoint = { ...store.endpoint, data: { ...data, kinds, families } }
    yield* startWriter(
      { ...store, endpoint },
      gated(archive, (name) => name.endsWith("manifest.json"))
    )
    yield* Effect.sleep(1_000)
    expect(namesIn(archive, "base/").filter((name) => name.endsWith(".raw-lock"))).toHaveLength(1)
    expect(steps.slice(-4)).toEqual(["check", "scan", "scan", "check"])
  })
)

test(
  "after a failed read of the database, the next base follows within a minute",
  inWorld(function* ({ archive, store }) {
    const { data } = store.endpoint
    let failures = 2
    const kinds = data.kinds.map((kind) => ({
      ...kind,
      block: (range, ts, since) =>
        kind.kind === "txn" && failures-- > 0 ? Effect.fail(failedRead) : kind.block!(range, ts, since)
    }))
    yield* store.write({ a: "1" })
    const writer = yield* startWriter({ ...store, endpoint: { ...store.endpoint, data: { ...data, kinds } } }, archive)
    yield* until("the failure", () => writer.status().state === "failing")
    yield* Effect.sleep(60_000)
    expect(writer.status().state).toBe("following")
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
  })
)

test(
  "after failed reads of the feed, the log continues within a minute, without a gap",
  inWorld(function* ({ archive, store }) {
    yield* send(store, archive, [{ a: "1" }])
    yield* store.write({ b: "2" })
    const { data } = store.endpoint
    let failures = 3
    const openCommitFeed = (...args) => (failures-- > 0 ? Effect.fail(failedRead) : data.openCommitFeed(...args))
    const endpoint = { ...store.endpoint, data: { ...data, openCommitFeed } }
    const writer = yield* startWriter({ ...store, endpoint }, archive)
    yield* until("the failure", () => writer.status().state === "failing")
    yield* Effect.sleep(60_000)
    expect(writer.status()).toMatchObject({ state: "following", restorable: [expect.anything()] })
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "2" })
  })
)
