/** Bugs that turn a store into a tombstone although it is needed. */
import type { MutantsByName } from "./Mutant.ts"

export const inBurial: MutantsByName = {
  "promotion-before-save": {
    what: "a learner becomes a voter before the scheduler has saved it",
    workload: "scenario/burial/after-restart",
    in: "OperatorController.sendStep",
    from: "if (promotes(step) && this.waitsForSave(operator)) return"
  },
  "burial-forgets-split-parent": {
    what: "a store counts as empty although a missing part of a split has a replica on it",
    workload: "scenario/burial/half-of-a-split",
    in: "hasRecordedReplica",
    from: "findPeer(parent, storeId) !== undefined",
    to: "parent.id < 0"
  },
  "burial-after-cancellation": {
    what: "a store becomes a tombstone although its removal was cancelled meanwhile",
    workload: "scenario/burial/cancelled",
    in: "makeStoreAdmin",
    from: "store === undefined || !isOffline(store)",
    to: "store === undefined"
  }
}
