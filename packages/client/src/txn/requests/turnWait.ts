/** How long a read waits for its turn (storage/src/runner/TurnCalls.ts). */
import { TURN_WAIT_MS_MAX } from "@reefkv/wire"
import type { Routing } from "../../routing/makeRouting.ts"

/**
 * Returns the `turnWaitMs` of a call that has `leftMs` left. It is most of that time, because a read that leaves a long
 * queue runs twice, and makes the holder of the turn do so too. The store ends the wait sooner if the queue stalls.
 */
export const turnWaitMsOf = ({ settings }: Routing, leftMs: number): number =>
  Math.max(0, Math.min(TURN_WAIT_MS_MAX, Math.floor(0.75 * Math.min(leftMs, settings.attemptTimeoutMs))))

/**
 * Returns when the client gives up a read without a timestamp: after half of the call's time, or after the store has ended
 * its wait. Otherwise the turn would go to a read that no longer exists.
 */
export const firstReadEndMs = (nowMs: number, deadlineMs: number, turnWaitMs = 0): number =>
  nowMs + Math.max((deadlineMs - nowMs) / 2, 1.2 * turnWaitMs)
