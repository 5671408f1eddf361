/**
 * The regions of an embedded store are larger than those of a cluster. Size does little harm, because they never move
 * between stores, and it helps transactions: a transaction within one region commits in one phase, with half of the
 * work. Regions still split, because GC scans a whole region after any write to it.
 */
import { defaultStoreConfig, type StoreConfig } from "@reefkv/core"

/**
 * The factor by which the default region limits are multiplied. It is mutable so that tests can get several regions
 * with little data.
 */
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
