/** Where the replies of TiKV and PD 8.5 have another form than ReefKV's. recorded.test.ts and sequences.test.ts compare them with recordings. */
import { EMPTY, type keyspacepb, kvrpcpb, type metapb } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

/** Source: tikv `src/server/raft_server.rs`, `init_store`. */
const asRegistered = (store: metapb.Store): metapb.Store => ({ ...store, deployPath: "/tikv-deploy/bin" })

/** The id is a plain field in releases, so 0 is not on the wire. */
const withPlainId = (meta: keyspacepb.KeyspaceMeta): keyspacepb.KeyspaceMeta =>
  meta.keyspace?.value === 0 ? { ...meta, keyspace: undefined } : meta

/** Releases lack `txn_lock_not_found`. Source: tikv `src/storage/errors.rs`, `extract_key_error`. */
const withLostLockAsText = async <
  Request extends { startVersion: bigint; commitVersion: bigint },
  Reply extends { error: kvrpcpb.KeyError | undefined }
>(
  request: Request,
  next: (request: Request) => Promise<Reply>
): Promise<Reply> => {
  const reply = await next(request)
  const key = reply.error?.txnLockNotFound?.key
  if (key === undefined) return reply
  const fields = `start_ts: TimeStamp(${request.startVersion}), commit_ts: TimeStamp(${request.commitVersion}), key: [${key.join(", ")}]`
  const retryable = `Error(Txn(Error(Mvcc(Error(TxnLockNotFound { ${fields} })))))`
  return { ...reply, error: kvrpcpb.KeyError.create({ retryable }) }
}

export const releasedReplies: Behaviour = () => ({
  calls: {
    GetStore: async (request, next) => {
      const reply = await next(request)
      return { ...reply, store: reply.store && asRegistered(reply.store) }
    },
    GetAllStores: async (request, next) => {
      const reply = await next(request)
      return { ...reply, stores: reply.stores.map(asRegistered) }
    },
    LoadKeyspace: async (request, next) => {
      const reply = await next(request)
      return { ...reply, keyspace: reply.keyspace && withPlainId(reply.keyspace) }
    },
    GetAllKeyspaces: async (request, next) => {
      const reply = await next(request)
      return { ...reply, keyspaces: reply.keyspaces.map(withPlainId) }
    },
    KvPessimisticLock: async (request, next) => {
      const reply = await next(request)
      for (const { deadlock } of reply.errors) if (deadlock) deadlock.deadlockKey = EMPTY
      return reply.errors[0]?.abort ? { ...reply, results: [] } : reply
    },
    KvCommit: withLostLockAsText,
    KvResolveLock: withLostLockAsText
  }
})
