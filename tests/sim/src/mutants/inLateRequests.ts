/** Bugs that only a late request shows. CI finds these and rarer ones with `tests/product/commitSweep/planted`. */
import type { MutantsByName } from "./Mutant.ts"

const anyLockIsExpected = {
  in: "checkOwnLock",
  from: "if (!isExpectedLock(r, existing, index)) throw pessimisticLockLost(key, startTs)"
}

export const inLateRequests: MutantsByName = {
  "late-lock-accepted": {
    what: "a prewrite accepts a lock that a late request has taken again after another transaction's write",
    workload: "late/append",
    ...anyLockIsExpected
  },
  "late-lock-after-commit": {
    what: "a late lock request and a late prewrite lock a key again that their transaction has committed",
    workload: "late/append",
    in: "lockFree",
    from: "if (conflicting !== undefined) checkNotCommitted(txn, key, conflicting, memory)",
    also: [anyLockIsExpected]
  }
}
