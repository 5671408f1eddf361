/**
 * One phase for a transaction that is too large for async commit, but lies in one region. It then writes no locks, which are
 * most of the work of a load. If the store declines, or the region has split, the transaction goes on in two phases.
 */
import { Effect, Result } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { sizeOf } from "../contract/keys.ts"
import { holds } from "../routing/RegionCache.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import { type Begun, PrewriteRound } from "./commitAtOnce.ts"
import { type Prewriting, prewriteCommand } from "./commitCommands.ts"
import { renewedLimit } from "./commitConditions.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"

/** The store works on all keys without yielding to its event loop. */
export const onePhaseKeysMax = 8_192
/** The request becomes one Raft entry, which can be three times as long, and has 8 MiB by default. */
export const onePhaseBytesMax = 2 * 2 ** 20

/** TiKV's clients never send such a request, so only ReefKV's stores get it. */
export const fitsOnePhase = ({ parts: { routing } }: OpenTransaction, txn: Prewriting): boolean => {
  const { checksReads, isSmall, mutations, onlyRead } = txn
  const [first, last] = [mutations[0], mutations.at(-1)]
  if (first === undefined || last === undefined || mutations.length > onePhaseKeysMax) return false
  if (isSmall || (checksReads && onlyRead === undefined) || !isKnownToHave(routing, "largeOnePhase")) return false
  const region = routing.cache.locate(first.key)
  // The mutations are in key order.
  if (region === undefined || !holds(region, last.key)) return false
  return mutations.reduce((sum, one) => sum + sizeOf(one), 0) <= onePhaseBytesMax
}

/** Returns undefined if nothing was written, and the prewrite of `inTwoPhases` has to be sent. */
export const prewriteInOnePhase = Effect.fnUntraced(function* (
  open: OpenTransaction,
  inTwoPhases: Prewriting
): Effect.fn.Return<Begun | undefined, KvError> {
  const { deadlineMs, parts } = open
  const { codec, runner } = parts.routing
  const minCommitTs = (yield* parts.timestamp(deadlineMs)) + 1n
  // The body of a large transaction often outlasts its limits, and the store would then decline.
  const maxCommitTs = yield* renewedLimit(open, minCommitTs)
  // The second phase checks the limits again, and reports the conflict.
  if (typeof maxCommitTs !== "bigint") return undefined
  const txn = { ...inTwoPhases, minCommitTs, maxCommitTs, isSmall: true, allowsAsyncCommit: false }
  const { command, taken } = prewriteCommand(codec, txn.mutations, txn)
  const sent = yield* Effect.result(runner.runUntil(command, open.answerDeadlineMs))
  // After a lost answer the transaction may have committed, so it must be settled as a small one.
  const next = txn.hasLostAnswer ? txn : inTwoPhases
  if (Result.isFailure(sent)) {
    return next === inTwoPhases && sent.failure.code === "too-large" ? undefined : { txn: next, answer: sent.failure }
  }
  const answer = new PrewriteRound()
  answer.onReply(sent.success.reply.value, taken())
  return { txn: next, answer }
})
