/** Step 1 of the commit: chooses the protocol, and obtains the timestamps that the prewrite needs. */
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { sizeOf } from "../../contract/keys.ts"
import { learnAbility, stateOfAbility } from "../../servers/abilities.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import { type CommitPlan, isOneSmallRequest, isSmall, makePlan, type OnlyRead, withReadCheck } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { needsCheck, readsForStore } from "./checkReads.ts"
import { notCommitted } from "./Outcome.ts"
import { storesTakeTimestamp } from "./storeTimestamp.ts"

export const chooseProtocol = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  mutations: ReadonlyArray<Mutation>
): Effect.fn.Return<CommitPlan, KvError> {
  if (!isSmall(mutations))
    txn.prepareFor(
      mutations.length,
      mutations.reduce((sum, one) => sum + sizeOf(one), 0)
    )
  const { deadlineMs, parts } = txn
  yield* txn.settleReads()
  if (stateOfAbility(parts.routing, "asyncCommit") === "unknown") {
    yield* Effect.mapError(learnAbility(parts.routing, "asyncCommit", deadlineMs), notCommitted)
  }
  // Use `startAt`, because a read that was not awaited can still set an older start timestamp in the meantime.
  const takenTs = txn.isUnstarted ? yield* parts.timestamp(deadlineMs) : undefined
  const startTs = takenTs === undefined ? yield* txn.timestamp : txn.startAt(takenTs)
  const newTimestamp = (onlyRead: OnlyRead): Effect.Effect<bigint | undefined, KvError> =>
    storesTakeTimestamp(txn, mutations, onlyRead) ? Effect.undefined : parts.timestamp(deadlineMs)
  if (needsCheck(txn)) {
    const onlyRead = readsForStore(txn, mutations)
    const isOneRequest = onlyRead !== undefined && isOneSmallRequest(txn, mutations)
    const checkTs = isOneRequest ? yield* newTimestamp(onlyRead) : startTs
    return withReadCheck(makePlan(txn, mutations, startTs, checkTs), onlyRead, isOneRequest)
  }
  // A small transaction needs a fresh timestamp as the lower bound of its commit timestamp. That orders it after
  // every transaction that has committed since it began, so no reader sees this commit without those earlier ones.
  if (!isSmall(mutations)) return makePlan(txn, mutations, startTs, startTs)
  if (storesTakeTimestamp(txn, mutations, undefined)) return makePlan(txn, mutations, startTs, undefined)
  return makePlan(txn, mutations, startTs, takenTs ?? (yield* parts.timestamp(deadlineMs)))
})
