/**
 * A lock, a rollback record or a version at a far timestamp blocks its key until that time. These functions hold back
 * such writes until the scheduler has shown that the timestamp is not far. See docs/decisions/0012.
 */
import { composeTimestamp, equalBytes, kvrpcpb, physicalMsOf } from "@reefkv/wire"
import type { Environment, UnconfirmedCommit } from "../command/Command.ts"
import { farDistance } from "../mvcc/HighestTimestamp.ts"
import type { MvccKey } from "../mvcc/MvccKey.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"

type Failed<Response> = (error: kvrpcpb.KeyError) => Response

/**
 * Locks and commits are held back only beyond this distance. Without asking, a store cannot tell a nearer timestamp from
 * one of a scheduler whose time has jumped, and ordinary transactions must not wait for the scheduler.
 */
const century: bigint = composeTimestamp(100 * 365 * 86_400_000, 0)

const isCenturyAhead = (ts: bigint, { nowSeconds, txnMemory }: Environment): boolean =>
  ts > txnMemory.schedulerTs + century && ts > composeTimestamp(nowSeconds() * 1_000, 0) + century

const held = <Response>(
  name: "start" | "commit",
  ts: bigint,
  failed: Failed<Response>
): UnconfirmedCommit<Response> => ({
  ts: ts - farDistance,
  onFuture: (aheadMs) => {
    const abort =
      `the ${name} timestamp ${ts} is ${aheadMs + physicalMsOf(farDistance)} ms in the future, so it would block the ` +
      "key until then. This request wrote nothing. Use timestamps from the scheduler"
    return failed(kvrpcpb.KeyError.create({ abort }))
  }
})

/** A request that removes a lock is not held back, because that lock blocks its key already. */
export const farRollback = <Response>(
  { hasUnlocked, startTs }: MvccTxn,
  env: Environment,
  failed: Failed<Response>
): UnconfirmedCommit<Response> | undefined =>
  !hasUnlocked && env.mayBeFar(startTs) ? held("start", startTs, failed) : undefined

/** A lock expires some time after its start timestamp. */
export const farLock = <Response>(
  { startTs }: MvccTxn,
  env: Environment,
  failed: Failed<Response>
): UnconfirmedCommit<Response> | undefined =>
  isCenturyAhead(startTs, env) ? held("start", startTs, failed) : undefined

/**
 * Only the commit that decides a transaction can be refused. Refusing a later one would leave the transaction partly
 * committed. The lock must also be able to expire, or the refusal would leave it for ever.
 */
export const farCommit = <Response>(
  txn: MvccTxn,
  keys: ReadonlyArray<MvccKey>,
  commitTs: bigint,
  env: Environment,
  failed: Failed<Response>
): UnconfirmedCommit<Response> | undefined =>
  isCenturyAhead(commitTs, env) && !isCenturyAhead(txn.startTs, env) && keys.some((key) => isDecidedAt(txn, key))
    ? held("commit", commitTs, failed)
    : undefined

/** True for the prewritten primary key of an undecided transaction. An async commit is decided by its locks instead. */
const isDecidedAt = ({ reader, startTs }: MvccTxn, key: MvccKey): boolean => {
  const lock = reader.lock(key)
  return (
    lock?.startTs === startTs &&
    lock.type !== "pessimistic" &&
    lock.secondaries === undefined &&
    equalBytes(lock.primary, key.user) &&
    reader.outcome(key, startTs).type === "unknown"
  )
}
