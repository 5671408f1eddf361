/**
 * The commit of a transaction, after Google's Percolator. docs/internals/commit.md has a worked example.
 *
 *   1. choose the protocol   chooseProtocol.ts   makes the `plan`
 *   2. prewrite              prewrite.ts         locks every written key, with its new value
 *   3. decide                `decide`, below     yields Committed, Conflict, Failed or Undetermined (Outcome.ts)
 *   4. clean up              cleanUp.ts          commits or rolls back the remaining locks, in the background
 *
 * Each lock names the same *primary key*. The other keys are the *secondaries*. The protocols differ in the moment at
 * which the transaction is committed:
 *
 *   one phase    all keys in one request         when the store applies the prewrite    `decideOnePhase`
 *   async        few keys, in several requests   when the last key has its lock         `decideAsync`
 *   two phases   any other transaction           when the primary key is committed      `commitTwoPhase`
 *
 * In the first two protocols the stores calculate the commit timestamp. Any store may decline by returning none, and
 * the transaction then falls back to two phases. If this process stops, the next transaction that meets one of the
 * locks finds out whether that moment was reached, and commits the lock or rolls it back once it has expired.
 *
 * A serializable transaction within one region lists its reads in the prewrite, and the store commits it in one phase
 * if they are unchanged. If the store doubts that, the client repeats them first (doubtedReads.ts). Any other
 * serializable transaction repeats its reads in the second phase (checkReads.ts).
 *
 * Most transactions never get here, because fastPath.ts commits them in one phase. settle.ts handles lost replies.
 */
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import { mustRead } from "../contract/txnErrors.ts"
import { endWithoutPrewrite } from "./beforePrewrite.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { chooseProtocol } from "./chooseProtocol.ts"
import { cleanUp } from "./cleanUp.ts"
import { staleViewOfFailure } from "./commitConditions.ts"
import type { NotSent } from "./fastPath.ts"
import { fitsOnePhase, prewriteInOnePhase } from "./largeOnePhase.ts"
import { type AbortDecision, type Decision, failed, notCommitted, type Outcome } from "./Outcome.ts"
import type { FirstRound, PrewriteFailure, Progress } from "./PrewriteRound.ts"
import { type PrewriteResult, prewrite } from "./prewrite.ts"
import { inRangeTurn } from "./rangeTurn.ts"
import { isInDoubt, settlePrewrite } from "./settle.ts"
import { commitTwoPhase } from "./twoPhase.ts"

/** Commits a transaction. It must not be interrupted. It continues where the fast path has stopped. */
export const commit = (txn: CommittingTxn, fastPath: FirstRound | NotSent): Effect.Effect<Outcome> => {
  const steps = Effect.suspend(() => {
    if (fastPath.type !== "NotSent") return runSteps(txn, fastPath.plan.mutations, fastPath)
    const mutations = txn.writes.mutations()
    return endWithoutPrewrite(txn, mutations, false) ?? inRangeTurn(txn, mutations, runSteps(txn, mutations, undefined))
  })
  const outcome = Effect.catch(steps, asFailed)
  // Protect the snapshot from garbage collection during the commit if reads must be validated, or on TiKV, where locks
  // do not hold back the safe point.
  return txn.recorded === undefined && isKnownToHave(txn.parts.routing, "protectedHistory")
    ? outcome
    : txn.holding(outcome)
}

const asFailed = (error: KvError): Effect.Effect<Outcome> => Effect.succeed(failed(error))

/** Fails only if the transaction cannot commit. While a prewrite may commit it, every error becomes a `Decision`. */
const runSteps = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  mutations: ReadonlyArray<Mutation>,
  sent: FirstRound | undefined
): Effect.fn.Return<Outcome, KvError> {
  const ended = endWithoutPrewrite(txn, mutations, sent !== undefined)
  if (ended !== undefined) return yield* ended

  const unlock = () => Effect.sync(() => txn.unlock())
  const chosen = sent?.plan ?? (yield* Effect.onError(chooseProtocol(txn, mutations), unlock))
  const first =
    sent ?? (fitsOnePhase(txn, chosen) ? yield* Effect.onError(prewriteInOnePhase(txn, chosen), unlock) : undefined)
  const plan = first?.plan ?? chosen

  const progress: Progress = { accepted: new Set(), mayHaveAllLocks: false }
  const result = yield* prewrite(txn, plan, progress, first)
  const decision = result.type === "Committed" ? result : yield* decide(txn, plan, progress, result)
  if (decision.type === "Failed" && decision.error.reason === "exists") {
    // Validate before the clean-up, because a writer that waits for the locks would make the view look stale.
    const cleanedUp = Effect.sync(() => cleanUp(txn, plan, progress, decision))
    return (yield* Effect.ensuring(staleViewOfFailure(txn), cleanedUp)) ?? decision
  }
  cleanUp(txn, plan, progress, decision)
  return decision
})

/** Step 3 of the commit, for a transaction that its prewrite has not visibly committed. */
const decide = (
  txn: CommittingTxn,
  plan: CommitPlan,
  progress: Progress,
  result: Exclude<PrewriteResult, { readonly type: "Committed" }>
): Effect.Effect<Decision> => {
  const wasInDoubt = isInDoubt(plan, progress, result)
  const goOn = (): Effect.Effect<Decision> =>
    result.type === "NeedsSecondPhase"
      ? commitTwoPhase(txn, plan, result.maxReadTs)
      : Effect.succeed(abort(txn, result, wasInDoubt))
  const decision = wasInDoubt
    ? Effect.flatMap(settlePrewrite(txn, plan, result), (settled) =>
        settled.type === "NotCommitted" ? goOn() : Effect.succeed(settled)
      )
    : goOn()
  // Stop the heartbeats after a defect too, such as an exception in the program's renewal of a commit limit.
  return Effect.ensuring(
    decision,
    Effect.sync(() => txn.stopHeartBeats())
  )
}

/** Decides about a failed prewrite that has certainly not committed the transaction. */
const abort = (txn: CommittingTxn, { error, type }: PrewriteFailure, wasInDoubt: boolean): AbortDecision => {
  const ending = type === "Refused" && !wasInDoubt ? "prewriteRefused" : "prewriteUnconfirmed"
  // Run the function again with reads, so that a store that refuses all writes does not hide that the inserted key
  // exists.
  if (txn.isPresuming && error.reason === "refused") return { type: "Conflict", ending, error: mustRead() }
  // A conflict that breaks the prewrite off is a wait that has lasted until the deadline, so a rerun is of no use.
  if (type === "Refused" && error.reason === "conflict") return { type: "Conflict", ending, error }
  return { type: "Failed", ending, error: notCommitted(error) }
}
