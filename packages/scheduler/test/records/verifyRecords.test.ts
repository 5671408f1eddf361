/** The disk of a scheduler without a group has lost a write. */
import { expect, test } from "bun:test"
import { damagedRange, Engine, EngineError, type EngineService, unreadableRange, WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { EMPTY, pdpb } from "@reefkv/wire"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { layerNotices } from "../../src/health/Notices.ts"
import { makeCommandLog } from "../../src/records/persist.ts"
import { untilRecordsDamaged } from "../../src/records/verifyRecords.ts"
import { makeScheduler } from "../../src/Scheduler.ts"
import { makeSingleStoreScheduler } from "../../src/singleStore.ts"
import { bootstrap, run } from "../support.ts"

const mismatch = damagedRange("default", { start: EMPTY, end: EMPTY }, "expected 9 rows, found 8")
const unreadable = unreadableRange("default", { start: EMPTY, end: EMPTY }, "a failed read")
const diskFull = new EngineError({ reason: "disk-full", message: "the disk is full" })
const startMs = Date.UTC(2030, 0)

const withDigests = (engine: EngineService, outcome: () => EngineError | undefined): EngineService => ({
  ...engine,
  digests: {
    verify: (cf) =>
      Effect.suspend(() => {
        const error = cf === "default" ? outcome() : undefined
        if (error === diskFull) return Effect.fail(error)
        return Effect.succeed({ next: undefined, found: error === undefined ? [] : [error] })
      }),
    mismatches: () => (outcome() === unreadable ? [unreadable] : []),
    setBoundaries: () => {}
  }
})

const allocators = {
  "a single scheduler": Effect.flatMap(makeScheduler(), (scheduler) => scheduler.allocId(1)),
  "the scheduler of an embedded store": Effect.flatMap(makeSingleStoreScheduler, ({ client }) => client.allocId)
}

for (const [name, allocId] of Object.entries(allocators)) {
  test(`${name} allocates no id twice after its limit of ids was lost, even before the check in the background`, () =>
    run(
      Effect.gen(function* () {
        yield* TestClock.setTime(startMs)
        const files = makeMemoryEngine()
        let outcome: EngineError | undefined
        const engine = withDigests(files, () => outcome)
        yield* Effect.scoped(Effect.flatMap(makeScheduler(), bootstrap)).pipe(Effect.provideService(Engine, engine))
        const startAndAllocate = Effect.provideService(Effect.scoped(allocId), Engine, engine)
        const { idWindowEnd } = yield* makeCommandLog(files).load
        expect(yield* startAndAllocate).toBeLessThan(startMs)
        yield* makeCommandLog(files).write([{ type: "idWindow", end: idWindowEnd }], { sync: true })
        outcome = mismatch
        expect(yield* startAndAllocate).toBeGreaterThan(startMs)
      })
    ))
}

test("the status shows a mismatch that a later check finds, but not a check that has failed", () =>
  run(
    Effect.gen(function* () {
      let outcome = diskFull
      const engine = withDigests(makeMemoryEngine(), () => outcome)
      const scheduler = yield* Effect.provideService(
        makeScheduler({ config: { haltScheduling: true } }),
        Engine,
        engine
      )
      yield* bootstrap(scheduler)
      const reports = Effect.map(scheduler.problems, (all) => all.filter(({ kind }) => kind === "damaged-replica"))
      yield* TestClock.adjust(2_000)
      expect(yield* reports).toEqual([])
      outcome = mismatch
      yield* TestClock.adjust(60_000)
      expect(yield* reports).toMatchObject([{ text: expect.stringContaining("expected 9 rows, found 8") }])
    }).pipe(Effect.provide([layerNotices(), Logger.layer([])]))
  ))

test("a backup learns of a mismatch from its own request, and other requests still work", () =>
  run(
    Effect.gen(function* () {
      let outcome: EngineError | undefined
      const engine = withDigests(makeMemoryEngine(), () => outcome)
      const scheduler = yield* Effect.provideService(makeScheduler(), Engine, engine)
      const ask = (verifiesRecords: boolean) =>
        scheduler.updateBackupState!(pdpb.UpdateBackupStateRequest.create({ verifiesRecords }))
      yield* ask(true)
      outcome = mismatch
      yield* ask(false)
      expect((yield* Effect.flip(ask(true))).message).toStartWith("the data is damaged: ")
    })
  ))

test("a scheduler that is restarted often resumes its check, and finds the mismatch again at once", () =>
  run(
    Effect.gen(function* () {
      const range = { start: Uint8Array.of(5), end: Uint8Array.of(6) }
      const lost = damagedRange("default", range, "expected 9 rows, found 8")
      const verify = (cf, { end, start: [key = 0] }) => {
        const isLast = cf !== "default" || key === 9 || key + 1 >= end[0] || end.length > 1
        const found = cf === "default" && key === 5 ? [lost] : []
        return Effect.delay(Effect.succeed({ next: isLast ? undefined : Uint8Array.of(key + 1), found }), 20)
      }
      const engine = { ...withDigests(makeMemoryEngine(), () => undefined) }
      engine.digests = { ...engine.digests, verify }
      const found = []
      for (let runs = 0; runs < 8; runs++) {
        const fiber = yield* Effect.forkChild(Effect.map(untilRecordsDamaged(engine), () => found.push(runs)))
        yield* TestClock.adjust(1_100)
        yield* Fiber.interrupt(fiber)
      }
      expect(found).toEqual([5, 6, 7])
    })
  ))

test.each([
  [2_000, false],
  [10_000, true]
])("if the limit of ids is unreadable for %d ms, ids are skipped: %p", (outageMs, areSkipped) =>
  run(
    Effect.gen(function* () {
      yield* TestClock.setTime(startMs)
      let outcome: EngineError | undefined
      const engine = withDigests(makeMemoryEngine(), () => outcome)
      yield* Effect.scoped(Effect.flatMap(makeScheduler(), bootstrap)).pipe(Effect.provideService(Engine, engine))
      const scheduler = yield* Effect.provideService(makeScheduler(), Engine, engine)
      outcome = unreadable
      const id = yield* Effect.forkChild(scheduler.allocId(1))
      yield* TestClock.adjust(outageMs)
      outcome = undefined
      yield* TestClock.adjust(5_000)
      expect((yield* Fiber.join(id)) > startMs).toBe(areSkipped)
    }).pipe(Effect.provide(Logger.layer([])))
  )
)

test("the status shows a persistent read failure until it ends, and still shows a later mismatch", () =>
  run(
    Effect.gen(function* () {
      let outcome: EngineError | undefined
      const engine = withDigests(makeMemoryEngine(), () => outcome)
      const making = makeScheduler({ config: { haltScheduling: true } })
      const scheduler = yield* Effect.provideService(making, Engine, engine)
      yield* bootstrap(scheduler)
      outcome = unreadable
      const reportsAfter = (ms: number) =>
        Effect.map(Effect.andThen(TestClock.adjust(ms), scheduler.problems), (all) =>
          all.filter(({ kind }) => kind === "damaged-replica").map(({ text }) => text)
        )
      expect(yield* reportsAfter(3_000)).toEqual([])
      expect(yield* reportsAfter(4_000)).toEqual([expect.stringContaining("restart first")])
      outcome = undefined
      expect(yield* reportsAfter(1)).toEqual([])
      outcome = mismatch
      expect(yield* reportsAfter(70_000)).toEqual([expect.stringContaining("expected 9 rows, found 8")])
    }).pipe(Effect.provide([layerNotices(), Logger.layer([])]))
  ))

test("a scheduler refuses an engine that holds the data of a store", () =>
  run(
    Effect.gen(function* () {
      const engine = makeMemoryEngine()
      yield* engine.write(new WriteBatch().put("raft", Uint8Array.of(1), Uint8Array.of(2)), { sync: true })
      const error = yield* Effect.flip(Effect.provideService(makeScheduler(), Engine, engine))
      expect(error.message).toContain("data that no scheduler wrote")
    })
  ))
