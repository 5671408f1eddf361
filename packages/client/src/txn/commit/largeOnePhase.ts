/**
 * One-phase commit for a transaction that is too large for async commit, but lies in one region. One phase writes no
 * locks, which are most of the work of a bulk load. If the store declines, or the region has split, the transaction
 * falls back to two phases.
 */
import { Effect, Result } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { sizeOf } from "../../contract/keys.ts"
import { holds } from "../../routing/RegionCache.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { prewriteCommand } from "./commitCommands.ts"
import { renewLimits } from "./commitConditions.ts"
import { windowEndOf } from "./commitWindow.ts"
import { answered, type FirstRound } from "./PrewriteRound.ts"
import { planAfterOnePhase } from "./settle.ts"

/**
 * The maximum number of keys. It is limited because the store processes all keys without yielding to its event loop.
 */
export const onePhaseKeysMax = 8_192
/**
 * The maximum size of the mutations. The request becomes one Raft entry, which can be three times as large and is
 * limited to 8 MiB by default.
 */
export const onePhaseBytesMax = 2 * 2 ** 20

/**
 * Returns true if a large transaction can try one-phase commit. Only ReefKV's stores get such a request, because TiKV's
 * own clients never send one.
 */
export const fitsOnePhase = ({ parts: { routing } }: CommittingTxn, plan: CommitPlan): boolean => {
  const { checksReads, mayCommitInPrewrite, mutations, onlyRead } = plan
  const [first, last] = [mutations[0], mutations.at(-1)]
  if (first === undefined || last === undefined || mutations.length > onePhaseKeysMax) return false
  if (mayCommitInPrewrite || (checksReads && onlyRead === undefined) || !isKnownToHave(routing, "largeOnePhase"))
    return false
  const region = routing.cache.locate(first.key)
  // The mutations are sorted, so all are in one region if the first and the last are.
  if (region === undefined || !holds(region, last.key)) return false
  return mutations.reduce((sum, one) => sum + sizeOf(one), 0) <= onePhaseBytesMax
}

/**
 * Sends the one-phase prewrite. Returns undefined if nothing was written, and the caller must send the prewrite of
 * `inTwoPhases` instead.
 */
export const prewriteInOnePhase = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  inTwoPhases: CommitPlan
): Effect.fn.Return<FirstRound | undefined, KvError> {
  const { deadlineMs, parts } = txn
  const { codec, runner } = parts.routing
  const newestTs = yield* parts.timestamp(deadlineMs)
  const minCommitTs = newestTs + 1n
  const windowEndTs = windowEndOf(txn, inTwoPhases.startTs, newestTs)
  // Renew the commit limits first. The body of a large transaction often outlasts them, and the store would then
  // decline.
  const limits = yield* renewLimits(txn, minCommitTs)
  // If the renewal fails, fall back to two phases. The second phase checks the limits again, and reports the conflict.
  if (limits.type === "Conflict") return undefined
  const lowestTs: bigint = limits.lowestTs ?? windowEndTs
  const plan: CommitPlan = {
    ...inTwoPhases,
    minCommitTs,
    maxCommitTs: lowestTs < windowEndTs ? lowestTs : windowEndTs,
    windowEndTs,
    mayCommitInPrewrite: true,
    allowsAsyncCommit: false
  }
  const { command, taken } = prewriteCommand(codec, plan.mutations, plan)
  const sent = yield* Effect.result(runner.runUntil(command, txn.answerDeadlineMs))
  const next = planAfterOnePhase(plan, inTwoPhases)
  if (Result.isFailure(sent)) {
    return next === inTwoPhases && sent.failure.code === "too-large"
      ? undefined
      : { type: "Unanswered", plan: next, error: sent.failure }
  }
  return answered(next, sent.success.reply.value, taken())
})
