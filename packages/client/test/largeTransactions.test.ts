/** Work that must not grow with the size of a transaction, counted in requests and entries. */

import { describe, expect, mock, spyOn, test } from "bun:test"
import { errorpb } from "@reefkv/wire"
import { Effect, Exit, FiberSet, Scope, Stream } from "effect"
import { TestClock } from "effect/testing"
import { seedOr } from "../../../scripts/testSeed.ts"
import { makeEmbeddedClient } from "../../embedded/src/clients/embeddedClient.ts"
import { clientsOfPart, type StorePart } from "../../embedded/src/inProcess/StorePart.ts"
import { ResolvedTimestamps } from "../../storage/src/command/ResolvedTimestamps.ts"
import { Runner } from "../../storage/src/runner/Runner.ts"
import { kvResolveLock } from "../../storage/src/txn/resolveLock.ts"
import { toText } from "../src/contract/Bytes.ts"
import type { KvTransaction } from "../src/facade/ByteStore.ts"
import { makeKv } from "../src/facade/Kv.ts"
import type { BatchedRequest, Lane } from "../src/store/BatchLane.ts"
import type { Transaction } from "../src/txn/attempt/Transaction.ts"
import { WriteBuffer } from "../src/txn/buffer/WriteBuffer.ts"
import { onePhaseBytesMax, onePhaseKeysMax } from "../src/txn/commit/largeOnePhase.ts"
import { repeatedKeysMax } from "../src/txn/retries/Reruns.ts"
import { advancing } from "./clock.ts"

const keyOf = (i: number): string => `k${String(i).padStart(5, "0")}`
const keys = (count: number) => Array.from({ length: count }, (_, i) => keyOf(i))

/** False: the request is not sent, unless the function calls `send` later. */
type Passes = (request: BatchedRequest, send: () => void) => boolean

/** The store, with a function that sees each request. */
const through = (part: StorePart, passes: Passes): StorePart => {
  const replacing = <T extends object>(target: T, members: Partial<T>): T =>
    new Proxy(target, {
      get: (_, name) => {
        const member = Reflect.get(name in members ? members : target, name)
        return typeof member === "function" ? member.bind(target) : member
      }
    })
  const laneOf = (lane: Lane) =>
    replacing(lane, {
      send: (ticket) => void (passes(ticket.request, () => lane.send(ticket)) && lane.send(ticket)),
      // A dropped raw write counts as still queued, and every other request as sent.
      withdraw: (ticket) => ticket.request.case !== "rawBatchPut"
    })
  const connected: StorePart["stores"]["connected"] = (id) => {
    const connection = part.stores.connected(id)
    return connection && replacing(connection, { lane: () => laneOf(connection.lane()) })
  }
  return { ...part, stores: replacing(part.stores, { connected }) }
}

const setUp = Effect.gen(function* () {
  const part = (yield* makeEmbeddedClient({})).embedded.parts.at(-1) as StorePart
  return Effect.fnUntraced(function* (passes: Passes = () => true) {
    const requests: Array<BatchedRequest> = []
    const scope = yield* Scope.fork(yield* Effect.scope)
    const seen = through(part, (request, send) => requests.push(request) > 0 && passes(request, send))
    const readNow = mock(part.stores.readNow)
    const stores = new Proxy(seen.stores, { get: (all, name) => (name === "readNow" ? readNow : all[name]) })
    const clients = yield* Scope.provide(clientsOfPart({ ...seen, stores }, {}), scope)
    const count = (name: BatchedRequest["case"]) => requests.filter((request) => request.case === name).length
    const kill = advancing(Scope.close(scope, Exit.void))
    return { ...clients, kv: makeKv(clients, async () => {}), count, readNow, requests, kill }
  })
})
type NewClient = Effect.Success<typeof setUp>
type Client = Effect.Success<ReturnType<NewClient>>

