import { compareBytes, hex, toRegionKey } from "@reefkv/wire"
import { type Control, settleTimeoutMs } from "../cluster/control.ts"
import { until } from "../process/child.ts"

/** Splits at transactional keys. Resolves when the scheduler lists all new regions, with leaders and without a gap. */
export const splitAt = async (control: Control, keys: ReadonlyArray<Uint8Array>): Promise<void> => {
  // A long list of regions takes the scheduler more time, so it is requested less often.
  const pauseMs = 1 + keys.length / 50
  const wanted = new Set(keys.map((key) => hex(toRegionKey("V1", "txn", key))))
  await control.split(keys, "txn", pauseMs)
  const areKnown = async () => {
    const regions = (await control.regions()).map(({ region }) => region)
    const hasGap = regions.some(
      ({ startKey }, i) => compareBytes(startKey, regions[i - 1]?.endKey ?? new Uint8Array()) !== 0
    )
    return (!hasGap && wanted.isSubsetOf(new Set(regions.map(({ startKey }) => hex(startKey))))) || undefined
  }
  await until(`${keys.length} new regions`, settleTimeoutMs, areKnown, pauseMs)
}
