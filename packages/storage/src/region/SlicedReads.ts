/**
 * Runs long reads off the hot path. A walk that did not finish in its first slice continues with one slice per
 * event-loop tick. It reads from an engine snapshot, so that it sees one state of the region.
 *
 * A walk ends when it finishes, is refused, times out, fails, or is interrupted because the storage closes. In each
 * case `done` is called exactly once.
 */
import type { RouterService } from "@reefkv/core"
import type { EngineService, ReadView } from "@reefkv/engine"
import { type errorpb, type RegionId, regionError } from "@reefkv/wire"
import { Cause, Effect, Exit, Scope } from "effect"
import { BackgroundThrottle } from "./BackgroundThrottle.ts"
import { readFailure } from "./readFailure.ts"
import type { ScanSlots } from "./ScanSlots.ts"
import type { Walk } from "./Walk.ts"

/** Forks a fiber that is interrupted when the storage closes. */
export type Fork = (effect: Effect.Effect<void>) => unknown

/**
 * The entries per slice of a background read on a busy store, which take well under a millisecond. The SQLite engine
 * reads this many in one call.
 */
const backgroundEntries = 128
/** The entries per slice of a background read on a nearly idle store. */
const idleEntries = 512
/**
 * A background read is asked to end early after this time. On a busy store it could otherwise time out on every
 * attempt.
 */
const backgroundMsMax = 2_000

/** The error for a request that was in progress when the storage closed. */
export const storeStopping = (): errorpb.Error => regionError.otherRegionError("the store is stopping")

/**
 * The error for a request whose fiber ended without a result, because the storage closed or a bug caused an exception.
 */
export const fiberFailure = (cause: Cause.Cause<never>): errorpb.Error =>
  Cause.hasInterruptsOnly(cause)
    ? storeStopping()
    : regionError.otherRegionError(`internal error of the store: ${String(Cause.squash(cause))}`)

export interface SlicedReadsOptions {
  /** Entries read in one event-loop tick. */
  readonly sliceEntries: number
  /** Limits the concurrent walks. A walk without a slot gets ServerIsBusy. */
  readonly slots: ScanSlots
  readonly monotonicMs: () => number
  /** Returns the number of client requests since the store's start, not counting background reads. */
  readonly requests: () => number
}

interface WalkOptions {
  readonly deadlineMs: number
  readonly isBackground?: boolean | undefined
  /** The client's request, for which a slot may be reserved. */
  readonly asked?: object | undefined
}

export class SlicedReads {
  private readonly router: RouterService
  private readonly engine: EngineService
  private readonly fork: Fork
  private readonly options: SlicedReadsOptions
  private readonly background: BackgroundThrottle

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

  /**
   * Continues `walk` until it is over. Call this in the event-loop tick in which the router allowed the read, because a
   * snapshot taken later could contain writes of another leader. If `done` gets no error, the result or refusal is in
   * the walk.
   */
  finish(
    regionId: RegionId,
    walk: Walk,
    { asked, deadlineMs, isBackground = false }: WalkOptions,
    done: (error: errorpb.Error | undefined) => void
  ): void {
    const { engine, router } = this
    const { monotonicMs, sliceEntries, slots } = this.options
    const full = slots.take(asked)
    if (full !== undefined) {
      done(full)
      return
    }
    const snapshot = snapshotNow(engine)
    if (snapshot === undefined) {
      slots.release()
      done(regionError.otherRegionError("the store cannot take a snapshot for a long scan"))
      return
    }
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
              // Background reads, such as backups, do not count toward a region's read load.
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
        slots.release()
        done(Exit.isSuccess(exit) ? exit.value : fiberFailure(exit.cause))
      })
    this.fork(slices.pipe(Effect.ensuring(snapshot.close), Effect.onExit(answer), Effect.asVoid))
  }
}

/** Takes an engine snapshot synchronously, for callers outside an Effect. Returns undefined if the engine fails. */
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
