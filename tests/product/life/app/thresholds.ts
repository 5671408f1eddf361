/** Lowers the thresholds of this process, so that a few megabytes and seconds do what takes gigabytes and hours. */

import { defaultStoreConfig } from "../../../../packages/core/src/index.ts"
import { expiryTiming } from "../../../../packages/database/src/collections/rows/deleteExpired.ts"
import { regionScale } from "../../../../packages/embedded/src/host/regionSizes.ts"
import { mergeTiming } from "../../../../packages/embedded/src/host/SmallRegions.ts"
import { defaults } from "../../../../packages/engine-sqlite/src/contract/options.ts"
import { shrinkLimits } from "../../../../packages/engine-sqlite/src/space/DataReclaimer.ts"
import { defaultStorageConfig } from "../../../../packages/storage/src/index.ts"

const kib = 1024

const change = (target: object, values: Record<string, number>) => {
  for (const name of Object.keys(values)) if (!(name in target)) throw new Error(`there is no threshold ${name}`)
  Object.assign(target, values)
}

export const lowerThresholds = () => {
  change(defaultStoreConfig, {
    regionSplitBytes: 768 * kib,
    regionMaxBytes: 1024 * kib,
    splitCheckIntervalMs: 100,
    logGcIntervalMs: 200,
    logGcBytesLimit: 512 * kib
  })
  change(regionScale, { factor: 1 })
  change(defaultStorageConfig, { resolveEveryMs: 200 })
  change(defaults, { tableBytes: 256 * kib, logJournalBytes: 1024 * kib })
  change(mergeTiming, { lookEveryMs: 200 })
  change(expiryTiming, { intervalMs: 500 })
}

const ways = {
  copy: { vacuumBytesMax: 0, searchedBytesMax: 0 },
  pages: { ...shrinkLimits, vacuumBytesMax: 0 },
  vacuum: { ...shrinkLimits }
}

/** Chooses how `data.db` gives its space back. */
export const shrinkBy = (way: keyof typeof ways) => change(shrinkLimits, ways[way])
