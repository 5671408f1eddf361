/** Reclaims disk space in the background, using the steps that an engine or a log offers. */
import { Clock, Effect, type Scope } from "effect"
import type { EngineError } from "./EngineError.ts"
import { Idleness } from "./Idleness.ts"

/**
 * One bounded step of reclaiming space. The result `worked` means that another step should follow soon, and `idle` that
 * nothing is due. Idle steps are about a second apart, or five seconds in an idle embedded store. An engine can count
 * them as a clock, to let work accumulate.
 */
export type Reclaim = Effect.Effect<"worked" | "idle", EngineError>

/** The pause before the first step. It is short, so that short-lived programs reclaim space too. */
const firstPauseMs = 200
const idlePauseMs = 1_000
/**
 * The pause after a step, as a multiple of the step's duration. Clients keep at least 7/8 of the disk and of a core.
 */
const pausePerWork = 7
/** The longest pause after a working step, so that the work still finishes on a slow or busy machine. */
const workPauseMsMax = 2_000
/** Lets clients run between urgent steps, and keeps a step that has to wait from spinning. */
const urgentPauseMs = 10
const failurePauseMs = 30_000

const pauseAfter = (result: "worked" | "idle", workMs: number): number =>
  result === "idle" ? idlePauseMs : Math.min(workPauseMsMax, Math.ceil(workMs * pausePerWork) + 1)

/**
 * Runs the steps until the scope closes. A failed step changes no data; it is logged and retried later. If `isUrgent`
 * returns true after a step, the next step follows almost at once. This is meant for work that is split into steps only
 * so that a close can stop it.
 */
export const reclaimSpace = (step: Reclaim, isUrgent?: () => boolean): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const idleness = yield* Idleness
    const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    for (let pauseMs = firstPauseMs; ;) {
      yield* pauseMs === idlePauseMs ? idleness.pause(pauseMs) : Effect.sleep(pauseMs)
      const startMs = nowMs()
      pauseMs = yield* Effect.matchEffect(step, {
        onSuccess: (result) =>
          Effect.succeed(isUrgent?.() === true ? urgentPauseMs : pauseAfter(result, nowMs() - startMs)),
        onFailure: ({ message }) =>
          Effect.as(Effect.logWarning(`disk space could not be given back: ${message}`), failurePauseMs)
      })
    }
  }).pipe(Effect.forkScoped, Effect.asVoid)
