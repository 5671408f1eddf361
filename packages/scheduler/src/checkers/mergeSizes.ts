/** The sizes at which regions merge, in a cluster and in an embedded store. */
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"

type RegionSize = Pick<RegionInfo, "approximateBytes" | "approximateKeys">
/** The size of the regions that a store makes when it splits by size. */
export type SplitLimits = { readonly regionSplitBytes: number; readonly regionSplitKeys: number }

/** True if the region is small enough to be merged into a neighbour. The neighbour need not be small. */
export const isSmall = (region: RegionSize, config: SchedulerConfig): boolean =>
  region.approximateBytes <= config.maxMergeRegionBytes && region.approximateKeys <= config.maxMergeRegionKeys

/** True if the merged region would stay within the split limits. A larger region would soon be split again. */
export const fitIntoOneRegion = (a: RegionSize, b: RegionSize, limits: SplitLimits): boolean =>
  a.approximateBytes + b.approximateBytes <= limits.regionSplitBytes &&
  a.approximateKeys + b.approximateKeys <= limits.regionSplitKeys
