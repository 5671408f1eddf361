/** A restore is paused before each of its requests in turn, is given up meanwhile, and then wakes. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { abandonRestore, backUp, embeddedEndpoint, makeMemoryArchive, restore, restoreAt } from "@reefkv/backup"
import { composeTimestamp } from "@reefkv/wire"
import { Effect, Fiber, FiberSet, Latch, Option, Stream } from "effect"
import { clientsOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { scratch } from "../salvage/support.ts"
import { virtualStore } from "../virtualStore.ts"
import { openStore, startWriter, until } from "../writerWorld.ts"

/**
 * An endpoint of the target. Its writing request number `at`, and all its later requests, wait until `wake`. With two
 * `phases`, the store only locks the keys of a prewrite.
 */
const pausing = Effect.fnUntraced(function* ({ embedded }, at: number, phases: number) {
  const [part] = embedded.parts
  const [isPaused, awake] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const held: Array<() => void> = []
  const writes: Array<string> = []
  const mustWait = (name: string, isWrite: boolean): boolean => {
    if (isWrite && writes.push(name) > at) isPaused.openUnsafe()
    return writes.length > at && !awake.isOpen()
  }
  const connection = part.stores.connected(part.storeId)
  const own = connection.lane()
  const lane = {
    features: own.features,
    withdraw: (ticket) => own.withdraw(ticket),
    send: (ticket) => {
      const name = ticket.request.case
      if (name === "prewrite" && phases === 2) Object.assign(ticket.request.value, { tryOnePc: false })
      if (mustWait(name, /prewrite|commit|Put|Delete/.test(name))) held.push(() => own.send(ticket))
      else own.send(ticket)
    }
  }
  const updateBackupState = (request, deadlineMs) =>
    Effect.suspend(() => (mustWait("record", request.put.length > 0) ? awake.await : Effect.void)).pipe(
      Effect.andThen(part.pd.updateBackupState(request, deadlineMs))
    )
  const stores = { ...part.stores, connected: () => ({ ...connection, lane: () => lane }) }
  const parts = [{ ...part, pd: { ...part.pd, updateBackupState }, stores }]
  const endpoint = yield* embeddedEndpoint(yield* clientsOf(parts, {}), { ...embedded, parts })
  const wake = Effect.sync(() => {
    awake.openUnsafe()
    for (const send of held.splice(0)) send()
  })
  return { endpoint, isPaused, wake, writes }
})

const stateOf = Effect.fnUntraced(function* (target) {
  const raw = yield* Stream.runCollect(target.raw.scan({}))
  return { rows: yield* target.all, raw, records: yield* target.endpoint.records.list("") }
})

test.each([
  ["manual", 1],
  ["continuous", 2]
])("an abandoned restore of a %s backup writes nothing more (phases of a commit: %d)", async (kind, phases) => {
  using files = scratch()
  await using world = await virtualStore()
  const options = { folder: join(files.root, "backup"), jobs: 1, progressOf: () => ({ show() {}, end() {} }) }
  const archive = makeMemoryArchive()
  const story = Effect.gen(function* () {
    const source = yield* openStore()
    yield* Effect.all([source.write({ a: "1" }), source.raw.put("raw", "2")])
    if (kind === "manual") yield* backUp(Effect.succeed(source.endpoint), { ...options, keepHours: 0 })
    else {
      const writer = yield* startWriter(source, archive)
      yield* until("the base", () => writer.status().state === "following")
      yield* Effect.all([source.write({ b: "3" }), source.raw.put("later", "4"), Effect.sleep(5_000)])
      yield* writer.close
    }
    const pausedAt = new Set<string>()
    // The first write is the mark, without which there is nothing to give up.
    for (let at = 1; ; at++) {
      const target = yield* openStore()
      const { endpoint, isPaused, wake, writes } = yield* pausing(target, at, phases)
      const restoring = kind === "manual" ? restore(Effect.succeed(endpoint), options) : restoreAt(archive, endpoint)
      const fiber = yield* Effect.forkScoped(Effect.scoped(restoring))
      yield* Effect.raceFirst(isPaused.await, Fiber.join(fiber))
      if (writes.length <= at) return pausedAt
      pausedAt.add(writes[at])
      yield* abandonRestore(target.endpoint)
      const abandoned = yield* stateOf(target)
      expect(abandoned).toMatchObject({ rows: {}, raw: [] })
      yield* wake
      expect((yield* Effect.flip(Fiber.join(fiber))).message).toContain("has taken over")
      expect({ at: writes[at], ...(yield* stateOf(target)) }).toEqual({ at: writes[at], ...abandoned })
      yield* target.close
    }
  })
  const requests = ["prewrite", "rawBatchPut", "record", ...(phases === 2 ? ["commit"] : [])]
  expect(await world.run(Effect.scoped(story))).toEqual(new Set(requests))
})

