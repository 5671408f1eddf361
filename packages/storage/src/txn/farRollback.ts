/** A rollback record is a write conflict for each transaction that starts before it. A far one would block its key. */
import { kvrpcpb, physicalMsOf } from "@reefkv/wire"
import type { Environment, UnconfirmedCommit } from "../command/Command.ts"
import { farDistance } from "../mvcc/HighestTimestamp.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"

/**
 * Holds back the writes of a rollback until the scheduler has shown that its start timestamp is not far. A request that
 * removes a lock is not held back, because that lock blocks its key already.
 */
export const farRollback = <Response>(
  { startTs, writes }: MvccTxn,
  { mayBeFar }: Environment,
  failed: (error: kvrpcpb.KeyError) => Response
): UnconfirmedCommit<Response> | undefined => {
  if (!mayBeFar(startTs) || writes.some((write) => write.type === "delete" && write.cf === "lock")) return undefined
  const onFuture = (aheadMs: number): Response => {
    const abort =
      `the start timestamp ${startTs} is ${aheadMs + physicalMsOf(farDistance)} ms in the future, so its rollback ` +
      "would block the key until then. This request wrote nothing. Use timestamps from the scheduler"
    return failed(kvrpcpb.KeyError.create({ abort }))
  }
  return { ts: startTs - farDistance, onFuture }
}
