/** Tiny limits, with which a few kilobytes of data reach every kind of commit, sweep, journal switch and compaction. */
import { overrideLimits, pick, type Random } from "@reefkv/engine/testing"
import { commitLimits } from "./MemTableCommit.ts"
import type { RocksdbOptions } from "./options.ts"
import { passLimits } from "./Reclaimer.ts"
import { sweepLimits } from "./Sweeper.ts"

export const tinyRocksdbOptions = (random: Random): Omit<RocksdbOptions, "directory"> => ({
  tableBytes: pick(random, [1, 500, 20_000]),
  writeBufferBytes: pick(random, [20_000, 200_000]),
  filterBytes: pick(random, [64, 4_096]),
  rowCacheBytes: pick(random, [0, 1_000, 50_000]),
  versionCacheBytes: pick(random, [1_200, 48_000]),
  // Every seek or none counts as slow, so that the clock decides nothing.
  slowSeekMs: pick(random, [0, Number.POSITIVE_INFINITY])
})

/** Lowers the limits that are no options, until the result is disposed of. */
export const lowerRocksdbLimits = (random: Random): Disposable =>
  overrideLimits([
    [sweepLimits, { rowsPerWrite: 1 + random(16), opsPerStep: 1 + random(8) }],
    [commitLimits, { rowsPerYield: pick(random, [2, 16, 512]) }],
    [passLimits, { worthBytes: pick(random, [4_096, 100_000]) }]
  ])
