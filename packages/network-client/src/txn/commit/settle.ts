/**
 * Determines the outcome of a transaction whose last request was refused, although an earlier request may have
 * committed it. That earlier request may still be in flight, or its commit record may have been garbage-collected by
 * now.
 */
import { Effect } from "effect"
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { mayBeApplied } from "../../routing/callErrors.ts"
import { refusalOf, type TxnParts } from "../attempt/TxnParts.ts"
import { checkSecondaryLocksCommand, getCommand, plainRead } from "../requests/commands.ts"
import type { Prewriting } from "./commitCommands.ts"

export const undetermined = ({ code, message }: KvError): KvError => {
  // Remove the claim that nothing was written. It holds for the failed request, but an earlier request may have
  // written.
  const why = message.replace(nothingWritten, "").replace(`; ${mayBeApplied}`, "")
  return new KvError({
    reason: "undetermined",
    code,
    message: `transaction: the outcome is unknown (${why}); ${mayBeApplied}`
  })
}

/**
 * Fails with `undetermined` unless the region of `key` still has all records since `startTs`. A missing commit record
 * only proves that there was no commit if nothing was garbage-collected.
 */
export const checkRecordsKept = (
  { kept, routing: { codec, runner } }: TxnParts,
  key: Uint8Array,
  startTs: bigint,
  deadlineMs: number
): Effect.Effect<void, KvError> =>
  Effect.flatMap(runner.runUntil(getCommand(codec, key, plainRead(startTs)), deadlineMs), ({ reply: { value } }) =>
    value.error === undefined || value.error.locked !== undefined ? Effect.void : Effect.fail(refusalOf(value.error))
  ).pipe(
    Effect.flatMap(() => kept.check(startTs, Number.NEGATIVE_INFINITY, deadlineMs)),
    Effect.mapError(undetermined)
  )

/**
 * Resolves a small transaction as another client would: it has committed if each key has its lock or its committed
 * version. A key with neither gets a rollback record, which blocks delayed prewrites. Returns the commit timestamp, or
 * 0n if the prewrites have not committed the transaction and no longer can.
 */
export const settleSmall = Effect.fnUntraced(function* (
  parts: TxnParts,
  { mutations, startTs }: Prewriting,
  deadlineMs: number
): Effect.fn.Return<bigint, KvError> {
  let committedTs = 0n
  let lockedTs = 0n
  let isInTwoPhases = false
  let rolledBack: Uint8Array | undefined
  const asked = parts.each(
    mutations.map(({ key }) => ({ key })),
    deadlineMs,
    (group) => checkSecondaryLocksCommand(parts.routing.codec, group, startTs),
    ({ value }, [first]) => {
      if (value.error !== undefined) return refusalOf(value.error)
      if (value.commitTs !== 0n) committedTs = value.commitTs
      else if (value.locks.length === 0) rolledBack = first?.key
      for (const { minCommitTs, useAsyncCommit } of value.locks) {
        if (!useAsyncCommit) isInTwoPhases = true
        if (minCommitTs > lockedTs) lockedTs = minCommitTs
      }
      return undefined
    }
  )
  yield* Effect.mapError(asked, undetermined)
  if (committedTs !== 0n) return committedTs
  if (rolledBack === undefined) return isInTwoPhases ? 0n : lockedTs
  yield* checkRecordsKept(parts, rolledBack, startTs, deadlineMs)
  return 0n
})
