/** Planted bugs in the garbage collection of old versions, and in resolved timestamps. */
import type { MutantsByName } from "./Mutant.ts"

export const inCollection: MutantsByName = {
  "safe-point-passes-locks": {
    what: "the cluster's safe point passes transactions whose locks are left",
    workload: "scenario/gc/lock-of-a-killed-client",
    in: "Holders.limit",
    from: "lowest.ts < ts ?",
    to: "false ?"
  },
  "resolved-past-locks": {
    what: "a store reports a resolved timestamp above a lock",
    workload: "scenario/gc/lock-of-a-killed-client",
    in: "ResolvedRanges.rangesOf",
    from: "? locks.writerTs : ts",
    to: "? ts : ts"
  },
  "old-locks-rolled-back": {
    what: "a store rolls back the old locks of a transaction that has committed",
    workload: "scenario/gc/lock-of-a-killed-client",
    in: "OldLocks.endOf",
    from: "return status.commitVersion",
    to: "return 0n"
  },
  "old-async-commit-rolled-back": {
    what: "a store decides about an abandoned async commit by its primary key alone",
    workload: "scenario/gc/async-commit-of-a-killed-client",
    in: "OldLocks.endOfAsyncCommit",
    from: 'isInTwoPhases || ifLocked === "rollback"',
    to: "true"
  },
  "live-locks-rolled-back": {
    what: "a store ends a transaction that is older than the life time although it sends heartbeats",
    workload: "scenario/gc/open-transaction",
    in: "SafePointRounds.resolveLocks",
    from: "lock.startTs <= orders.rollbackTs",
    to: "true"
  },
  "reads-hold-nothing": {
    what: "reads of a snapshot do not hold the safe point",
    workload: "scenario/gc/snapshot-that-is-still-read",
    in: "TxnMemory.onUse",
    from: "this.oldestUse = ts",
    to: "return"
  },
  "reads-hold-for-ever": {
    what: "reads hold the safe point without a bound",
    workload: "scenario/gc/holds-are-bounded",
    in: "Holders.limit",
    from: "later(use.ts, oldest)",
    to: "use.ts"
  },
  "waiting-transaction-holds-nothing": {
    what: "a client does not hold the safe point for a transaction that waits",
    workload: "scenario/gc/open-transaction",
    in: "Holds.add",
    from: "this.holders.add(holder)"
  },
  "slow-watch-holds-nothing": {
    what: "a watch with a slow reader does not hold the safe point",
    workload: "scenario/gc/slow-watch",
    in: "Watcher.held",
    from: "if (this.isClosed) return undefined",
    to: "return undefined"
  },
  "prewrite-below-the-safe-point": {
    what: "a transaction from below the safe point commits over a conflict whose record is deleted",
    workload: "scenario/gc/holds-are-bounded",
    in: "checkStart",
    from: "if (startTs >= safePoint) return",
    to: "return"
  },
  "deletes-without-safe-point": {
    what: "the deletes of old versions do not tell the replicas their safe point",
    workload: "scenario/gc/replica-without-the-scheduler",
    in: "GarbageWalk.step",
    from: "this.addSafePoints(batch)"
  },
  "safe-point-not-on-disk": {
    what: "a store forgets the safe point of its deletes at a restart",
    workload: "scenario/gc/replica-without-the-scheduler",
    in: "AppliedSafePoints.raise",
    from: 'batch.put("raft", keys[source], encodeSafePoints(this.all()))'
  },
  "snapshot-without-safe-point": {
    what: "a snapshot does not tell its receiver the safe point",
    workload: "scenario/gc/new-replica-without-the-scheduler",
    in: "keepSafePoints",
    from: "head.extraCtx.length === 0",
    to: "true"
  },
  "writes-not-searched": {
    what: "a region is not searched again after new writes",
    workload: "scenario/gc/versions-go-by-themselves",
    in: "DueKeys.onWritten",
    from: "list !== undefined",
    to: "false"
  },
  "idle-regions-woken": {
    what: "each report of resolved timestamps wakes the idle regions",
    workload: "scenario/gc/idle-regions",
    in: "ResolvedRanges.isUnchanged",
    from: "now.term === then.term &&",
    to: "false &&"
  },
  "resolved-ts-not-saved": {
    what: "the cluster's resolved timestamp falls at a failover",
    workload: "scenario/gc/idle-regions",
    in: "makeResolvedReports",
    from: "[resolvedCommand(lowest)]",
    to: "[resolvedCommand(0n)]"
  }
}