const run = (body: (client: NewClient) => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  Effect.flatMap(setUp, body).pipe(Effect.scoped, advancing, Effect.provide(TestClock.layer()), Effect.runPromise)
const putAll = (client: Client, count: number, value: string) =>
  client.txn.transaction((txn) => Effect.sync(() => keys(count).map((key) => txn.put(key, value))))
const until = (holds: () => boolean) => Effect.repeat(Effect.sleep(10), { until: holds })

describe("limited scans in a transaction", () => {
  const first = async (txn: KvTransaction, reverse: boolean, limit = 1) =>
    (await txn.scan({ limit, reverse }).toArray()).map(([key]) => toText(key))
  const inTransaction = (stored: number, body: (txn: KvTransaction, client: Client) => Promise<void>) =>
    Effect.gen(function* () {
      const client = yield* (yield* setUp)()
      yield* putAll(client, stored, "stored")
      yield* Effect.promise(() => client.kv.transaction((txn) => body(txn, client)))
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

  test.each([false, true])("look at few of its own writes and deletes, reverse: %p", (reverse) =>
    inTransaction(0, async (txn) => {
      for (const key of keys(3_000)) txn.put(key, "own")
      await first(txn, reverse)
      for (const key of [...keys(1_000), ...keys(3_000).slice(2_000)]) txn.delete(key)
      const lookUps = spyOn(WriteBuffer.prototype as unknown as { known: () => unknown }, "known")
      expect(await first(txn, reverse, 2)).toEqual((reverse ? [1_999, 1_998] : [1_000, 1_001]).map(keyOf))
      expect(lookUps).toHaveBeenCalledTimes(2)
      lookUps.mockRestore()
    })
  )

  test.each([false, true])("do not read deleted entries again, reverse: %p", (reverse) =>
    inTransaction(600, async (txn, { count, readNow }) => {
      const order = reverse ? keys(600).reverse() : keys(600)
      for (const key of order.slice(0, 500)) txn.delete(key)
      for (const key of order.slice(500)) {
        expect(await first(txn, reverse)).toEqual([key])
        txn.delete(key)
      }
      expect(count("scan") + readNow.mock.calls.length).toBeWithin(100, 220)
    })
  )

  test("agree with a plain map", () =>
    inTransaction(60, async (txn) => {
      let seed = seedOr(1)
      const random = (below: number) => {
        seed = (seed * 48_271) % 2_147_483_647
        return seed % below
      }
      const model = new Map(keys(60).map((key) => [key, "stored"]))
      for (let step = 0; step < 600; step++) {
        const key = `${keyOf(random(70))}${["", "", "\0", "x"][random(4)]}`
        const action = random(8)
        if (action < 5) {
          txn.delete(key)
          model.delete(key)
        } else if (action < 7) {
          txn.put(key, `${step}`)
          model.set(key, `${step}`)
        } else await txn.lock([key])
        const [start, end] = [random(3) === 0 ? "" : keyOf(random(70)), random(3) === 0 ? "" : keyOf(random(70))]
        const [reverse, limit] = [random(2) === 0, 1 + random(8)]
        const all = [...model.keys()].filter((one) => one >= start && (end === "" || one < end)).sort()
        const expected = (reverse ? all.reverse() : all).slice(0, limit).map((one) => [one, model.get(one)])
        expect(await Array.fromAsync(txn.scan({ start, end, reverse, limit }).strings())).toEqual(expected as never)
      }
    }))
})

describe("the locks of a large transaction whose client has stopped", () => {
  const size = 3_000
  const values = (entries: Iterable<Uint8Array | undefined>) => Array.from(entries, (one) => one && toText(one))
  const scanned = (reverse: boolean) => (client: Client) =>
    Effect.map(Stream.runCollect(client.txn.snapshot().scan({ reverse })), (all) =>
      values(all.map(([, value]) => value))
    )
  const reads = {
    get: ({ txn }: Client) =>
      Effect.map(
        Effect.forEach(keys(size).slice(-100), (key) => txn.snapshot().get(key)),
        values
      ),
    getMany: ({ txn }: Client) => Effect.map(txn.snapshot().batchGet(keys(size)), values),
    scan: scanned(false),
    "reverse scan": scanned(true)
  }

  /** Leaves a lock on each key. With `isCommitted`, on each but the primary key. */
  const leaveLocks = Effect.fnUntraced(function* (newClient: NewClient, isCommitted: boolean) {
    const writer = yield* newClient()
    yield* putAll(writer, size, "old")
    yield* writer.kill
    let commits = 0
    const dying = yield* newClient(({ case: name }) => name !== "commit" || (++commits === 1 && isCommitted))
    yield* Effect.forkScoped(Effect.exit(putAll(dying, size, "new")))
    yield* until(() => commits > (isCommitted ? 1 : 0))
    yield* dying.kill
    yield* TestClock.adjust(5_000)
  })
  const expectNoLocks = Effect.fnUntraced(function* (newClient: NewClient) {
    yield* Effect.sleep(1_000)
    const other = yield* newClient()
    yield* reads.getMany(other)
    expect(other.count("checkTxnStatus")).toBe(0)
  })

  for (const isCommitted of [false, true]) {
    test.each(Object.entries(reads))(`%s removes them with one request, committed: ${isCommitted}`, (name, read) =>
      run(
        Effect.fnUntraced(function* (newClient) {
          yield* leaveLocks(newClient, isCommitted)
          const client = yield* newClient()
          expect(yield* read(client)).toEqual(Array(name === "get" ? 100 : size).fill(isCommitted ? "new" : "old"))
          expect([client.count("checkTxnStatus"), client.count("resolveLock")]).toEqual([1, 1])
          yield* expectNoLocks(newClient)
        })
      )
    )
  }

  const others = {
    "a writer of all keys": (client: Client) => putAll(client, size, "mine"),
    "a writer of two keys": (client: Client) => putAll(client, 2, "mine"),
    "a backup": ({ txn }: Client) =>
      Effect.flatMap(txn.snapshot().timestamp, (ts) =>
        txn.readBlock({ start: new Uint8Array(), end: new Uint8Array() }, ts)
      ),
    "a watch": Effect.fnUntraced(function* ({ txn }: Client) {
      const since = yield* txn.snapshot().timestamp
      yield* txn.transaction((one) => Effect.sync(() => one.put("z", "")))
      yield* Stream.runHead(txn.watch({ since }))
    })
  }
  test.each(Object.entries(others))("%s removes them with two requests at most", (_, call) =>
    run(
      Effect.fnUntraced(function* (newClient) {
        yield* leaveLocks(newClient, false)
        const client = yield* newClient()
        // For a watch the store sends the request itself, so requests are counted where they run.
        using runs = spyOn(Runner.prototype, "run")
        yield* call(client) as Effect.Effect<unknown, unknown>
        const resolves = runs.mock.calls.filter(([command]) => Object.is(command.method, kvResolveLock.method))
        expect(resolves.length).toBeWithin(1, 3)
        expect(client.count("resolveLock")).toBe(call === others["a watch"] ? 0 : resolves.length)
        yield* expectNoLocks(newClient)
      })
    )
  )

  test.each(["k", "z"])("a watch from %s removes them itself at a store that does not, such as TiKV", (start) =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const { resolve } = ResolvedTimestamps.prototype
        // Such a store resolves only whole regions, and ends no transaction.
        using _ = spyOn(ResolvedTimestamps.prototype, "resolve").mockImplementation(function (
          this: ResolvedTimestamps,
          regionId,
          ts
        ) {
          return resolve.call(Object.create(this, { onExpired: { value: () => {} } }), regionId, ts)
        })
        yield* leaveLocks(newClient, false)
        const { count, txn } = yield* newClient()
        const since = yield* txn.snapshot().timestamp
        yield* txn.transaction((one) => Effect.sync(() => one.put("z", "")))
        yield* Effect.timeout(Stream.runHead(txn.watch({ since, start })), 10_000)
        expect(count("resolveLock")).toBeWithin(1, 3)
        yield* expectNoLocks(newClient)
      })
    )
  )
})

