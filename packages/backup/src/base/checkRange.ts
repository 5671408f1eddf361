/** Lets the stores check rows for lost writes that a backup has read without blocks. A store checks only its blocks by itself. */
import type { KvError } from "@reefkv/client"
import type { KeyRange } from "@reefkv/wire"
import { Effect } from "effect"
import { type DataKind, isRaw } from "../common/Kind.ts"
import type { ClusterData, KindData } from "../endpoint/clusterData.ts"

/** Reads the blocks of a range, and drops them. A damaged replica halts then, and an only copy fails with the code `damaged`. */
export const checkRange = Effect.fnUntraced(function* (
  { block }: Pick<KindData, "block">,
  range: KeyRange,
  timestamp: bigint
): Effect.fn.Return<void, KvError> {
  for (let rest: KeyRange | undefined = range; block !== undefined && rest !== undefined; ) {
    rest = (yield* block(rest, timestamp)).rest
  }
})

/**
 * The further families of raw keys are read with scans, but the check of a raw block covers them. One check before the first page
 * moves the scan away from a damaged replica, and one after the last page vouches for the scan.
 */
export const withChecks = ({ isTikv, kinds }: ClusterData, data: KindData<DataKind>): KindData<DataKind> => {
  const raw = kinds.find(({ kind }) => kind === "raw")
  if (raw === undefined || isTikv === true || !isRaw(data.kind)) return data
  const pages: KindData["pages"] = (range, timestamp) => {
    const next = data.pages(range, timestamp)
    let hasBegun = false
    return Effect.gen(function* () {
      if (!hasBegun) yield* checkRange(raw, range, timestamp)
      hasBegun = true
      const page = yield* next
      if (page === undefined) yield* checkRange(raw, range, timestamp)
      return page
    })
  }
  return { ...data, pages }
}
