/** Planted bugs in BlockSummary, the cache of blocks of rows from which scans and counts are answered. */
import type { MutantsByName } from "./Mutant.ts"

const workload = "scenario/txn/answers-from-blocks"

export const inBlocks: MutantsByName = {
  "block-misses-writes": {
    what: "a write does not mark its key in its block",
    workload,
    in: "BlockSummary.onApply",
    from: "this.markIn(regionId, written)",
    to: "void written"
  },
  "block-misses-late-commit": {
    what: "a counted block stays after a commit that is older than the block",
    workload,
    in: "BlockSummary.mark",
    from: "commitTs <= block.ts",
    to: "false"
  },
  "block-outlives-its-versions": {
    what: "a counted block stays when the version that it has counted is collected",
    workload,
    in: "BlockSummary.mark",
    from: "block.changed?.has(name) !== true",
    to: "true"
  },
  "block-misses-range-deletion": {
    what: "a block stays when its range is deleted",
    workload,
    in: "BlockSummary.onApply",
    from: "writes.filter(deletesVersions)",
    to: "[]"
  },
  "block-outlives-its-region": {
    what: "blocks stay through splits, merges and snapshots",
    workload,
    in: "BlockSummary.forget",
    from: 'this.replace(regionId, "", openEnd)'
  },
  "block-misses-writes-of-its-scan": {
    what: "a new block lacks the writes that were applied while its scan ran",
    workload,
    in: "BlockSummary.forScan",
    from: "[...recent.written.slice(seen), ...open]",
    to: "[]"
  },
  "block-serves-older-read": {
    what: "a block answers a read that is older than its newest version",
    workload,
    in: "BlockCursor.advance",
    from: "block.ts <= read.ts &&"
  },
  "block-counted-past-lock": {
    what: "a count adds a block without regard to the locks in it",
    workload,
    in: "ScanWalk.countBlock",
    from: "!this.locks.isOver",
    to: "false"
  }
}
