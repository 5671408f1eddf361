/** Bugs in transactions: in the rules of `packages/storage/src/mvcc` and in the client. */
import type { MutantsByName } from "./Mutant.ts"

export const inTransactions: MutantsByName = {
  "locks-ignored-by-reads": {
    what: "a read does not wait for a transaction that may have committed before its timestamp",
    workload: "bank",
    in: "blocksRead",
    from: "return !(read.ts === TIMESTAMP_MAX && isBeforeCommit && !read.isReplicaRead)",
    to: "return false"
  },
  "rollback-trusted": {
    what: "a store rolls back the lock of an async commit for a client that does not know async commit",
    workload: "older-clients",
    in: "removedWithoutProof",
    from: "lock.secondaries === undefined && equalBytes(write.key, txn.primary)",
    to: "true"
  },
  "newest-version-read": {
    what: "a read returns the newest version instead of that of its timestamp",
    workload: "bank",
    in: "findKey",
    from: "newestChange(key, latestTs(read))",
    to: "newestChange(key)",
    also: [{ in: "findKey", from: "checkNotNewer(read, key, change)" }]
  },
  "write-conflict-unseen": {
    what: "a prewrite succeeds although the key was written since the transaction began",
    workload: "bank",
    in: "checkVersions",
    from: "if (commitTs > startTs) throw conflict(version, Reason.Optimistic)"
  },
  "bounds-not-raised-by-writes": {
    what: "a leader forgets its own writes when it decides that a key has no newer version",
    workload: "bank",
    in: "AtomicWrites.run",
    from: "this.versionBounds.onWrites(writes)"
  },
  "bounds-of-an-older-term": {
    what: "a leader that was away believes that the keys have had no other writer",
    workload: "scenario/txn/leader-that-was-away",
    in: "VersionBounds.above",
    from: "floor !== undefined && floor < ts",
    to: "true"
  },
  "cached-versions-unchanged-by-writes": {
    what: "an engine keeps the newest version of a key in memory, and does not notice newer ones",
    workload: "bank",
    in: "CachedReads.onWrite",
    from: 'else if (op.cf === "write") {',
    to: 'else if (op.cf === "raft") {'
  },
  "cached-newest-value-unchanged-by-writes": {
    what: "an engine keeps the newest value of a key in memory, and does not notice a newer one",
    workload: "bank",
    in: "VersionRows.onWrite",
    from: "known.derive === undefined || known.rows[0] === first",
    to: "known.derive !== undefined"
  },
  "cached-locks-unchanged-by-writes": {
    what: "an engine keeps the locks in memory, and does not notice new ones",
    workload: "bank",
    in: "FewRows.onWrite",
    from: "rows.set(name, owned(op.value))"
  },
  "cached-versions-with-a-gap": {
    what: "an old version is added to those in memory, although there are unknown ones between them",
    workload: "scenario/txn/old-rollback-beside-cached-versions",
    in: "VersionRows.put",
    from: "if (at === rows.length && !known.isAll) return"
  },
  "cached-versions-of-deleted-data": {
    what: "versions stay in memory when a store deletes the data of a region, and are read after it has received newer data",
    workload: "scenario/txn/leader-that-left",
    in: "VersionRows.onWrite",
    from: 'if (op.type === "deleteRange" || op.type === "deleteFrom") {',
    to: 'if (op.type === "deleteRange" || op.type === "deleteFrom") { if (op.start !== undefined) return'
  },
  "locked-by-another-taken-as-own": {
    what: "a prewrite takes the lock of another transaction for its own",
    workload: "bank",
    in: "checkOwnLock",
    from: "if (existing.startTs !== startTs) {",
    to: "if (existing.startTs === 0n) {"
  },
  "commit-without-lock": {
    what: "a commit succeeds although the transaction was rolled back",
    workload: "scenario/txn/late-commit",
    in: "commitKey",
    from: "throw txnLockNotFound(key, startTs)",
    to: "return"
  },
  "committed-locks-rolled-back": {
    what: "the client rolls back the remaining locks of a committed transaction",
    workload: "bank",
    in: "removeLocks",
    from: "resolveLocksCommand(codec, group, startTs, commitTs)",
    to: "resolveLocksCommand(codec, group, startTs, 0n)"
  },
  "one-phase-below-reads": {
    what: "a calculated commit timestamp can be below that of a read that was served",
    workload: "bank",
    in: "planPrewrite",
    from: "max(readTs, max(txn.startTs, request.forUpdateTs))",
    to: "max(txn.startTs, request.forUpdateTs)"
  },
  "replica-hides-given-timestamp": {
    what: "a follower does not tell its leader that the timestamp of a read may be in the future",
    workload: "scenario/txn/read-in-the-future",
    in: "encodeReadContext",
    from: "isGiven ? -sequence : sequence",
    to: "sequence"
  },
  "waiting-read-loses-its-mark": {
    what: "a read that has waited for a commit is registered again as if its timestamp came from the scheduler",
    workload: "scenario/txn/read-a-minute-ahead",
    in: "Reads.readAt",
    from: "this.readAt(request, at, refuse, use)",
    to: "this.readAt({ ...request, isGiven: false }, at, refuse, use)"
  },
  "commit-pushed-into-the-future": {
    what: "a reader in the future forces a transaction whose lock it meets to commit after it",
    workload: "scenario/txn/lock-met-in-the-future",
    in: "TxnStatuses.ask",
    from: "? currentTs : readerTs",
    to: "? readerTs : readerTs"
  },
  "commit-under-way-unseen": {
    what: "a read does not wait for a commit below its timestamp that is proposed and not applied",
    workload: "bank",
    in: "Reads.readAt",
    from: "at && this.parts.commits.blocking(readable.region.id, at)",
    to: "undefined as ReturnType<CommitTimestamps['blocking']>"
  },
  "calculates-without-timestamp": {
    what: "a new leader calculates commit timestamps before it knows the reads of the leader before it",
    workload: "scenario/txn/new-leader-after-a-read",
    in: "CommitTimestamps.max",
    from: "this.ready.has(regionId)",
    to: "true"
  },
  "replica-reads-untold": {
    what: "the leader does not learn the timestamps of reads by other replicas",
    workload: "scenario/txn/commit-after-replica-reads",
    in: "encodeReadContext",
    from: "view.setBigUint64(20, readTs)"
  },
  "stale-read-unresolved": {
    what: "a replica serves a stale read although commits before its timestamp may be missing",
    workload: "scenario/txn/stale-read-of-a-replica-that-lags",
    in: "ResolvedTimestamps.has",
    from: "ts <= watched.ts",
    to: "ts > 0n"
  },
  "garbage-visible-version": {
    what: "garbage collection deletes the version that reads at the safe point see",
    workload: "bank",
    in: "VersionSieve.judge",
    from: 'return write.type === "delete" && !blocksPrewrite ? "last" : "keep"',
    to: 'return "last"'
  },
  "garbage-before-locks": {
    what: "the safe point passes transactions whose locks are left",
    workload: "scenario/txn/garbage-of-a-killed-client",
    in: "endTransactionsBefore",
    from: "const { held } = yield* clearLocks(locks, undefined, deadlineMs, true)",
    to: "const held = undefined as kvrpcpb.LockInfo | undefined"
  },
  "min-commit-ts-ignored": {
    what: "a transaction commits before the timestamp of a reader that has ignored its lock",
    workload: "scenario/txn/commit-after-an-ignored-lock",
    in: "commitKey",
    from: "commitTs < lock.minCommitTs",
    to: "false"
  },
  "lost-prewrite-not-settled": {
    what: "a client calls a transaction failed while an unanswered prewrite can still commit it",
    workload: "scenario/txn/late-prewrite-after-a-refusal",
    in: "isInDoubt",
    from: "|| plan.hasLostReply || progress.mayHaveAllLocks"
  },
  "second-round-not-settled": {
    what: "a client calls a transaction failed although two rounds of prewrites may have locked all its keys",
    workload: "scenario/txn/second-round-without-a-leader",
    in: "isInDoubt",
    from: "|| progress.mayHaveAllLocks"
  },
  "collected-commit-counts-as-none": {
    what: "a client takes a missing record for a rollback, although old versions were deleted",
    workload: "scenario/txn/repeated-prewrite-of-a-collected-commit",
    in: "checkAllKeys",
    from: "if (rolledBack !== undefined) yield* checkRecordsKept(parts, rolledBack, startTs, deadlineMs)"
  },
  "commits-another-key-first": {
    what: "the client commits another key before the primary key, which decides for the clients that meet its locks",
    workload: "scenario/txn/client-killed-in-two-phases",
    in: "commitPrimary",
    from: "[{ key: plan.primary }]",
    to: "plan.mutations.slice(-1)"
  },
  "resolved-at-another-timestamp": {
    what: "the remaining locks of a committed transaction are committed later than its primary key",
    workload: "append",
    in: "removeLocks",
    from: "resolveLocksCommand(codec, group, startTs, commitTs)",
    to: "resolveLocksCommand(codec, group, startTs, commitTs === 0n ? 0n : commitTs + (64n << 18n))"
  },
  "large-transaction-in-one-phase": {
    what: "a large transaction commits with its prewrite, although the client takes an unanswered one for a failure",
    workload: "scenario/txn/commit-without-an-answer",
    in: "protocolOf",
    from: "if (!plan.mayCommitInPrewrite)",
    to: "if (!plan.mayCommitInPrewrite && keys !== plan.mutations.length)"
  },
  "declined-async-commit-taken-for-committed": {
    what: "the client takes a transaction for committed although a store has declined async commit",
    workload: "scenario/txn/async-commit-declined",
    in: "decideAsync",
    from: "if (minCommitTs === 0n) return undefined"
  },
  "async-commit-at-the-last-timestamp": {
    what: "an async commit has the timestamp of the last answer, not the highest one",
    workload: "scenario/txn/async-commit-after-a-read",
    in: "decideAsync",
    from: "if (minCommitTs > commitTs) commitTs = minCommitTs",
    to: "commitTs = minCommitTs"
  },
  "declined-async-commit-resolved-as-committed": {
    what: "others take a transaction for committed because all its keys are locked, although a store has declined async commit",
    workload: "scenario/txn/async-commit-declined",
    in: "endOfAsyncCommit",
    from: "(isInTwoPhases ? undefined : endOf(commitTs))",
    to: "endOf(commitTs)"
  },
  "secondary-lock-missing-unseen": {
    what: "an async commit counts as committed although one of its keys has no lock",
    workload: "scenario/txn/client-killed-in-async-commit",
    in: "endOfAsyncCommit",
    from: "if (value.locks.length === 0) decided = endOf(value.commitTs)"
  },
  "secondary-locks-checked-without-rollback": {
    what: "a client decides that an async commit lacks a lock, and the lock can still arrive",
    workload: "scenario/txn/late-prewrite-in-async-commit",
    in: "checkSecondaryLocks",
    from: "putRollback(txn, key, outcome.overlapped, true)"
  },
  "rollback-without-record": {
    what: "a transaction is rolled back at its primary key before this key is locked, and leaves no record",
    workload: "scenario/txn/late-prewrite-of-a-primary-key",
    in: "decideWithoutLock",
    from: "putRollback(txn, key, outcome.overlapped, isProtected)"
  },
  "rollback-record-overwritten": {
    what: "a commit replaces the record of a rollback at the same timestamp",
    workload: "scenario/txn/rollback-and-commit-at-one-timestamp",
    in: "commitKey",
    from: "lock.rollbacks?.includes(commitTs) ?? false",
    to: "false"
  },
  "min-commit-ts-not-pushed": {
    what: "a reader ignores a lock, and its transaction does not learn that it has to commit later",
    workload: "scenario/txn/commit-after-an-ignored-lock",
    in: "pushMinCommitTs",
    from: "txn.putLock(key, pushed)"
  },
  "heartbeat-extends-no-lock": {
    what: "a heartbeat does not raise the TTL of a lock",
    workload: "scenario/txn/long-transaction",
    in: "kvTxnHeartBeat",
    from: "Math.max(lock.ttlMs, adviseLockTtl)",
    to: "Math.min(lock.ttlMs, adviseLockTtl)"
  },
  "lock-waits-lost-at-split": {
    what: "requests that wait for a lock are not woken when their region is split",
    workload: "scenario/txn/lock-wait-at-split",
    in: "Runner.constructor",
    from: "onChange: onEveryChange((regionId) => this.lockWaits.releaseRegion(regionId))",
    to: "onChange: onEveryChange(() => {})"
  },
  "lock-waits-lost-at-leader-change": {
    what: "requests that wait for a lock are not woken when their region gets another leader",
    workload: "scenario/txn/lock-wait-at-leader-change",
    in: "Runner.constructor",
    from: "onRole: (regionId) => this.lockWaits.releaseRegion(regionId)",
    to: "onRole: () => {}"
  },
  "lock-waits-unreported": {
    what: "waits are not reported to a new detector of deadlocks",
    workload: "scenario/txn/deadlock-between-stores",
    in: "makeDeadlockLink",
    from: "for (const { entry } of reports.values()) send(DeadlockRequestType.Detect, entry)"
  },
  "first-lock-wait-unreported": {
    what: "the wait for a function's first lock is hidden from the detector of deadlocks",
    workload: "scenario/txn/deadlock-at-first-lock",
    in: "BodyLocks.ask",
    from: "isFirstLock: false",
    to: "isFirstLock: !txn.blocksOthers"
  },
  "locked-value-outdated": {
    what: "a pessimistic lock ignores versions that are newer than its timestamp",
    workload: "append",
    in: "lockFree",
    from: "newest !== undefined && newest.commitTs > request.forUpdateTs ? newest : undefined",
    to: "undefined as Version | undefined",
    also: [{ in: "lockFree", from: "reader.newestPut(key)", to: "reader.newestPut(key, request.forUpdateTs)" }]
  },
  "lost-lock-unseen": {
    what: "a prewrite does not notice that its pessimistic lock was lost and the key written",
    workload: "scenario/txn/lock-expires-under-its-client",
    in: "checkUnchangedSinceStart",
    from: "throw pessimisticLockLost(key, startTs)"
  },
  "garbage-past-the-safe-point": {
    what: "garbage collection deletes versions after the safe point",
    workload: "bank",
    in: "VersionSieve.judge",
    from: 'if (commitTs > this.safePoint) return "keep"'
  },
  "reads-below-the-safe-point": {
    what: "reads below the safe point are served although their versions may be deleted",
    workload: "scenario/txn/snapshot-below-the-safe-point",
    in: "refusalOfRead",
    from: "if (ts >= gcSafePoint) {",
    to: "if (ts >= 0n) {"
  },
  "scan-ignores-locks": {
    what: "a scan returns the old versions of locked keys",
    workload: "append",
    in: "LockCursor.load",
    from: "this.loaded.push({ key, lock })",
    to: "void key"
  },
  "insert-overwrites": {
    what: "an insert succeeds although the key exists",
    workload: "append",
    in: "checkVersions",
    from: "if (mustNotExist && reader.newestPut(key, commitTs) !== undefined) throw alreadyExists(key)"
  },
  "transactions-without-latches": {
    what: "two transactions can lock a key at the same time",
    workload: "append",
    in: "txnCommand",
    from: "keys: mvccKeys.map((key) => key.stored)",
    to: "keys: []"
  }
}
