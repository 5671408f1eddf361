/**
 * Bugs in the commit-time checks of references. The checks at the time of the call stay intact, so only a race reveals
 * these bugs.
 */
import type { MutantsByName } from "./Mutant.ts"

export const inReferences: MutantsByName = {
  "parent-not-checked-at-commit": {
    what: "a child is committed although its parent was deleted after the call",
    workload: "references",
    in: "checkParents",
    from: "txn.relyOnPresence(link.key)",
    to: "continue"
  },
  "children-not-checked-at-commit": {
    what: "a snapshot transaction deletes a parent that has gained a child after the call",
    workload: "references",
    in: "checkChildren",
    from: "txn.recordedView()",
    to: "txn.frozenView()"
  }
}
