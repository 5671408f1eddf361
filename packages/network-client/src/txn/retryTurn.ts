/**
 * Transactions of one client that had a conflict at the same key run again one after the other.
 *
 * Only one of the transactions that run together can commit. Without turns a thousand of them keep the thread busy with attempts that
 * fail, and nearly all reach their deadline.
 */
import { Effect } from "effect"
import type { Routing } from "../routing/makeRouting.ts"
import type { KeyQueue } from "./KeyQueue.ts"

/** A turn ends after this time at the latest: the body of its transaction may wait for one that is behind it. */
const turnMsMax = 200

/** Waits for the turn, and calls `onTurn` with the function that ends it. Can be interrupted. */
export const retryTurn = (
  retries: KeyQueue,
  fork: Routing["fork"],
  keyHex: string,
  onTurn: (end: () => void) => void
): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const place = retries.enter(keyHex)
    const leave = Effect.sync(() => retries.leave(place))
    const begin = (): void => {
      const timer = fork(Effect.delay(leave, turnMsMax))
      onTurn(() => {
        timer.interruptUnsafe()
        retries.leave(place)
      })
      // The transaction that has ended its turn continues first.
      resume(Effect.yieldNow)
    }
    if (place.isWaiting) place.onTurn = begin
    else begin()
    return leave
  })
