/** Bugs in the steps that save round trips: timestamps that a store takes, and the combined reads of an insert. */
import type { MutantsByName, Patch } from "./Mutant.ts"

const withoutLease: Patch = {
  in: "makeLeadership",
  from: "router.readNow(EMPTY)?.term === term.raftTerm",
  to: "true"
}

export const inRoundTrips: MutantsByName = {
  "first-read-at-another-timestamp": {
    what: "the result of a first read counts, although its timestamp has not become that of the snapshot",
    workload: "scenario/txn/concurrent-first-reads",
    in: "sendFirstRead",
    from: "value.version === ts.known",
    to: "true"
  },
  "first-read-omits-keys": {
    what: "the keys that a store has left out of a first read count as absent",
    workload: "scenario/txn/first-read-across-regions",
    in: "PendingRead.complete",
    from: "found.values.length >= request.keys.length",
    to: "(found.values = request.keys.map((_, i) => found.values[i]))"
  },
  "first-page-ends-scan": {
    what: "a short scan ends with the region of its first read",
    workload: "scenario/txn/first-read-across-regions",
    in: "lookedUpIn",
    from: "count: entries.length, rest }",
    to: "count: entries.length, rest: undefined }"
  },
  "first-read-without-lease": {
    what: "a store takes the timestamp of a read from a deposed scheduler",
    workload: "scenario/txn/first-read-at-a-deposed-leader",
    ...withoutLease
  },
  "store-timestamp-without-lease": {
    what: "a store takes the timestamp of a commit from a deposed scheduler",
    workload: "scenario/txn/store-timestamp-of-a-deposed-leader",
    ...withoutLease
  },
  "store-timestamp-unused": {
    what: "a store does not raise the commit timestamp above the timestamp that it has taken",
    workload: "scenario/txn/store-timestamp",
    in: "withTimestamp",
    from: "ts + 1n",
    to: "minCommitTs"
  },
  "store-timestamp-unused-by-check": {
    what: "a store checks and commits a serializable transaction at the time of its reads",
    workload: "scenario/txn/store-timestamp",
    in: "withTimestamp",
    from: "{ ...reads, checkTs: ts }",
    to: "reads"
  },
  "store-timestamp-of-an-older-store": {
    what: "a prewrite without a timestamp is repeated at a store that has not announced the feature",
    workload: "scenario/txn/store-timestamp-at-a-separate-store",
    in: "prewriteCommand",
    from: "plan.takesTimestamp ? takingTimestamp : undefined",
    to: "undefined"
  },
  "declined-commit-without-timestamp": {
    what: "after a store has declined, the client does not use the scheduler's timestamp",
    workload: "scenario/txn/store-timestamp-declined",
    in: "withoutStoreTimestamp",
    from: "plan.minCommitTs = ts + 1n"
  },
  "declined-commit-in-one-phase": {
    what: "after a lost answer and a declined repetition, a prewrite without any new timestamp can commit",
    workload: "scenario/txn/store-timestamp-late",
    in: "withoutStoreTimestamp",
    from: "plan.maxCommitTs = plan.startTs"
  },
  "declined-commit-waits-for-scheduler": {
    what: "a transaction that may have committed waits for the scheduler",
    workload: "scenario/txn/store-timestamp-answer-lost",
    in: "withoutStoreTimestamp",
    from: "if (mayHaveWritten)",
    to: "if (false)"
  },
  "insert-misses-unique-entries": {
    what: "an insert that reads its keys together takes its unique entries for absent",
    workload: "rows",
    in: "withKeysRead",
    from: "values[i]",
    to: "i === 0 ? values[0] : undefined"
  }
}
