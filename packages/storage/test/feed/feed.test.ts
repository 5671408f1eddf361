/** The change feed of one store, with virtual time and timestamps that the tests choose. */
import { expect, test } from "bun:test"
import type { WriteObserver } from "@reefkv/core"
import { cdcpb, composeTimestamp, encodeMemcomparable, kvrpcpb } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { unsafeDestroyRange } from "../../src/admin/unsafeDestroyRange.ts"
import type { StorageConfig } from "../../src/command/StorageConfig.ts"
import type { FeedInput } from "../../src/feed/ChangeFeed.ts"
import { deletedRangesMax } from "../../src/feed/DeletedRanges.ts"
import { heldBytesMax, waitingBytesMax } from "../../src/feed/FeedStream.ts"
import { kvDeleteRange } from "../../src/txn/deleteRange.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const { ChangeDataRequest, ChangeDataRequest_NotifyTxnStatus, Event_LogType, TxnStatus } = cdcpb

interface Reader {
  readonly input: FeedInput
  /** What the client got since the last call, one text for each row, resolved timestamp or error. */
  readonly read: () => ReadonlyArray<string>
  readonly register: (since: number, part?: Partial<cdcpb.ChangeDataRequest>) => void
  /** As a client that has got a commit from another region. */
  readonly notify: (...commitTs: ReadonlyArray<number>) => void
  hasRoom: boolean
}

const shown = (event: cdcpb.Event): ReadonlyArray<string> => {
  const { event: what } = event
  if (what?.case === "resolvedTs") return [`resolved ${what.value}`]
  if (what?.case === "error") {
    const [kind] = Object.entries(what.value).find(([, value]) => value !== undefined) ?? ["none"]
    return [`error ${kind}`]
  }
  if (what?.case !== "entries") throw new Error(`an event ${what?.case}`)
  return what.value.entries.map(({ commitTs, key, oldValue, opType, startTs, type, value }) => {
    const name = Object.entries(Event_LogType).find(([, number]) => number === type)?.[0]
    if (type === Event_LogType.INITIALIZED) return "INITIALIZED"
    const change = opType === cdcpb.Event_Row_OpType.DELETE ? "deleted" : text(value)
    const before = oldValue.length === 0 ? "" : ` before ${text(oldValue)}`
    return `${name} ${text(key)} ${startTs}-${commitTs} ${change}${before}`.trimEnd()
  })
}

const readerOf = (world: TxnWorld): Reader => {
  let seen: Array<string> = []
  const input = world.storage.openFeed({
    write: ({ events }) => {
      seen.push(...events.flatMap(shown))
      return reader.hasRoom
    },
    fail: (why) => void seen.push(`fail ${why}`)
  })
  const reader: Reader = {
    input,
    hasRoom: true,
    read: () => {
      const all = seen
      seen = []
      return all
    },
    register: (since, part) => {
      const region = world.router.regionOf(part?.regionId ?? 1)
      input.request(
        ChangeDataRequest.create({
          regionId: region.id,
          regionEpoch: region.regionEpoch,
          checkpointTs: BigInt(since),
          requestId: 7,
          ...part
        })
      )
    },
    notify: (...commitTs) =>
      input.request(
        ChangeDataRequest.create({
          request: {
            case: "notifyTxnStatus",
            value: ChangeDataRequest_NotifyTxnStatus.create({
              txnStatus: commitTs.map((ts) => TxnStatus.create({ commitTs: BigInt(ts) }))
            })
          }
        })
      )
  }
  return reader
}

/** Turns of the event loop in which the store ends what it does without a timer. */
const turnsMax = 30

