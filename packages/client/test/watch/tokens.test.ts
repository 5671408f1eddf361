/** A Watcher against a store that refuses old tokens, in virtual time. */
import { expect, test } from "bun:test"
import { GrpcCode, GrpcError, makeTokenSource } from "@reefkv/rpc"
import { cdcpb, EMPTY, KEYSPACE_ID_NONE, makeKeyCodec, metapb } from "@reefkv/wire"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { KvError } from "../../src/contract/KvError.ts"
import { isTokenOutage, TokenOutage, withOutages } from "../../src/contract/tokenOutage.ts"
import { RegionCache } from "../../src/routing/RegionCache.ts"
import { Watcher } from "../../src/watch/Watcher.ts"

const makeWorld = Effect.gen(function* () {
  const fork = yield* FiberSet.makeRuntime()
  const state = { valid: 1, failures: 0, isWrong: false, calls: 0, term: 6, registrations: 0, checkFailures: 0 }
  const token = withOutages(
    yield* makeTokenSource(() => {
      state.calls++
      if (state.failures-- > 0) throw new Error("503")
      return state.isWrong ? "wrong" : `${state.valid}`
    })
  )
  const codec = makeKeyCodec("V1", "raw")
  const context = { apiVersion: 0, keyspace: { case: "keyspaceId", value: KEYSPACE_ID_NONE }, clusterId: 1n }
  const cache = new RegionCache({ codec, context, regionsMax: 10 })
  const peer = metapb.Peer.create({ id: 2, storeId: 1 })
  cache.insert(metapb.Region.create({ id: 1, regionEpoch: { version: 1, confVer: 1 }, peers: [peer] }), peer)
  let refuse: () => void
  const feed = (listener) => {
    const [sent, text] = [token.renewals(), token.current()]
    refuse = () => {
      const tokenNumbers = { sent, latest: token.renewals() }
      listener.ended(new GrpcError({ code: GrpcCode.unauthenticated, message: "expired", tokenNumbers }))
    }
    const answer = (requestId) => {
      if (text !== `${state.valid}`) return refuse()
      state.registrations++
      const event = { case: "entries", value: { entries: [{ type: cdcpb.Event_LogType.INITIALIZED }] } }
      const position = { regionId: 1, version: 1, term: state.term, runId: 7, index: 20 }
      listener.message({ events: [{ requestId, event, position, historyKept: true }] })
    }
    const write = ({ regionId, requestId }) =>
      regionId === 0 || fork(Effect.map(Effect.sleep(1), () => answer(requestId)))
    return { write, cancel: () => {} }
  }
  const connection = { storeId: 1, feed }
  const outage = new KvError({ reason: "denied", message: "503", cause: new TokenOutage({ message: "503" }) })
  const routing = {
    pd: { gcSafePoint: () => (state.checkFailures-- > 0 ? Effect.fail(outage) : Effect.succeed(0n)) },
    cache,
    codec,
    fork,
    renewToken: token.renew,
    runner: { nowMs: () => 0 },
    settings: { watchBytesMax: 1_000 },
    stores: { connected: () => connection }
  }
  const parts = { routing, monitor: { isSilent: () => false }, random: () => 0, clearLocks: () => Effect.void }
  const watcher = new Watcher(parts, { start: EMPTY, end: EMPTY }, 5n)
  // The token function is asynchronous, so its promises must settle between the steps.
  const pass = Effect.fnUntraced(function* (ms: number) {
    for (let at = 0; at < ms; at += 250) {
      yield* TestClock.adjust(250)
      yield* Effect.promise(() => new Promise(setImmediate))
    }
  })
  yield* pass(250)
  const expire = () => {
    state.valid++
    refuse()
  }
  return { state, token, watcher, pass, expire, failure: () => watcher.take(() => {}) }
})

const inWorld = (body) => () =>
  Effect.flatMap(makeWorld, (world) => Effect.gen(() => body(world))).pipe(
    Effect.scoped,
    Effect.provide(TestClock.layer()),
    Effect.runPromise
  )

test(
  "a watch outlasts each outage of the token function, and asks it at a bounded rate",
  inWorld(function* ({ expire, failure, pass, state, watcher }) {
    for (const round of [1, 2]) {
      Object.assign(state, { failures: Number.POSITIVE_INFINITY, calls: 0, checkFailures: 2 })
      expire()
      yield* pass(50_000)
      expect(state.calls).toBeLessThan(70)
      state.failures = 0
      yield* pass(6_000)
      expect([failure(), state.registrations, watcher.isServed]).toEqual([undefined, round + 1, true])
    }
    expect([watcher.histories.wasInterrupted, watcher.histories.isInDoubt]).toEqual([false, false])
  })
)

test(
  "a function that fails for a minute ends the watch with its message",
  inWorld(function* ({ expire, failure, pass, state }) {
    state.failures = Number.POSITIVE_INFINITY
    expire()
    yield* pass(64_000)
    expect(failure()).toMatchObject({ reason: "denied", message: "watch: there is no new token: 503" })
    expect(isTokenOutage(failure())).toBe(false)
  })
)

test(
  "new tokens that are refused end the watch soon",
  inWorld(function* ({ expire, failure, pass, state }) {
    state.isWrong = true
    expire()
    yield* pass(2_000)
    expect(failure()).toMatchObject({ reason: "denied", message: "watch: store 1: expired" })
  })
)

test(
  "a single failure of the function does not fail a renewal",
  inWorld(function* ({ pass, state, token }) {
    Object.assign(state, { failures: 1, valid: 2 })
    yield* Effect.all([token.renew, pass(500)], { concurrency: 2 })
    expect(token.current()).toBe("2")
  })
)

for (const hasScanEnded of [false, true]) {
  test(
    `a new leader during a renewal interrupts a scan that has ${hasScanEnded ? "ended meanwhile" : "not ended"}`,
    inWorld(function* ({ expire, pass, state, watcher }) {
      state.term++
      expire()
      if (hasScanEnded) watcher.requireContinuations()
      yield* pass(1_000)
      expect([watcher.histories.wasInterrupted, watcher.histories.isInDoubt]).toEqual([true, hasScanEnded])
    })
  )
}
