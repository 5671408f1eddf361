/** The plan of a commit, and the rules for it that the fast path and the general path share. */
import type { Range } from "../../contract/keys.ts"
import { fitsOneRequest } from "../../routing/runBatch.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { CommitLimit } from "../attempt/Transaction.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import type { Writing } from "../requests/commands.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { windowEndOf } from "./commitWindow.ts"

/** What a serializable transaction has read at `ts`, apart from the single keys that it writes. */
export interface OnlyRead {
  readonly ts: bigint
  readonly keys: ReadonlyArray<Uint8Array>
  readonly ranges: ReadonlyArray<Range>
  /**
   * Returns the ranges that must be empty for the transaction's absence conditions (ReadSet.ts) to hold up to the
   * commit timestamp `ts`.
   */
  readonly emptyAt: (ts: bigint) => ReadonlyArray<Range>
}

/** The parameters of all requests of one commit, and whether a reply was lost. Its name is always `plan`. */
export interface CommitPlan extends Writing {
  /** All mutations of the transaction. */
  readonly mutations: ReadonlyArray<Mutation>
  /** The lowest allowed commit timestamp. */
  minCommitTs: bigint
  /**
   * True if each store must obtain a fresh timestamp and raise `minCommitTs`, which dates from before the commit began.
   * See storeTimestamp.ts.
   */
  takesTimestamp: boolean
  /** True if `startTs` is a spare timestamp. See `startAtSpare`. */
  isAtSpare: boolean
  /**
   * The highest commit timestamp that the stores may choose. If they would need a higher one, they only lock the keys
   * and leave the commit to the client.
   */
  maxCommitTs: bigint
  /** No request of this plan has a higher `maxCommitTs`. See commitWindow.ts. */
  readonly windowEndTs: bigint
  /**
   * True if the prewrite asks for one-phase or async commit, so that it can commit the transaction by itself. If false,
   * the transaction uses two phases.
   */
  readonly mayCommitInPrewrite: boolean
  /**
   * True only if the stores are known to be ReefKV's. On TiKV, a client that does not support async commit could roll
   * back a transaction that has committed that way.
   */
  readonly allowsAsyncCommit: boolean
  /** True if the transaction has recorded reads, which must be validated before its primary key is committed. */
  readonly checksReads: boolean
  /**
   * The reads that the store can validate itself, so that it can commit in one phase. It is only set with
   * `checksReads`.
   */
  onlyRead?: OnlyRead | undefined
  /** How often a store that cannot confirm `onlyRead` may still answer without locking the keys. See doubtedReads.ts. */
  doubtsLeft: number
  /**
   * The expected `forUpdateTs` of each rerun lock (RerunLock.ts), indexed by `mapKey`. If the store still has the lock
   * with that value, the key has not been written since the rerun's snapshot. An entry without a value means that any lock
   * of the transaction proves this.
   */
  readonly guards: Map<string, bigint | undefined> | undefined
  /**
   * The `forUpdateTs` of each lock that the body took, which the store compares with the lock that it has. A lock can
   * expire, and TiKV can also lose it. A delayed duplicate of the lock request could then take it again after another
   * transaction's write. Source: tikv `actions/prewrite.rs`, `check_lock`.
   */
  readonly lockedAt: ReadonlyMap<string, bigint> | undefined
  /**
   * Set when a request that can commit the transaction got no reply. The runner sends the request again, but the first
   * one may have been applied, or may still arrive. See settle.ts.
   */
  hasLostReply: boolean
  /** Set once a prewrite request has carried only some of the keys. See `protocolOf`. */
  wasDivided: boolean
}

/**
 * The limits for a small transaction, which may use async commit. They are needed because its primary lock lists all
 * other keys. Source: client-go `config`, AsyncCommit.
 */
export const smallKeysMax = 256
export const smallBytesMax = 4_096

export const isSmall = (mutations: ReadonlyArray<Mutation>): boolean => {
  if (mutations.length > smallKeysMax) return false
  let bytes = 0
  for (const { key } of mutations) bytes += key.length
  return bytes <= smallBytesMax
}

/** Returns true if a small transaction needs only one prewrite request, as far as the cached regions tell. */
export const isOneSmallRequest = (txn: CommittingTxn, mutations: ReadonlyArray<Mutation>): boolean =>
  isSmall(mutations) && fitsOneRequest(txn.parts.routing.cache, mutations)

/**
 * Returns the protocol that a prewrite request with `keys` mutations asks for. It is chosen for each request, because a
 * split can divide a one-phase request into several. A merge cannot undo that: some keys may have locks by then, and a
 * one-phase commit would leave those behind.
 */
export const protocolOf = (plan: CommitPlan, keys: number): "onePhase" | "asyncCommit" | "twoPhase" => {
  if (!plan.mayCommitInPrewrite) return "twoPhase"
  if (keys === plan.mutations.length && !plan.wasDivided) return "onePhase"
  return plan.allowsAsyncCommit ? "asyncCommit" : "twoPhase"
}

/**
 * Builds the plan of a transaction without read validation. The commit timestamp will be above `newestTs`. If that is
 * undefined, the stores obtain a fresh timestamp themselves.
 */
export const makePlan = (
  txn: CommittingTxn,
  mutations: ReadonlyArray<Mutation>,
  startTs: bigint,
  newestTs: bigint | undefined
): CommitPlan => {
  const writing = txn.writing(startTs, (mutations[0] as Mutation).key)
  txn.parts.reruns.onCommit(writing.startTs)
  if (newestTs === undefined) txn.parts.routing.pd.onStoreTimestamp?.()
  const windowEndTs = windowEndOf(txn, writing.startTs, newestTs)
  return {
    ...writing,
    mutations,
    minCommitTs: (newestTs ?? startTs) + 1n,
    takesTimestamp: newestTs === undefined,
    isAtSpare: false,
    maxCommitTs: leastLimit(windowEndTs, txn.commitLimits),
    windowEndTs,
    mayCommitInPrewrite: isSmall(mutations),
    allowsAsyncCommit: isKnownToHave(txn.parts.routing, "asyncCommit"),
    checksReads: false,
    doubtsLeft: 0,
    guards: txn.rerunLock?.guardsOf(mutations, txn.writes, startTs),
    lockedAt: txn.lockedAt,
    hasLostReply: false,
    wasDivided: false
  }
}

/** After this many doubts that have proved unfounded, a prewrite locks its keys, so that busy writers cannot starve it. */
const doubtsMax = 2

/**
 * Adds read validation to a plan. If `onlyRead` is given, the store validates the reads. Otherwise the client does
 * so between the two phases.
 */
export const withReadCheck = (plan: CommitPlan, onlyRead: OnlyRead | undefined, isOneRequest: boolean): CommitPlan => ({
  ...plan,
  mayCommitInPrewrite: isOneRequest,
  allowsAsyncCommit: false,
  checksReads: true,
  // A transaction with pessimistic locks must not wait for other locks while it repeats its reads.
  doubtsLeft: isOneRequest && plan.forUpdateTs === undefined ? doubtsMax : 0,
  onlyRead
})

/** Returns the lowest of `ts` and the timestamps of the limits. */
const leastLimit = (ts: bigint, limits: ReadonlyArray<CommitLimit>): bigint => {
  let least = ts
  // A store takes 0n for no limit. The limit 1n has passed just as well.
  for (const { timestamp } of limits) if (timestamp < least) least = timestamp || 1n
  return least
}
