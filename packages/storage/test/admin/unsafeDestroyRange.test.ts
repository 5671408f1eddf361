/**
 * UnsafeDestroyRange with a router whose answers are set by the test, on virtual time. The server's tests use whole
 * clusters.
 */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { encodeMemcomparable, kvrpcpb } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { destroyRangeMsMax, unsafeDestroyRange } from "../../src/admin/unsafeDestroyRange.ts"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { makeStorage } from "../../src/Storage.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { bytes, wholeRegion } from "../support/world.ts"

const families = ["default", "lock", "write"] as const
/** The encoded key of a transaction. */
const stored = (key: string): Uint8Array => encodeMemcomparable(bytes(key))

const run = (body: Effect.Effect<void, never, Scope.Scope>): Promise<void> =>
  Effect.runPromise(Effect.scoped(body).pipe(Effect.provide(TestClock.layer())))

/** A store with the keys a to f in each column family, and regions split at `cuts`. */
const makeStore = Effect.fnUntraced(function* (...cuts: ReadonlyArray<string>) {
  const clock = yield* Clock.Clock
  const monotonicMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const engine = makeMemoryEngine()
  const router = new MemoryRouter(engine, [wholeRegion()], { storeId: 1, monotonicMs })
  if (cuts.length > 0) router.split(1, cuts.map(stored))
  const batch = new WriteBatch()
  for (const cf of families) for (const key of "abcdef") batch.put(cf, stored(key), bytes("v"))
  yield* Effect.orDie(engine.write(batch, { sync: false }))
  const clocks = { nowSeconds: () => 1_000, monotonicMs }
  const storage = yield* makeStorage({
    config: defaultStorageConfig,
    clocks,
    router,
    engine,
    scheduler: { timestamp: Effect.succeed(0n), gcSafePoint: Effect.succeed(0n) }
  })
  const answers: Array<string> = []
  const destroy = (startKey: string, endKey: string, deadlineMs = 0): void =>
    storage.run(
      unsafeDestroyRange,
      kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey: bytes(startKey), endKey: bytes(endKey) }),
      deadlineMs,
      ({ error }) => void answers.push(error)
    )
  /** The remaining keys, if all column families have the same. */
  const left = (): string => {
    const [first, ...others] = families.map((cf) =>
      [..."abcdef"].filter((key) => engine.latest.get(cf, stored(key)) !== undefined).join("")
    )
    return others.every((other) => other === first) ? `${first}` : "the families differ"
  }
  return { router, destroy, answers, left }
})

test("the range is deleted in all column families and regions; its end and all other keys remain", () =>
  run(
    Effect.gen(function* () {
      const { answers, destroy, left, router } = yield* makeStore("c", "d")
      destroy("b", "e")
      yield* TestClock.adjust(0)
      expect([answers, left()]).toEqual([[""], "aef"])
      const writes = router.seen.write
      destroy("b", "e")
      yield* TestClock.adjust(0)
      expect([answers, router.seen.write]).toEqual([["", ""], writes])
    })
  ))

test("a region without a leader, with a follower here, or that splits is retried until its range is empty", () =>
  run(
    Effect.gen(function* () {
      const { answers, destroy, left, router } = yield* makeStore("c")
      const notLeader = { _tag: "NotLeader", regionId: 1, leader: undefined } as const
      router.refuseNext("read", notLeader)
      router.refuseNext("write", notLeader)
      destroy("b", "e")
      yield* TestClock.adjust(0)
      expect(answers).toEqual([])
      router.split(1, [stored("d")])
      yield* TestClock.adjust(1_000)
      expect([answers, left()]).toEqual([[""], "aef"])
    })
  ))

test("a region whose leader never deletes the range: an error at the time limit, or at the call's deadline", () =>
  run(
    Effect.gen(function* () {
      const { answers, destroy, left, router } = yield* makeStore()
      router.write = (_request, answer) => answer({ _tag: "NotLeader", regionId: 1, leader: undefined })
      destroy("b", "e")
      yield* TestClock.adjust(destroyRangeMsMax - 1_000)
      expect(answers).toEqual([])
      yield* TestClock.adjust(1_000)
      expect(answers).toEqual([expect.stringContaining("region 1 still holds keys of the range")])
      destroy("b", "e", destroyRangeMsMax + 500)
      yield* TestClock.adjust(500)
      expect([answers.length, left()]).toEqual([2, "abcdef"])
    })
  ))

test("a stopping store answers open calls", async () => {
  let said: ReadonlyArray<string> = []
  await run(
    Effect.gen(function* () {
      const { answers, destroy, router } = yield* makeStore()
      router.write = (_request, answer) => answer({ _tag: "NotLeader", regionId: 1, leader: undefined })
      destroy("b", "e")
      yield* TestClock.adjust(0)
      said = answers
    })
  )
  expect(said).toEqual(["the store is stopping"])
})

test("an open bound and a reversed range are rejected, an empty range succeeds", () =>
  run(
    Effect.gen(function* () {
      const { answers, destroy, left, router } = yield* makeStore()
      destroy("", "b")
      destroy("b", "")
      destroy("e", "b")
      destroy("b", "b")
      yield* TestClock.adjust(0)
      const empty = expect.stringContaining("one is empty")
      expect(answers).toEqual([empty, empty, expect.stringContaining("is after the end key"), ""])
      expect([left(), router.seen.write]).toEqual(["abcdef", 0])
    })
  ))

test("a region that is empty already is emptied again when one with keys of the range merges into it", () =>
  run(
    Effect.gen(function* () {
      const { answers, destroy, left, router } = yield* makeStore("c")
      const source = router.regionByKey(stored("b")).region
      router.refuseNext("read", { _tag: "Merging", regionId: source.id })
      destroy("b", "e")
      yield* TestClock.adjust(0)
      expect([answers, left()]).toEqual([[], "abef"])
      router.merge(source.id, 1)
      yield* TestClock.adjust(1_000)
      expect([answers, left()]).toEqual([[""], "aef"])
    })
  ))
