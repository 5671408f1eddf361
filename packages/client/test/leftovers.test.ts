/**
 * After many calls that end in every possible way, a client may hold only the regions that it caches, and one stream to each
 * store.
 */
import { expect, test } from "bun:test"
import { GrpcCode } from "@reefkv/rpc"
import { regionError } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeNetworkClient } from "../src/clients/networkClient.ts"
import type { KvError } from "../src/contract/KvError.ts"
import type { RawClientService } from "../src/raw/RawClient.ts"
import { advancing, turn } from "./clock.ts"
import { type FakeCluster, type Misbehaviour, makeFakeCluster } from "./FakeCluster.ts"

const callsOfEach = 10
const timeoutMs = 2_000
/** In virtual time. The longest timer is that of a call which was answered before its deadline. */
const restMaxMs = 30_000
const keyOf = (i: number): string => `k${i % 10}`

/** One call of each kind. */
const everyCall = (client: RawClientService, i: number): ReadonlyArray<Effect.Effect<unknown, KvError>> => {
  const key = keyOf(i)
  const options = { timeoutMs }
  return [
    client.get(key, options),
    client.put(key, `${i}`, options),
    client.put(key, `${i}`, options),
    client.delete(keyOf(i + 5), options),
    client.batchGet([key, keyOf(i + 5)], options),
    client.compareAndSwap(key, undefined, "1", options),
    client.getKeyTtl(key, options),
    Effect.tryPromise({ try: () => client.getAsync(key, options), catch: (error) => error as KvError })
  ]
}
const allCalls = (client: RawClientService): Effect.Effect<void> => {
  const calls = Array.from({ length: callsOfEach }, (_, i) => everyCall(client, i)).flat()
  return Effect.asVoid(Effect.all(calls.map(Effect.exit), { concurrency: "unbounded" }))
}

const returnsToRest = (client: RawClientService, cluster: FakeCluster): Effect.Effect<void> =>
  Effect.gen(function* () {
    const counts = () => {
      const { cachedRegions, retries, ...held } = client.stats()
      const atStores = [...cluster.stores.values()].map(({ server }) => server?.stats().openCalls ?? 0)
      return { ...held, callsBesideStream: Math.max(0, ...atStores.map((calls) => calls - 1)) }
    }
    const rest = { openCalls: 0, openRequests: 0, lookUps: 0, fibers: 0, callsBesideStream: 0 }
    for (let ms = 0; ms < restMaxMs && !Bun.deepEquals(counts(), rest); ms += 100) {
      yield* turn
      yield* TestClock.adjust(100)
    }
    expect(counts()).toEqual(rest)
  })

/** What stores do with every other request. */
const troubles: Readonly<Record<string, Misbehaviour>> = {
  "nothing is wrong": undefined,
  "stores do not answer": "swallow",
  "streams break": "break",
  "streams break after the request was applied": "apply-and-break",
  "stores reject the call": { status: { code: GrpcCode.resourceExhausted, message: "too much" } },
  "stores do not lead": { regionError: regionError.notLeader(1) },
  "stores are busy": { regionError: regionError.serverIsBusy("for now") }
}

test("however calls end, a client holds nothing of them afterwards", () =>
  Effect.gen(function* () {
    const cluster = yield* makeFakeCluster()
    const { raw: client } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", attemptTimeoutMs: 500 })
    const settled = returnsToRest(client, cluster)
    for (const trouble of Object.values(troubles)) {
      let requests = 0
      cluster.misbehave = () => (requests++ % 2 === 0 ? trouble : undefined)
      yield* advancing(allCalls(client))
      yield* settled
      // Calls that are interrupted, at once and after a few turns.
      for (const turns of [0, 3]) {
        const calls = yield* Effect.forkChild(allCalls(client), { startImmediately: true })
        for (let i = 0; i < turns; i++) yield* turn
        yield* Fiber.interrupt(calls)
        yield* settled
      }
    }
    cluster.misbehave = () => undefined
    cluster.split("k5")

    // The scheduler fails while regions are unknown, then a store stops.
    cluster.pdFails = { code: GrpcCode.unavailable, message: "away" }
    yield* advancing(allCalls(client))
    yield* settled
    cluster.pdFails = undefined
    yield* cluster.stores.get(1)!.stop
    yield* advancing(allCalls(client))
    yield* settled
  }).pipe(Effect.provide(TestClock.layer()), Effect.scoped, Effect.runPromise))
