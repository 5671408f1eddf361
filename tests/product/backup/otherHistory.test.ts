/** A copy of a directory gives the same Raft log indexes to other writes, so no backup may trust an index alone. */
import { describe, expect, test } from "bun:test"
import { cpSync, rmSync } from "node:fs"
import { forgetHandovers, makeMemoryArchive, readBase, restoreAt, restoreBase, writeBase } from "@reefkv/backup"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { gated, inWorld, namesIn, openStore, splitAt, startWriter, until } from "../writerWorld.ts"
import { makePrograms } from "./programs.ts"
import { restoredKeys, startLinked } from "./standbyWorld.ts"

const rows = collection("rows", { key: [String], value: unchecked() })
const withDatabase = async (directory, use) => {
  await using db = await open(directory, { onEvent: () => {} })
  return await use(db)
}
const putBack = (copy, directory) => {
  rmSync(directory, { recursive: true })
  cpSync(copy, directory, { recursive: true })
}

describe("with a program", () => {
  useVirtualTime()

  test.each([1, 60])(
    "an incremental backup of a copy that was put back has its rows, after %d writes",
    async (count) => {
      await using files = makePrograms()
      const [directory, copy, monday, tuesday] = ["db", "copy", "monday", "tuesday"].map((name) => files.at(name))
      await withDatabase(directory, (db) => db.in(rows).put("old", 1))
      cpSync(directory, copy, { recursive: true })
      await withDatabase(directory, async (db) => {
        for (let i = 0; i < 10; i++) await db.in(rows).put("undone", i)
        await db.backup(monday)
      })
      putBack(copy, directory)
      await withDatabase(directory, async (db) => {
        for (let i = 0; i < count; i++) await db.in(rows).put("new", i)
        await db.backup(tuesday, { since: monday })
      })
      const keys = await withDatabase(":memory:", (db) => db.restore(tuesday).then(() => db.in(rows).list().toArray()))
      expect(keys.map(([[key]]) => key)).toEqual(["new", "old"])
    }
  )
})

test("the archive gets the raw writes of a store whose files were put back, also those below the old mark", async () => {
  await using files = makePrograms()
  const [directory, copy] = [files.at("db"), files.at("copy")]
  await inWorld(function* ({ archive }) {
    const session = Effect.fnUntraced(function* (keys) {
      const store = yield* openStore({ directory })
      for (const key of keys) yield* store.raw.put(key, "1")
      const writer = yield* startWriter(store, archive)
      yield* writer.flush
      return writer.events.filter(({ type }) => type === "gap").map(({ message }) => message)
    }, Effect.scoped)
    yield* session(["old"])
    cpSync(files.at("db", "store"), copy, { recursive: true })
    expect(yield* session(Array(10).fill("undone"))).toEqual([])
    putBack(copy, files.at("db", "store"))
    const warnings = yield* session(["early", ...Array(20).fill("late")])
    expect(warnings).toEqual([expect.stringContaining("may replace raw values by older ones")])
    const before = yield* openStore()
    yield* restoreAt(archive, before.endpoint, { at: Date.parse(/Restore to (.*) to get/.exec(warnings[0])[1]) })
    expect(yield* before.raw.get("undone")).toBeDefined()
    const target = yield* openStore()
    yield* restoreAt(archive, target.endpoint)
    const keys = (yield* Stream.runCollect(target.raw.scan())).map(([key]) => String(Buffer.from(key)))
    expect(keys).toEqual(["early", "late", "old"])
  })()
})

