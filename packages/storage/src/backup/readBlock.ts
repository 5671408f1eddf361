/**
 * `backuppb.Backup/ReadBlock` returns a part of a range, encoded for a backup file. The client requests the blocks one
 * after another.
 *
 * For an incremental backup, the client sends a mark: the region's id, epoch and applied index at the earlier backup.
 * If the region has applied no writes since then, there is nothing to read. Otherwise the newest versions show what has
 * changed. The block contains all keys and values instead if the mark is from another region or epoch, or if a range
 * was deleted, because that leaves no versions. The changes of raw keys come from RawWrites.ts.
 *
 * Invariant: a mark's index is used only if the region's lineage proves that the data continues the mark's history. A
 * copy of a directory has the same regions, and gives the same indexes to other writes.
 */
import type { RegionHistory, RegionStatus } from "@reefkv/core"
import {
  backuppb,
  compareBytes,
  EMPTY,
  epochOf,
  kvrpcpb,
  nextKey,
  releaseOwned,
  sameEpoch,
  services,
  toRegionBound
} from "@reefkv/wire"
import type { Command, Environment, Plan, WalkPlan } from "../command/Command.ts"
import { askedRange } from "../command/Needs.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { readOf } from "../mvcc/read.ts"
import { acceptRequest } from "../raw/checks.ts"
import { storedRange } from "../raw/storedRange.ts"
import type { PageVerdict } from "../region/PageChecks.ts"
import type { Walk } from "../region/Walk.ts"
import { refusalOfRead } from "../txn/checks.ts"
import { RawChangesWalk } from "./RawChangesWalk.ts"
import { RawWalk } from "./RawWalk.ts"
import { VersionsWalk } from "./VersionsWalk.ts"

const { ReadBlockResponse, RegionMark } = backuppb

/** A block ends at the first key boundary after this many bytes. */
const blockBytes = 2 * 1024 * 1024

type Request = backuppb.ReadBlockRequest
type Response = backuppb.ReadBlockResponse

export const readBlock: Command<Request, Response> = {
  method: services.Backup.methods.ReadBlock,
  needs: (request) => ({ right: "read", ranges: [askedRange(request)] }),
  regionError: (regionError) => ReadBlockResponse.create({ regionError }),
  refused: (abort) => refused(kvrpcpb.KeyError.create({ abort })),
  isEndedByStop: true,
  onSent: ({ items }) => releaseOwned(items),
  plan: (request, env, reservation) => {
    // If no memory is available, return a placeholder. It is discarded, and the request runs again when there is
    // memory.
    if (reservation?.take(blockBytes) === false) return { type: "answer", reply: ReadBlockResponse.create() }
    const plan = request.isRaw ? planRaw(request, env) : planTxn(request, env)
    if (plan.type !== "walk" || reservation === undefined) return plan
    const reply = (): Response => {
      const block = plan.reply()
      // Reserve the excess too, because the last value can make the block larger than `blockBytes`.
      reservation.take(Math.max(0, block.items.length - blockBytes))
      return block
    }
    return { ...plan, reply }
  }
}

const refused = (error: kvrpcpb.KeyError): Response => ReadBlockResponse.create({ errors: [error] })
const refuse = (error: kvrpcpb.KeyError): Plan<Response> => ({ type: "answer", reply: refused(error) })

const planTxn = (request: Request, env: Environment): Plan<Response> => {
  const { context, endKey, keyPrefixBytes: keyFrom, sinceTs, startKey, ts } = request
  const { apiVersion } = env.config
  const refusal = refusalOfRead(
    env,
    context,
    [startKey, endKey].filter(({ length }) => length > 0),
    ts,
    askedRange(request)
  )
  // An incremental block needs the delete records since `sinceTs`. Below the safe point they may have been
  // garbage-collected.
  const hasDeletes = sinceTs >= env.txnMemory.safePoints.ofRange(askedRange(request))
  if (refusal !== undefined) return refuse(refusal)
  return orKeyError<Plan<Response>>(() => {
    const read = readOf(context, ts)
    const range = { start: toRegionBound(apiVersion, "txn", startKey), end: toRegionBound(apiVersion, "txn", endKey) }
    return blockPlan(
      hasDeletes ? request : { ...request, sinceTs: 0n },
      env,
      range,
      ts,
      (clipped, { hasAllVersions }) =>
        new VersionsWalk(read, hasAllVersions ? sinceTs : undefined, clipped, {
          bytes: blockBytes,
          keyFrom
        })
    )
  }, refuse)
}