test("a large writer waits for its own client's second phase instead of repeating it", () =>
  run(
    Effect.fnUntraced(function* (newClient) {
      let commits = 0
      const held: Array<() => void> = []
      const client = yield* newClient(({ case: name }, send) => {
        if (name !== "commit" || ++commits === 1 || commits > 3) return true
        held.push(send)
        return false
      })
      yield* putAll(client, 1_000, "first")
      const release = Effect.sync(() => held.map((send) => send()))
      const afterLocksMet = Effect.andThen(
        until(() => client.count("checkTxnStatus") > 0),
        Effect.delay(release, 100)
      )
      yield* Effect.all([putAll(client, 1_000, "second"), afterLocksMet], { concurrency: 2 })
      expect(client.count("resolveLock")).toBe(0)
    })
  ))

test("the locks of a large transaction stay alive during a slow prewrite", () =>
  run(
    Effect.fnUntraced(function* (newClient) {
      let prewrites = 0
      let sendLast = () => {}
      const writer = yield* newClient(({ case: name }, send) => {
        if (name !== "prewrite" || ++prewrites !== 2) return true
        sendLast = send
        return false
      })
      const reader = yield* newClient()
      const read = Effect.delay(reader.txn.snapshot().get(keyOf(1)), 4_500).pipe(
        Effect.ensuring(Effect.sync(() => sendLast()))
      )
      const large = writer.txn.transaction((txn) => Effect.sync(() => keys(600).map((key) => txn.put(key, "v"))), {
        attempts: 1
      })
      const [, before] = yield* Effect.all([large, read], { concurrency: 2 })
      expect(before).toBeUndefined()
      expect(reader.count("checkTxnStatus")).toBe(1)
    })
  ))