test.each(["manifest.json", ".txn.done"])(
  "a backup that stopped before %s resumes with the rows of the files in place",
  async (missing) => {
    await using files = makePrograms()
    const [directory, copy] = [files.at("db"), files.at("copy")]
    await inWorld(function* ({ archive }) {
      yield* Effect.flatMap(openStore({ directory }), (store) => Effect.andThen(store.write({ old: "1" }), store.close))
      cpSync(directory, copy, { recursive: true })
      const original = yield* openStore({ directory })
      yield* original.write({ undone: "1" })
      const options = { timestamp: yield* original.endpoint.data.timestamp, jobs: 1 }
      const slow = gated(archive, (name) => name.endsWith(missing))
      const interruption = until(missing, () => slow.waiting.length > 0)
      yield* Effect.andThen(Effect.raceFirst(writeBase(original.endpoint, slow, options), interruption), original.close)

      const resumedKeys = Effect.fnUntraced(function* () {
        const store = yield* openStore({ directory })
        const resumed = makeMemoryArchive({ objects: new Map(archive.objects) })
        yield* writeBase(store.endpoint, resumed, options)
        const target = yield* openStore()
        const journal = { done: [], add: () => Effect.void }
        yield* restoreBase(yield* readBase(resumed), target.endpoint, { journal, jobs: 1 })
        const stored = [...archive.objects].filter(([name]) => name.endsWith(".txn"))
        return { keys: yield* target.all, keepsFiles: stored.every(([name, one]) => resumed.objects.get(name) === one) }
      }, Effect.scoped)
      expect(yield* resumedKeys()).toEqual({ keys: { old: "1", undone: "1" }, keepsFiles: true })
      putBack(copy, directory)
      expect(yield* resumedKeys()).toEqual({ keys: { old: "1" }, keepsFiles: false })
    })()
  }
)

test.each([
  ["full", "put back", true],
  ["incremental", "put back", true],
  ["full", "restarted without marks", false],
  ["incremental", "restarted without marks", false]
])("the %s backup checks at its end a database that was %s while it ran", async (kind, _, isPutBack) => {
  await using files = makePrograms()
  const [directory, copy] = [files.at("db"), files.at("copy")]
  await inWorld(function* ({ archive }) {
    yield* Effect.flatMap(openStore({ directory }), (store) => Effect.andThen(store.write({ old: "1" }), store.close))
    cpSync(directory, copy, { recursive: true })
    let store = yield* openStore({ directory })
    const earlier = makeMemoryArchive()
    yield* writeBase(store.endpoint, earlier, { timestamp: yield* store.endpoint.data.timestamp, jobs: 1 })
    const since = kind === "full" ? undefined : { base: yield* readBase(earlier), folder: "a", hasAllSince: true }
    // An incremental file lists the rewritten key only if the store could tell the changes.
    yield* store.write({ old: "1", undone: "1" })
    let hasMarks = true
    const now = () => store.endpoint.data.kinds[0]
    const rows = {
      kind: "txn",
      pages: (range, ts) => now().pages(range, ts),
      block: (range, ts, mark) => now().block(range, ts, hasMarks ? mark : undefined)
    }
    const endpoint = { ...store.endpoint, data: { ...store.endpoint.data, kinds: [rows] } }
    const options = { timestamp: yield* endpoint.data.timestamp, jobs: 1, since }
    const restart = Effect.gen(function* () {
      yield* store.close
      if (isPutBack) putBack(copy, directory)
      store = yield* openStore({ directory })
      hasMarks = isPutBack
    }).pipe(Effect.provideContext(yield* Effect.context()))
    const create = (name, ...rest) =>
      Effect.tap(archive.create(name, ...rest), name.endsWith(".done") ? restart : Effect.void)
    const backup = writeBase(endpoint, { ...archive, create }, options)
    if (isPutBack) expect((yield* Effect.flip(backup)).message).toContain("would mix two histories")
    else expect(yield* backup).toMatchObject({ items: 2 })
    expect(archive.objects.has("manifest.json")).toBe(!isPutBack)
  })()
})

