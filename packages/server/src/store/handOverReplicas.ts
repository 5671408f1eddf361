/** The first step of an extra store's stop: it keeps serving while the scheduler moves its replicas to the permanent stores. */
import { retryUnavailable, type SchedulerClientService } from "@reefkv/core"
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"

const askEveryMs = 200
/**
 * When the whole cluster stops, no scheduler answers. But a scheduler that is busy or being elected is silent too, so only a store
 * without replicas gives up after this time.
 */
const answerMsMax = 2_000
/** The rest of the time for a graceful stop is left for the leaders and the accepted requests. */
const shareOfStop = 0.75

/** The store's heartbeats must already say that it is stopping. Replicas that stay are replaced after the stop. */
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
