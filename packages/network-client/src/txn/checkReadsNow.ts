/**
 * The check of a serializable transaction for a store in this process. It runs within one call, before the prewrite, so that the
 * transaction can commit in one phase:
 *
 * 1. The client takes a timestamp T, and finds that the reads give the same results at T.
 * 2. The store has served a read at T, so each commit that it has not shown gets a timestamp above T.
 * 3. The prewrite allows no commit timestamp above T + 1. So no commit lies between the check and this transaction.
 *
 * If the store serves a later read before the prewrite, it needs a higher timestamp. Then it only locks the keys, and the ordinary
 * check follows (checkReads.ts). So safety does not depend on timing. In a cluster that would nearly always happen.
 */
import { equalBytes, type kvrpcpb } from "@reefkv/wire"
import { endsWithin } from "../contract/keys.ts"
import { isSameValue } from "./checkReads.ts"
import { getRequest, plainRead, scanRequest } from "./commands.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"
import type { KeyRead, RangeRead } from "./ReadSet.ts"

/** The check blocks the thread, so larger read sets are left to the ordinary one. */
const keysMax = 512
const rangesMax = 8

export const canCheckNow = ({ parts, recorded }: OpenTransaction): boolean => {
  if (recorded === undefined || parts.routing.stores.scanNow === undefined) return false
  const { hasCounts, isOverflowed, keys, ranges } = recorded.readSet
  if (hasCounts) return false
  return recorded.isSettled && !isOverflowed && keys.size <= keysMax && ranges.length <= rangesMax
}

/** False if a result differs, or the store cannot answer at once. The transaction must need a check, so that it reads at `ts`. */
export const isUnchangedNow = (open: OpenTransaction, ts: bigint): boolean => {
  const { recorded, writes } = open
  if (recorded === undefined) return false
  recorded.close()
  let hasReadAtTs = false
  for (const [id, read] of recorded.readSet.keys) {
    if (writes.canConflictAt(id)) continue
    if (!(hasReadAtTs ? hasSameNewestValue(open, read) : hasSameValue(open, read, ts))) return false
    hasReadAtTs = true
  }
  return recorded.readSet.ranges.every((read) => hasSameEntries(open, read, ts))
}

const hasSameValue = ({ parts }: OpenTransaction, { isCopied, key, value }: KeyRead, ts: bigint): boolean => {
  const { cache, codec, stores } = parts.routing
  const region = cache.locate(key)
  const reply =
    isCopied && region !== undefined ? stores.getNow?.(getRequest(codec, key, plainRead(ts), region)) : undefined
  if (reply === undefined || reply.regionError !== undefined || reply.error !== undefined) return false
  return isSameValue(value, reply.notFound ? undefined : reply.value)
}

/**
 * This read is cheaper. One read at T is enough for step 2, because the store keeps one highest timestamp for all its keys. The
 * newest value is the one at T, since the store does not answer for a key that is locked or being committed.
 */
const hasSameNewestValue = ({ parts }: OpenTransaction, { isCopied, key, value }: KeyRead): boolean => {
  const { codec, stores } = parts.routing
  const found = isCopied ? stores.newestNow?.(codec.encodeKey(key)) : undefined
  return found !== undefined && isSameValue(value, found.value)
}

/** It compares also the keys that the transaction has written. If they differ, the ordinary check decides. */
const hasSameEntries = (
  { parts }: OpenTransaction,
  { entries, keysOnly, range, reverse }: RangeRead,
  ts: bigint
): boolean => {
  const { cache, codec, stores } = parts.routing
  const region = cache.locate(range.start)
  if (entries === undefined || region === undefined || !endsWithin(range, region)) return false
  const reply = stores.scanNow?.(
    scanRequest(codec, range, plainRead(ts), { keysOnly, limit: entries.length + 1, reverse }, region)
  )
  if (reply === undefined || reply.regionError !== undefined || reply.error !== undefined) return false
  return (
    reply.pairs.length === entries.length &&
    entries.every(([key, value], i) => {
      const pair = reply.pairs[i] as kvrpcpb.KvPair
      return pair.error === undefined && equalBytes(codec.decodeKey(pair.key), key) && equalBytes(pair.value, value)
    })
  )
}
