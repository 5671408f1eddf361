/**
 * TiKV keeps pessimistic locks in the leader's memory, and answers before they are replicated, so a crash loses them.
 * Source: tikv `src/server/lock_manager/config.rs`, `pipelined` and `in_memory`; `src/storage/txn/actions/prewrite.rs`, `check_lock`.
 */
import { kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import type { Behaviour, ServerId } from "./Behaviour.ts"

/** The newest requests are kept. */
const rememberedMax = 1_024

export const lostLocks: Behaviour<{
  /** Removes all pessimistic locks. Their regions must not have changed. The result sends their requests again, as late duplicates. */
  readonly losePessimisticLocks: () => Promise<() => Promise<void>>
}> = (tikv) => {
  const taken: Array<{ readonly request: kvrpcpb.PessimisticLockRequest; readonly storeId: ServerId }> = []
  const losePessimisticLocks = async () => {
    const lost = taken.splice(0)
    for (const { request, storeId } of lost) {
      const { context, mutations, startVersion } = request
      const keys = mutations.map(({ key }) => key)
      const removal = kvrpcpb.PessimisticRollbackRequest.create({
        context,
        keys,
        startVersion,
        forUpdateTs: TIMESTAMP_MAX
      })
      const { regionError } = await tikv.direct("KVPessimisticRollback", removal, storeId)
      if (regionError) throw new Error(`a lock could not be removed: ${regionError.message}`)
    }
    return async () => {
      for (const { request, storeId } of lost) await tikv.direct("KvPessimisticLock", request, storeId)
    }
  }
  return {
    hooks: { losePessimisticLocks },
    calls: {
      KvPessimisticLock: async (request, next, { storeId }) => {
        const reply = await next(request)
        if (reply.errors.length === 0 && !reply.regionError) taken.push({ request, storeId })
        if (taken.length > rememberedMax) taken.shift()
        return reply
      }
    }
  }
}
