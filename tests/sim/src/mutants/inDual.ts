/** Bugs in the separation of raw keys from transactional keys under the API version DUAL. */
import type { MutantsByName } from "./Mutant.ts"

export const inDual: MutantsByName = {
  "raw-values-beside-long-values": {
    what: "a dual store keeps raw values in the family of the long values of transactions",
    workload: "dual",
    in: "usualFamily",
    from: 'api === "DUAL" ? "raw" : "default"',
    to: '"default"'
  },
  "raw-bound-inside-versions": {
    what: "a split at a raw key separates the lock of a transactional key from its versions",
    workload: "dual",
    in: "userKeyOf",
    from: "(isDual || end === key.length - timestampBytes)",
    to: "end === key.length - timestampBytes"
  },
  "raw-families-not-in-snapshots": {
    what: "snapshots and deletions of a dual store leave out the raw families",
    workload: "dual",
    in: "dataFamiliesOf",
    from: "isDualStore(engine) ? dualFamilies : commonFamilies",
    to: "commonFamilies"
  }
}
