/**
 * Prevents a request from undoing a commit. Without this check:
 *
 *   1. Client A locks keys in two regions with async commit. That commits the transaction. A reports success, and is
 *      killed.
 *   2. Client B does not know async commit. It meets an expired lock, and sends Cleanup for the primary key.
 *   3. The store rolls the primary key back, and B does the same with the other key.
 *
 * So the store discards the writes of such a request (doubts.ts), resolves the transaction itself, and runs the request
 * again. The check runs under the request's latches, so no prewrite can arrive between the check and the rollback.
 *
 * The opposite must not happen either: a commit that has failed must stay invisible. So A's own BatchRollback succeeds
 * unless a key is already committed.
 */

import type { ReadView } from "@reefkv/engine"
import { regionError } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { ClientCall, Done } from "../command/ClientCall.ts"
import type { CommandRequest, Outcome, Plan } from "../command/Command.ts"
import { keyFilterOf } from "../command/keyFilter.ts"
import type { OldLocks } from "../gc/OldLocks.ts"
import type { RegionBounds } from "../mvcc/VersionBounds.ts"
import { type Fork, fiberFailure } from "../region/SlicedReads.ts"
import type { Runner } from "../runner/Runner.ts"
import type { Doubt, FindDoubts } from "./doubts.ts"

/** The maximum number of requests that wait for the outcomes of transactions. Further requests get ServerIsBusy. */
const waitingMax = 4_096
const transactionsAtOnce = 8
/**
 * The timeout for determining the outcome of one transaction. It is below the clients' own timeouts, which are two
 * seconds or more.
 */
const decideMsMax = 1_500

/** Returns the function that runs a client's request with this check. */
export const keepingCommits = (runner: Runner, locks: OldLocks, fork: Fork) => {
  let waiting = 0

  return <Request extends CommandRequest, Response>(
    { command, deadlineMs, options, request }: ClientCall<Request, Response>,
    findDoubts: FindDoubts<Request>,
    done: Done<Response>
  ): void => {
    // The reply if the outcome stays unknown. It is a region error, so clients retry.
    const undecided = command.regionError(regionError.staleCommand("the transaction may have committed"))
    /**
     * The results of `OldLocks.decide`, indexed by start timestamp. Each transaction is decided only once, which bounds
     * the number of retries.
     */
    const ends = new Map<bigint, bigint | undefined>()
    const isOpen = ({ isOptional, lock: { startTs } }: Doubt): boolean => {
      const end = ends.get(startTs)
      return end === undefined ? !(isOptional && ends.has(startTs)) : end !== 0n
    }
    let doubts: ReadonlyArray<Doubt> = []

    const checked = <Reply>(view: ReadView, outcome: Outcome<Reply>): Outcome<Reply | Response> => {
      doubts = findDoubts(request, view, outcome.writes).filter(isOpen)
      return doubts.length === 0 ? outcome : { reply: undecided, writes: [] }
    }
    const withCheck = (plan: Plan<Response>): Plan<Response> => {
      if (plan.type === "atomic")
        return { ...plan, run: (view: ReadView, bounds: RegionBounds) => checked(view, plan.run(view, bounds)) }
      return plan.type === "sweep"
        ? { ...plan, run: (view: ReadView, keys: ReadonlyArray<Uint8Array>) => checked(view, plan.run(view, keys)) }
        : plan
    }
    const decide = ({ ifLocked, key, lock }: Doubt): Effect.Effect<void> =>
      Effect.map(
        locks.decide(key, lock, ifLocked, decideMsMax, keyFilterOf(request)),
        (commitTs) => void ends.set(lock.startTs, commitTs)
      )
    const afterDecisions = (exit: Exit.Exit<void>) =>
      Effect.sync(() => {
        waiting--
        if (Exit.isSuccess(exit)) attempt()
        else done(command.regionError(fiberFailure(exit.cause)))
      })
    const onReply = (reply: Response): void => {
      if (reply !== undecided || doubts.some(({ lock }) => ends.has(lock.startTs))) done(reply)
      else if (waiting >= waitingMax) {
        done(command.regionError(regionError.serverIsBusy(`${waitingMax} rollbacks wait for other regions`)))
      } else {
        waiting++
        fork(
          Effect.onExit(
            Effect.forEach(doubts, decide, { concurrency: transactionsAtOnce, discard: true }),
            afterDecisions
          )
        )
      }
    }
    const attempt = (): void =>
      runner.run(
        { ...command, plan: (asked, env) => withCheck(command.plan(asked, env)) },
        request,
        deadlineMs,
        onReply,
        { trace: options?.trace }
      )
    attempt()
  }
}
