/** The random steps of a model test between one open of the engine and its close. */
import { equal } from "node:assert"
import { Deferred, Effect, Fiber } from "effect"
import type { EngineService } from "../../Engine.ts"
import type { EngineError } from "../../EngineError.ts"
import { drawRanges, neighbourKey, pick, type Random, randomFrom } from "../../plain/randomKeys.ts"
import type { Reclaim } from "../../reclaimSpace.ts"
import type { WriteOp } from "../../WriteBatch.ts"
import { batchOf } from "../arbitraries.ts"
import { everything } from "../NaiveState.ts"
import { type History, modelFamilies } from "./History.ts"

export interface ModelEngine extends EngineService {
  readonly reclaim?: Reclaim
  readonly flush?: Effect.Effect<void, EngineError>
}

type Step = Effect.Effect<void, EngineError>

const snapshotsMax = 4
/** Background work that takes more steps than this for so little data never ends. */
const reclaimStepsMax = 2_000
/** An engine counts idle steps as a clock, so one idle step does not show that no work is left. */
const idleStepsMin = 4
const writesBesideMax = 60

export class Life {
  private readonly engine: ModelEngine
  private readonly history: History
  private readonly random: Random
  /** The fibers that run beside the steps. */
  private readonly fibers: Array<Fiber.Fiber<void, EngineError>> = []
  /** Each releases one snapshot. */
  private readonly releases: Array<Deferred.Deferred<void>> = []

  constructor(engine: ModelEngine, history: History, random: Random) {
    this.engine = engine
    this.history = history
    this.random = random
  }

  /** Runs one random step. */
  readonly step: Step = Effect.suspend(() => {
    const { engine, random } = this
    const weighted: ReadonlyArray<readonly [number, () => Step]> = [
      [8, () => this.write(random, this.someOps(random, 1 + random(6), 40))],
      [3, () => this.write(random, this.someOps(random, 20 + random(60), pick(random, [8, 600, 9_000])))],
      [3, () => this.deleteRanges()],
      [1, () => this.write(random, [{ type: "deleteFrom", cf: this.family(random), start: neighbourKey(random) }])],
      [2, () => this.holdSnapshot()],
      [3, () => this.releaseSnapshots(1)],
      [1, () => this.fork(engine.sync)],
      [1, () => this.fork(engine.flush ?? engine.sync)],
      [1, () => this.fork(this.verify())],
      [2, () => this.fork(this.reclaim(1 + random(3)))],
      [1, () => this.reclaim(1 + random(3))],
      [2, () => this.workBeside(this.reclaim(1 + random(12)))],
      [1, () => this.freeSpace()],
      [1, () => Effect.yieldNow],
      [1, () => this.joinAll]
    ]
    return pick(
      random,
      weighted.flatMap(([weight, step]) => Array.from({ length: weight }, () => step))
    )()
  })

  /** Releases the snapshots, and waits for all fibers. */
  readonly joinAll: Step = Effect.suspend(() =>
    Effect.andThen(
      this.releaseSnapshots(snapshotsMax),
      Effect.forEach(this.fibers.splice(0), Fiber.join, { discard: true })
    )
  )

  /** Runs the background work to its end. */
  readonly settle: Step = Effect.gen({ self: this }, function* () {
    const { engine, history } = this
    yield* this.joinAll
    for (let steps = 0, idleSteps = 0; idleSteps < idleStepsMin; steps++) {
      if (steps === reclaimStepsMax) throw new Error(`the background work has not ended after ${steps} steps`)
      idleSteps = (yield* engine.reclaim ?? Effect.succeed("idle")) === "idle" ? idleSteps + 1 : 0
    }
    equal(engine.stats().openSnapshots, 0, "snapshots are left open")
    history.checkAll(engine.latest, history.acknowledged)
  })

  /** Runs `close` while writes go on, some of which wait for room. */
  closeDuringWrites(close: Effect.Effect<void>): Step {
    const random = this.newRandom()
    const writes = Effect.gen({ self: this }, function* () {
      for (let i = 0; i < writesBesideMax; i++) yield* this.apply(random, this.someOps(random, 8, 600))
    }).pipe(
      Effect.catchIf(
        ({ reason }) => reason === "closed",
        () => Effect.void
      )
    )
    return this.joinAll.pipe(
      Effect.andThen(this.fork(writes)),
      Effect.andThen(Effect.yieldNow),
      Effect.andThen(close),
      Effect.andThen(this.joinAll)
    )
  }

  /** A generator for work whose amount depends on threads, so that the seed still decides all other steps. */
  private newRandom(): Random {
    return randomFrom(this.random(2 ** 31))
  }

  private family(random: Random) {
    return random(2) === 0 ? "default" : pick(random, modelFamilies)
  }

