/** Timestamps and a store's time advance by the elapsed time, regardless of restarts and clock changes. */
import { describe, expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp } from "@reefkv/wire"
import { Clock, Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { makeCommandLog } from "../../src/records/persist.ts"
import { makeScheduler } from "../../src/Scheduler.ts"
import { elapsedOnMachine, MachineTime } from "../../src/time/MachineTime.ts"
import { settleMs } from "../../src/time/Steps.ts"
import { makeEmbeddedTime, makeStoreTime } from "../../src/time/StoreTime.ts"
import { makeTso } from "../../src/time/Tso.ts"
import { bootstrap, MemoryDisk, run } from "../support.ts"

const epochMs = Date.UTC(2027, 0, 1)
const hour = 3_600_000

/** A machine on virtual time whose wall clock can be set. */
const machine = Effect.gen(function* () {
  const base = yield* Clock.Clock
  const self = {
    skewMs: 0,
    warnings: [] as Array<string>,
    trueMs: () => epochMs + base.currentTimeMillisUnsafe(),
    clock: { ...base, currentTimeMillisUnsafe: (): number => self.trueMs() + self.skewMs },
    on: <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
      effect.pipe(
        Effect.provideService(Clock.Clock, self.clock),
        Effect.provideService(MachineTime, {
          elapsedOf: () => 0,
          warn: (message) => Effect.sync(() => void self.warnings.push(message))
        })
      )
  }
  return self
})
type Machine = Effect.Success<typeof machine>

const tsoOn = (host: Machine, disk: MemoryDisk) =>
  Effect.gen(function* () {
    const log = makeCommandLog(makeMemoryEngine({ disk }))
    const tso = yield* host.on(makeTso(log, host.clock, yield* log.load, () => 3_000))
    /** Lets time pass while the request waits. */
    const ask = Effect.gen(function* () {
      const asking = yield* Effect.forkChild(tso.next(1), { startImmediately: true })
      let waitedMs = 0
      for (; asking.pollUnsafe() === undefined; waitedMs += 50) yield* TestClock.adjust(50)
      const { physical } = yield* Fiber.join(asking)
      return { physical, waitedMs, errorMs: physical - host.trueMs() }
    })
    return { ...tso, ask }
  })

describe("the time of timestamps", () => {
  test.each(["close", "crash"])("is right after each of 50 restarts by %s", (how) =>
    run(
      Effect.gen(function* () {
        const host = yield* machine
        const disk = new MemoryDisk()
        for (let round = 0; round < 50; round++) {
          const tso = yield* tsoOn(host, disk)
          const { errorMs, waitedMs } = yield* tso.ask
          expect(errorMs).toBeWithin(-50, 2)
          expect(waitedMs).toBeLessThanOrEqual(how === "close" ? 0 : 100)
          yield* TestClock.adjust(10)
          if (how === "close") yield* tso.close
          else disk.crash()
        }
        expect(host.warnings).toEqual([])
      })
    )
  )

  test("property: it is right over restarts, crashes, and a clock that is set back and corrected", () => {
    const action = fc.oneof(
      fc.record({ type: fc.constant("wait" as const), ms: fc.integer({ min: 1, max: 4_000 }) }),
      fc.record({ type: fc.constant("set" as const), ms: fc.constantFrom(-hour, 0, -9_000 * hour) }),
      fc.record({ type: fc.constantFrom("close" as const, "crash" as const), ms: fc.integer({ min: 0, max: 5_000 }) })
    )
    return fc.assert(
      fc.property(fc.array(action, { maxLength: 25 }), (actions) =>
        run(
          Effect.gen(function* () {
            const host = yield* machine
            const disk = new MemoryDisk()
            let tso = yield* tsoOn(host, disk)
            yield* tso.ask
            for (const { ms, type } of actions) {
              if (type === "set") host.skewMs = ms
              else {
                if (type === "close") yield* tso.close
                if (type === "crash") disk.crash()
                yield* TestClock.adjust(ms)
                if (type !== "wait") tso = yield* tsoOn(host, disk)
              }
              const { errorMs } = yield* tso.ask
              expect(Math.abs(errorMs)).toBeLessThanOrEqual(100 + 0.01 * (host.trueMs() - epochMs))
            }
          })
        )
      ),
      { numRuns: ciOrHunt(15, 60) }
    )
  })

  test("a step forward counts at once and is reported once, but GC counts it later", () =>
    run(
      Effect.gen(function* () {
        const host = yield* machine
        const tso = yield* tsoOn(host, new MemoryDisk())
        host.skewMs = 8 * hour
        expect((yield* tso.ask).errorMs).toBe(8 * hour)
        yield* TestClock.adjust(settleMs / 2)
        yield* tso.checkClock
        expect(host.warnings).toEqual([expect.stringContaining("stepped forward by 8 h")])
        host.skewMs += hour
        expect(tso.settledMs()).toBe(host.trueMs())
        yield* TestClock.adjust(settleMs / 2)
        expect(tso.settledMs()).toBe(host.trueMs() + 8 * hour)
        yield* TestClock.adjust(settleMs / 2)
        expect(tso.settledMs()).toBe(tso.nowMs())
      })
    ))

  test("no timestamp is allocated after close, because the limit was lowered", () =>
    run(
      Effect.gen(function* () {
        const tso = yield* tsoOn(yield* machine, new MemoryDisk())
        yield* tso.ask
        yield* tso.close
        expect((yield* Effect.flip(tso.next(1))).reason).toBe("unavailable")
      })
    ))
})

test("a scheduler's clock that is set back is a problem of the cluster, and a step forward ends no GC barrier at once", () =>
  run(
    Effect.gen(function* () {
      const host = yield* machine
      const service = yield* host.on(Effect.provideService(makeScheduler(), Engine, makeMemoryEngine()))
      yield* bootstrap(service)
      yield* service.setGcBarrier("backup", 5n, 60n, { global: true })
      const texts = Effect.map(service.problems, (all) =>
        all.filter(({ kind }) => kind === "clock-set").map(({ text }) => text)
      )
      expect(yield* texts).toEqual([])
      host.skewMs = -hour
      expect(yield* service.globalGcBarriers).toMatchObject([{ ttlSeconds: 60n }])
      expect(yield* texts).toEqual(["the cluster's time is 60 min ahead of the scheduler's clock"])
      host.skewMs = 0
      expect(yield* texts).toEqual([])
      host.skewMs = hour
      expect(yield* service.globalGcBarriers).toHaveLength(1)
      yield* TestClock.adjust(61_000)
      expect(yield* service.globalGcBarriers).toEqual([])
    })
  ))

describe("a step of a machine's clock", () => {
  const stepOf = (options: { sleptMs: number; stepMs: number; fromMs?: number; isStill?: boolean }) => {
    let wallMs = options.fromMs ?? epochMs
    let uptimeSeconds = 100
    const clock = {
      ...Effect.runSync(Clock.Clock),
      currentTimeMillisUnsafe: () => (options.isStill ? wallMs : wallMs++),
      monotonicTimeNanosUnsafe: () => 0n
    }
    const elapsedOf = elapsedOnMachine(clock, () => uptimeSeconds)
    wallMs += options.stepMs
    uptimeSeconds += options.sleptMs / 1_000
    return elapsedOf(options.stepMs)
  }
  test("is not known to be elapsed time", () => expect(stepOf({ sleptMs: 0, stepMs: hour })).toBe(0))
  test("counts as far as the machine was suspended", () => {
    expect(stepOf({ sleptMs: hour - 900, stepMs: hour })).toBe(hour)
    expect(stepOf({ sleptMs: hour, stepMs: 3 * hour })).toBe(hour)
  })
  test("counts if a test has stopped the clock", () =>
    expect(stepOf({ sleptMs: 0, stepMs: hour, isStill: true })).toBe(hour))
})

describe("the time of a store", () => {
  /** A store whose scheduler's time is wrong by `scheduler.errorMs`. */
  const world = Effect.gen(function* () {
    const host = yield* machine
    const disk = new MemoryDisk()
    const scheduler = { errorMs: 0, isUp: true }
    const timestamp = Effect.suspend(() =>
      scheduler.isUp ? Effect.succeed(composeTimestamp(host.trueMs() + scheduler.errorMs, 0)) : Effect.fail("down")
    )
    const start = Effect.gen(function* () {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const nowMs = yield* host.on(Scope.provide(makeStoreTime(makeMemoryEngine({ disk }), timestamp), scope))
      return { errorMs: () => Math.abs(nowMs() - host.trueMs()), stop: Scope.close(scope, Exit.void) }
    })
    return { host, scheduler, start }
  })

  test("is synced at a start only if its record is missing or wrong", () =>
    run(
      Effect.gen(function* () {
        const host = yield* machine
        const engine = makeMemoryEngine()
        const timestamp = Effect.sync(() => composeTimestamp(host.trueMs(), 0))
        const syncsAtStart = Effect.gen(function* () {
          const syncs = []
          const write = (batch, options) => {
            syncs.push(options.sync)
            return engine.write(batch, options)
          }
          yield* Effect.scoped(host.on(makeStoreTime({ ...engine, write }, timestamp)))
          return syncs.includes(true)
        })
        expect([yield* syncsAtStart, yield* syncsAtStart]).toEqual([true, false])
        host.skewMs = hour
        expect([yield* syncsAtStart, yield* syncsAtStart]).toEqual([true, false])
      })
    ))

  test.each([
    ["its clock jumps ahead", hour, 0],
    ["its clock jumps back", -hour, 0],
    ["the scheduler's time jumps ahead", 0, hour]
  ])("stays right if %s, while it runs or during a stop", async (_, skewMs, errorMs) => {
    for (const isRunning of [true, false]) {
      await run(
        Effect.gen(function* () {
          const { host, scheduler, start } = yield* world
          const first = yield* start
          if (!isRunning) yield* first.stop
          host.skewMs = skewMs
          scheduler.errorMs = errorMs
          if (isRunning) expect(first.errorMs()).toBe(0)
          yield* TestClock.adjust(20_000)
          if (isRunning) expect(first.errorMs()).toBeLessThanOrEqual(200)
          yield* first.stop
          expect((yield* start).errorMs()).toBeLessThanOrEqual(200)
          expect(host.warnings.at(-1)).toContain("60 min")
        })
      )
    }
  })

  test("advances without the scheduler", () =>
    run(
      Effect.gen(function* () {
        const { host, scheduler, start } = yield* world
        const store = yield* start
        scheduler.isUp = false
        host.skewMs = hour
        yield* TestClock.adjust(30_000)
        expect(store.errorMs()).toBe(0)
      })
    ))

  test("follows if its clock and the scheduler's time agree on a jump", () =>
    run(
      Effect.gen(function* () {
        const { host, scheduler, start } = yield* world
        const store = yield* start
        host.skewMs = scheduler.errorMs = hour
        yield* TestClock.adjust(1_000)
        expect([store.errorMs(), host.warnings]).toEqual([hour, []])
      })
    ))

  test.each([-hour, -5_000, 5_000])(
    "follows a pause of all machines although its clock is wrong by %d ms",
    async (wrongMs) => {
      for (const isOwnFirst of [true, false]) {
        await run(
          Effect.gen(function* () {
            const { host, scheduler, start } = yield* world
            const store = yield* start
            host.skewMs = wrongMs
            const steps = [() => (host.skewMs += 8 * hour), () => (scheduler.errorMs += 8 * hour)]
            for (const step of isOwnFirst ? steps : steps.toReversed()) {
              yield* TestClock.adjust(11_000)
              step()
            }
            yield* TestClock.adjust(11_000)
            expect(store.errorMs()).toBe(8 * hour)
          })
        )
      }
    }
  )

  test("embedded: the clock offset of an older release's timestamps shortens no raw TTL, also after a restart", () =>
    run(
      Effect.gen(function* () {
        const host = yield* machine
        const disk = new MemoryDisk()
        const start = host.on(
          Effect.suspend(() => makeEmbeddedTime(makeMemoryEngine({ disk }), () => host.trueMs() + hour))
        )
        expect((yield* Effect.scoped(start))()).toBe(epochMs)
        host.skewMs = -hour
        expect((yield* start)()).toBe(epochMs)
      })
    ))
})
