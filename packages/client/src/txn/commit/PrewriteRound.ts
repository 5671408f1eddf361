/** Collects the replies to one round of prewrite requests, which covers all keys of the transaction. */
import type { kvrpcpb } from "@reefkv/wire"
import type { KvError } from "../../contract/KvError.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommitDecision } from "./Outcome.ts"

/** Every key is locked, but a store has calculated no commit timestamp. It has declined, or was not asked to. */
export interface NeedsSecondPhase {
  readonly type: "NeedsSecondPhase"
  /** No read that has missed the locks had a higher timestamp. It is 0n if the stores do not report that. */
  readonly maxReadTs: bigint
}

/**
 * A prewrite that has given up. `Refused`: it stopped between two rounds, so the last request for each key was
 * answered. `BrokenOff`: a request or a wait failed, so keys may be locked without the client's knowledge.
 */
export interface PrewriteFailure {
  readonly type: "Refused" | "BrokenOff"
  readonly error: KvError
}

/** What the later steps must know about the rounds of a prewrite that has failed. */
export interface Progress {
  /** The mutations that a store has accepted in an incomplete round. */
  readonly accepted: Set<Mutation>
  /**
   * True if every key may be prewritten. It can be true even after a failed round, because the failed request may be
   * for keys that an earlier round locked.
   */
  mayHaveAllLocks: boolean
  /** True while a copy of a prewrite whose reads a store has doubted could commit unnoticed. See doubtedReads.ts. */
  hasOpenDoubt?: boolean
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
  /** True if the store has written nothing, because the transaction's reads may have changed. */
  doubtsReads = false
  private readonly replies: Array<kvrpcpb.PrewriteResponse> = []

  onReply(reply: kvrpcpb.PrewriteResponse, taken: ReadonlyArray<Mutation>): void {
    const { doubtsReads, errors, lacksTimestamp } = reply
    if (lacksTimestamp) this.lacksTimestamp = true
    else if (doubtsReads) this.doubtsReads = true
    else if (errors.length > 0) this.refused.push({ mutations: taken, errors })
    else {
      this.accepted.push(...taken)
      this.replies.push(reply)
    }
  }

  /**
   * Returns true if the stores have accepted every mutation. Even without a refusal some can be missing, because a
   * region has split since the keys were grouped, or because of `lacksTimestamp` or `doubtsReads`.
   */
  isComplete({ mutations }: CommitPlan): boolean {
    return this.refused.length === 0 && this.accepted.length >= mutations.length
  }

  /** Returns the result of a complete round. */
  result(): CommitDecision | NeedsSecondPhase {
    const { replies } = this
    const decided = decideOnePhase(replies) ?? decideAsync(replies)
    if (decided !== undefined) return decided
    let maxReadTs = 0n
    for (const reply of replies) if (reply.maxReadTs > maxReadTs) maxReadTs = reply.maxReadTs
    return { type: "NeedsSecondPhase", maxReadTs }
  }
}

/**
 * One-phase commit: a single request carries all keys, and the store writes their versions instead of locks. Returns
 * undefined if the store has declined, or was not asked to.
 */
const decideOnePhase = ([only]: ReadonlyArray<kvrpcpb.PrewriteResponse>): CommitDecision | undefined =>
  only !== undefined && isCommittedInOnePhase(only)
    ? { type: "Committed", ending: "onePhase", commitTs: only.onePcCommitTs }
    : undefined

/**
 * Async commit: each store writes a `minCommitTs` into its locks, and the transaction is committed once every key has
 * such a lock. The commit timestamp is the highest of them, so any client that resolves the locks calculates the same.
 * Returns undefined if any store has declined, or was not asked to.
 */
const decideAsync = (replies: ReadonlyArray<kvrpcpb.PrewriteResponse>): CommitDecision | undefined => {
  let commitTs = 0n
  for (const { minCommitTs } of replies) {
    if (minCommitTs === 0n) return undefined
    if (minCommitTs > commitTs) commitTs = minCommitTs
  }
  return { type: "Committed", ending: "asyncCommit", commitTs }
}