describe("an error agrees with the data", () => {
  test("a large transaction whose prewrite gets no answer has written nothing", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const client = yield* newClient(({ case: name }) => name !== "prewrite")
        const puts = client.txn.transaction((txn) => Effect.sync(() => keys(600).map((key) => txn.put(key, "v"))), {
          timeoutMs: 500
        })
        const { message, reason } = yield* Effect.flip(puts)
        expect(reason).toBe("deadline")
        expect(message).toEndWith("nothing was written")
        expect(message).not.toContain("may have been applied")
      })
    ))

  test("a raw putMany that has written a part is undetermined", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        let puts = 0
        const { raw } = yield* newClient(({ case: name }) => name !== "rawBatchPut" || ++puts === 1)
        const { message, reason, rowsChanged } = yield* Effect.flip(
          raw.batchPut(
            keys(600).map((key) => [key, "v"] as const),
            { timeoutMs: 500 }
          )
        )
        expect(yield* raw.get(keyOf(0))).toBeDefined()
        expect(reason).toBe("undetermined")
        expect(rowsChanged).toBe((yield* raw.batchGet(keys(600))).filter((value) => value !== undefined).length)
        expect(message).toEndWith("other entries of the call may have been written")
      })
    ))
})

describe("a large transaction within one region", () => {
  /** The client must know the region. */
  const warm = (client: Client) => Effect.as(client.txn.snapshot().get("a"), client)
  const values = ({ txn }: Client) =>
    Effect.map(Stream.runCollect(txn.snapshot().scan()), (entries) => entries.map(([, value]) => toText(value)))
  const limitedPuts = (client: Client, renew: (old: bigint) => Effect.Effect<bigint, unknown>) =>
    client.txn.transaction(
      Effect.fnUntraced(function* (txn) {
        const timestamp = yield* txn.timestamp
        txn.limitCommit({ timestamp, renew: renew(timestamp) })
        for (const key of keys(600)) txn.put(key, "v")
      }),
      { attempts: 1 }
    )

  test.each([
    [600, 10, true],
    [onePhaseKeysMax, 10, true],
    [onePhaseKeysMax + 1, 10, false],
    [600, Math.ceil(onePhaseBytesMax / 600), false]
  ])("%d keys of %d bytes commit with one request: %p", (count, bytes, isOnePhase) =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const client = yield* warm(yield* newClient())
        yield* putAll(client, count, "v".repeat(bytes))
        expect([client.count("prewrite") === 1, client.count("commit") === 0]).toEqual([isOnePhase, isOnePhase])
        expect(yield* values(client)).toEqual(Array(count).fill("v".repeat(bytes)))
      })
    )
  )

  test("renews a limit that has passed, and needs no second phase then", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const client = yield* warm(yield* newClient())
        yield* limitedPuts(client, (old) => Effect.succeed(old + 2n ** 40n))
        expect([client.count("prewrite"), client.count("commit"), (yield* values(client)).length]).toEqual([1, 0, 600])
      })
    ))

  test("does not commit after a limit that cannot be renewed", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const client = yield* warm(yield* newClient())
        expect((yield* Effect.flip(limitedPuts(client, Effect.succeed))).reason).toBe("conflict")
        expect(yield* values(client)).toEqual([])
      })
    ))

  test("is hidden from a snapshot that began before its commit", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const [client, other] = [yield* warm(yield* newClient()), yield* newClient()]
        const before = other.txn.snapshot()
        yield* client.txn.transaction(
          Effect.fnUntraced(function* (txn) {
            yield* txn.timestamp
            yield* Effect.repeat(other.txn.snapshot().timestamp, { times: 3 })
            yield* before.timestamp
            for (const key of keys(600)) txn.put(key, "v")
          })
        )
        expect(yield* before.get(keyOf(0))).toBeUndefined()
      })
    ))

  test("is undetermined without an answer, because it may commit later", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const client = yield* warm(yield* newClient(({ case: name }) => name !== "prewrite"))
        const { message, reason } = yield* Effect.flip(putAll(client, 600, "v"))
        expect(reason).toBe("undetermined")
        expect(message).not.toContain("nothing was written")
        expect(client.count("batchRollback")).toBe(0)
      })
    ))

  test("takes two phases if the store refuses an entry of its size", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const client = yield* warm(yield* newClient())
        const { run: runCommand } = Runner.prototype
        using _ = spyOn(Runner.prototype, "run").mockImplementation(function (this: Runner, ...args) {
          const [command, request, , answer] = args
          if (request.mutations?.length !== 600) return runCommand.apply(this, args)
          answer(command.regionError(errorpb.Error.create({ raftEntryTooLarge: { regionId: 1, entrySize: 1n } })))
        })
        yield* putAll(client, 600, "v")
        expect([client.count("prewrite"), (yield* values(client)).length]).toEqual([3, 600])
      })
    ))
})

