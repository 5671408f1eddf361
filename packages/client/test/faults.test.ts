/** Single faults between client and cluster, and the result that the caller must get. */
import { describe, expect, test } from "bun:test"
import { GrpcCode } from "@reefkv/rpc"
import { errorpb, metapb, regionError } from "@reefkv/wire"
import { Clock, Deferred, Effect, Exit, Fiber, Random, Scope } from "effect"
import { TestClock } from "effect/testing"
import { makeNetworkClient, type NetworkClientOptions } from "../src/clients/networkClient.ts"
import { toText } from "../src/contract/Bytes.ts"
import { KvError } from "../src/contract/KvError.ts"
import type { RawClientService } from "../src/raw/RawClient.ts"
import { advancing, clockOfSleeps, withoutStalls } from "./clock.ts"
import { bytes, type FakeCluster, makeFakeCluster, startPd, startStore } from "./FakeCluster.ts"

const run = <A, E>(body: Effect.Effect<A, E, Scope.Scope>) => Effect.runPromise(withoutStalls(Effect.scoped(body)))

const withClient = <A, E>(
  body: (client: RawClientService, cluster: FakeCluster) => Effect.Effect<A, E, Scope.Scope>,
  options: Partial<NetworkClientOptions> = {}
) =>
  run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster()
      const { raw: client } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", ...options })
      yield* client.put("a", "1")
      cluster.counts.clear()
      return yield* body(client, cluster)
    })
  )
/** The same with a clock that only the test advances. */
const onTestClock = <A, E>(
  body: (client: RawClientService, cluster: FakeCluster) => Effect.Effect<A, E, Scope.Scope>,
  options: Partial<NetworkClientOptions> = {}
) =>
  run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster()
      const { raw: client } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", ...options })
      yield* client.put("a", "1")
      cluster.counts.clear()
      return yield* body(client, cluster)
    }).pipe(Effect.provide(TestClock.layer()))
  )
const failure = <A>(call: Effect.Effect<A, KvError>): Effect.Effect<KvError, unknown> => Effect.flip(call)
const reason = <A>(call: Effect.Effect<A, KvError>) => Effect.map(failure(call), (error) => error.reason)
/** Misbehaves for the first `times` requests. */
const first = <A>(times: number, wish: A) => {
  let left = times
  return (): A | undefined => (left-- > 0 ? wish : undefined)
}

