/**
 * Step 4 of the commit: commits or rolls back the locks that remain after the decision. The work runs in the
 * background, and its failures are ignored, because other transactions resolve any lock that remains.
 */
import { equalBytes } from "@reefkv/wire"
import { Deferred, Effect, Exit } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { timeForWrites } from "../call/TimeLimit.ts"
import { rollbackCommand } from "../requests/commands.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommitParts, CommittingTxn } from "./CommittingTxn.ts"
import { commitCommand } from "./commitCommands.ts"
import type { Decision } from "./Outcome.ts"
import type { Progress } from "./PrewriteRound.ts"

type Keys = "none" | "accepted" | "secondaries" | "all"

/** The keys that are cleaned up after each ending. They are committed after `Committed`, and otherwise rolled back. */
const keysAfter: Readonly<Record<Decision["ending"], Keys>> = {
  // ---- Committed
  /** The store has written the versions without locks. */
  onePhase: "none",
  /** The locks alone are the commit, so the primary key is still locked too. */
  asyncCommit: "all",
  /** The second phase has committed the primary key. */
  primaryCommitted: "secondaries",
  /** Settling only reads the locks, so it may have left the primary key locked. */
  committedAfterDoubt: "all",

  // ---- Conflict or Failed
  /** The replies show which keys are locked. A refused request has locked none of its keys. */
  prewriteRefused: "accepted",
  /** A request without a reply may have locked any key, or may still arrive. A rollback record blocks it. */
  prewriteUnconfirmed: "all",
  /** The primary key is certainly not committed, so other transactions need not wait for the locks. */
  secondPhaseAborted: "all",
  /** The second phase has failed after a lost reply. The locks expire, and the primary key then decides for all. */
  failedAfterLostReply: "none",

  // ---- Undetermined
  /** The transaction may have committed, and a rollback could remove the locks that prove it. */
  unknown: "none"
}

export const cleanUp = (txn: CommittingTxn, plan: CommitPlan, progress: Progress, decision: Decision): void => {
  txn.stopHeartBeats()
  const keys = keysAfter[decision.ending]
  if (keys === "none") return
  const { parts } = txn
  const { codec } = parts.routing
  const items = itemsOf(keys, plan, progress)
  // A rollback also removes the body's pessimistic locks, which the prewrite may not have reached.
  if (decision.type !== "Committed") txn.unlock()
  inBackground(parts, plan, items, (deadlineMs) =>
    decision.type === "Committed"
      ? parts.each(items, deadlineMs, (group) => commitCommand(codec, group, plan, decision.commitTs))
      : parts.each(items, deadlineMs, (group) => rollbackCommand(codec, group, plan.startTs))
  )
}

const itemsOf = (
  keys: Exclude<Keys, "none">,
  { mutations, primary }: CommitPlan,
  { accepted }: Progress
): ReadonlyArray<KeyItem> => {
  if (keys === "accepted") return [...accepted]
  return keys === "all" ? mutations : mutations.filter(({ key }) => !equalBytes(key, primary))
}

/** Starts `work`, and lists it in `parts.finishing`, so that this client's other transactions can wait for it. */
const inBackground = (
  parts: CommitParts,
  { startTs }: CommitPlan,
  items: ReadonlyArray<KeyItem>,
  work: (deadlineMs: number) => Effect.Effect<void, KvError>
): void => {
  if (items.length === 0) return
  const { runner, settings } = parts.routing
  const deadlineMs = runner.nowMs() + settings.timeoutMs + timeForWrites(items.length, 0)
  const done = Deferred.makeUnsafe<boolean>()
  parts.finishing.set(startTs, done)
  const ended = Effect.onExit(work(deadlineMs), (exit) => {
    parts.finishing.delete(startTs)
    return Deferred.succeed(done, Exit.isSuccess(exit))
  })
  parts.finish(Effect.ignore(ended))
}