test.each([
  ["passes its check after a range deletion", true],
  ["fails its check if only the second region has lost its history", false]
])("a file whose region has split since the plan %s", (_, isKept) =>
  inWorld(function* ({ archive }) {
    const store = yield* openStore()
    const regions = Effect.succeed(yield* store.endpoint.regions)
    yield* store.write({ a: "1", z: "1" })
    yield* splitAt(store, "m")
    const deleteLastRow = Effect.gen(function* () {
      const { pd, stores } = store.embedded.parts[0]
      const [startKey, endKey] = ["z", "zz"].map((key) => Buffer.from(`x\0\0\0${key}`))
      const { leader: peer, region } = yield* pd.region(startKey, Number.POSITIVE_INFINITY)
      const context = { regionId: region.id, regionEpoch: region.regionEpoch, peer, apiVersion: kvrpcpb.APIVersion.V2 }
      const request = kvrpcpb.DeleteRangeRequest.create({ context: kvrpcpb.Context.create(context), startKey, endKey })
      yield* stores.connected(peer.storeId).call(services.Tikv.methods.KvDeleteRange, request, 1_000)
      expect(yield* store.all).toEqual({ a: "1" })
    })
    const [own] = store.endpoint.data.kinds
    const block = (range, ts, since) => own.block(range, ts, isKept || range.start.length === 0 ? since : undefined)
    const endpoint = { ...store.endpoint, regions, data: { ...store.endpoint.data, kinds: [{ ...own, block }] } }
    const create = (name, ...rest) =>
      Effect.tap(archive.create(name, ...rest), name.endsWith(".done") ? deleteLastRow : Effect.void)
    const backup = writeBase(endpoint, { ...archive, create }, { timestamp: yield* endpoint.data.timestamp, jobs: 1 })
    if (isKept) expect(yield* backup).toMatchObject({ files: 1, items: 2 })
    else expect((yield* Effect.flip(backup)).message).toContain("would mix two histories")
  })()
)

test.each([false, true])("a standby whose store was put back gets its rows again (durable: %p)", async (isDurable) => {
  await using files = makePrograms()
  const [directory, copy] = [files.at("db"), files.at("copy")]
  await inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { isDurable })
    const send = (changes) => Effect.andThen(holder.write(changes), holder.flush)
    let baseReads = 0
    const counting = ({ name }, run) => {
      if (name.endsWith(".txn")) baseReads++
      return run
    }
    const asStandby = Effect.fnUntraced(function* (use) {
      const volume = yield* openStore({ directory })
      const standby = yield* startLinked(archive, { isDurable, volume, send: counting })
      yield* Effect.sleep(3_000)
      yield* use(standby)
      expect(yield* standby.stop).toBeUndefined()
      return standby.warnings
    }, Effect.scoped)
    yield* send({ a: "1" })
    yield* asStandby(() => Effect.void)
    cpSync(files.at("db", "store"), copy, { recursive: true })
    yield* send({ b: "1" })
    baseReads = 0
    yield* asStandby(() => Effect.void)
    expect(baseReads).toBe(0)
    putBack(copy, files.at("db", "store"))
    yield* holder.stop
    const warnings = yield* asStandby(
      Effect.fnUntraced(function* (standby) {
        yield* standby.write({ c: "1" })
        expect(yield* standby.all).toEqual({ a: "1", b: "1", c: "1" })
      })
    )
    expect([warnings, yield* restoredKeys(archive)]).toEqual([[], { a: "1", b: "1", c: "1" }])
  })()
})

test("a standby starts again after GC has passed the time of its last catch-up", async () => {
  await using files = makePrograms()
  const options = { directory: files.at("db"), historyMs: 1_000 }
  await inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive)
    yield* holder.write({ a: "1" })
    yield* holder.stop
    const asStandby = Effect.fnUntraced(function* (use) {
      const standby = yield* startLinked(archive, { volume: yield* openStore(options) })
      yield* Effect.sleep(5_000)
      expect(standby.report().problem).toBeUndefined()
      yield* use(standby)
      yield* standby.stop
    }, Effect.scoped)
    yield* asStandby(() => Effect.sleep(10_000))
    yield* asStandby((standby) => standby.write({ b: "1" }))
    expect(yield* restoredKeys(archive)).toEqual({ a: "1", b: "1" })
  })()
})