describe("region errors", () => {
  test("after a leader transfer the leader in NotLeader is used, without asking the scheduler", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.transferLeader("a", 3)
        expect(yield* client.get("a")).toEqual(bytes("1"))
        expect(yield* client.get("a")).toEqual(bytes("1"))
        expect(cluster.counted("rawGet")).toBe(3)
        expect(cluster.counted("GetRegion")).toBe(0)
      })
    ))

  test("if NotLeader names no leader, the other peers are tried in turn", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const asked: Array<number> = []
        cluster.transferLeader("a", 3)
        cluster.misbehave = (storeId) => {
          asked.push(storeId)
          return storeId === 3 ? undefined : { regionError: regionError.notLeader(1) }
        }
        expect(yield* client.get("a")).toEqual(bytes("1"))
        expect(asked).toEqual([1, 2, 3])
        expect(cluster.counted("GetRegion")).toBe(0)
      })
    ))

  test("if NotLeader names an unknown peer, the scheduler is asked", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const store = yield* startStore(cluster, 9)
        const region = cluster.regionOf(bytes("a"))
        const peer = metapb.Peer.create({ id: 99, storeId: store.id })
        region.meta = { ...region.meta, regionEpoch: { confVer: 2, version: 1 }, peers: [peer] }
        region.leaderStoreId = store.id
        cluster.misbehave = (storeId) => (storeId === 1 ? { regionError: regionError.notLeader(1, peer) } : undefined)
        expect(yield* client.get("a")).toEqual(bytes("1"))
        expect(cluster.counted("GetRegion")).toBe(1)
      })
    ))

  test("two stores that name each other as leader cause no endless loop", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        const { peers } = cluster.regionOf(bytes("a")).meta
        cluster.misbehave = (storeId) => {
          const other = peers.find((peer) => peer.storeId === (storeId === 1 ? 2 : 1))
          return { regionError: regionError.notLeader(1, other) }
        }
        const error = yield* advancing(Effect.flip(client.get("a", { timeoutMs: 3_000 })))
        expect(error.reason).toBe("deadline")
        expect(error.message).toContain('get of "a": timed out after 3 s')
        expect(error.message).toContain("does not lead region 1")
        expect(cluster.counted("rawGet")).toBeLessThan(100)
      })
    ))

  test("after a split the regions in EpochNotMatch are used, without asking the scheduler", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        yield* client.put("x", "2")
        cluster.split("m")
        cluster.counts.clear()
        expect(yield* client.get("a")).toEqual(bytes("1"))
        expect(yield* client.get("x")).toEqual(bytes("2"))
        expect(cluster.counted("rawGet")).toBe(3)
        expect(cluster.counted("GetRegion")).toBe(0)
        expect(client.stats().cachedRegions).toBe(2)
      })
    ))

  test("an older region from the scheduler does not replace a newer one from a store", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const old = [...cluster.regions.map((region) => ({ ...region }))]
        cluster.pdRegions = () => old
        cluster.split("m")
        yield* client.get("a")
        cluster.counts.clear()
        expect(yield* client.get("a")).toEqual(bytes("1"))
        expect(yield* client.get("x")).toBeUndefined()
        expect(cluster.counted("rawGet")).toBe(2)
      })
    ))

  test.each([
    ["region not found", regionError.regionNotFound(1)],
    ["stale command", regionError.staleCommand()],
    ["read index not ready", regionError.readIndexNotReady(1, "new leader")],
    ["merging", regionError.proposalInMergingMode(1)],
    ["not initialized", regionError.regionNotInitialized(1)],
    ["epoch not match without regions", regionError.epochNotMatch([])],
    ["mismatched peer", regionError.mismatchPeerId(1, 2)],
    ["store not match", regionError.storeNotMatch(1, 2)],
    ["something else", regionError.otherRegionError("unheard of")]
  ])("%s is retried until it works", (_, error) =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = first(2, { regionError: error })
        yield* client.put("a", "2")
        expect(yield* client.get("a")).toEqual(bytes("2"))
        expect(cluster.counted("rawPut")).toBeGreaterThanOrEqual(3)
      })
    )
  )

  test("after UndeterminedResult, a read is retried and a put is not", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const undetermined = { regionError: regionError.undeterminedResult("who knows") }
        cluster.misbehave = first(2, undetermined)
        expect(yield* client.get("a")).toEqual(bytes("1"))
        cluster.misbehave = first(1, undetermined)
        expect([yield* reason(client.put("a", "2")), cluster.counted("rawPut")]).toEqual(["undetermined", 1])
      })
    ))

  test("RaftEntryTooLarge fails at once", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = () => ({ regionError: regionError.raftEntryTooLarge(1, 9_000_000, 8_388_608) })
        expect(yield* reason(client.put("a", "2"))).toBe("refused")
        expect(cluster.counted("rawPut")).toBe(1)
      })
    ))

  test("a compare-and-swap is sent again after a region error, because it was not applied", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.transferLeader("a", 2)
        cluster.split("m")
        expect(yield* client.compareAndSwap("a", "1", "2")).toEqual({ swapped: true, previous: bytes("1") })
      })
    ))
})

