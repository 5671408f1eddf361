/** `ctl restore --follow` can run for days. It would overwrite what a program writes meanwhile, so `connect` refuses its target. */
import type { Kv } from "@reefkv/client"
import { hasRestoreMark, schedulers } from "@reefkv/client/internal"
import { runCall } from "@reefkv/client/parts"
import { errorIn } from "@reefkv/database/internal"
import type { OnEvent } from "@reefkv/database/internal/api"
import { Effect } from "effect"

/** It closes the store if it rejects. */
export const refuseWhileFollowing = async (store: Kv, onEvent: OnEvent, answerMs = 10_000): Promise<void> => {
  const { keyspaceId, pd } = schedulers.get(store.txnClient.watch)!
  const check = Effect.clockWith(
    Effect.fnUntraced(function* (clock) {
      const deadlineMs = Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + answerMs
      // A cluster without stores has no data, and its kind cannot be learned yet.
      return (
        (yield* pd.allStores(deadlineMs)).length > 0 && (yield* hasRestoreMark(pd, keyspaceId, deadlineMs, "-follows"))
      )
    })
  )
  // `connect` needs only a scheduler. The program's first call then meets the same failure.
  const isFollowing = await runCall(check).catch((error: unknown) => {
    onEvent({ type: "failed", work: "the check for an unfinished restore at each connect", error })
  })
  if (isFollowing !== true) return
  await store.close()
  const advice = "Stop the writers of the old database, and finish with `reefkv ctl restore` without --follow"
  throw errorIn("connect", `the cluster is half restored, and follows an archive. ${advice}`, "refused")
}
