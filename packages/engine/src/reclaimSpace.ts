/** Reclaims disk space in the background, using the steps that an engine or a log offers. */
import { Clock, Effect, type Scope } from "effect"
import type { EngineError } from "./EngineError.ts"
import { Idleness } from "./Idleness.ts"

/**
 * One bounded step. `worked`: another one should follow soon. `idle`: nothing is due. Steps that are `idle` are about a second
 * apart, so an engine can count them to let work gather. In an idle embedded store they are five seconds apart.
 */
export type Reclaim = Effect.Effect<"worked" | "idle", EngineError>

/** The first step is early, for programs that run only for a moment. */
const firstPauseMs = 200
const idlePauseMs = 1_000
/**
 * The pause after a step, as a multiple of the step's duration. Clients keep at least 7/8 of the disk and of a core.
 */
const pausePerWork = 7
/** On a slow or busy machine the work must still come to an end. */
const workPauseMsMax = 2_000
/** Lets clients run between urgent steps, and keeps a step that has to wait from spinning. */
const urgentPauseMs = 10
const failurePauseMs = 30_000

const pauseAfter = (result: "worked" | "idle", workMs: number): number =>
  result === "idle" ? idlePauseMs : Math.min(workPauseMsMax, Math.ceil(workMs * pausePerWork) + 1)

/**
 * Runs the steps until the scope closes. A failed step changes no data; it is logged, and repeated later. If `isUrgent`
 * returns true after a step, the next one follows almost at once: for work that has steps only so that a close can stop it.
 */
export const reclaimSpace = (step: Reclaim, isUrgent?: () => boolean): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const idleness = yield* Idleness
    const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    for (let pauseMs = firstPauseMs; ; ) {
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
