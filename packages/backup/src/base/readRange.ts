/**
 * Reads a range of a cluster for the file of a backup, in the form of the file. If an earlier backup has a mark of the range, the
 * store can often tell what has changed since. Then only that is read.
 */
import type { Block, KvError } from "@reefkv/client"
import { backuppb, type KeyRange, metapb } from "@reefkv/wire"
import { Data, Effect } from "effect"
import type { DataKind } from "../common/Kind.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { type Chunks, encoded } from "./dataFile.ts"
import type { Mark } from "./Manifest.ts"

/** A range was deleted while its changes were read, so they are not complete. */
export class RangeDeleted extends Data.TaggedError("RangeDeleted") {}

export interface RangeReading {
  readonly chunks: Chunks<KvError | RangeDeleted>
  /** The chunks have what has changed since the earlier backup, with deleted keys. Otherwise all keys. */
  readonly hasChangesOnly: boolean
  /** After the last chunk: undefined if the range is in several regions. */
  readonly mark: () => Mark | undefined
}

export interface Earlier {
  readonly mark: Mark
  /** The timestamp of that backup; 0n if versions since then may have been deleted. */
  readonly timestamp: bigint
}

const markOf = ({ mark }: Block): Mark | undefined =>
  mark?.regionEpoch && {
    region: mark.regionId,
    version: mark.regionEpoch.version,
    confVer: mark.regionEpoch.confVer,
    index: mark.index,
    hasNewer: mark.hasNewer
  }

/** Two blocks of one region get the mark of the first block, because that block may lack later writes. */
const combined = (first: Mark | undefined, next: Mark | undefined): Mark | undefined =>
  first !== undefined &&
  next !== undefined &&
  first.region === next.region &&
  first.version === next.version &&
  first.confVer === next.confVer
    ? { ...first, hasNewer: first.hasNewer || next.hasNewer }
    : undefined

export const readRange = Effect.fnUntraced(function* (
  { block: readBlock, pages }: KindData<DataKind>,
  range: KeyRange,
  timestamp: bigint,
  earlier: Earlier | undefined
): Effect.fn.Return<RangeReading, KvError> {
  const since = earlier && {
    timestamp: earlier.timestamp,
    mark: backuppb.RegionMark.create({
      regionId: earlier.mark.region,
      regionEpoch: metapb.RegionEpoch.create(earlier.mark),
      index: earlier.mark.index,
      hasNewer: earlier.mark.hasNewer
    })
  }
  const inPages = () => ({ chunks: encoded(pages(range, timestamp)), hasChangesOnly: false, mark: () => undefined })
  if (readBlock === undefined) return inPages()
  const first = yield* Effect.result(readBlock(range, timestamp, since))
  if (first._tag === "Failure") {
    // TiKV's stores have no blocks. If there is another reason, the pages fail with it, but they would miss lost rows.
    return first.failure.reason === "refused" && first.failure.code !== "damaged" ? inPages() : yield* first.failure
  }
  const { hasChangesOnly } = first.success
  let mark = markOf(first.success)
  let next: Effect.Effect<Block, KvError> | undefined = Effect.succeed(first.success)
  return {
    chunks: Effect.gen(function* () {
      if (next === undefined) return undefined
      const block: Block = yield* next
      const { rest } = block
      mark = combined(mark, markOf(block))
      if (block.hasChangesOnly !== hasChangesOnly) return yield* new RangeDeleted()
      next = rest === undefined ? undefined : readBlock(rest, timestamp, since)
      return { bytes: block.items, count: block.count }
    }),
    hasChangesOnly,
    mark: () => mark
  }
})
