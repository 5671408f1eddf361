/**
 * Makes a read after `undetermined` final, although the request that can commit the transaction may still arrive.
 *
 * A read at the timestamp R sees every commit up to R, or keeps it from happening. So the read is final if the
 * transaction cannot commit above R.
 *
 * - In two phases, the commit timestamp was issued before the call ended, so every later R is above it.
 * - Otherwise a store calculates the commit timestamp, up to the end of the *commit window* (`maxCommitTs`). A prewrite
 *   that arrives later only locks its keys, and is rolled back. The call reports `undetermined` after the scheduler has
 *   issued a timestamp beyond the window, so every later R is beyond it too.
 * - If the scheduler does not confirm that in time, this client uses no timestamp within the window from then on
 *   (TimestampFloor.ts). Its own reads are final, and the error says that the reads of other clients may not be.
 *
 * The client's clock only chooses the window. If that clock is wrong, a commit needs two phases, or a call waits.
 */
import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Duration, Effect } from "effect"
import { KvError } from "../../contract/KvError.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"

/** The shortest window. PD's timestamps advance in steps of 50 ms. */
const windowMsMin = 100
/** The longest window, which bounds the waits of a call with a very long timeout. */
const windowMsMax = 30_000
/**
 * The window's share of the time until the call gives up. It is large, because a prewrite that misses the window needs a
 * second phase. It is below 1, so that the window has normally ended when the call times out.
 */
const windowShare = 0.9
/** How long a call that has reached its deadline waits for a silent scheduler. */
const answerMsMax = 250
/**
 * Such a call waits for a scheduler whose time lags for as long as it has already taken, but at least this long. The
 * scheduler's time stands still for up to 2 s if its clock is set back.
 */
const lagMsMin = 2_500

/** Returns the end of the commit window. `newestTs` is a timestamp that was just issued, if the commit has one. */
export const windowEndOf = (txn: CommittingTxn, lockTs: bigint, newestTs: bigint | undefined): bigint => {
  const nowMs = txn.parts.routing.runner.nowMs()
  const windowMs = Math.min(windowMsMax, Math.max(windowMsMin, (txn.answerDeadlineMs - nowMs) * windowShare))
  const ageMs = newestTs === undefined ? nowMs - txn.lockTsMs : 0
  return (newestTs ?? lockTs) + composeTimestamp(Math.floor(ageMs + windowMs), 0)
}

/** Waits until the window has ended, and returns the error to report for the undetermined transaction. */
export const afterWindow = Effect.fnUntraced(function* (
  { call, deadlineMs, parts }: CommittingTxn,
  { startTs, windowEndTs }: { readonly startTs: bigint; readonly windowEndTs: bigint },
  error: KvError
): Effect.fn.Return<KvError> {
  const { pd, runner } = parts.routing
  const takenMs = Math.min(windowMsMax, runner.nowMs() - call.time.startMs)
  const limitMs = Math.max(deadlineMs, runner.nowMs() + Math.max(lagMsMin, takenMs))
  while (!runner.isClosed) {
    const answerMs = Math.max(deadlineMs, runner.nowMs() + answerMsMax)
    const asked = Effect.orElseSucceed(pd.timestamp(answerMs), () => undefined)
    const ts = yield* parts.until(answerMs, asked, () => Effect.undefined)
    if (ts === undefined) break
    if (ts >= windowEndTs) return error
    const lagMs = physicalMsOf(windowEndTs - ts) + 1
    if (runner.nowMs() + lagMs > limitMs) break
    yield* runner.clock.sleep(Duration.millis(lagMs))
  }
  parts.floor.raise(startTs, windowEndTs)
  const message = `${error.message}. The scheduler has not confirmed that the commit can no longer happen, so only a read through this client is certain to be final`
  return new KvError({ reason: error.reason, code: error.code, message, cause: error.cause })
})
