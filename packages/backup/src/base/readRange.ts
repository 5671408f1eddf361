/**
 * Reads a key range from a cluster, encoded for a backup's data file. If an earlier backup has recorded its position in
 * the region's Raft log (a `Mark`), the store can often determine what has changed since. In that case only the changes
 * are read.
 */
import type { Block, KvError } from "@reefkv/client"
import { backuppb, type KeyRange, metapb, nextKey } from "@reefkv/wire"
import { Data, Effect } from "effect"
import type { DataKind } from "../common/Kind.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { type Chunks, encoded } from "./dataFile.ts"
import type { Mark } from "./Manifest.ts"

/** Signals that a range was deleted while its changes were being read, so that the changes are incomplete. */
export class RangeDeleted extends Data.TaggedError("RangeDeleted") {}

/** A part of a range that was read from one region, with one epoch and one leader. */
export interface Piece {
  readonly start: Uint8Array
  readonly mark: Mark | undefined
}

export interface RangeReading {
  readonly chunks: Chunks<KvError | RangeDeleted>
  /**
   * True if the chunks contain only the changes since the earlier backup, including deleted keys. False if they contain
   * all keys.
   */
  readonly hasChangesOnly: boolean
  /** See `Block.hasLostMark`. */
  readonly hasLostMark?: boolean
  /**
   * Returns the position in the region's Raft log, or undefined if the range spans several regions. Call it after the
   * last chunk.
   */
  readonly mark: () => Mark | undefined
  /** The pieces that the chunks so far were read from. Absent if the range is read with scans. */
  readonly pieces?: ReadonlyArray<Piece>
}

export interface Earlier {
  readonly mark: Mark
  /** The timestamp of the earlier backup, or 0n if GC may have deleted versions since then. */
  readonly timestamp: bigint
  /** See `BlockSince.wantsRawChanges`. */
  readonly wantsRawChanges?: boolean
}

const markOf = ({ mark }: Block): Mark | undefined =>
  mark?.regionEpoch && {
    region: mark.regionId,
    version: mark.regionEpoch.version,
    confVer: mark.regionEpoch.confVer,
    index: mark.index,
    hasNewer: mark.hasNewer,
    ...(mark.seen && { seen: mark.seen })
  }

const onWire = (mark: Mark): backuppb.RegionMark =>
  backuppb.RegionMark.create({ ...mark, regionId: mark.region, regionEpoch: metapb.RegionEpoch.create(mark) })

/** False if the database may lack writes that the piece had at its mark, as after a copy of its files was put back. */
export const continuesMark = ({ block }: KindData<DataKind>, { mark, start }: Piece, timestamp: bigint) => {
  if (block === undefined || mark?.seen === undefined) return Effect.succeed(false)
  const firstKey = block({ start, end: nextKey(start) }, timestamp, { mark: onWire(mark), timestamp })
  return Effect.map(firstKey, (read) => read.continuesMark)
}

/**
 * Combines the marks of two consecutive blocks. If both are from the same region, epoch and leader, the first index is
 * kept, because the first block may lack later writes. Otherwise the next block begins another piece.
 */
const combined = (first: Mark | undefined, next: Mark | undefined): Mark | undefined =>
  first !== undefined &&
  next !== undefined &&
  first.region === next.region &&
  first.version === next.version &&
  first.confVer === next.confVer &&
  first.seen?.runId === next.seen?.runId
    ? { ...next, index: first.index, hasNewer: first.hasNewer || next.hasNewer }
    : undefined

export const readRange = Effect.fnUntraced(function* (
  { block: readBlock, pages }: KindData<DataKind>,
  range: KeyRange,
  timestamp: bigint,
  earlier: Earlier | undefined
): Effect.fn.Return<RangeReading, KvError> {
  const since = earlier?.mark.seen && { ...earlier, mark: onWire(earlier.mark) }
  const inPages = () => ({ chunks: encoded(pages(range, timestamp)), hasChangesOnly: false, mark: () => undefined })
  if (readBlock === undefined) return inPages()
  const first = yield* Effect.result(readBlock(range, timestamp, since))
  if (first._tag === "Failure") {
    // Fall back to scans if the block read is refused, because TiKV's stores do not support it. If the refusal has
    // another cause, the scans fail with it too. Never fall back after damage, because scans would not notice lost
    // rows.
    return first.failure.reason === "refused" && first.failure.code !== "damaged" ? inPages() : yield* first.failure
  }
  const { hasChangesOnly, hasLostMark } = first.success
  const pieces: Array<Piece> = [{ start: range.start, mark: markOf(first.success) }]
  let { start } = range
  let next: Effect.Effect<Block, KvError> | undefined = Effect.succeed(first.success)
  return {
    chunks: Effect.gen(function* () {
      if (next === undefined) return undefined
      const block: Block = yield* next
      const { rest } = block
      const last = pieces.at(-1)!
      const mark = combined(last.mark, markOf(block))
      if (mark === undefined) pieces.push({ start, mark: markOf(block) })
      else pieces[pieces.length - 1] = { start: last.start, mark }
      start = rest?.start ?? range.end
      if (block.hasChangesOnly !== hasChangesOnly) return yield* new RangeDeleted()
      next = rest === undefined ? undefined : readBlock(rest, timestamp, since)
      return { bytes: block.items, count: block.count }
    }),
    hasChangesOnly,
    hasLostMark,
    mark: () => (pieces.length === 1 ? pieces[0]?.mark : undefined),
    pieces
  }
})