  private someOps(random: Random, count: number, valueBytesMax: number): ReadonlyArray<WriteOp> {
    return Array.from({ length: count }, () => {
      const [cf, key] = [this.family(random), neighbourKey(random)]
      if (random(6) === 0) return { type: "delete", cf, key }
      return { type: "put", cf, key, value: new Uint8Array(random(valueBytesMax)).fill(random(256)) }
    })
  }

  private apply(random: Random, ops: ReadonlyArray<WriteOp>): Step {
    const options = { sync: random(8) === 0, isBulk: random(8) === 0 }
    return Effect.map(this.engine.write(batchOf(this.history.next(ops)), options), () => {
      this.history.acknowledged++
    })
  }

  /** Reads as soon as the write returns, as the store's loop does. */
  private write(random: Random, ops: ReadonlyArray<WriteOp>): Step {
    return Effect.map(this.apply(random, ops), () => {
      const range = { start: neighbourKey(random), end: random(2) === 0 ? neighbourKey(random) : everything.end }
      const options = { ...range, limit: 1 + random(8), reverse: random(2) === 0 }
      this.history.checkSome(this.engine.latest, this.family(random), options)
    })
  }

  private deleteRanges(): Step {
    const random = this.newRandom()
    const cf = this.family(random)
    const keys = this.history.latest.range(cf, everything).map(([key]) => key)
    const ops = drawRanges(random, keys).map((range) => ({ type: "deleteRange", cf, ...range }) as const)
    if (random(4) === 0) return this.write(random, ops)
    const refill = () => this.someOps(random, random(3), 40)
    return Effect.forEach(ops, (op) => this.write(random, [op, ...refill()]), { discard: true })
  }

  /** Deletes most rows while no snapshot needs them, so that the engine shrinks its files beside the next writes. */
  private freeSpace(): Step {
    const { engine, random } = this
    const ops = modelFamilies.map((cf) => ({ type: "deleteFrom", cf, start: Uint8Array.of(1, random(16)) }) as const)
    return Effect.all(
      [
        this.joinAll,
        Effect.suspend(() => this.write(random, ops)),
        engine.flush ?? Effect.void,
        this.workBeside(this.reclaim(6))
      ],
      { discard: true }
    )
  }

  private fork(work: Step): Step {
    return Effect.map(Effect.forkChild(work, { startImmediately: true }), (fiber) => void this.fibers.push(fiber))
  }

  /** Takes a snapshot on another fiber, because it may have to wait. Checks it then, and again after `hold`. */
  private readSnapshot(hold: Effect.Effect<void>): Step {
    const { engine, history } = this
    const { acknowledged } = history
    return this.fork(
      Effect.scoped(
        Effect.gen(function* () {
          const view = yield* engine.snapshot
          const number = history.checkAll(view, acknowledged)
          yield* hold
          equal(history.checkAll(view, number), number, "a snapshot has changed")
        })
      )
    )
  }

  private holdSnapshot(): Step {
    if (this.releases.length === snapshotsMax) return Effect.void
    const release = Deferred.makeUnsafe<void>()
    this.releases.push(release)
    return this.readSnapshot(Deferred.await(release))
  }

  private releaseSnapshots(count: number): Step {
    const released = this.releases.splice(count === 1 ? this.random(this.releases.length) : 0, count)
    return Effect.forEach(released, (release) => Deferred.succeed(release, undefined), { discard: true })
  }

  /** The engine's own checks must find nothing. */
  private verify(): Step {
    const { checkPages = Effect.void, digests } = this.engine
    const step = digests?.verify(this.family(this.random), everything) ?? Effect.succeed({ next: undefined, found: [] })
    return Effect.andThen(
      checkPages,
      Effect.flatMap(step, ({ found: [error] }) => error ?? Effect.void)
    )
  }

  private reclaim(steps: number): Step {
    return Effect.forEach(Array.from({ length: steps }), () => this.engine.reclaim ?? Effect.void, { discard: true })
  }

  /** Makes a write in each turn of the event loop during `work`, and now and then takes a snapshot. */
  private workBeside(work: Step): Step {
    const random = this.newRandom()
    return Effect.gen({ self: this }, function* () {
      const fiber = yield* Effect.forkChild(work)
      const valueBytesMax = pick(random, [8, 600, 9_000])
      for (let i = 0; i < writesBesideMax && fiber.pollUnsafe() === undefined; i++) {
        yield* this.write(random, this.someOps(random, 1, valueBytesMax))
        if (random(16) === 0) yield* this.readSnapshot(Effect.void)
        yield* Effect.raceFirst(Effect.sleep(1 + (i >> 3)), Fiber.await(fiber))
      }
      yield* Fiber.join(fiber)
    })
  }
}
