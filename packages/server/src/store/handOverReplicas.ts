/**
 * The first step of stopping an extra (non-permanent) store: the store keeps serving while the scheduler moves its
 * replicas to the permanent stores.
 */
import { retryUnavailable, type SchedulerClientService } from "@reefkv/core"
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"

const askEveryMs = 200
/**
 * How long a store without replicas waits for the scheduler's response. No scheduler responds when the whole cluster is
 * stopping. A store that still has replicas keeps waiting, because the scheduler may only be busy or in an election.
 */
const answerMsMax = 2_000
/**
 * The share of the graceful-stop time that moving the replicas may take. The rest is left for transferring leaders and
 * finishing accepted requests.
 */
const shareOfStop = 0.75

/**
 * Waits while the scheduler moves the store's replicas away. The store's heartbeats must already say that it is
 * stopping. Replicas that have not moved in time are replaced after the stop.
 */
export const handOverReplicas = (
  scheduler: SchedulerClientService,
  storeId: StoreId,
  stopMs: number,
  hasReplicas: () => boolean
): Effect.Effect<void> =>
  Effect.gen(function* () {
    const ask = Effect.map(retryUnavailable(scheduler.getStore(storeId)), (store) => store.canHandOver)
    const untilEmpty = Effect.as(Effect.repeat(Effect.sleep(answerMsMax), { while: hasReplicas }), false)
    while (yield* Effect.raceFirst(ask, untilEmpty)) yield* Effect.sleep(askEveryMs)
  }).pipe(
    Effect.timeout(stopMs * shareOfStop),
    Effect.catch((error) => {
      const cause =
        error._tag === "TimeoutError" ? "timed out waiting for the scheduler to report completion" : error.message
      return Effect.logInfo(`store ${storeId} stops before its replicas have moved: ${cause}`)
    })
  )