test("a database that has left the handovers is not taken for an older copy after it has deleted a row", async () => {
  await using files = makePrograms()
  const options = { directory: files.at("db"), historyMs: 1_000 }
  await inWorld(function* ({ archive }) {
    const holder = yield* startLinked(archive, { isDurable: false })
    yield* Effect.andThen(holder.write({ a: "1" }), holder.flush)
    yield* Effect.andThen(holder.write({ b: "1" }), holder.stop)
    const start = Effect.flatMap(openStore(options), (volume) => startLinked(archive, { isDurable: false, volume }))
    yield* Effect.scoped(Effect.flatMap(start, (one) => Effect.andThen(one.stop, forgetHandovers(one.endpoint))))
    const alone = yield* openStore(options)
    yield* alone.write({ b: undefined, own: "1" })
    yield* Effect.andThen(Effect.sleep(10_000), alone.close)
    const again = yield* start
    expect(yield* again.flush).toBeUndefined()
    expect(yield* again.all).toEqual({ a: "1", own: "1" })
    expect(yield* restoredKeys(archive)).toEqual({ a: "1", own: "1" })
  })()
})

test("the archive drops a raw write that a store has lost after the last saved marks", async () => {
  await using files = makePrograms()
  const [directory, copy] = [files.at("db"), files.at("copy")]
  await inWorld(function* ({ archive }) {
    const session = Effect.fnUntraced(function* (use) {
      const store = yield* openStore({ directory })
      yield* store.raw.get("key")
      const writer = yield* startWriter(store, archive)
      yield* writer.flush
      yield* use(store, writer)
    }, Effect.scoped)
    yield* session((store, writer) => Effect.andThen(store.raw.put("key", "kept"), writer.flush))
    yield* session((store) => {
      cpSync(files.at("db", "store"), copy, { recursive: true })
      return Effect.andThen(store.raw.put("key", "undone"), Effect.sleep(3_000))
    })
    putBack(copy, files.at("db", "store"))
    yield* session(() => Effect.void)
    const target = yield* openStore()
    yield* restoreAt(archive, target.endpoint)
    expect(String(Buffer.from(yield* target.raw.get("key")))).toBe("kept")
  })()
})

describe("a standby whose store is put back to before the row b", () => {
  /** Calls `beforeStop` with the standby that has the row. Returns a function that starts the standby again. */
  const putBackStandby = Effect.fnUntraced(function* (files, archive, options, beforeStop) {
    const start = Effect.flatMap(openStore(options), (volume) => startLinked(archive, { isDurable: false, volume }))
    const holder = yield* startLinked(archive, { isDurable: false })
    const catchUp = Effect.fnUntraced(function* (changes, use) {
      yield* Effect.andThen(holder.write(changes), holder.flush)
      const standby = yield* start
      yield* Effect.andThen(Effect.sleep(3_000), use(standby))
    }, Effect.scoped)
    yield* catchUp({ a: "1" }, (standby) => standby.stop)
    cpSync(files.at("db", "store"), files.at("copy"), { recursive: true })
    yield* catchUp({ b: "1" }, beforeStop)
    putBack(files.at("copy"), files.at("db", "store"))
    yield* holder.stop
    return start
  })

  test("gets the row again after GC has passed the time of its last catch-up", async () => {
    await using files = makePrograms()
    const options = { directory: files.at("db"), historyMs: 1_000 }
    await inWorld(function* ({ archive }) {
      const start = yield* putBackStandby(files, archive, options, (one) =>
        Effect.andThen(Effect.sleep(10_000), one.stop)
      )
      const standby = yield* start
      yield* standby.write({ c: "1" })
      expect(yield* standby.all).toEqual({ a: "1", b: "1", c: "1" })
    })()
  })

  test("sets aside what it has written outside the handovers since then", async () => {
    await using files = makePrograms()
    const options = { directory: files.at("db") }
    await inWorld(function* ({ archive }) {
      // The record is removed only so that the write is admitted. It returns with its position.
      let put = []
      const leave = Effect.fnUntraced(function* ({ endpoint, stop }) {
        yield* stop
        put = yield* endpoint.records.list("log/")
        yield* forgetHandovers(endpoint)
      })
      const start = yield* putBackStandby(files, archive, options, leave)
      const alone = yield* openStore(options)
      yield* alone.write({ own: "1" })
      yield* Effect.andThen(alone.endpoint.records.update({ put }), alone.close)
      const standby = yield* start
      yield* standby.write({ c: "1" })
      expect(yield* standby.all).toEqual({ a: "1", b: "1", c: "1" })
      expect(namesIn(archive, "unsent/")).not.toEqual([])
    })()
  })
})
