/**
 * A replica serves a stale read only below its safe timestamp, which can be 20 s old. Here it always is.
 * Source: tikv `src/config/mod.rs`, `advance_ts_interval`; `components/raftstore/src/store/worker/read.rs`, `check_stale_read_safe`.
 */
import { composeTimestamp, errorpb } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

const lag = composeTimestamp(20_000, 0)

export const staleReads: Behaviour = (tikv) => {
  const onRead = async (request, next, { method }) => {
    const { context, version } = request
    if (!context?.staleRead) return next(request)
    const safeTs = (await tikv.timestamp()) - lag
    if (version <= safeTs) return next(request)
    // A leader falls back to an ordinary read, and only a leader serves one.
    const reply = await next({ ...request, context: { ...context, staleRead: false, replicaRead: false } })
    if (!reply.regionError?.notLeader) return reply
    return method.response.create({
      regionError: errorpb.Error.create({
        message: "data is not ready",
        dataIsNotReady: { regionId: context.regionId, peerId: context.peer.id, safeTs }
      })
    })
  }
  return { calls: { KvGet: onRead, KvBatchGet: onRead, KvScan: onRead } }
}
