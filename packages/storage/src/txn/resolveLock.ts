/**
 * KvResolveLock commits or rolls back the locks of transactions whose outcome is known. If the request has `keys`, it
 * resolves only those. Otherwise it resolves all locks of these transactions in the region, on the keys that the client
 * may write.
 */
import type { ReadView } from "@reefkv/engine"
import { decodeMemcomparable, kvrpcpb, services } from "@reefkv/wire"
import type { Command, Environment, Outcome } from "../command/Command.ts"
import { keyFilterOf } from "../command/keyFilter.ts"
import { errorText } from "../command/TransactionSteps.ts"
import { commitKey } from "../mvcc/commit.ts"
import { aborted, orKeyError } from "../mvcc/KeyFailure.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { MvccTxn } from "../mvcc/MvccTxn.ts"
import { rollbackIfLocked, rollbackKey } from "../mvcc/rollback.ts"
import { locksIn } from "../mvcc/SharedLocks.ts"
import { refusalOf } from "./checks.ts"
import { commitInParts } from "./commitInParts.ts"
import { keysLockedBy, needsOfUnlock } from "./locksInRegion.ts"

const { ResolveLockResponse } = kvrpcpb

/** Commits one key at `commitTs`, or rolls it back if `commitTs` is 0n. */
const resolveKey = (txn: MvccTxn, key: MvccKey, commitTs: bigint, { mayBeFar, txnMemory }: Environment): void => {
  // Do nothing if the transaction is below the safe point and another request has already resolved the lock. The key's
  // commit record may have been collected. So may the primary key's record, whose absence the client then mistook for a
  // rollback. The request therefore cannot be verified.
  if (txn.startTs < txnMemory.safePoints.ofKeys([key.user]) && txn.lock(key)?.startTs !== txn.startTs) return
  if (commitTs === 0n) {
    // A rollback record far in the future would block the key. The transaction is already decided, so a key without its
    // lock needs no record.
    if (mayBeFar(txn.startTs)) rollbackIfLocked(txn, key)
    else rollbackKey(txn, key, { isProtected: false })
    return
  }
  commitKey(txn, key, commitTs)
  txnMemory.onCommitted(txn.startTs)
}

export const kvResolveLock: Command<kvrpcpb.ResolveLockRequest, kvrpcpb.ResolveLockResponse> = {
  method: services.Tikv.methods.KvResolveLock,
  needs: needsOfUnlock,
  regionError: (regionError) => ResolveLockResponse.create({ regionError }),
  refused: (abort) => ResolveLockResponse.create({ error: kvrpcpb.KeyError.create({ abort }) }),
  shape: {
    step: "resolve",
    startTsOf: ({ startVersion }) => startVersion,
    keysOf: ({ keys }) => keys,
    errorOf: errorText
  },
  plan: (request, env) => {
    const { commitVersion, context, keys, startVersion, txnInfos } = request
    const refusal = refusalOf(env.config, context, keys)
    if (refusal !== undefined) return { type: "answer", reply: ResolveLockResponse.create({ error: refusal }) }
    const resolved = ResolveLockResponse.create()
    const atomically = <Reply>(reply: Reply, resolve: (writes: MvccTxn["writes"]) => void) =>
      orKeyError<Outcome<Reply | kvrpcpb.ResolveLockResponse>>(
        () => {
          const writes: MvccTxn["writes"] = []
          resolve(writes)
          return { reply, writes }
        },
        (error) => ({ reply: ResolveLockResponse.create({ error }), writes: [] })
      )
    if (keys.length > 0) {
      return {
        type: "atomic",
        isAllowedOnFullDisk: true,
        keys: keys.map((key) => mvccKey(key).stored),
        run: (view) => {
          let isPartial = false
          const outcome = atomically(resolved, (writes) => {
            const txn = new MvccTxn(new MvccReader(view), startVersion, writes)
            const resolve = (key: MvccKey) => resolveKey(txn, key, commitVersion, env)
            if (commitVersion === 0n) for (const key of keys) resolve(mvccKey(key))
            else commitInParts(txn, keys, env.config, resolve)
            isPartial = txn.isPartial
          })
          return { ...outcome, isPartial }
        }
      }
    }
    const ends = new Map(
      startVersion === 0n ? txnInfos.map(({ status, txn }) => [txn, status]) : [[startVersion, commitVersion]]
    )
    return {
      type: "sweep",
      find: keysLockedBy(env.config, ({ startTs }) => ends.has(startTs), keyFilterOf(request)),
      run: (view: ReadView, found) =>
        atomically(undefined, (writes) => {
          const reader = new MvccReader(view)
          for (const key of found.map(decodeMemcomparable).map(mvccKey)) {
            // Read the lock again, because another request may have resolved it since it was found.
            const stored = reader.storedLock(key)
            for (const { startTs } of stored === undefined ? [] : locksIn(stored)) {
              const commitTs = ends.get(startTs)
              if (commitTs === undefined) continue
              if (commitTs !== 0n && commitTs <= startTs) {
                throw aborted(`transaction ${startTs} cannot have committed at ${commitTs}, before its start`)
              }
              resolveKey(new MvccTxn(reader, startTs, writes), key, commitTs, env)
            }
          }
        }),
      reply: () => resolved
    }
  }
}
