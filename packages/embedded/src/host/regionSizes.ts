/**
 * The regions of an embedded store are larger than those of a cluster. They never move, and a transaction within one region
 * commits in one phase, with half of the work. They still split, because GC searches a whole region after a write to it.
 */
import { defaultStoreConfig, type StoreConfig } from "@reefkv/core"

/** Tests lower it, to get several regions with little data. */
export const regionScale = { factor: 8 }

export const embeddedStoreConfig = (): StoreConfig => {
  const { regionMaxBytes, regionMaxKeys, regionSplitBytes, regionSplitKeys } = defaultStoreConfig
  const { factor } = regionScale
  return {
    ...defaultStoreConfig,
    regionMaxBytes: factor * regionMaxBytes,
    regionMaxKeys: factor * regionMaxKeys,
    regionSplitBytes: factor * regionSplitBytes,
    regionSplitKeys: factor * regionSplitKeys
  }
}
