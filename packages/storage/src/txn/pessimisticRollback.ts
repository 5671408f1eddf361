/**
 * KVPessimisticRollback removes pessimistic locks of a transaction without leaving a rollback record. If the request
 * has no keys, it removes all such locks in the region, on the keys that the client may write.
 */
import { decodeMemcomparable, kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { keyFilterOf } from "../command/keyFilter.ts"
import { errorText } from "../command/TransactionSteps.ts"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { MvccTxn } from "../mvcc/MvccTxn.ts"
import { refusalOf } from "./checks.ts"
import { keysLockedBy, needsOfUnlock } from "./locksInRegion.ts"

const { PessimisticRollbackResponse } = kvrpcpb

export const kvPessimisticRollback: Command<kvrpcpb.PessimisticRollbackRequest, kvrpcpb.PessimisticRollbackResponse> = {
  method: services.Tikv.methods.KVPessimisticRollback,
  needs: needsOfUnlock,
  regionError: (regionError) => PessimisticRollbackResponse.create({ regionError }),
  refused: (abort) => PessimisticRollbackResponse.create({ errors: [kvrpcpb.KeyError.create({ abort })] }),
  shape: {
    step: "rollback",
    startTsOf: ({ startVersion }) => startVersion,
    keysOf: ({ keys }) => keys,
    errorOf: errorText
  },
  plan: (request, { config }) => {
    const { context, forUpdateTs, keys, startVersion } = request
    const refusal = refusalOf(config, context, keys)
    if (refusal !== undefined) {
      return { type: "answer", reply: PessimisticRollbackResponse.create({ errors: [refusal] }) }
    }
    // Keep a lock with a higher `forUpdateTs`, which a later statement of the transaction has taken.
    const isMeant = (lock: LockRecord): boolean =>
      lock.type === "pessimistic" && lock.startTs === startVersion && lock.forUpdateTs <= forUpdateTs
    const unlock = (txn: MvccTxn, users: ReadonlyArray<Uint8Array>) => {
      for (const key of users.map(mvccKey)) {
        const lock = txn.lock(key)
        if (lock !== undefined && isMeant(lock)) txn.unlock(key)
      }
      return txn.writes
    }
    const reply = PessimisticRollbackResponse.create()
    if (keys.length > 0) {
      return {
        type: "atomic",
        isAllowedOnFullDisk: true,
        keys: keys.map((key) => mvccKey(key).stored),
        run: (view) => ({ reply, writes: unlock(new MvccTxn(new MvccReader(view), startVersion), keys) })
      }
    }
    return {
      type: "sweep",
      find: keysLockedBy(config, isMeant, keyFilterOf(request)),
      run: (view, found) => ({
        reply: undefined,
        writes: unlock(new MvccTxn(new MvccReader(view), startVersion), found.map(decodeMemcomparable))
      }),
      reply: () => reply
    }
  }
}
