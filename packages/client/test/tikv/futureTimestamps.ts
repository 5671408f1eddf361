/**
 * A timestamp that PD has not reached ends a TiKV store. Only TiDB is allowed a drift.
 * Source: tikv `components/concurrency_manager/src/lib.rs`, `update_max_ts` and `double_check`, and their callers in `src/storage`.
 */
import { composeTimestamp, kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

const checkedFields: Readonly<Record<string, ReadonlyArray<string>>> = {
  KvGet: ["version"],
  KvBatchGet: ["version"],
  KvScan: ["version"],
  KvScanLock: ["maxVersion"],
  KvPrewrite: ["startVersion"],
  KvPessimisticLock: ["forUpdateTs"],
  KvCleanup: ["startVersion"],
  KvCheckSecondaryLocks: ["startVersion"],
  KvCheckTxnStatus: ["lockTs", "callerStartTs", "currentTs"]
}

export const futureTimestamps: Behaviour = (tikv) => {
  let newest = 0n
  const note = (ts: bigint): void => {
    if (ts > newest) newest = ts
  }
  return {
    calls: {
      every: async (request, next, { method }) => {
        if (request.context?.requestOrigin === kvrpcpb.RequestOrigin.RequestOriginTiDB) return next(request)
        for (const field of checkedFields[method.name] ?? []) {
          const ts: bigint = request[field]
          if (ts <= newest || ts === TIMESTAMP_MAX) continue
          note(await tikv.timestamp())
          if (ts > newest) throw tikv.forbid(`a ${field} in the future ends a TiKV store, in ${method.name}`)
        }
        return next(request)
      }
    },
    streams: {
      Tso: (client, open) =>
        open({
          ...client,
          message: (reply) => {
            if (reply.timestamp) note(composeTimestamp(reply.timestamp.physical, reply.timestamp.logical))
            client.message(reply)
          }
        })
    }
  }
}