test("a paused restore writes nothing after the restore of another backup has taken its place", async () => {
  using files = scratch()
  await using world = await virtualStore()
  const backupOf = Effect.fnUntraced(function* (key: string) {
    const options = { folder: join(files.root, key), jobs: 1, progressOf: () => ({ show() {}, end() {} }) }
    const source = yield* openStore()
    yield* source.write({ [key]: "1" })
    yield* backUp(Effect.succeed(source.endpoint), { ...options, keepHours: 0 })
    return options
  })
  const story = Effect.gen(function* () {
    const [first, second] = [yield* backupOf("a"), yield* backupOf("b")]
    const target = yield* openStore()
    const { endpoint, isPaused, wake, writes } = yield* pausing(target, 1, 1)
    const fiber = yield* Effect.forkScoped(Effect.scoped(restore(Effect.succeed(endpoint), first)))
    yield* isPaused.await
    expect(writes.at(-1)).toBe("prewrite")
    yield* Effect.scoped(restore(Effect.succeed(target.endpoint), second))
    yield* wake
    expect((yield* Effect.flip(Fiber.join(fiber))).message).toContain("has taken over")
    return yield* target.all
  })
  expect(await world.run(Effect.scoped(story))).toEqual({ b: "1" })
})

test("the restore of another backup refuses a late commit of the restore that it replaces, also after a kill", async () => {
  using files = scratch()
  await using world = await virtualStore()
  const story = Effect.gen(function* () {
    const first = yield* backUpRows(join(files.root, "a"), { a: "1" })
    const second = yield* backUpRows(join(files.root, "b"), { b: "1" })
    const target = yield* openStore()
    const { endpoint, isPaused } = yield* pausing(target, 1, 1)
    yield* Effect.forkScoped(Effect.scoped(restore(Effect.succeed(endpoint), first)))
    yield* isPaused.await
    const { records } = target.endpoint
    const takeOver = (afterFence) => {
      const update = (changes) => Effect.tap(records.update(changes), afterFence)
      return Effect.scoped(restore(Effect.succeed({ ...target.endpoint, records: { ...records, update } }), second))
    }
    yield* Fiber.await(yield* Effect.forkScoped(takeOver(Effect.interrupt)))
    // This write stands for a commit that has passed its check of the fence, and arrives within its limit.
    const lateCommit = Effect.forkDetach(Effect.delay(target.write({ a: "1" }), 1_000))
    expect((yield* Effect.flip(takeOver(lateCommit))).message).toContain(`from ${first.folder} is not finished`)
    yield* Effect.scoped(restore(Effect.succeed(target.endpoint), first))
    return yield* target.all
  })
  expect(await world.run(Effect.scoped(story))).toEqual({ a: "1" })
})

test("a write whose check of the fence outlasts the commit limit runs again with a longer one", async () => {
  await using world = await virtualStore()
  const story = Effect.gen(function* () {
    const target = yield* openStore()
    const item = { key: Buffer.from("a"), value: Buffer.from("1"), expiresAt: 0 }
    let checks = 0
    // The read keeps the store from choosing a commit timestamp from before the wait.
    const check = Effect.suspend(() => Effect.delay(++checks === 1 ? target.all : Effect.void, 3_000))
    let spanMs = 2_000
    const span = { ms: Effect.sync(() => spanMs), onFailed: (_, takenMs: number) => (spanMs = 2 * takenMs) }
    yield* target.endpoint.data.kinds[0].writeIf([item], check, span)
    return { checks, rows: yield* target.all }
  })
  expect(await world.run(Effect.scoped(story))).toEqual({ checks: 2, rows: { a: "1" } })
})

