/** Collects the replies to one round of prewrite requests, which covers all keys of the transaction. */
import type { kvrpcpb } from "@reefkv/wire"
import type { KvError } from "../../contract/KvError.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommitDecision } from "./Outcome.ts"

/** Every key is locked, but a store has calculated no commit timestamp. It has declined, or was not asked to. */
export interface NeedsSecondPhase {
  readonly type: "NeedsSecondPhase"
}

/** A prewrite request that a store has refused. */
export interface RefusedPrewrite {
  readonly mutations: ReadonlyArray<Mutation>
  readonly errors: ReadonlyArray<kvrpcpb.KeyError>
}

/** The first round, if the fast path or largeOnePhase.ts has already sent it. */
export type FirstRound = { readonly plan: CommitPlan } & (
  | { readonly type: "Answered"; readonly round: PrewriteRound }
  | { readonly type: "Unanswered"; readonly error: KvError }
)

/** Creates the first round from the reply to its only request. */
export const answered = (
  plan: CommitPlan,
  reply: kvrpcpb.PrewriteResponse,
  taken: ReadonlyArray<Mutation>
): FirstRound => {
  const round = new PrewriteRound()
  round.onReply(reply, taken)
  return { type: "Answered", plan, round }
}

/** Returns true if the store has written the new versions of the request's keys, instead of locks. */
export const isCommittedInOnePhase = ({ errors, onePcCommitTs }: kvrpcpb.PrewriteResponse): boolean =>
  onePcCommitTs !== 0n && errors.length === 0

export class PrewriteRound {
  readonly refused: Array<RefusedPrewrite> = []
  readonly accepted: Array<Mutation> = []
  /** True if a store did not run its request, because it could not obtain a timestamp. */
  lacksTimestamp = false
  private hasLocks = false
  private needsSecondPhase = false
  private latestTs = 0n

  onReply(reply: kvrpcpb.PrewriteResponse, taken: ReadonlyArray<Mutation>): void {
    const { errors, lacksTimestamp, minCommitTs, onePcCommitTs } = reply
    if (lacksTimestamp) this.lacksTimestamp = true
    else if (errors.length > 0) this.refused.push({ mutations: taken, errors })
    else {
      this.accepted.push(...taken)
      const isCommitted = isCommittedInOnePhase(reply)
      if (!isCommitted) this.hasLocks = true
      // A store that has calculated no commit timestamp leaves both fields at 0.
      const ts = isCommitted ? onePcCommitTs : minCommitTs
      if (ts === 0n) this.needsSecondPhase = true
      if (ts > this.latestTs) this.latestTs = ts
    }
  }

  /**
   * Returns true if the stores have accepted every mutation. Even without a refusal some can be missing, because a
   * region has split since the keys were grouped, or because of `lacksTimestamp`.
   */
  isComplete({ mutations }: CommitPlan): boolean {
    return this.refused.length === 0 && this.accepted.length >= mutations.length
  }

  /** Returns the result of a complete round. */
  result(): CommitDecision | NeedsSecondPhase {
    if (this.needsSecondPhase) return { type: "NeedsSecondPhase" }
    return this.hasLocks ? decideAsync(this.latestTs) : decideOnePhase(this.latestTs)
  }
}

/** A one-phase commit is finished with its prewrite, at the timestamp that the store has reported. */
const decideOnePhase = (commitTs: bigint): CommitDecision => ({ type: "Committed", ending: "onePhase", commitTs })

/**
 * An async commit is decided once every key has its lock. Its commit timestamp is the highest `minCommitTs` of those
 * locks. Any other client that resolves the locks calculates the same timestamp.
 */
const decideAsync = (commitTs: bigint): CommitDecision => ({ type: "Committed", ending: "asyncCommit", commitTs })
