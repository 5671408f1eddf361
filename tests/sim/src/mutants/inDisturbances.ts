/** Bugs that turn a harmless disturbance into lasting harm, or into harm for other callers. */
import type { MutantsByName } from "./Mutant.ts"

export const inDisturbances: MutantsByName = {
  "unreadable-range-is-lost-write": {
    what: "a range that a check could not read counts as a lost write, so one failed read halts its replica",
    workload: "disturbed/read-errors",
    in: "containMismatches",
    from: "error.isUnreadable === true) { for",
    to: "false) { for"
  },
  "one-failed-read-halts-replica": {
    what: "one failed read of a client or a worker halts its replica",
    workload: "disturbed/read-errors",
    in: "containReadDamage",
    from: 'contain(store, peer, "failed read", error)',
    to: 'contain(store, peer, "corrupt value", error)'
  },
  "emptied-store-refilled-at-once": {
    what: "a store that was emptied for lack of space is refilled as soon as its disk is below the limit",
    workload: "disturbed/nearly-full-disk",
    in: "Evacuations.recentPeakOf",
    from: "if (one === undefined) return 0",
    to: "if (one === undefined || nowMs > 0) return 0"
  },
  "pages-limited-only-by-rows": {
    what: "a page of a list has no limit in bytes, so a slow client holds the memory for large replies",
    workload: "disturbed/slow-client",
    in: "pageLimitOf",
    from: "? pageLimit : undefined",
    to: "? undefined : undefined"
  }
}
