/** Bugs that the late-request sweep and the generated transactions must find, each with a case that finds it. */
import type { Patch } from "../../../sim/src/mutants/Mutant.ts"
import type { Plan } from "../late/Plan.ts"

export interface PlantedBug extends Patch {
  readonly name: string
  /** Further changes, which remove guards that would make the bug harmless. */
  readonly also?: ReadonlyArray<Patch>
  /** A plan of the late-request sweep, or the seed of a generated transaction. */
  readonly foundBy: Plan | number
  /** The beginning of the rule that the case breaks. */
  readonly breaks: string
}

const anyLockIsExpected: Patch = {
  in: "isExpectedLock",
  from: "return !lock.hasConflict || lock.forUpdateTs <= request.forUpdateTs",
  to: "return true"
}
const lateLock = (arrival: string) => ({ request: "lock a", fate: "delayed", arrival }) as const
const lateLockAfterRival = (way: string, at: string): Plan => ({
  way,
  late: [lateLock("after the rival")],
  disturbance: { at, pause: "expiry", rival: "writes" }
})
const latePrewriteAfterRead = (way: string, request: string): Plan => ({
  way,
  late: [{ request, fate: "delayed", arrival: "after the outcome" }],
  disturbance: { at: request, pause: "timeout" }
})

export const plantedBugs: ReadonlyArray<PlantedBug> = [
  {
    name: "overlapping calls lock a key twice, and the later reply has an older value",
    in: "BodyLocks.takeMissing",
    from: "const wait = this.claims.claim(call, ids)",
    to: "const wait = undefined",
    also: [{ in: "lockAgain", from: "isValueNeeded && forUpdateTs < lock.forUpdateTs", to: "false" }],
    foundBy: 3838,
    breaks: "a call has a wrong result"
  },
  {
    name: "concurrent first locks are their own primary keys, and only one gets heartbeats",
    in: "BodyLocks.onLocked",
    from: "if (primary !== this.primary) this.otherPrimaries.push(primary)",
    foundBy: 2249,
    breaks: "a living transaction has lost a lock"
  },
  {
    name: "a prewrite accepts a lock that a late request has taken after a rival's write",
    in: "BodyLocks.onLocked",
    from: "if (ts > (this.lockedAt.get(mapKey(key)) ?? 0n)) this.lockedAt.set(mapKey(key), ts)",
    also: [anyLockIsExpected],
    foundBy: lateLockAfterRival("counter", "prewrite a"),
    breaks: "an update is lost"
  },
  {
    name: "a store leaves the check of such a lock to the client",
    ...anyLockIsExpected,
    foundBy: lateLockAfterRival("0.12, pessimistic in one phase", "prewrite a"),
    breaks: "an update is lost"
  },
  {
    name: "a transaction that only locks does not validate its reads",
    in: "mayBeStale",
    from: "writes.lockedCount > 1 ||",
    foundBy: lateLockAfterRival("locks only, serializable", "lock x"),
    breaks: "reads are skewed"
  },
  {
    name: "a late lock request and a late prewrite commit a transaction again",
    in: "lockFree",
    from: "if (conflicting !== undefined) checkNotCommitted(txn, key, conflicting, memory)",
    also: [anyLockIsExpected],
    foundBy: {
      way: "0.12, pessimistic in one phase",
      late: [lateLock("after the outcome"), { request: "prewrite a", fate: "delayed", arrival: "after the outcome" }]
    },
    breaks: "the transaction is stored twice"
  },
  {
    name: "a store commits a late lock below the GC safe point",
    in: "checkPrewritten",
    from: "startTs >= safePoints.ofKeys([key.user])",
    to: "true",
    foundBy: {
      way: "pessimistic in two phases",
      late: [lateLock("after garbage collection")],
      disturbance: { at: "commit a", pause: "collection" }
    },
    breaks: "a reported commit is not stored"
  },
  {
    name: "a prewrite asks for one phase after a merge, although it has locked keys",
    in: "protocolOf",
    from: "&& !plan.wasDivided",
    foundBy: { way: "async", late: [], disturbance: { at: "prewrite x", regions: "merge", rival: "prewrites" } },
    breaks: "a lock is left behind after a commit"
  },
  {
    name: "garbage collection removes all locks of a transaction because of a leftover lock",
    in: "OldLocks.remove",
    from: "withPrimary(lock.primary, filter)",
    to: "filter",
    foundBy: {
      way: "client-go with a failed statement",
      late: [lateLock("lock c")],
      disturbance: { at: "lock x", pause: "heartbeats" }
    },
    breaks: "a living transaction has lost a lock"
  },
  {
    name: "an insert ignores the transaction's own delete",
    in: "WriteBuffer.opAfter",
    from: 'beganWithInsert ? "insert" : "put"',
    to: 'beganWithInsert ? "insert" : op',
    foundBy: 1510,
    breaks: "an insert of a missing key fails"
  },
  {
    name: "a delete cancels the check of the transaction's own insert",
    in: "WriteBuffer.opAfter",
    from: "if (beganWithInsert) this.deletedIds = (this.deletedIds ?? new Set<string>()).add(id)",
    foundBy: 1741,
    breaks: "an insert of an existing key succeeds"
  },
  {
    name: "getForUpdate returns the value of a later write",
    in: "OpenTransaction.getForUpdate",
    from: "(known ?? this.writes.findLocked(bytes))",
    to: "this.writes.find(bytes)",
    foundBy: 1045,
    breaks: "a call has a wrong result"
  },
  {
    name: "a late prewrite can commit after the call has reported undetermined",
    in: "makePlan",
    from: "leastLimit(windowEndTs, txn.commitLimits)",
    to: "leastLimit(2n ** 63n, txn.commitLimits)",
    foundBy: latePrewriteAfterRead("counter", "prewrite a"),
    breaks: "a read after undetermined was not final"
  },
  {
    name: "the late prewrite of a large transaction can commit after the call has reported undetermined",
    in: "prewriteInOnePhase",
    from: "lowestTs < windowEndTs ? lowestTs : windowEndTs",
    to: "limits.lowestTs ?? 0n",
    foundBy: latePrewriteAfterRead("large single phase", "prewrite ac"),
    breaks: "a read after undetermined was not final"
  }
]
