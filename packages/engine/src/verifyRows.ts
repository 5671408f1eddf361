/** Runs the steps of `Digests.verify` over a key range. */

import { isShortage } from "@reefkv/base"
import { Clock, Effect, Schedule } from "effect"
import { allFamilies, type ColumnFamily } from "./ColumnFamily.ts"
import type { EngineService, KeyRange, VerifiedStep } from "./Engine.ts"
import type { EngineError } from "./EngineError.ts"

export interface VerifyOptions {
  /** The families to check. Default: all families. */
  readonly families?: ReadonlyArray<ColumnFamily>
  /** The range to check. Default: all keys. */
  readonly range?: KeyRange
  /** If true, the check pauses between steps. Use it for a check that no caller waits for. */
  readonly inBackground?: boolean
  /** Called as soon as a step has found damage, since a check in the background can take minutes. */
  readonly onFound?: (error: EngineError) => void
  /** Called after each step, before `onFound`. */
  readonly onStep?: (step: VerifiedStep) => void
  /** Runs before each pause. No pause follows the last step. */
  readonly beforePause?: Effect.Effect<void>
}

/** A check in the background takes this share of a core and of the disk's time. */
const timeShare = 1 / 32
/**
 * The shortest pause. Shorter pauses are added up instead of taken, so that the check of a small store ends without
 * any.
 */
const pauseMsMin = 500
/**
 * The longest pause. The limit is needed because a step can seem to take very long if the process is suspended during
 * it.
 */
const pauseMsMax = 2_000

/**
 * A background step that fails for lack of resources, such as file descriptors, is retried for ten minutes. Then the
 * check fails.
 */
const shortagePauseMs = 5_000
const shortageRetriesMax = 120

const allKeys: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) }

const outlastingShortage = (step: Effect.Effect<VerifiedStep, EngineError>): Effect.Effect<VerifiedStep, EngineError> =>
  Effect.retry(step, { while: isShortage, schedule: Schedule.spaced(shortagePauseMs), times: shortageRetriesMax })

/** Verifies the rows, and returns all problems found. For an engine without digests, the result is empty. */
export const verifyRows = Effect.fnUntraced(function* (
  { digests }: Pick<EngineService, "digests">,
  { beforePause, families = allFamilies, inBackground = false, onFound, onStep, range = allKeys }: VerifyOptions = {}
): Effect.fn.Return<ReadonlyArray<EngineError>, EngineError> {
  const found: Array<EngineError> = []
  if (digests === undefined) return found
  const clock = yield* Clock.Clock
  let pauseMs = 0
  for (const cf of families) {
    for (let start: Uint8Array | undefined = range.start; start !== undefined;) {
      const startNanos = clock.monotonicTimeNanosUnsafe()
      const rest: KeyRange = { start, end: range.end }
      const verify = Effect.suspend(() => digests.verify(cf, rest))
      const step: VerifiedStep = yield* inBackground ? outlastingShortage(verify) : verify
      onStep?.(step)
      for (const error of step.found) {
        found.push(error)
        onFound?.(error)
      }
      start = step.next
      if (inBackground) pauseMs += (Number(clock.monotonicTimeNanosUnsafe() - startNanos) / 1e6) * (1 / timeShare - 1)
      if (pauseMs < pauseMsMin || (start === undefined && cf === families.at(-1))) yield* Effect.yieldNow
      else {
        if (beforePause !== undefined) yield* beforePause
        yield* Effect.sleep(Math.min(pauseMs, pauseMsMax))
        pauseMs = 0
      }
    }
  }
  return found
})