describe("connections and stores", () => {
  test("after a lost stream a new one is opened and the reads are sent again", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = first(1, "break" as const)
        const calls = Array.from({ length: 20 }, () => client.get("a"))
        expect(yield* Effect.all(calls, { concurrency: "unbounded" })).toEqual(calls.map(() => bytes("1")))
      })
    ))

  test("a stopped store: the call is sent to the new leader", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        yield* cluster.stores.get(1)?.stop ?? Effect.void
        cluster.transferLeader("a", 2)
        expect(yield* client.get("a")).toEqual(bytes("1"))
      })
    ))

  test("a store that restarts at another address is found there", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        yield* cluster.stores.get(1)?.stop ?? Effect.void
        yield* startStore(cluster, 1)
        expect(yield* client.get("a")).toEqual(bytes("1"))
        yield* client.put("a", "2")
        expect(cluster.counted("GetStore")).toBeGreaterThan(0)
      })
    ))

  test("no store available: the call fails at its deadline, with the last error", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        for (const store of cluster.stores.values()) yield* store.stop
        const error = yield* advancing(Effect.flip(client.get("a", { timeoutMs: 3_000 })))
        expect(error.reason).toBe("deadline")
        expect(error.message).toContain("store ")
      })
    ))

  test("a store that does not answer: another peer is tried after attemptTimeoutMs", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = (storeId) => (storeId === 1 ? "swallow" : undefined)
        const before = structuredClone(cluster.regions)
        cluster.pdRegions = () => before
        cluster.transferLeader("a", 2)
        expect(yield* advancing(client.get("a"))).toEqual(bytes("1"))
        expect(cluster.counted("rawGet")).toBe(2)
      })
    ))

  test.each([
    ["put", (client, options) => client.put("a", "2", options)],
    ["compareAndSwap", (client, options) => client.compareAndSwap("a", "1", "2", options)]
  ])("a store that does not answer: a %s that cannot be sent again uses its whole timeout", (_, write) =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = () => "swallow"
        const error = yield* advancing(Effect.flip(write(client, { timeoutMs: 12_000 })))
        expect(error.reason).toBe("undetermined")
        expect(error.message).toContain("timed out after 12 s (1 attempt")
      })
    )
  )

  test("a store that does not answer: a read is sent to the new leader as soon as the scheduler has one", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = (storeId) => (storeId === 1 ? "swallow" : undefined)
        const get = yield* Effect.forkChild(client.get("a", { timeoutMs: 4_000 }))
        yield* advancing(Effect.sleep(1_200))
        cluster.transferLeader("a", 2)
        yield* advancing(Fiber.join(get))
        expect(cluster.counted("rawGet")).toBe(2)
      })
    ))

  test("a store that does not answer: once it has lost one region, no call for another one waits for it", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        const keys = ["a", "b", "c", "d", "e"]
        cluster.split(...keys.slice(1))
        for (const key of keys) yield* advancing(client.get(key))
        const swallowed = []
        cluster.misbehave = (storeId, name) => (storeId === 1 && swallowed.push(name) ? "swallow" : undefined)
        for (const key of keys) cluster.transferLeader(key, 3)
        yield* advancing(client.get("a"))
        for (const key of keys.slice(1)) yield* advancing(client.compareAndSwap(key, undefined, "new"))
        expect(swallowed).toEqual(["rawGet"])
      })
    ))

  test("a leader that only other stores reach gets its calls through one of them", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.forwards = true
        yield* cluster.stores.get(1).stop
        yield* client.put("a", "2")
        expect(yield* client.compareAndSwap("a", "2", "3")).toMatchObject({ swapped: true })
      })
    ))

  test("a store that does not answer: a compare-and-swap is not sent again, although another store leads", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = (storeId) => (storeId === 1 ? "swallow" : undefined)
        cluster.transferLeader("a", 2)
        const swap = client.compareAndSwap("a", bytes("1"), bytes("2"))
        expect(yield* advancing(reason(swap))).toBe("undetermined")
        expect(cluster.counted("rawCompareAndSwap")).toBe(1)
      })
    ))

  test("a store that answers other requests does not get a request again", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = (_, name) => (name === "rawPut" ? "swallow" : undefined)
        const put = yield* Effect.forkChild(failure(client.put("a", "2", { timeoutMs: 12_000 })))
        for (let seconds = 0; seconds < 12; seconds += 2) {
          yield* client.get("a")
          yield* TestClock.adjust(2_000)
        }
        const error = yield* Fiber.join(put)
        expect(cluster.counted("rawPut")).toBe(1)
        expect(error).toMatchObject({ reason: "undetermined" })
        expect(error.message).toContain("1 attempt; last: store 1 is slow")
      })
    ))

  test("a write fails as `undetermined` at its deadline if a store may have applied it, otherwise as `deadline`", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = () => "swallow"
        expect(yield* advancing(reason(client.put("a", "2", { timeoutMs: 1_000 })))).toBe("undetermined")
        expect(yield* advancing(reason(client.get("a", { timeoutMs: 1_000 })))).toBe("deadline")
        // Several attempts, none of which could be sent.
        cluster.misbehave = () => ({ regionError: regionError.regionNotFound(1) })
        cluster.pdRegions = () => []
        const late = yield* advancing(failure(client.put("a", "2", { timeoutMs: 1_000 })))
        expect(late.reason).toBe("deadline")
        expect(late.message).toContain("has no current region")
        expect([...cluster.data.values()].map(({ value }) => toText(value))).toEqual(["1"])
      })
    ))

  test.each([
    ["rawPut", (client) => client.put("a", "2")],
    ["rawDelete", (client) => client.delete("a")],
    ["rawBatchPut", (client) => client.batchPut([["a", "2"]])],
    ["rawBatchDelete", (client) => client.batchDelete(["a"])],
    ["rawDeleteRange", (client) => client.deleteRange({ start: "a", end: "b" })]
  ])("a %s whose answer was lost fails as `undetermined` and is not sent again", (name, write) =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = first(1, "apply-and-break" as const)
        const error = yield* failure(write(client))
        expect(error.reason).toBe("undetermined")
        expect(error.message).toContain("may have been applied or not, and can still be applied")
        expect(cluster.counted(name)).toBe(1)
      })
    )
  )

  test("a compare-and-swap whose answer was lost fails as `undetermined` and is not sent again", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = first(1, "apply-and-break" as const)
        expect(yield* reason(client.compareAndSwap("a", "1", "2"))).toBe("undetermined")
        expect(cluster.counted("rawCompareAndSwap")).toBe(1)
        expect(yield* client.get("a")).toEqual(bytes("2"))
      })
    ))

  test("a write that was never sent is retried, even if it must not be sent twice", () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster()
        const stale = cluster.regions.map((region) => ({ ...region }))
        cluster.pdRegions = () => stale
        yield* cluster.stores.get(1)?.stop ?? Effect.void
        cluster.transferLeader("a", 2)
        const connected = () =>
          Effect.map(makeNetworkClient({ endpoints: cluster.pd?.address ?? "" }), ({ raw }) => raw)
        expect((yield* (yield* connected()).compareAndSwap("a", undefined, "1")).swapped).toBe(true)
        yield* (yield* connected()).put("a", "2")
        expect(yield* (yield* connected()).get("a")).toEqual(bytes("2"))
      })
    ))

  test("a rejected call is not retried; a write on a rejected stream is `undetermined`, because the stream may have applied it", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        cluster.misbehave = () => ({ status: { code: GrpcCode.unimplemented, message: "no such thing" } })
        const error = yield* failure(client.put("a", "2"))
        expect(error).toMatchObject({ reason: "refused" })
        expect(error.message).toContain("no such thing")
        expect(yield* reason(client.getKeyTtl("a"))).toBe("refused")
        expect(cluster.counted("rawPut")).toBe(1)
        expect(cluster.counted("rawGetKeyTtl")).toBe(1)
        cluster.misbehave = () => ({ status: { code: GrpcCode.invalidArgument, message: "cannot read that" } })
        expect(yield* reason(client.put("a", "2"))).toBe("undetermined")
        expect(yield* reason(client.get("a"))).toBe("refused")
        expect(yield* reason(client.compareAndSwap("a", "1", "2"))).toBe("refused")
      })
    ))

  test("attempts that are repeated are counted by reason", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const errors = [regionError.notLeader(1), regionError.staleCommand(), regionError.staleCommand("an old term")]
        cluster.misbehave = () => {
          const error = errors.shift()
          return error && { regionError: error }
        }
        yield* client.put("a", "2")
        expect(client.stats().retries).toEqual({
          notLeader: { times: 2, last: expect.stringContaining("leader") },
          staleCommand: { times: 2, last: expect.stringContaining("an old term") }
        })
      })
    ))

  test("an interrupted call is no longer open", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const seen = yield* Deferred.make<void>()
        cluster.misbehave = () => {
          Deferred.doneUnsafe(seen, Exit.void)
          return "swallow"
        }
        const fiber = yield* Effect.forkChild(client.get("a"))
        yield* Deferred.await(seen)
        expect(client.stats().openCalls).toBe(1)
        yield* Fiber.interrupt(fiber)
        expect(client.stats().openCalls).toBe(0)
      })
    ))

  test("calls above openCallsMax fail", () =>
    withClient(
      (client, cluster) =>
        Effect.gen(function* () {
          cluster.misbehave = () => "swallow"
          const fibers = [yield* Effect.forkChild(client.get("a")), yield* Effect.forkChild(client.get("b"))]
          yield* Effect.yieldNow
          const error = yield* Effect.flip(client.get("c"))
          expect(error.reason).toBe("unavailable")
          expect(error.code).toBe("too-many-calls")
          expect(error.message).toContain("2 calls are already pending")
          yield* Fiber.interruptAll(fibers)
        }),
      { openCallsMax: 2 }
    ))

  test("closing the client fails all open calls and all later ones", () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster()
        const scope = yield* Scope.make()
        const { raw: client } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "" }).pipe(
          Scope.provide(scope)
        )
        yield* client.put("a", "1")
        const seen = yield* Deferred.make<void>()
        cluster.misbehave = (_, name) => {
          if (name === "rawPut") Deferred.doneUnsafe(seen, Exit.void)
          return "swallow"
        }
        const get = client.getAsync("a").then(
          () => "answered",
          (error: KvError) => error.reason
        )
        const put = client.putAsync("a", "2").then(
          () => "answered",
          (error: KvError) => error.reason
        )
        yield* Deferred.await(seen)
        yield* Scope.close(scope, Exit.void)
        expect(yield* Effect.promise(() => get)).toBe("closed")
        expect(yield* Effect.promise(() => put)).toBe("undetermined")
        expect(yield* reason(client.get("a"))).toBe("closed")
      })
    ))
})

