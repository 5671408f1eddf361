/**
 * UnsafeDestroyRange deletes a range from all data column families, in every region that the range touches. Clients
 * send it to all stores at once, and promise not to use the range any more.
 *
 * TiKV deletes the range directly from each store's engine, bypassing Raft. Here the leaders delete it through their
 * Raft logs, because replicas are compared by hash, and a replica that deleted earlier than the others would count as
 * damaged.
 *
 *   for each region on this store: read through its leader ─▶ no key in the range: done
 *                                                          └▶ keys: propose their deletion, wait, read again
 *
 * A follower's proposal is refused, so the follower waits until the leader's store has deleted the range. It must not
 * simply report success, because the leader can change between the calls:
 *
 *   1. Store B follows region R, answers success, and is made the leader of R.
 *   2. Store A, the leader until then, receives its call, follows R as well, and answers success.
 *   3. Both have answered, and no store has deleted anything of R.
 */
import { type RegionError, toErrorpb } from "@reefkv/core"
import {
  compareBytes,
  compareEnds,
  epochOf,
  type KeyRange,
  kvrpcpb,
  type metapb,
  printable,
  type RegionId,
  rangesOverlap,
  services,
  toRegionKey
} from "@reefkv/wire"
import { Effect } from "effect"
import type { Command, StoreAccess } from "../command/Command.ts"
import { checkBoundSizes } from "../command/sizeLimits.ts"
import { readFailure } from "../region/readFailure.ts"

/** The timeout for emptying all regions, which allows for several elections. Clients retry a call that failed. */
export const destroyRangeMsMax = 30_000
/** The interval at which a region that still holds keys is checked again. */
const lookAgainMs = 100
/** The number of regions that one call works on concurrently. */
const regionsAtOnceMax = 16

const families = ["default", "lock", "write"] as const

const replyWith = (error: string) => kvrpcpb.UnsafeDestroyRangeResponse.create({ error })

export const unsafeDestroyRange: Command<kvrpcpb.UnsafeDestroyRangeRequest, kvrpcpb.UnsafeDestroyRangeResponse> = {
  method: services.Tikv.methods.UnsafeDestroyRange,
  needs: () => ({ right: "admin" }),
  // Report a region error in `error`, because the Go client reads only that field and would otherwise assume success.
  regionError: ({ message }) => replyWith(message),
  refused: replyWith,
  isEndedByStop: true,
  undone: ({ error }) => error,
  plan: ({ endKey, startKey }, { config }) => {
    // Refuse an open bound, which would delete everything before or after a key. TiKV crashes on such a request.
    if (startKey.length === 0 || endKey.length === 0) {
      const reply = replyWith("UnsafeDestroyRange needs a start key and an end key; one is empty")
      return { type: "answer", reply }
    }
    const tooLarge = checkBoundSizes(config, startKey, endKey)
    if (tooLarge !== undefined) return { type: "answer", reply: replyWith(tooLarge) }
    if (compareBytes(startKey, endKey) > 0) {
      const found = `the start key ${printable(startKey)} is after the end key ${printable(endKey)}`
      return { type: "answer", reply: replyWith(`invalid range: ${found}`) }
    }
    // As in TiKV, the bounds are encoded as transactional keys in every API version.
    const range = {
      start: toRegionKey(config.apiVersion, "txn", startKey),
      end: toRegionKey(config.apiVersion, "txn", endKey)
    }
    return { type: "store", run: (store) => Effect.map(destroyRange(store, range), replyWith) }
  }
}

/**
 * Deletes the range in all regions of this store. Returns "" after a success, and otherwise a text that says what is
 * left and why.
 */
const destroyRange = Effect.fnUntraced(function* (store: StoreAccess, range: KeyRange): Effect.fn.Return<string> {
  const limitMs = store.monotonicMs() + destroyRangeMsMax
  const deadlineMs = store.deadlineMs === 0 ? limitMs : Math.min(limitMs, store.deadlineMs)
  /**
   * The epoch version at which each region was emptied, indexed by region id. A later version may have gained keys of
   * the range through a merge.
   */
  const done = new Map<RegionId, number>()
  for (;;) {
    // List the regions again each time, because they can split, merge, and move to or from this store.
    const regions = store.router
      .regions()
      .filter(
        ({ region }) =>
          done.get(region.id) !== epochOf(region).version &&
          rangesOverlap(region.startKey, region.endKey, range.start, range.end)
      )
    let left: string | undefined
    yield* Effect.forEach(
      regions,
      ({ region }) =>
        Effect.map(emptyRegion(store, region, range, deadlineMs), (reason) => {
          if (reason === undefined) done.set(region.id, epochOf(region).version)
          else left ??= `region ${region.id} still holds keys of the range: ${reason}`
        }),
      { concurrency: regionsAtOnceMax, discard: true }
    )
    if (left === undefined) return ""
    yield* Effect.sleep(Math.max(1, Math.min(lookAgainMs, deadlineMs - store.monotonicMs())))
    // Give up only once the deadline has passed, because the server uses the time to recognize that the call has timed
    // out.
    if (store.monotonicMs() >= deadlineMs) return left
  }
})

/**
 * Deletes the range in one region. Returns undefined if the region now holds nothing in the range, and otherwise the
 * reason why it still may.
 */
const emptyRegion = Effect.fnUntraced(function* (
  { router }: StoreAccess,
  region: metapb.Region,
  range: KeyRange,
  deadlineMs: number
): Effect.fn.Return<string | undefined> {
  const start = compareBytes(range.start, region.startKey) < 0 ? region.startKey : range.start
  const end = compareEnds(range.end, region.endKey) > 0 ? region.endKey : range.end
  const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs }
  // Use a replica read, which sees every write that was acknowledged before, even on a lagging follower.
  const found = yield* router.readEffect({ header, keys: [], replicaRead: true }, ({ view }) => {
    const filled = new Set<(typeof families)[number]>()
    const failure = readFailure(router, region.id, () => {
      for (const cf of families) view.scan(cf, { start, end, limit: 1, keyOnly: true }, () => void filled.add(cf))
    })
    return failure?.message ?? filled
  })
  if (typeof found === "string") return found
  if ("_tag" in found) return reasonOf(found)
  if (found.size === 0) return undefined
  const commands = [...found].map((cf) => ({ type: "deleteRange" as const, cf, start, end }))
  const written = yield* router.writeEffect({ header, commands })
  return written._tag === "Written" ? undefined : reasonOf(written)
})

const reasonOf = (error: RegionError): string => toErrorpb(error).message || error._tag
