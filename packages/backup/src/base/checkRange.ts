/**
 * Makes the stores check for lost writes in rows that a backup has read with ordinary scans. A store runs that check by
 * itself only for block reads, which return a range in the format of a backup file.
 */
import type { KvError } from "@reefkv/client"
import type { KeyRange } from "@reefkv/wire"
import { Effect } from "effect"
import { type DataKind, isRaw } from "../common/Kind.ts"
import type { ClusterData, KindData } from "../endpoint/clusterData.ts"

/**
 * Reads the range in blocks and discards them, only to trigger the store's check. A damaged replica then halts. If it
 * is the only replica, the read fails with the code `damaged`.
 */
export const checkRange = Effect.fnUntraced(function* (
  { block }: Pick<KindData, "block">,
  range: KeyRange,
  timestamp: bigint
): Effect.fn.Return<void, KvError> {
  for (let rest: KeyRange | undefined = range; block !== undefined && rest !== undefined;) {
    rest = (yield* block(rest, timestamp)).rest
  }
})

/**
 * Wraps the scan of an extra column family of raw keys in two checks. These families have no block reads, but the check
 * of a raw block covers them too. The check before the first page moves the scan away from a damaged replica, and the
 * check after the last page confirms that the scanned data was intact.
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
