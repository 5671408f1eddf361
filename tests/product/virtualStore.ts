/**
 * An embedded store on virtual time. The time stands still while the process has work, and jumps to the next timer when it has none.
 * So a test waits with `clock.pause`, and the speed of the machine changes nothing.
 */

import { makeKv, realTimers } from "@reefkv/client"
import { makeEmbeddedClient } from "@reefkv/embedded"
import { Clock, Duration, Effect, Exit, Random, Scope } from "effect"
import type { DatabaseOptions } from "../../packages/database/src/database/DatabaseOptions.ts"
import { loadChanges } from "../../packages/database/src/database/loadChanges.ts"
import { makeDatabase } from "../../packages/database/src/database/makeDatabase.ts"
import { makeClock } from "../../packages/database/src/time/Clock.ts"
import { isOnTikv, resolveEveryMs } from "./tikv/target.ts"

// Virtual time does not wait for an import.
await loadChanges()

export const startMs = Date.UTC(2027, 0, 1)

let holds = 0

/** For work on another thread. The time stands still until the returned callback is called, which then calls `done`. */
export const holdingTime = (done) => {
  holds++
  return (...results) => {
    holds--
    done(...results)
  }
}

const startTime = (firstWallMs: number) => {
  let wallMs = startMs + firstWallMs
  let nowMs = 0
  let rings = 0
  let readingsUntilTick = 0
  const timers = new Set<{ atMs: number; ring: () => void }>()
  const setTimer = (ms: number, ring: () => void) => {
    const timer = { atMs: nowMs + Math.max(0, ms), ring }
    timers.add(timer)
    return () => void timers.delete(timer)
  }

  // A store in memory does all its work in microtasks and immediates. A turn of the event loop without a new immediate is idle.
  const real = globalThis.setImmediate
  let isBusy = true
  let isRunning = true
  globalThis.setImmediate = ((...args: Parameters<typeof real>) => {
    isBusy = true
    return real(...args)
  }) as typeof real
  realTimers.setImmediate = globalThis.setImmediate
  const turn = (): void => {
    if (!isRunning) return
    const wasBusy = isBusy
    isBusy = holds > 0
    if (!wasBusy && !isBusy && timers.size > 0) {
      const first = [...timers].reduce((a, b) => (b.atMs < a.atMs ? b : a))
      timers.delete(first)
      nowMs = Math.max(nowMs, first.atMs)
      rings++
      first.ring()
    }
    real(turn)
  }
  real(turn)

  const nanos = (ms: number) => BigInt(Math.round(ms * 1_000)) * 1_000n
  const forEffect: Clock.Clock = {
    currentTimeMillisUnsafe: () => {
      // The store takes the step of a clock that stands still for elapsed time. So a clock that was set ticks while it is watched.
      if (readingsUntilTick > 0 && --readingsUntilTick === 0) wallMs++
      return wallMs + nowMs
    },
    currentTimeMillis: Effect.sync(() => wallMs + nowMs),
    currentTimeNanosUnsafe: () => nanos(wallMs + nowMs),
    currentTimeNanos: Effect.sync(() => nanos(wallMs + nowMs)),
    monotonicTimeNanosUnsafe: () => nanos(nowMs),
    monotonicTimeNanos: Effect.sync(() => nanos(nowMs)),
    sleep: (duration) => {
      const ms = Duration.toMillis(duration)
      if (ms <= 0) return Effect.yieldNow
      return Effect.callback((resume) => Effect.sync(setTimer(Math.ceil(ms), () => resume(Effect.void))))
    }
  }
  return {
    forEffect,
    rings: () => rings,
    setTimer,
    clock: makeClock(() => nowMs, setTimer),
    block: (ms: number) => {
      nowMs += ms
    },
    setWallClock: (byMs: number) => {
      wallMs += byMs
      readingsUntilTick = 10_000
    },
    stop: () => {
      isRunning = false
      globalThis.setImmediate = real
      realTimers.setImmediate = real
    }
  }
}

const loadFront = () => import("../../packages/client/test/tikv/inProcessTikv.ts")

export type VirtualStore = Awaited<ReturnType<typeof virtualStore>>

/** Only one can be open at a time. `wallMs` is added to the wall clock. In `testOnTikv` the store is behind the strict front. */
export const virtualStore = async (options: Parameters<typeof makeEmbeddedClient>[0] = {}, wallMs = 0) => {
  const { block, clock, forEffect, rings, setTimer, setWallClock, stop } = startTime(wallMs)
  const scope = Scope.makeUnsafe()
  const run = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
    effect.pipe(
      Effect.provideService(Clock.Clock, forEffect),
      Effect.provideService(Scope.Scope, scope),
      Random.withSeed(1),
      Effect.runPromise
    )
  const tikv = isOnTikv() ? await run((await loadFront()).inProcessTikv(options, setTimer)) : undefined
  tikv?.front.hooks.resolveEvery(resolveEveryMs())
  const clients = tikv?.clients ?? (await run(makeEmbeddedClient(options)))
  const { embedded } = tikv ?? clients
  const store = makeKv(clients, () => Effect.runPromise(Scope.close(scope, Exit.void)))
  const databases: Array<{ close(): Promise<void> }> = []
  const close = async () => {
    await Promise.all(databases.map((db) => db.close()))
    await store.close()
    stop()
    tikv?.front.assertNothingForbidden()
  }
  return {
    store,
    /** The clients below `store`, as the tools have them. */
    raw: clients.raw,
    txn: clients.txn,
    parts: embedded.parts,
    /** Only on TiKV. */
    front: tikv?.front,
    peekTime: embedded.peekTime,
    /** How many timers have rung. */
    rings,
    /** Runs an effect on the virtual time, in the scope of the store. */
    run,
    clock,
    /** Lets time pass in which no timer rings, as if the process computed without a pause. */
    block,
    /** Moves the wall clock alone. */
    setWallClock,
    /** A database like that of one process of a cluster. `changes` replace methods of the store. Closing it leaves the store open. */
    process: (options: Partial<DatabaseOptions> = {}, changes: Partial<typeof store> = {}) => {
      const own = { ...store, close: async () => {}, ...changes }
      const db = makeDatabase(own, { leaseMs: 100, onEvent: () => {}, clock, ...options })
      databases.push(db)
      return db
    },
    close,
    [Symbol.asyncDispose]: close
  }
}