const planRaw = (request: Request, env: Environment): Plan<Response> => {
  const { context, endKey, keyPrefixBytes: keyFrom, startKey } = request
  const { config } = env
  // A restore reads each file's range back, and the backup can be from a cluster with another API version.
  const range = storedRange(config, context, { start: startKey, end: endKey }, true)
  const accepted = acceptRequest(config, { context, cf: "" }, "refused" in range ? range.refused : undefined)
  if (typeof accepted !== "string") return refuse(kvrpcpb.KeyError.create({ abort: accepted.refused }))
  if ("refused" in range) return refuse(kvrpcpb.KeyError.create({ abort: range.refused }))
  const nowSeconds = env.nowSeconds()
  const options = { bytes: blockBytes, keyFrom }
  if (request.wantsRawChanges) env.rawWrites.onAsked()
  return blockPlan(request, env, range, undefined, (clipped, { continuesMark }, status) => {
    const { since: mark, wantsRawChanges } = request
    const isSameRange =
      status?.region.id === mark?.regionId && status?.region.regionEpoch?.version === mark?.regionEpoch?.version
    const keys =
      wantsRawChanges && continuesMark && isSameRange && status && mark
        ? env.rawWrites.keysSince(status, mark.index, clipped)
        : undefined
    return keys === undefined
      ? new RawWalk(config, nowSeconds, clipped, options)
      : new RawChangesWalk(config.apiVersion, nowSeconds, keys, options)
  })
}

type BlockWalk = VersionsWalk | RawWalk | RawChangesWalk

/** What the region's Raft log indexes show about the writes since an earlier backup. */
interface Since {
  readonly continuesMark: boolean
  readonly hasNoWrites: boolean
  /**
   * True if each change since the earlier backup has left a version: the request has a `sinceTs`, and no range was
   * deleted.
   */
  readonly hasAllVersions: boolean
}

const blockPlan = (
  { isRaw, keyPrefixBytes, since: mark, sinceTs, startKey, ts: backupTs }: Request,
  env: Environment,
  range: { readonly start: Uint8Array; readonly end: Uint8Array },
  readTs: bigint | undefined,
  walkOf: (clipped: typeof range, since: Since, status: RegionStatus | undefined) => BlockWalk
): WalkPlan<Response> => {
  let walk: BlockWalk | undefined
  let status: RegionStatus | undefined
  let history: RegionHistory | undefined
  let since: Since = { continuesMark: false, hasNoWrites: false, hasAllVersions: false }
  let hasLostMark = false
  let pages: PageVerdict = "intact"
  const onVerdict = (verdict: PageVerdict): void => {
    pages = verdict
  }
  // The key at which the client retries while the page check is pending. This is normally the start key. But the client
  // treats a key that is empty after its prefix as the end of the range, so a block that starts there covers just that
  // key, and resumes after it.
  const resumeKey = startKey.length > keyPrefixBytes ? startKey : nextKey(startKey)
  return {
    type: "walk",
    backup: { backupTs, onVerdict, rowsRead: () => walk?.rowsRead() ?? [] },
    ranges: [range],
    ...(readTs === undefined ? {} : { readTs }),
    reverse: false,
    isBackground: true,
    walk: (clipped, { id }): Walk => {
      walk = undefined
      status = env.region(id)
      history = env.history(id)
      // Use 0n for raw keys, because they have no versions.
      const earlierTs = readTs === undefined ? 0n : sinceTs
      const verdict = mark?.seen && history?.judge(mark.seen, earlierTs > 0n && env.ledAt(id, earlierTs))
      since = sinceMark(mark, earlierTs, status, verdict === "kept")
      hasLostMark = verdict === "lost"
      if (typeof pages !== "string") throw pages
      if (since.hasNoWrites) return nothing
      const end =
        pages === "pending" ? toRegionBound(env.config.apiVersion, isRaw ? "raw" : "txn", resumeKey) : clipped.end
      if (pages === "pending" && compareBytes(end, clipped.start) <= 0) return nothing
      walk = walkOf({ start: clipped.start, end }, since, status)
      return walk
    },
    reply: () => {
      const region = status?.region
      const index = status?.appliedIndex ?? 0
      const position = history?.position()
      const blockMark = RegionMark.create({
        regionId: region?.id ?? 0,
        regionEpoch: region && epochOf(region),
        index,
        seen: position && { ...position, index: Math.max(position.index, index) },
        hasNewer: walk instanceof VersionsWalk && walk.hasNewer
      })
      if (walk instanceof VersionsWalk && walk.locked.length > 0)
        return ReadBlockResponse.create({ errors: walk.locked })
      return ReadBlockResponse.create({
        items: walk?.items.finish() ?? EMPTY,
        count: walk?.items.count ?? 0,
        nextKey: pages === "pending" && !since.hasNoWrites ? resumeKey : (walk?.next ?? EMPTY),
        hasChangesOnly: since.hasNoWrites || since.hasAllVersions || walk instanceof RawChangesWalk,
        continuesMark: since.continuesMark,
        hasLostMark,
        mark: blockMark
      })
    }
  }
}

const nothing: Walk = { over: true, refusal: undefined, step: () => 0 }

const sinceMark = (
  mark: backuppb.RegionMark | undefined,
  sinceTs: bigint,
  status: RegionStatus | undefined,
  continuesMark: boolean
): Since => {
  const isKnown =
    continuesMark &&
    mark?.regionEpoch !== undefined &&
    status?.region.id === mark.regionId &&
    sameEpoch(epochOf(status.region), mark.regionEpoch)
  return {
    continuesMark,
    hasNoWrites: isKnown && !mark.hasNewer && status.lastWriteIndex <= mark.index,
    hasAllVersions: isKnown && sinceTs > 0n && status.lastDeleteRangeIndex <= mark.index
  }
}
