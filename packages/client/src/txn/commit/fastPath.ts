/**
 * The fast path that commits most transactions, using callbacks instead of a fiber. One request obtains a timestamp,
 * unless the store does that itself and the transaction has a start or gets a spare one (storeTimestamp.ts). A second
 * request prewrites all keys and commits them in one phase. If anything else happens, commit.ts continues from that
 * point.
 */
import type { Mutation } from "../buffer/Mutation.ts"
import { QueueWait } from "../locks/QueueWait.ts"
import { changedScans, obstacleTo } from "./beforePrewrite.ts"
import { isOneSmallRequest, makePlan, withReadCheck } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { needsCheck, readsForStore } from "./checkReads.ts"
import { prewriteCommand } from "./commitCommands.ts"
import { type Committed, committed } from "./Outcome.ts"
import { answered, type FirstRound, isCommittedInOnePhase } from "./PrewriteRound.ts"
import { startAtSpare, storesTakeTimestamp } from "./storeTimestamp.ts"

/** Unless the result is `Committed`, `commit` must continue. `NotSent` means that no prewrite was sent. */
export type FastPathResult = Committed | FirstRound | NotSent
export interface NotSent {
  readonly type: "NotSent"
}

export const notSent: NotSent = { type: "NotSent" }

/** Tries the fast path, which is only for transactions that have locked no keys. Calls `done` exactly once. */
export const tryFastPath = (txn: CommittingTxn, done: (result: FastPathResult) => void): void => {
  const { commits, kept, routing, spares, timestamps } = txn.parts
  const { codec, runner } = routing
  const mutations = txn.writes.mutations()
  if (mutations.length === 0) return void done(committed)
  const checksReads = needsCheck(txn)
  const onlyRead = checksReads ? readsForStore(txn, mutations) : undefined
  const sinceMs = runner.nowMs()
  if (
    txn.holdsLocks ||
    txn.hasTwoTimestamps ||
    txn.writes.hasHiddenInserts ||
    obstacleTo(txn, mutations, sinceMs) !== undefined ||
    !isOneSmallRequest(txn, mutations) ||
    (checksReads && onlyRead === undefined) ||
    // Beside other commits, such a transaction needs a turn that lasts until its outcome is known (rangeTurn.ts).
    (commits.size > 0 && changedScans(txn, mutations).length > 0)
  ) {
    return void done(notSent)
  }

  // Wait behind this client's earlier commits of the same keys.
  const wait = new QueueWait(txn.parts, commits, () => [
    ...mutations.map(({ key }) => key),
    ...changedScans(txn, mutations)
  ])
  const { awaitedIndex } = wait.position
  const isOverwrite = !txn.isPresuming
  const leave = (result: FastPathResult): void => {
    wait.leave()
    done(result)
  }
  const send = (startTs: bigint, newestTs: bigint | undefined, isAtSpare = false): void => {
    if (!txn.isUnstarted && kept.needsCheck(txn.lockTsMs)) return void leave(notSent)
    const plain = makePlan(txn, mutations, txn.startAt(startTs), newestTs)
    const plan = checksReads ? withReadCheck(plain, onlyRead, true) : plain
    plan.isAtSpare = isAtSpare
    const { command, taken } = prewriteCommand(codec, mutations, plan)
    const sentMs = runner.nowMs()
    runner.send(command, txn.answerDeadlineMs, {
      onReply: ({ value }) => {
        spares.add(value.spareTs, sentMs)
        if (isAtSpare && isOverwrite && value.errors.length > 0) spares.onOverwriteRefused()
        leave(isCommittedInOnePhase(value) ? committed : answered(plan, value, taken()))
      },
      onFail: (error) => leave({ type: "Unanswered", plan, error })
    })
  }
  wait.whenReady(txn.deadlineMs, () => {
    if (awaitedIndex !== undefined) {
      txn.call.contention.onWaited((mutations[awaitedIndex] as Mutation).key, runner.nowMs() - sinceMs)
      if (obstacleTo(txn, mutations, runner.nowMs()) !== undefined) return leave(notSent)
    }
    const takesTimestamp = storesTakeTimestamp(txn, mutations.slice(0, 1), onlyRead)
    const isAtSpare = takesTimestamp && !checksReads && startAtSpare(txn, { isOverwrite })
    if (takesTimestamp && txn.startTs !== undefined) return send(txn.startTs, undefined, isAtSpare)
    timestamps.takeAtOnce(
      (ts) => send(ts, takesTimestamp ? undefined : ts),
      () => leave(notSent),
      txn.deadlineMs
    )
  })
}
