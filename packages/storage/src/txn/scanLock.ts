/** KvScanLock: the locks in `[startKey, endKey)` of transactions that started at or before `maxVersion`. */
import type { ReadView } from "@reefkv/engine"
import { decodeMemcomparable, type KeyRange, kvrpcpb, lockBytes, nextKey, services, toRegionBound } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { askedRange } from "../command/Needs.ts"
import { lockInfoOf } from "../mvcc/LockRecord.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused, Walk } from "../region/Walk.ts"
import { refusalOf } from "./checks.ts"

const { ScanLockResponse } = kvrpcpb

export const kvScanLock: Command<kvrpcpb.ScanLockRequest, kvrpcpb.ScanLockResponse> = {
  method: services.Tikv.methods.KvScanLock,
  needs: (request) => ({ right: "read", ranges: [askedRange(request)] }),
  regionError: (regionError) => ScanLockResponse.create({ regionError }),
  refused: (abort) => ScanLockResponse.create({ error: kvrpcpb.KeyError.create({ abort }) }),
  plan: ({ context, endKey, limit, maxVersion, startKey }, { config }, reservation) => {
    const { apiVersion } = config
    const refusal = refusalOf(config, context, [])
    if (refusal !== undefined) return { type: "answer", reply: ScanLockResponse.create({ error: refusal }) }
    const locks: Array<kvrpcpb.LockInfo> = []
    return {
      type: "walk",
      readTs: maxVersion,
      ranges: [{ start: toRegionBound(apiVersion, "txn", startKey), end: toRegionBound(apiVersion, "txn", endKey) }],
      reverse: false,
      walk: (range) =>
        new LockWalk(
          range,
          maxVersion,
          limit === 0 ? Number.POSITIVE_INFINITY : limit,
          locks,
          new ReplyBudget(config.replyMaxBytes, reservation)
        ),
      reply: () => ScanLockResponse.create({ locks })
    }
  }
}

class LockWalk implements Walk {
  over = false
  refusal: Refused | undefined
  private readonly budget: ReplyBudget
  private start: Uint8Array
  private readonly end: Uint8Array
  private readonly maxTs: bigint
  private readonly limit: number
  private readonly locks: Array<kvrpcpb.LockInfo>

  constructor(
    { end, start }: KeyRange,
    maxTs: bigint,
    limit: number,
    locks: Array<kvrpcpb.LockInfo>,
    budget: ReplyBudget
  ) {
    this.budget = budget
    this.start = start
    this.end = end
    this.maxTs = maxTs
    this.limit = limit
    this.locks = locks
  }

  step(view: ReadView, entries: number): number {
    let seen = 0
    view.scan("lock", { start: this.start, end: this.end, limit: entries }, (stored, bytes) => {
      seen++
      this.start = nextKey(stored)
      const key = { user: decodeMemcomparable(stored), stored }
      // Add all locks of a shared key even if that exceeds the limit, because clients continue after the last key.
      for (const lock of locksIn(decodeStoredLock(bytes))) {
        if (lock.startTs > this.maxTs) continue
        const info = lockInfoOf(key, lock)
        if (!this.budget.takeBytes(lockBytes(info))) this.refusal = this.budget.refusal
        this.locks.push(info)
      }
      return this.locks.length < this.limit && this.refusal === undefined
    })
    this.over = seen < entries || this.locks.length >= this.limit || this.refusal !== undefined
    return seen
  }
}
