import type { SchedulerError, SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"
import { type HttpRefusal, refuse } from "../../port/Routes.ts"

/** Fails with PD's status and text until the cluster is bootstrapped. */
export const requireBootstrap = (scheduler: SchedulerServiceShape): Effect.Effect<void, HttpRefusal | SchedulerError> =>
  Effect.flatMap(scheduler.isBootstrapped, (bootstrapped) =>
    bootstrapped ? Effect.void : refuse(500, "TiKV cluster not bootstrapped, please start TiKV first")
  )
