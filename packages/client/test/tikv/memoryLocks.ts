/**
 * While TiKV writes a commit in one phase, its keys have locks in memory. A read that meets one gets it as the error of the whole
 * reply, where ReefKV waits. Source: tikv `src/storage/mod.rs`, `prepare_snap_ctx` and `scan`; `src/server/service/kv.rs`,
 * `future_batch_get` and `future_scan`.
 */
import { equalBytes, keyInRange, kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

type Read = Pick<kvrpcpb.GetRequest, "context" | "version">
const { Op } = kvrpcpb
const highest = (...all: ReadonlyArray<bigint>): bigint => all.toSorted((a, b) => Number(b - a))[0]

export const memoryLocks: Behaviour<{
  /** The next read of a key of the last such commit gets its lock, as if the read had arrived during the commit. */
  readonly meetMemoryLock: () => void
}> = () => {
  const writing = new Set<ReadonlyArray<kvrpcpb.LockInfo>>()
  let last: ReadonlyArray<kvrpcpb.LockInfo> = []
  let forced: ReadonlyArray<kvrpcpb.LockInfo> = []
  let maxTs = 0n

  const errorFor = ({ context, version }: Read, covers: (key: Uint8Array) => boolean) => {
    if (version !== TIMESTAMP_MAX && !context?.staleRead) maxTs = highest(maxTs, version)
    // Source: tikv `components/txn_types/src/lock.rs`, `check_ts_conflict_si`.
    const blocks = ({ key, lockVersion, minCommitTs }: kvrpcpb.LockInfo): boolean =>
      minCommitTs <= version && !context?.resolvedLocks.includes(lockVersion) && covers(key)
    for (const locks of [forced, ...writing]) {
      const locked = locks.find(blocks)
      if (locked === undefined) continue
      if (locks === forced) forced = []
      return kvrpcpb.KeyError.create({ locked })
    }
    return undefined
  }
  return {
    hooks: {
      meetMemoryLock: () => {
        forced = last
      }
    },
    calls: {
      KvPrewrite: async (request, next) => {
        if (!request.tryOnePc && !request.useAsyncCommit) return next(request)
        const { forUpdateTs, lockTtl, mutations, primaryLock, startVersion, txnSize, useAsyncCommit } = request
        const minCommitTs = highest(request.minCommitTs, highest(maxTs, startVersion, forUpdateTs) + 1n)
        const shared = { primaryLock, lockVersion: startVersion, lockTtl, txnSize, minCommitTs, useAsyncCommit }
        const locks = mutations
          .filter(({ op }) => op !== Op.Lock && op !== Op.CheckNotExists)
          .map(({ key, op }) =>
            kvrpcpb.LockInfo.create({
              ...shared,
              key,
              lockType: op === Op.Del ? op : Op.Put,
              lockForUpdateTs: forUpdateTs
            })
          )
        last = locks
        writing.add(locks)
        const reply = await next(request).finally(() => writing.delete(locks))
        // TiKV goes on after a locked key, and reports the timestamp of the others. Source: tikv `commands/prewrite.rs`.
        const isPartlyLocked = reply.errors[0]?.locked !== undefined && reply.errors.length < mutations.length
        return useAsyncCommit && isPartlyLocked ? { ...reply, minCommitTs } : reply
      },
      KvGet: (request, next) => {
        const error = errorFor(request, (key) => equalBytes(key, request.key))
        return error ? kvrpcpb.GetResponse.create({ error }) : next(request)
      },
      KvBatchGet: (request, next) => {
        const error = errorFor(request, (key) => request.keys.some((one) => equalBytes(one, key)))
        return error
          ? kvrpcpb.BatchGetResponse.create({ error, pairs: [kvrpcpb.KvPair.create({ error })] })
          : next(request)
      },
      KvScan: (request, next) => {
        const { endKey, reverse, startKey } = request
        const error = errorFor(request, (key) =>
          keyInRange(key, reverse ? endKey : startKey, reverse ? startKey : endKey)
        )
        return error ? kvrpcpb.ScanResponse.create({ error, pairs: [kvrpcpb.KvPair.create({ error })] }) : next(request)
      }
    }
  }
}
