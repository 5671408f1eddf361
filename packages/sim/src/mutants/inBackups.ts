/** Bugs in the writer of a continuous backup, and in its restore. */
import type { MutantsByName } from "./Mutant.ts"

export const inBackups: MutantsByName = {
  "backup-resumes-at-the-present": {
    what: "a new writer follows the commits from its own start, and skips those since the end of the log",
    workload: "backup",
    in: "followCommits",
    from: "openCommitFeed(log.untilTs,",
    to: "openCommitFeed(yield* newTimestamp(parts),"
  },
  "restore-passes-its-time": {
    what: "a restore applies the whole last object, also the commits after its time",
    workload: "backup",
    in: "walkLog",
    from: "&& commitTs <= target"
  },
  "restore-keeps-the-first-change": {
    what: "a restore keeps the first change of a key in a batch, and not the last",
    workload: "backup",
    in: "replayLog",
    from: "lastChanges.set(",
    to: "if (!lastChanges.has(textOf(change.key))) lastChanges.set("
  }
}
