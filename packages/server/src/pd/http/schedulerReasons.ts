/** Why a scheduler is not ready. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"

/** A scheduler that needs longer for a timestamp is not ready. */
const timestampMsMax = 1_000

/**
 * Returns the reasons why the scheduler is not ready. The check allocates a timestamp, which shows that the scheduler
 * runs and can write to its disk.
 */
export const schedulerReasons = (scheduler: SchedulerServiceShape): Effect.Effect<ReadonlyArray<string>> =>
  scheduler.tso(1).pipe(
    Effect.timeout(timestampMsMax),
    Effect.match({
      onSuccess: () => [],
      onFailure: ({ message }) => [`no timestamp can be allocated: ${message}`]
    })
  )
