/** Tiny limits, with which a few kilobytes of data reach every kind of flush, journal switch and shrink. */
import { overrideLimits, pick, type Random } from "@reefkv/engine/testing"
import { blockLimits } from "./blocks/Block.ts"
import type { SqliteOptions } from "./contract/options.ts"
import { spaceLimits } from "./file/fileSpace.ts"
import { shrinkLimits } from "./space/DataReclaimer.ts"
import { flushLimits } from "./table/flushPieces.ts"
import { checkLimits } from "./worker/checkDraft.ts"
import { copyLimits } from "./worker/Draft.ts"
import { clearLimits } from "./worker/MemTableWriter.ts"

const unlimited = 2 ** 30

export const tinySqliteOptions = (random: Random): Omit<SqliteOptions, "directory"> => ({
  tableBytes: pick(random, [300, 4_000, 30_000, 200_000]),
  isStaggered: false,
  logJournalBytes: pick(random, [2_000, 8_000, 30_000]),
  cacheBytes: pick(random, [8_192, 65_536]),
  blockCacheBytes: pick(random, [0, 20_000, 200_000]),
  versionCacheBytes: pick(random, [1_200, 48_000]),
  entryCacheBytes: pick(random, [0, 2_000]),
  snapshotConnectionsMax: 1 + random(3),
  defersMark: random(2) === 0
})

/** Lowers the limits that are no options, until the result is disposed of. A worker thread keeps its usual limits. */
export const lowerSqliteLimits = (random: Random): Disposable =>
  overrideLimits([
    [blockLimits, { bytes: pick(random, [400, 4_056]), valueBytes: pick(random, [64, 128]) }],
    [flushLimits, { pieceBytes: pick(random, [256, 4_096, 65_536]) }],
    [clearLimits, { blocks: pick(random, [1, 4, 2_048]) }],
    [
      spaceLimits,
      { worthBytes: pick(random, [0, 8_192]), checkedHereBytesMax: pick(random, [0, unlimited, unlimited]) }
    ],
    [
      shrinkLimits,
      {
        vacuumBytesMax: pick(random, [0, 0, unlimited]),
        searchedBytesMax: pick(random, [0, 0, unlimited]),
        stepBytes: 65_536
      }
    ],
    [copyLimits, { stepBytes: pick(random, [8_192, 200_000]) }],
    [checkLimits, { stepBytes: pick(random, [8_192, unlimited]) }]
  ])