/** `pass` lets the store work for some virtual milliseconds. */
const feedTest = (
  name: string,
  body: (world: TxnWorld, reader: Reader, pass: (ms: number) => Promise<void>) => Promise<void>,
  config?: Partial<StorageConfig>
): void =>
  test(name, () =>
    Effect.gen(function* () {
      const timers = yield* Clock.Clock
      const context = yield* Effect.context<never>()
      const pass = async (ms: number) => {
        await Effect.runPromiseWith(context)(TestClock.adjust(ms))
        for (let turn = 0; turn < turnsMax; turn++) await new Promise((resolve) => setImmediate(resolve))
      }
      yield* Effect.promise(async () => {
        const world = await makeTxnWorld(config, { timers })
        const reader = readerOf(world)
        await body(world, reader, pass)
        reader.input.close()
        await world.close()
      })
    }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
  )

feedTest(
  "rows of a transaction as TiKV sends them: scan, INITIALIZED, prewrite, commit, rollback",
  async (world, reader, pass) => {
    await world.prewrite(10, { a: "1", b: "2" })
    await world.commit(10, 20, ["a", "b"])
    await world.prewrite(30, { a: "3" })
    await world.commit(30, 40, ["a"])
    await world.prewrite(50, { c: "locked" })
    world.clock.timestamp = 60n
    reader.register(20)
    await pass(1)
    expect(reader.read()).toEqual(["PREWRITE c 50-0 locked", "COMMITTED a 30-40 3", "INITIALIZED", "resolved 50"])

    await world.rollback(50, ["c"])
    await world.prewrite(70, { a: undefined, b: "x".repeat(300) })
    await world.commit(70, 80, ["a", "b"])
    await pass(0)
    expect(reader.read()).toEqual([
      "ROLLBACK c 50-0",
      "PREWRITE a 70-0 deleted",
      `PREWRITE b 70-0 ${"x".repeat(300)}`,
      "COMMIT a 70-80 deleted",
      "COMMIT b 70-80"
    ])
  }
)

feedTest(
  "a client that notifies gets commits only, with their values, and resolved timestamps when it asks",
  async (world, reader, pass) => {
    reader.notify()
    await world.prewrite(10, { a: "x".repeat(300) })
    reader.register(0)
    await pass(1)
    expect(reader.read()).toEqual(["INITIALIZED"])
    await world.commit(10, 20, ["a"])
    world.clock.timestamp = 30n
    await pass(5)
    expect(reader.read()).toEqual([`COMMITTED a 10-20 ${"x".repeat(300)}`, "resolved 30"])

    world.clock.timestamp = 40n
    world.clock.ms = 5_000
    await pass(5_000)
    expect(reader.read()).toEqual([])
    reader.notify(35)
    await pass(5)
    expect(reader.read()).toEqual(["resolved 40"])
  }
)

feedTest("a transaction that commits in one phase is one row", async (world, reader, pass) => {
  reader.register(0)
  await pass(1)
  reader.read()
  const { onePcCommitTs } = await world.prewrite(10, { a: "1" }, { tryOnePc: true })
  await pass(0)
  expect(reader.read()).toEqual([`COMMITTED a 10-${onePcCommitTs} 1`])
})

feedTest("a commit in one phase has the right value for each key, long or short", async (world, reader, pass) => {
  reader.notify()
  reader.register(0)
  await pass(1)
  reader.read()
  const values = { a: "a".repeat(300), aa: "short", b: undefined, bb: "b".repeat(400), c: "c".repeat(300) }
  const { onePcCommitTs } = await world.prewrite(10, values, { tryOnePc: true })
  await pass(0)
  expect(reader.read()).toEqual(
    Object.entries(values).map(([key, value]) => `COMMITTED ${key} 10-${onePcCommitTs} ${value ?? "deleted"}`)
  )
})

feedTest(
  "a client on demand gets its first rows at once, and further ones with a resolved timestamp or a full message",
  async (world, reader, pass) => {
    const value = ChangeDataRequest_NotifyTxnStatus.create({ txnStatus: [TxnStatus.create({ isRolledBack: true })] })
    reader.input.request(ChangeDataRequest.create({ request: { case: "notifyTxnStatus", value } }))
    reader.register(0)
    await pass(1)
    reader.read()
    const commit = async (ts: number, values: Record<string, string>) => {
      await world.prewrite(ts, values)
      await world.commit(ts, ts + 1, Object.keys(values))
      await pass(5)
      return reader.read().map((row) => row.split(" ", 2).join(" "))
    }
    expect(await commit(10, { a: "1" })).toEqual(["COMMITTED a"])
    expect(await commit(20, { b: "2" })).toEqual([])
    world.clock.timestamp = 30n
    reader.notify(25)
    await pass(5)
    expect(reader.read()).toEqual(["COMMITTED b 20-21 2", "resolved 30"])

    expect(await commit(40, { c: "3" })).toEqual(["COMMITTED c"])
    expect(await commit(50, { d: "4" })).toEqual([])
    expect(await commit(60, { e: "x".repeat(heldBytesMax) })).toEqual(["COMMITTED d", "COMMITTED e"])

    // A held row does not make a large commit look like congestion.
    expect(await commit(70, { f: "5" })).toEqual([])
    for (const key of "gh") await world.prewrite(80, { [key]: "x".repeat(waitingBytesMax / 2) })
    await world.commit(80, 81, ["g", "h"])
    await pass(5)
    expect(reader.read().map((row) => row.slice(0, 11))).toEqual(["COMMITTED f", "COMMITTED g", "COMMITTED h"])
  }
)

feedTest(
  "commits during the scan are sent once, and nothing is resolved before its end",
  async (world, reader, pass) => {
    for (let ts = 10; ts < 100; ts += 10) {
      await world.prewrite(ts, { [`k${ts}`]: "old" })
      await world.commit(ts, ts + 1, [`k${ts}`])
    }
    reader.notify(200)
    world.clock.timestamp = 300n
    reader.register(0)
    await world.prewrite(200, { k10: "new" })
    await world.commit(200, 201, ["k10"])
    const early = reader.read()
    expect(early).not.toContain("INITIALIZED")
    await pass(1)
    await pass(5)
    const all = [...early, ...reader.read()]
    expect(all.filter((row) => row.startsWith("COMMITTED")).toSorted()).toEqual(
      [
        "COMMITTED k10 200-201 new",
        ...[10, 20, 30, 40, 50, 60, 70, 80, 90].map((ts) => `COMMITTED k${ts} ${ts}-${ts + 1} old`)
      ].toSorted()
    )
    expect(all.slice(-2)).toEqual(["INITIALIZED", "resolved 300"])
  },
  { scanSliceEntries: 1 }
)

feedTest("a registration ends with its leader and with its region's range", async (world, reader, pass) => {
  reader.register(0)
  await pass(1)
  reader.read()
  world.router.loseLeadership(1)
  await pass(0)
  expect(reader.read()).toEqual(["error notLeader"])

  const before = world.router.regionOf(1)
  reader.register(0)
  await pass(1)
  reader.read()
  const [left] = world.router.split(1, [encodeMemcomparable(bytes("m"))])
  await pass(0)
  expect(reader.read()).toEqual(["error epochNotMatch"])
  reader.register(0, { regionEpoch: before.regionEpoch })
  await pass(1)
  expect(reader.read()).toEqual(["error epochNotMatch"])

  reader.register(0, { regionId: left?.id ?? 0 })
  await pass(1)
  reader.read()
  await world.prewrite(10, { z: "in the other region" })
  await pass(0)
  expect(reader.read()).toEqual([])
})

feedTest(
  "the same request again is refused, and one that is deregistered gets nothing more",
  async (world, reader, pass) => {
    reader.register(0)
    reader.register(0)
    await pass(1)
    expect(reader.read()).toEqual(["error duplicateRequest", "INITIALIZED"])
    reader.input.request(
      ChangeDataRequest.create({ regionId: 1, requestId: 7, request: { case: "deregister", value: {} } })
    )
    await world.prewrite(10, { a: "1" })
    await pass(0)
    expect(reader.read()).toEqual([])
    expect(world.storage.stats().feedRegistrations).toBe(0)
  }
)

feedTest(
  "a client that does not read loses its registration, not the store its memory",
  async (world, reader, pass) => {
    reader.register(0)
    await pass(1)
    reader.read()
    reader.hasRoom = false
    const value = "x".repeat(1_000_000)
    for (let ts = 10; ts < 300; ts += 10) {
      await world.prewrite(ts, { a: value })
      await world.commit(ts, ts + 1, ["a"])
      await pass(0)
      expect(world.storage.stats().feedWaitingBytes).toBeLessThanOrEqual(8 * 1_048_576)
    }
    reader.hasRoom = true
    reader.input.writable()
    await pass(0)
    expect(reader.read().at(-1)).toBe("error congested")
  }
)

/** Returns what the feed has given to the router since this call. */
const observerOf = ({ router }: TxnWorld): (() => WriteObserver) => {
  const observe = router.observeWrites.bind(router)
  let observer: WriteObserver | undefined
  router.observeWrites = (next) => {
    observer = next
    observe(next)
  }
  return () => {
    if (observer === undefined) throw new Error("the feed does not observe writes")
    return observer
  }
}

feedTest("a commit that readers see is sent before its timestamp is resolved", async (world, reader, pass) => {
  const observer = observerOf(world)
  reader.notify()
  reader.register(0)
  await pass(1)
  await world.prewrite(10, { a: "1" })
  await pass(10)
  reader.read()
  // As a store that is writing a batch: the writes of a commit are applied, and in the engine, but not published.
  const held: Array<() => void> = []
  const { onApply, onWritten } = observer()
  world.router.observeWrites({ onApply, onWritten: () => void held.push(onWritten) })
  await world.commit(10, 20, ["a"])
  world.clock.timestamp = 30n
  reader.notify(25)
  await pass(10)
  expect(reader.read()).toEqual([])
  for (const publish of held) publish()
  await pass(10)
  expect(reader.read()).toEqual(["COMMITTED a 10-20 1", "resolved 30"])
})

feedTest("a client that leaves while a batch is written does not hold up the next one", async (world, reader, pass) => {
  const observer = observerOf(world)
  reader.notify()
  reader.register(0)
  await pass(1)
  const { onApply, onWritten } = observer()
  const leave = ChangeDataRequest.create({ requestId: 7, request: { case: "deregister", value: {} } })
  world.router.observeWrites({
    onApply: (regionId, writes) => {
      onApply(regionId, writes)
      reader.input.request(leave)
    },
    onWritten
  })
  await world.prewrite(10, { a: "1" }, { tryOnePc: true })
  reader.read()
  world.clock.timestamp = 90n
  reader.register(50)
  await pass(10)
  expect(reader.read()).toEqual(["INITIALIZED", "resolved 90"])
})

feedTest("a client that deregisters one request keeps its others", async (world, reader, pass) => {
  reader.notify()
  for (const requestId of [7, 8]) reader.register(0, { requestId })
  await pass(1)
  reader.read()
  reader.input.request(ChangeDataRequest.create({ requestId: 7, request: { case: "deregister", value: {} } }))
  await world.prewrite(10, { a: "1" })
  await world.commit(10, 20, ["a"])
  await pass(0)
  expect(reader.read()).toEqual(["COMMITTED a 10-20 1"])
})

feedTest("after the last client has left, the feed no longer observes writes", async (world, reader, pass) => {
  const observer = observerOf(world)
  reader.register(0)
  await pass(1)
  const whileWatched = observer()
  reader.input.request(ChangeDataRequest.create({ requestId: 7, request: { case: "deregister", value: {} } }))
  expect(observer()).not.toBe(whileWatched)
})

feedTest("range deletions end only the registrations that ask for them", async (world, reader, pass) => {
  await world.prewrite(10, { b: "1" })
  await world.commit(10, 20, ["b"])
  const unaware = readerOf(world)
  const wanting = { wantsRangeDeletions: true }
  unaware.register(20)
  reader.register(20, wanting)
  await pass(1)
  expect([unaware.read(), reader.read()]).toEqual([["INITIALIZED"], ["INITIALIZED"]])
  world.clock.timestamp = 30n
  const range = (start: string) => ({ startKey: bytes(start), endKey: bytes(`${start}~`) })
  await world.call(unsafeDestroyRange, range("b"))
  await pass(0)
  expect([unaware.read(), reader.read()]).toEqual([[], ["error congested"]])
  const answerAt = async (since: number) => {
    const next = readerOf(world)
    next.register(since, {
      ...wanting,
      startKey: encodeMemcomparable(bytes("b")),
      endKey: encodeMemcomparable(bytes("c"))
    })
    await pass(1)
    next.input.close()
    return next.read()[0]
  }
  expect([await answerAt(29), await answerAt(30)]).toEqual(["error rangeDeleted", "INITIALIZED"])
  // More deletions than the store remembers one by one.
  for (let i = 0; i <= deletedRangesMax; i++) {
    await world.call(kvDeleteRange, { context: world.context(), notifyOnly: false, ...range(`x${i}`) })
  }
  expect(await answerAt(29)).toBe("error rangeDeleted")
  unaware.input.close()
})

const atSecond = (second: number): number => Number(composeTimestamp(1_000 * second, 0))

feedTest("a long transaction delays only the ranges in which it has locks", async (world, reader, pass) => {
  await world.prewrite(atSecond(1), { a: "1" }, { lockTtl: 60_000 })
  world.clock.timestamp = BigInt(atSecond(9))
  const whole = readerOf(world)
  for (const one of [reader, whole]) one.notify()
  reader.register(0, { startKey: encodeMemcomparable(bytes("m")) })
  whole.register(0)
  for (const ms of [0, 100]) await pass(ms)
  expect(reader.read()).toEqual(["INITIALIZED", `resolved ${atSecond(9)}`])
  expect(whole.read()).toEqual(["INITIALIZED", `resolved ${atSecond(1)}`])
  whole.input.close()
})

feedTest(
  "the store ends the transactions of dead clients, and sends what they have committed",
  async (world, reader, pass) => {
    world.clock.timestamp = BigInt(atSecond(1))
    reader.notify()
    reader.register(0)
    for (const ms of [0, 100]) await pass(ms)
    reader.read()
    await world.prewrite(atSecond(2), { a: "lost" })
    const { minCommitTs } = await world.prewrite(atSecond(3), { b: "kept" }, { useAsyncCommit: true })
    world.clock.timestamp = BigInt(atSecond(4))
    await pass(1_000)
    expect(await world.scan(atSecond(4))).toEqual(["error", "error"])
    world.clock.timestamp = BigInt(atSecond(7))
    // A time in which the store could not receive heartbeats does not count.
    world.clock.outageMs = 3_000
    await pass(1_000)
    expect(await world.scan(atSecond(4))).toEqual(["error", "error"])
    world.clock.outageMs = 0
    for (const ms of [1_000, 100]) await pass(ms)
    expect(reader.read()).toEqual([
      `COMMITTED b ${atSecond(3)}-${minCommitTs} kept`,
      `resolved ${atSecond(2)}`,
      `resolved ${atSecond(7)}`
    ])
  }
)

feedTest("thousands of pessimistic locks of a dead client do not stop the feed", async (world, reader, pass) => {
  const lockOf = (_: unknown, i: number) =>
    kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key: bytes(`k${i}`) })
  expect((await world.lock(atSecond(1), "k0", { mutations: Array.from({ length: 4_200 }, lockOf) })).errors).toEqual([])
  world.clock.timestamp = BigInt(atSecond(9))
  reader.register(0)
  for (const ms of [0, 100, 1_000]) await pass(ms)
  expect(reader.read()).toEqual(["INITIALIZED", `resolved ${atSecond(9)}`])
})

feedTest("ranges with the same start are resolved separately", async (world, reader, pass) => {
  await world.prewrite(atSecond(1), { x: "1" }, { lockTtl: 60_000 })
  world.clock.timestamp = BigInt(atSecond(9))
  const longer = readerOf(world)
  for (const one of [reader, longer]) one.notify()
  reader.register(0, { endKey: encodeMemcomparable(bytes("n")) })
  longer.register(0)
  for (const ms of [0, 100]) await pass(ms)
  expect(reader.read()).toEqual(["INITIALIZED", `resolved ${atSecond(9)}`])
  expect(longer.read()).toEqual(["INITIALIZED", `resolved ${atSecond(1)}`])
  longer.input.close()
})
