/**
 * Bugs in rerun locks (the locks that a transaction takes when it is retried after a conflict), and in the wait queues
 * of locks.
 */
import type { MutantsByName } from "./Mutant.ts"

export const inRerunLocks: MutantsByName = {
  "rerun-without-locks": {
    what: "a rerun does not lock the key at which it has lost, so other processes overtake it",
    workload: "scenario/txn/hot-row",
    in: "RerunLock.lock",
    from: "if (!this.isStopped) yield* this.lockKey(locks, key, forUpdateTs)",
    to: "void key"
  },
  "turn-only-at-lost-keys": {
    what: "a transaction with many busy keys locks only those at which it has lost",
    workload: "scenario/txn/many-busy-keys",
    in: "Reruns.rememberRepeated",
    from: "again.length > repeatedKeysMax",
    to: "true"
  },
  "large-turn-not-restarted": {
    what: "a rerun with many keys runs without the locks that it has released during a wait",
    workload: "scenario/txn/large-turn-behind-slow-holders",
    in: "RerunLock.stepAside",
    from: 'this.givenUp = "all"',
    to: 'this.givenUp = "none"'
  },
  "large-turn-restarted-by-each-deadlock": {
    what: "a rerun with many keys releases all its locks for each function that it is in a deadlock with",
    workload: "scenario/txn/large-turn-and-descending-locks",
    in: "RerunLock.endDeadlock",
    from: "awaited === undefined ||",
    to: "true ||"
  },
  "rerun-overtaken-in-its-process": {
    what: "a first attempt commits although a rerun of its client holds the rerun lock",
    workload: "scenario/txn/hot-row-of-one-process",
    in: "keyOfRerun",
    from: "key === undefined ||",
    to: "key !== undefined ||"
  },
  "reservations-ignored": {
    what: "a store lets writers into a reserved range, so that its reader never commits",
    workload: "reservations",
    in: "ReservedRanges.check",
    from: "request.ignoresReserved",
    to: "true"
  },
  "lock-queue-newest-first": {
    what: "a removed lock releases the newest transaction that waits for it",
    workload: "scenario/txn/hot-row",
    in: "LockWaits.releaseOldest",
    from: "one.wait.startTs < oldest.wait.startTs",
    to: "one.wait.startTs > oldest.wait.startTs"
  },
  "lock-queue-overtaken-at-the-latch": {
    what: "a request that arrives during a commit gets the lock before those that have waited",
    workload: "scenario/txn/hot-row-of-single-callers",
    in: "KeyLatches.acquire",
    from: "hasWaited && unique.length === 1",
    to: "hasWaited && unique.length === 0"
  },
  "turn-lock-taken-again-unseen": {
    what: "a rerun relies on a lock that was lost, and that a late request has taken again",
    workload: "scenario/txn/turn-lost-and-locked-again",
    in: "RerunLock.guardsOf",
    from: "guards.set(mapKey(key), lock.forUpdateTs)",
    to: "guards.set(mapKey(key), undefined)"
  },
  "late-lock-ignores-newer-versions": {
    what: "a rerun locks its other keys although they were written after its snapshot",
    workload: "scenario/txn/rerun-loses-at-another-key",
    in: "firstCommit",
    from: 'found.write.type === "rollback" &&'
  },
  "shared-commit-repeated": {
    what: "the followers of an undetermined commit run again",
    workload: "hot-rows",
    in: "withGroupCommit",
    from: 'reason === "undetermined"',
    to: "false"
  },
  "turn-without-end": {
    what: "a rerun keeps its rerun lock while its function waits for a write behind it",
    workload: "scenario/txn/rerun-waits-for-a-write",
    in: "RerunLock.onDue",
    from: "this.release()",
    to: "this.keep()"
  }
}