/** An endpoint of the target whose requests take this long to reach the scheduler and the store. `beforeSend` can hold a request for longer. */
const distant = Effect.fnUntraced(function* (
  { embedded },
  schedulerMs: number,
  storeMs: number,
  beforeSend = (_) => Effect.void
) {
  const [part] = embedded.parts
  const fork = yield* FiberSet.makeRuntime()
  const connection = part.stores.connected(part.storeId)
  const own = connection.lane()
  const lane = {
    features: own.features,
    withdraw: (ticket) => own.withdraw(ticket),
    send: (ticket) => void fork(Effect.map(Effect.delay(beforeSend(ticket.request), storeMs), () => own.send(ticket)))
  }
  const late =
    (call) =>
    (...values) =>
      Effect.flatMap(Effect.sleep(schedulerMs), () => call(...values))
  const pd = { ...part.pd, timestamp: late(part.pd.timestamp), updateBackupState: late(part.pd.updateBackupState) }
  const stores = { ...part.stores, connected: () => ({ ...connection, lane: () => lane }) }
  const parts = [{ ...part, pd, stores }]
  return yield* embeddedEndpoint(yield* clientsOf(parts, {}), { ...embedded, parts })
})

const rowsOf = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, i) => [`key${i}`, "1"]))

const backUpRows = Effect.fnUntraced(function* (folder: string, rows: Record<string, string>) {
  const options = { folder, jobs: 1, progressOf: () => ({ show() {}, end() {} }) }
  const source = yield* openStore()
  yield* source.write(rows)
  yield* backUp(Effect.succeed(source.endpoint), { ...options, keepHours: 0 })
  return options
})

test.each([
  [3_000, 3_000, 1],
  [3_600, 3_600, 1],
  [3_000, 3_000, 300],
  [4_500, 0, 300],
  [0, 8_000, 300]
])(
  "a restore works if the scheduler takes %d ms and the store %d ms (rows: %d)",
  async (schedulerMs, storeMs, count) => {
    using files = scratch()
    await using world = await virtualStore()
    const story = Effect.gen(function* () {
      const options = yield* backUpRows(join(files.root, "backup"), rowsOf(count))
      const target = yield* openStore()
      yield* Effect.scoped(restore(distant(target, schedulerMs, storeMs), options))
      expect(yield* target.all).toEqual(rowsOf(count))
      expect((yield* target.endpoint.records.list("restore")).map(({ name }) => name)).toEqual(["restorer"])
    })
    await world.run(Effect.scoped(story))
  }
)

test.each(["abandoned", "abandoned twice", "replaced", "replaced twice"])(
  "a slow restore whose commit limit has grown writes nothing more after it was %s",
  async (how) => {
    using files = scratch()
    await using world = await virtualStore()
    const story = Effect.gen(function* () {
      const slow = yield* backUpRows(join(files.root, "a"), { a: "1" })
      const other = yield* backUpRows(join(files.root, "b"), { b: "1" })
      const target = yield* openStore()
      const [isPaused, awake] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      const spans = target.endpoint.records.list("restore-span/")
      let limitTs = 0n
      const beforeSend = Effect.fnUntraced(function* (request) {
        if (request.case !== "prewrite") return
        // The read makes the first prewrite miss its limit.
        if ((yield* spans).length === 0) return yield* Effect.delay(target.all, 6_000)
        limitTs ||= request.value.maxCommitTs
        yield* Effect.andThen(isPaused.open, awake.await)
      })
      const endpoint = yield* distant(target, 0, 0, beforeSend)
      const fiber = yield* Effect.forkScoped(Effect.scoped(restore(Effect.succeed(endpoint), slow)))
      yield* isPaused.await
      expect(limitTs).toBeGreaterThan((yield* target.endpoint.data.timestamp) + composeTimestamp(10_000, 0))
      const isReplaced = how.startsWith("replaced")
      const takeOver = Effect.scoped(
        isReplaced ? restore(Effect.succeed(target.endpoint), other) : abandonRestore(target.endpoint)
      )
      if (how.endsWith("twice")) expect(yield* Effect.timeoutOption(takeOver, 1_000)).toEqual(Option.none())
      yield* takeOver
      expect(yield* target.endpoint.data.timestamp).toBeGreaterThan(limitTs)
      const rows = isReplaced ? { b: "1" } : {}
      expect(yield* target.all).toEqual(rows)
      yield* awake.open
      expect((yield* Effect.flip(Fiber.join(fiber))).message).toContain("has taken over")
      expect([yield* target.all, yield* spans]).toEqual([rows, []])
    })
    await world.run(Effect.scoped(story))
  }
)