describe("the scheduler", () => {
  test("one available endpoint is enough, and a follower names the leader", () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster()
        const leader = cluster.pd?.address ?? ""
        const follower = yield* startPd(cluster, { leader })
        const dead = yield* startPd(cluster)
        yield* dead.stop
        const { raw: client } = yield* makeNetworkClient({ endpoints: `http://${dead.address}, ${follower.address}/` })
        yield* client.put("a", "1")
        expect(yield* client.get("a")).toEqual(bytes("1"))
      })
    ))

  test("after a leader change the new leader is searched", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        let asked = 0
        cluster.pdFails = { code: GrpcCode.unavailable, message: "this member is not leader" }
        const original = cluster.count.bind(cluster)
        cluster.count = (what) => {
          original(what)
          if (what === "ScanRegions" && ++asked === 3) cluster.pdFails = undefined
        }
        expect((yield* client.regions()).length).toBe(1)
        expect(cluster.counted("GetMembers")).toBeGreaterThanOrEqual(2)
      })
    ))

  test("requests for cached regions do not need the scheduler", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        yield* cluster.pd?.stop ?? Effect.void
        expect(yield* client.get("a")).toEqual(bytes("1"))
      })
    ))

  test("while the scheduler is down, a region's leader can move to a store that was never used", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        yield* cluster.pd?.stop ?? Effect.void
        cluster.transferLeader("a", 3)
        expect(yield* advancing(client.get("a", { timeoutMs: 5_000 }))).toEqual(bytes("1"))
        expect(yield* client.get("a")).toEqual(bytes("1"))
      })
    ))

  test("while the scheduler is down, a store that failed is used again", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        yield* cluster.pd?.stop ?? Effect.void
        cluster.misbehave = first(1, { status: { code: GrpcCode.unavailable, message: "for a moment" } })
        expect(yield* advancing(client.get("a", { timeoutMs: 5_000 }))).toEqual(bytes("1"))
        cluster.misbehave = () => undefined
        expect(yield* client.get("a")).toEqual(bytes("1"))
      })
    ))

  test("while the scheduler is down, a region whose peers have all failed is used again after its election", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        yield* cluster.pd?.stop ?? Effect.void
        cluster.transferLeader("a", 3)
        cluster.misbehave = first(7, { regionError: errorpb.Error.create({ notLeader: errorpb.NotLeader.create() }) })
        yield* advancing(client.put("a", "2", { timeoutMs: 60_000 }))
        expect(yield* client.get("a")).toEqual(bytes("2"))
      })
    ))

  test("a store with a new address is found as soon as the scheduler returns it", () =>
    onTestClock((client, cluster) =>
      Effect.gen(function* () {
        const fails = { code: GrpcCode.unavailable, message: "not yet" }
        cluster.pdFails = fails
        const store = cluster.stores.get(1)!
        const before = store.address
        yield* store.stop
        yield* startStore(cluster, 1)
        expect(cluster.stores.get(1)!.address).not.toBe(before)
        const call = yield* Effect.forkChild(advancing(client.get("a", { timeoutMs: 20_000 })))
        yield* Effect.forkChild(
          Effect.andThen(
            Effect.sleep(3_000),
            Effect.sync(() => {
              cluster.pdFails = undefined
            })
          )
        )
        expect(yield* Fiber.join(call)).toEqual(bytes("1"))
      })
    ))

  // The pauses are partly random, and none of them may last beyond the limit.
  test.each([0, 0.3, 0.5, 0.999])(
    "an address that refuses connections is named after half a second, or after the time that was asked for (random %p)",
    (number) =>
      run(
        Effect.gen(function* () {
          const cluster = yield* makeFakeCluster()
          yield* cluster.pd?.stop ?? Effect.void
          const address = cluster.pd?.address ?? ""
          const random = { nextDoubleUnsafe: () => number, nextIntUnsafe: () => 0 }
          for (const [options, limitMs] of [
            [{}, 500],
            [{ connectTimeoutMs: 5_000 }, 5_000]
          ] as const) {
            const clock = clockOfSleeps()
            const error = yield* makeNetworkClient({ endpoints: address, ...options }).pipe(
              Effect.provideService(Clock.Clock, clock),
              Effect.provideService(Random.Random, random),
              Effect.flip
            )
            expect(error).toBeInstanceOf(KvError)
            expect(error.reason).toBe("unavailable")
            expect(error.message).toContain(`${address} refuses connections`)
            expect(clock.currentTimeMillisUnsafe()).toBeCloseTo(limitMs)
          }
        }).pipe(Effect.provide(TestClock.layer()))
      )
  )

  test("a scheduler without a leader is asked for ten seconds, with growing pauses", () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster()
        const { address } = yield* startPd(cluster, { clusterId: 0n })
        const error = yield* advancing(Effect.flip(makeNetworkClient({ endpoints: address })))
        expect(error.message).toContain(`${address}: has no leader`)
        expect(yield* Clock.currentTimeMillis).toBeGreaterThanOrEqual(10_000)
        // The shortest possible pauses are 25, 50, 100, 200, 400, 800, and then 1,000 ms each.
        expect(cluster.counted("GetMembers")).toBeLessThanOrEqual(15)
      }).pipe(Effect.provide(TestClock.layer()))
    ))

  test("requests are not sent to another cluster at a known endpoint", () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster()
        const other = yield* startPd(cluster, { clusterId: 8_002n })
        const { raw: client } = yield* makeNetworkClient({ endpoints: [cluster.pd?.address ?? "", other.address] })
        yield* cluster.pd?.stop ?? Effect.void
        const error = yield* failure(client.put("a", "1", { timeoutMs: 5_000 }))
        expect(error.message).toContain("cluster 8002")
        expect(cluster.data.size).toBe(0)
      })
    ))

  test.each([
    ["no scheduler endpoint was given", { endpoints: "" }],
    ["is not a scheduler endpoint", { endpoints: "localhost" }],
    ["keyspace needs", { endpoints: "127.0.0.1:1", apiVersion: "V1", keyspace: "a" }],
    ["connectionsPerStore", { endpoints: "127.0.0.1:1", connectionsPerStore: 0 }]
  ])("bad options: %s", (message, options) =>
    run(
      Effect.gen(function* () {
        const error = yield* Effect.flip(makeNetworkClient(options))
        expect(error.reason).toBe("invalid-argument")
        expect(error.message).toContain(message)
      })
    )
  )

  test("many cache misses of one turn are combined into one request", () =>
    withClient((client, cluster) =>
      Effect.gen(function* () {
        const keys = Array.from({ length: 100 }, (_, i) => `k${String(i).padStart(3, "0")}`)
        cluster.split(...keys)
        // RegionNotFound removes the cached region.
        cluster.misbehave = first(1, { regionError: regionError.regionNotFound(1) })
        yield* client.get("a")
        cluster.counts.clear()
        yield* Effect.all(
          keys.map((key) => client.get(key)),
          { concurrency: "unbounded" }
        )
        expect(cluster.counted("rawGet")).toBe(100)
        expect(cluster.counted("BatchScanRegions") + cluster.counted("GetRegion")).toBeLessThanOrEqual(2)
      })
    ))
})

test("a finalizer that was added before the client's first call can still use the client", async () => {
  let last: Exit.Exit<unknown, KvError> | undefined
  await run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster()
      const { raw } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "" })
      yield* Effect.addFinalizer(() => Effect.map(Effect.exit(raw.get("a")), (exit) => (last = exit)))
      yield* raw.put("a", "1")
    })
  )
  expect(last).toEqual(Exit.succeed(bytes("1")))
})
