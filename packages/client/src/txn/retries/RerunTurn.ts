/**
 * The turn of one rerun among those of other clients, at the start key of a range that they all read and write into.
 * The store queues them in its memory (storage/src/runner/TurnCalls.ts), so they need no lock and no reservation.
 *
 * Invariant: a turn decides only when the run begins. The commit is checked like any other, and a turn keeps no writer
 * out. So a rerun that loses despite its turn keeps it, and reserves the range for its next run (Reruns.ts).
 */
import { type kvrpcpb, StoreFeature, TURN_MS_MAX } from "@reefkv/wire"
import { pageLimitOf } from "../../scan/pages.ts"
import { type Lookup, lookupCommand } from "../reads/Lookup.ts"
import { plainRead, type TxnReply } from "../requests/commands.ts"
import { firstReadEndMs, turnWaitMsOf } from "../requests/turnWait.ts"
import type { RetryParts } from "./RetryParts.ts"

const nothing = (): void => {}

/** The timestamp that the store has taken after the previous turn, and the time of the request. */
export interface TurnStart {
  readonly ts: bigint
  readonly sinceMs: number
}

export class RerunTurn {
  private readonly parts: RetryParts
  private readonly key: Uint8Array
  private given: TurnStart | undefined
  private hasEnded = false
  private hasLost = false

  static isOffered({ routing, timestamps }: RetryParts, key: Uint8Array): boolean {
    return key.length > 0 && !timestamps.needsScheduler && routing.runner.offers(key, StoreFeature.turns)
  }

  constructor(parts: RetryParts, key: Uint8Array) {
    this.parts = parts
    this.key = key
  }

  /** Undefined without a turn, and after a run has lost in it, because the next run needs a newer snapshot. */
  get start(): TurnStart | undefined {
    return this.hasLost ? undefined : this.given
  }

  onLost(): void {
    const { reruns, routing } = this.parts
    this.hasLost = true
    // Other clients write the range, and this client's next first attempt should not overtake their reruns in return.
    if (this.given !== undefined) reruns.busyRanges.add(this.key, routing.runner.nowMs())
  }

  /**
   * Waits for the turn, and calls `done` once. After a refusal or a failure the rerun continues without a turn, and its
   * own requests succeed or report the cause.
   */
  take(deadlineMs: number, done: () => void): void {
    const { key, parts } = this
    const { pd, runner } = parts.routing
    const sinceMs = runner.nowMs()
    const turnWaitMs = turnWaitMsOf(parts.routing, deadlineMs - sinceMs)
    const onReply = ({ hasTurn, version, waitedMs }: kvrpcpb.ReadResponse): void => {
      if (waitedMs > 0) parts.reruns.busyRanges.add(key, runner.nowMs())
      if (hasTurn) {
        pd.onStoreTimestamp?.()
        this.given = { ts: version, sinceMs }
        if (this.hasEnded) this.end()
      }
      done()
    }
    this.send(
      { keys: [key], turn: "take", turnWaitMs },
      0n,
      firstReadEndMs(sinceMs, deadlineMs, turnWaitMs),
      onReply,
      done
    )
  }

  /** Passes the turn on, also if it is granted later. The commit does not, because it writes other keys. May be called twice. */
  end(): void {
    const { given, key } = this
    const { runner } = this.parts.routing
    this.hasEnded = true
    this.given = undefined
    if (given === undefined || runner.isClosed) return
    // Nothing depends on the answer, because a turn also expires.
    this.send({ keys: [key], turn: "end" }, given.ts, runner.nowMs() + TURN_MS_MAX, nothing, nothing)
  }

  private send(
    lookup: Lookup,
    ts: bigint,
    deadlineMs: number,
    onReply: (reply: kvrpcpb.ReadResponse) => void,
    onFail: () => void
  ): void {
    const { routing } = this.parts
    const command = lookupCommand(routing.codec, lookup, plainRead(ts), pageLimitOf(routing))
    routing.runner.send<TxnReply<"read">>(command, deadlineMs, { onReply: ({ value }) => onReply(value), onFail })
  }
}
