/**
 * Long reads, off the hot path: a walk that did not end in its first slice goes on in later event-loop ticks, one
 * slice per tick, over an engine snapshot, so that it sees one state of the region.
 *
 * States of a walk: under way → over (finished or refused), late, failed, or interrupted when the storage closes. Each
 * end calls `done` exactly once.
 */
import type { RouterService } from "@reefkv/core"
import type { EngineService, ReadView } from "@reefkv/engine"
import { type errorpb, type RegionId, regionError } from "@reefkv/wire"
import { Cause, Effect, Exit, Scope } from "effect"
import { BackgroundThrottle } from "./BackgroundThrottle.ts"
import { readFailure } from "./readFailure.ts"
import type { Walk } from "./Walk.ts"

/** Forks a fiber that is interrupted when the storage closes. */
export type Fork = (effect: Effect.Effect<void>) => unknown

/** Entries that a read in the background reads at once beside clients: well below a millisecond. SQLite reads as many in one call. */
const backgroundEntries = 128
/** The same while hardly any client uses the store. */
const idleEntries = 512
/** A read in the background ends early after this time. Beside busy clients it could otherwise time out on every attempt. */
const backgroundMsMax = 2_000

/** The answer to what was under way when the storage closed. */
export const storeStopping = (): errorpb.Error => regionError.otherRegionError("the store is stopping")

/** The answer to a request whose fiber ended without a result: the storage closed, or a bug has thrown. */
export const fiberFailure = (cause: Cause.Cause<never>): errorpb.Error =>
  Cause.hasInterruptsOnly(cause)
    ? storeStopping()
    : regionError.otherRegionError(`internal error of the store: ${String(Cause.squash(cause))}`)

export interface SlicedReadsOptions {
  /** Entries read in one event-loop tick. */
  readonly sliceEntries: number
  /** Walks under way at once; over it ServerIsBusy. */
  readonly max: number
  readonly monotonicMs: () => number
  /** Requests of clients since the start, without those in the background. */
  readonly requests: () => number
}

export class SlicedReads {
  private readonly router: RouterService
  private readonly engine: EngineService
  private readonly fork: Fork
  private readonly options: SlicedReadsOptions
  private readonly background: BackgroundThrottle
  private underWay = 0

  constructor(router: RouterService, engine: EngineService, fork: Fork, options: SlicedReadsOptions) {
    this.router = router
    this.engine = engine
    this.fork = fork
    this.options = options
    this.background = new BackgroundThrottle({
      monotonicMs: options.monotonicMs,
      activity: () => {
        const counters = router.counters()
        return options.requests() + (counters.get("logAppends") ?? 0) + (counters.get("engineWrites") ?? 0)
      }
    })
  }

  get size(): number {
    return this.underWay
  }

  /**
   * Goes on with `walk` until it is over. Must be called in the event-loop tick in which the router allowed the read: the snapshot is
   * taken at once, and a later one could hold writes of another leader. `done(undefined)`: look at the walk.
   */
  finish(
    regionId: RegionId,
    walk: Walk,
    { deadlineMs, isBackground = false }: { readonly deadlineMs: number; readonly isBackground?: boolean | undefined },
    done: (error: errorpb.Error | undefined) => void
  ): void {
    const { engine, router } = this
    const { max, monotonicMs, sliceEntries } = this.options
    if (this.underWay >= max) {
      done(regionError.serverIsBusy(`${max} long scans are under way`))
      return
    }
    const snapshot = snapshotNow(engine)
    if (snapshot === undefined) {
      done(regionError.otherRegionError("the store cannot take a snapshot for a long scan"))
      return
    }
    this.underWay++
    let failure: errorpb.Error | undefined
    const endSoonMs = isBackground ? monotonicMs() + backgroundMsMax : undefined
    /** Returns true after the last slice. */
    const slice = (entries: number): boolean => {
      if (endSoonMs !== undefined && monotonicMs() > endSoonMs) walk.endSoon?.()
      failure =
        deadlineMs !== 0 && monotonicMs() > deadlineMs
          ? regionError.deadlineExceeded()
          : readFailure(router, regionId, () => {
              const read = walk.step(snapshot.view, entries)
              // A backup does not show which regions clients use.
              if (!isBackground) router.onKeysRead(regionId, read)
            })
      return failure !== undefined || walk.over
    }
    const paced = isBackground
      ? this.background.run((isBusy) => slice(isBusy ? backgroundEntries : idleEntries))
      : Effect.gen(function* () {
          do yield* Effect.yieldNow
          while (!slice(sliceEntries))
        })
    const slices = Effect.map(paced, () => failure)
    const answer = (exit: Exit.Exit<errorpb.Error | undefined>) =>
      Effect.sync(() => {
        this.underWay--
        done(Exit.isSuccess(exit) ? exit.value : fiberFailure(exit.cause))
      })
    this.fork(slices.pipe(Effect.ensuring(snapshot.close), Effect.onExit(answer), Effect.asVoid))
  }
}

/** An engine snapshot of the current state, for a caller that is no Effect; undefined when the engine fails. */
export const snapshotNow = (
  engine: EngineService
): { readonly view: ReadView; readonly close: Effect.Effect<void> } | undefined => {
  const scope = Scope.makeUnsafe()
  const close = Scope.close(scope, Exit.void)
  const snapshot = Effect.runSyncExit(Scope.provide(engine.snapshot, scope))
  if (Exit.isSuccess(snapshot)) return { view: snapshot.value, close }
  Effect.runSync(close)
  return undefined
}
