/**
 * Guards against writes at timestamps far in the future. A lock, a rollback record or a version at such a timestamp
 * would block its key until that time. These functions hold back a suspicious write until the scheduler has confirmed
 * its timestamp. See docs/internals/decisions/0012.
 */
import { composeTimestamp, equalBytes, kvrpcpb, physicalMsOf } from "@reefkv/wire"
import type { Environment, UnconfirmedCommit } from "../command/Command.ts"
import { farDistance } from "../mvcc/HighestTimestamp.ts"
import type { MvccKey } from "../mvcc/MvccKey.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"

type Failed<Response> = (error: kvrpcpb.KeyError) => Response

/**
 * Locks and commits are held back only if they are more than this far ahead. A nearer timestamp may come from a
 * scheduler whose time has jumped, which a store cannot know without asking, and ordinary transactions must not wait
 * for the scheduler.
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

/**
 * Holds back a rollback record whose timestamp may be far in the future. A request that removes a lock is exempt,
 * because that lock already blocks its key.
 */
export const farRollback = <Response>(
  { hasUnlocked, startTs }: MvccTxn,
  env: Environment,
  failed: Failed<Response>
): UnconfirmedCommit<Response> | undefined =>
  !hasUnlocked && env.mayBeFar(startTs) ? held("start", startTs, failed) : undefined

/**
 * Holds back a lock whose start timestamp is a century ahead. Its TTL counts from that timestamp, so it would
 * practically never expire.
 */
export const farLock = <Response>(
  { startTs }: MvccTxn,
  env: Environment,
  failed: Failed<Response>
): UnconfirmedCommit<Response> | undefined =>
  isCenturyAhead(startTs, env) ? held("start", startTs, failed) : undefined

/**
 * Holds back a commit whose timestamp is a century ahead. Only the commit that decides a transaction can be refused,
 * because refusing a later one would leave the transaction partly committed. The lock must also be able to expire, or
 * the refusal would leave it there forever.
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

/**
 * Returns true if `key` is the prewritten primary key of an undecided two-phase transaction. An async commit is decided
 * by all its locks instead.
 */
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