describe("a transaction that loses at another key on each run", () => {
  const deleteKey = (client: Client, key: string) => client.txn.transaction((txn) => Effect.sync(() => txn.delete(key)))

  test("locks all its keys with few requests before its third run", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const [client, other] = [yield* newClient(), yield* newClient()]
        let [runs, before] = [0, 0]
        yield* client.txn.transaction(
          Effect.fnUntraced(function* (txn) {
            yield* txn.timestamp
            for (const key of keys(1_500)) txn.put(key, "large")
            if (++runs < 3) yield* deleteKey(other, keyOf(runs))
            else before = client.requests.length
          })
        )
        const locked = client.requests
          .slice(0, before)
          .flatMap((request) => (request.case === "pessimisticLock" ? [request.value.mutations.length] : []))
        expect(runs).toBe(3)
        // The second run has locked one key. Then come the primary key, the first key, the two lost keys, and the others.
        expect(locked).toEqual([1, 1, 1, 1, 1, 512, 512, 473])
      })
    ))

  test("gets its locks although every batch is refused, and holds no later key while it waits", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const other = yield* newClient()
        const fork = yield* FiberSet.makeRuntime()
        let [runs, batches, isReleased] = [0, 0, false]
        const client = yield* newClient((request, send) => {
          if (request.case === "pessimisticRollback" && runs === 2)
            isReleased ||= request.value.keys.some((key) => toText(key).endsWith(keyOf(200)))
          if (request.case !== "pessimisticLock" || !request.value.checkExistence) return true
          const first = toText(request.value.mutations[0].key).slice(-keyOf(0).length)
          if (++batches === 1) {
            const released = until(() => isReleased)
            fork(other.txn.transaction((txn) => Effect.andThen(txn.lock([keyOf(100)]), released)))
          }
          fork(Effect.map(deleteKey(other, first), send))
          return false
        })
        yield* client.txn.transaction(
          Effect.fnUntraced(function* (txn) {
            yield* txn.timestamp
            for (const key of keys(300)) txn.put(key, "large")
            if (++runs < 3) yield* deleteKey(other, keyOf(runs))
          })
        )
        expect([runs, isReleased]).toEqual([3, true])
        expect(batches).toBeWithin(8, 16)
      })
    ))

  test("names the bound if its runs have too many keys in common", () =>
    run(
      Effect.fnUntraced(function* (newClient) {
        const [client, other] = [yield* newClient(), yield* newClient()]
        const all = keys(repeatedKeysMax + 1)
        let runs = 0
        // A failure that follows from a stale read is a conflict, and needs no prewrite of all those keys.
        const body = Effect.fnUntraced(function* (txn: Transaction) {
          const read = `read ${++runs}`
          yield* txn.get(read)
          yield* txn.lock(["locked"])
          yield* other.txn.transaction((small) => Effect.sync(() => small.put(read, "new")))
          for (const key of all) txn.put(key, "large")
          return yield* Effect.fail("stale")
        })
        expect(
          yield* Effect.flip(client.txn.transaction(body, { attempts: 2, isolation: "serializable" }))
        ).toMatchObject({
          code: "contention",
          message: expect.stringContaining(`at most ${repeatedKeysMax}`)
        })
      })
    ))
})
