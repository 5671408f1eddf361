/** Bugs in the two checks of references. Each keeps the check at the call, so only a race shows it. */
import type { MutantsByName } from "./Mutant.ts"

export const inReferences: MutantsByName = {
  "parent-not-checked-at-commit": {
    what: "a child is committed although its parent was deleted after the call",
    workload: "references",
    in: "checkParents",
    from: "relyOnPresence(txn, link.key)",
    to: "continue"
  },
  "children-not-checked-at-commit": {
    what: "a snapshot transaction deletes a parent that has gained a child after the call",
    workload: "references",
    in: "checkChildren",
    from: "recordedView(txn)",
    to: "txn.constructor.viewWith(txn, txn.isolation)"
  }
}
