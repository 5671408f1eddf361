/**
 * UnsafeDestroyRange: deletes a range from all data families, in every region that it touches. Clients send it to every
 * store at once and promise not to use the range any more.
 *
 * TiKV deletes the range from each store's engine, past Raft. Here the leaders delete it through their logs, because
 * replicas are compared by hash: one that deletes before the others would count as damaged.
 *
 *   for each region on this store: read through its leader ─▶ no key in the range: done
 *                                                          └▶ keys: propose their deletion, wait, read again
 *
 * A follower's proposal is refused; the follower then waits until the leader's store has deleted the range. It may not
 * leave the region to that store and answer success, since the leader can change between the calls:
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
import { readFailure } from "./readFailure.ts"
import { checkBoundSizes } from "./sizeLimits.ts"

/** How long regions may take to be emptied: several elections. Clients repeat a call that failed. */
export const destroyRangeMsMax = 30_000
/** Between two looks at a region that still holds keys. */
const lookAgainMs = 100
/** Regions of one call that are worked on at once. */
const regionsAtOnceMax = 16

const families = ["default", "lock", "write"] as const

const replyWith = (error: string) => kvrpcpb.UnsafeDestroyRangeResponse.create({ error })

export const unsafeDestroyRange: Command<kvrpcpb.UnsafeDestroyRangeRequest, kvrpcpb.UnsafeDestroyRangeResponse> = {
  method: services.Tikv.methods.UnsafeDestroyRange,
  needs: () => ({ right: "admin" }),
  // The Go client looks at `error` alone: a region error would count as success.
  regionError: ({ message }) => replyWith(message),
  refused: replyWith,
  isEndedByStop: true,
  undone: ({ error }) => error,
  plan: ({ endKey, startKey }, { config }) => {
    // TiKV ends its process for an open bound: the range would be everything before or after a key.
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
    // As in TiKV, the keys are those of transactions in every API version: memcomparable in the region's form.
    const range = {
      start: toRegionKey(config.apiVersion, "txn", startKey),
      end: toRegionKey(config.apiVersion, "txn", endKey)
    }
    return { type: "store", run: (store) => Effect.map(destroyRange(store, range), replyWith) }
  }
}

/** Answers "" when no region of this store holds anything in the range, else what is left and why. */
const destroyRange = Effect.fnUntraced(function* (store: StoreAccess, range: KeyRange): Effect.fn.Return<string> {
  const limitMs = store.monotonicMs() + destroyRangeMsMax
  const deadlineMs = store.deadlineMs === 0 ? limitMs : Math.min(limitMs, store.deadlineMs)
  /** By region id, the version that was emptied. A later one may have got keys of the range by a merge. */
  const done = new Map<RegionId, number>()
  for (;;) {
    // Read anew each time: regions split, merge, and come to this store or leave it.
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
    // Not earlier: the server tells by the time whether the caller's deadline has ended the call.
    if (store.monotonicMs() >= deadlineMs) return left
  }
})

/** Undefined once the region was seen to hold nothing in the range; else why it still may. */
const emptyRegion = Effect.fnUntraced(function* (
  { router }: StoreAccess,
  region: metapb.Region,
  range: KeyRange,
  deadlineMs: number
): Effect.fn.Return<string | undefined> {
  const start = compareBytes(range.start, region.startKey) < 0 ? region.startKey : range.start
  const end = compareEnds(range.end, region.endKey) > 0 ? region.endKey : range.end
  const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs }
  // A replica read holds every write that was acknowledged before, also on a follower that is behind.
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
