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
  "backup-misses-range-deletions": {
    what: "a store sends its commits to a writer although it has deleted a range since the writer's position",
    workload: "backup",
    in: "DeletedRanges.since",
    from: 'if (found.some(({ ts }) => ts !== undefined && ts > sinceTs)) return "deleted"'
  },
  "base-without-raw-keys": {
    what: "a base has only the keys of transactions",
    workload: "backup",
    in: "partsOf",
    from: "const parts = kinds.flatMap(",
    to: 'const parts = kinds.filter(({ kind }) => kind === "txn").flatMap('
  },
  "retention-drops-a-needed-base": {
    what: "retention also drops the newest base that is older than `keep`, which the times after it need",
    workload: "backup",
    in: "keptBases",
    from: "return first <= 0 ? bases : bases.slice(first)",
    to: "return first < 0 || bases.length === 1 ? bases : bases.slice(Math.min(first + 1, bases.length - 1))"
  },
  "retention-deletes-needed-log": {
    what: "retention also deletes the first object after the oldest base",
    workload: "backup",
    in: "sweep",
    from: "number < firstLog",
    to: "number <= firstLog && number < last.catalogAt"
  },
  "merge-drops-changes": {
    what: "a merged object has only the first change of each object",
    workload: "backup",
    in: "encodeMerged",
    from: "encodeContent(fields, changes,",
    to: "encodeContent(fields, changes.slice(0, 1),"
  },
  "backup-holds-no-versions": {
    what: "the hold of a writer does not bind GC, which then deletes changes while the archive is away",
    workload: "backup",
    in: "holdOf",
    from: "BigInt(holdMs / 1_000)",
    to: "0n"
  },
  "woken-writer-goes-on": {
    what: "a writer takes the object of another writer for its own, whose answer was lost",
    workload: "backup",
    in: "LogAppender.create",
    from: "return yield* this.lost(number)"
  },
  "durable-commit-does-not-wait": {
    what: "a durable database acknowledges a commit before the archive has it",
    workload: "durable",
    in: "CommitBarrier.decide",
    from: "this.after([commit],",
    to: "this.after([],"
  },
  "durable-read-does-not-wait": {
    what: "a read of a durable database shows a commit that the archive lacks",
    workload: "durable",
    in: "CommitBarrier.read",
    from: "this.unarchived.shownBy(command.shown?.(request, reply) ?? needs, readTs)",
    to: "[]"
  },
  "durable-watch-does-not-wait": {
    what: "a watch of a durable database shows a commit that the archive lacks",
    workload: "durable",
    in: "CommitBarrier.mayShow",
    from: "this.unarchived.commits.has(startTs)",
    to: "false"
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
