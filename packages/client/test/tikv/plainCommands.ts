/** Turns off what ReefKV's stores add to TiKV's transactional commands (docs/tikv-deviations.md). */
import { errorpb, kvrpcpb, RESOLVER_SOURCE } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

/** For TiKV the source is only a label of metrics. */
const from =
  (requestSource: string) =>
  <Request extends { context: kvrpcpb.Context | undefined }, Reply>(request: Request, next: (one: Request) => Reply) =>
    next({ ...request, context: request.context && { ...request.context, requestSource } })

export const plainCommands: Behaviour<{
  /** So many commits in one phase are refused, as by a new leader. Source: tikv `src/storage/txn/commands/prewrite.rs`, `check_max_ts_synced`. */
  readonly unsyncMaxTimestamp: (commits: number) => void
}> = () => {
  let unsynced = 0
  // With this source a store removes a lock without asking whether its transaction has committed, as TiKV always does.
  const unchecked = from(RESOLVER_SOURCE)
  return {
    hooks: {
      unsyncMaxTimestamp: (commits) => {
        unsynced = commits
      }
    },
    calls: {
      KvCleanup: unchecked,
      KvBatchRollback: unchecked,
      KvResolveLock: unchecked,
      KvCheckTxnStatus: unchecked,
      // A newer rollback record is a conflict also for a rerun. Source: tikv `src/storage/txn/actions/acquire_pessimistic_lock.rs`.
      KvPessimisticLock: from(""),
      KvPrewrite: (request, next) => {
        if (unsynced === 0 || !(request.tryOnePc || request.useAsyncCommit)) return next(request)
        unsynced--
        const refusal = errorpb.Error.create({ message: "max timestamp not synced", maxTimestampNotSynced: {} })
        return kvrpcpb.PrewriteResponse.create({ regionError: refusal })
      }
    }
  }
}
