/**
 * KvResolveLock: commits or rolls back the locks of transactions whose end is known. With `keys` only there; otherwise all of
 * their locks in the region, on the keys that the client may write.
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
import { keysLockedBy, needsOfUnlock } from "./locksInRegion.ts"

const { ResolveLockResponse } = kvrpcpb

/** `commitTs` 0n: the transaction was rolled back. */
const resolveKey = (txn: MvccTxn, key: MvccKey, commitTs: bigint, { mayBeFar, txnMemory }: Environment): void => {
  // The lock is gone, so another request has resolved it. Below the safe point its commit record may be gone too, and so may that
  // of the primary key, which the client then took for a rollback. So the request cannot be checked, and changes nothing.
  if (txn.startTs < txnMemory.safePoints.ofKeys([key.user]) && txn.lock(key)?.startTs !== txn.startTs) return
  if (commitTs === 0n) {
    // A far record would block the key. The transaction is decided already, so a key without its lock needs none.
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
        run: (view) =>
          atomically(resolved, (writes) => {
            const txn = new MvccTxn(new MvccReader(view), startVersion, writes)
            for (const key of keys) resolveKey(txn, mvccKey(key), commitVersion, env)
          })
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
            // Another request may have resolved the lock since it was found.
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
