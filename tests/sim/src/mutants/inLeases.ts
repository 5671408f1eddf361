/** Bugs that let a replica answer with old or missing rows. test/mutants/leases.system.test.ts finds each of them in CI. */
import type { MutantsByName } from "./Mutant.ts"

const wallClockIgnored = { in: "LeaseClock.read", from: "if (jumpMs > noiseMs) this.jumpsMs += jumpMs" }

export const inLeases: MutantsByName = {
  "removed-peer-serves": {
    what: "a peer that has applied its own removal answers local reads while its rows are being deleted",
    workload: "leases/regions",
    in: "writeTombstone",
    from: "peer.life.beginDeleting()"
  },
  "second-split-hides-first": {
    what: "a leader that has proposed a second split keeps its lease although the first is committed and not applied",
    workload: "leases/regions",
    in: "RangeChanges.with",
    from: "...this.indexes.filter((one) => one > appliedIndex),"
  },
  "split-forgets-promises": {
    what: "the peer that a split creates forgets the promises of the uninitialised peer that it replaces",
    workload: "scenario/lease/split-keeps-promise",
    in: "makeChild",
    from: "voteQuietTicks, promises: uninitialized?.raft.promises",
    to: "voteQuietTicks: 0"
  },
  "vote-in-own-term": {
    what: "a voter breaks its promise if a late response has already raised its term to that of the vote request",
    workload: "scenario/lease/vote-in-own-term",
    in: "onVoteRequest",
    from: "if (isEarly && !isCampaignTransfer(m.context)) return",
    also: [{ in: "onVoteRequest", from: "context: isEarly ? m.context : emptyBytes" }]
  },
  "role-change-forgets-round": {
    what: "a peer that has asked for pre-votes forgets the last heartbeat round, and obeys a late TimeoutNow",
    workload: "scenario/lease/late-timeout-now",
    in: "Raft.becomePreCandidate",
    from: 'const isFirst = this.role.kind === "follower"',
    to: 'const isFirst = this.role.kind === "follower"; this.promises.round = 0'
  },
  "restart-forgets-round": {
    what: "a restarted peer obeys a late TimeoutNow, and wins without an answer of the old leader",
    workload: "scenario/lease/late-timeout-now-after-restart",
    in: "onTimeoutNow",
    from: 'isOvertaken === "unknown" ? m.from : 0',
    to: "0"
  },
  "lease-outlives-suspension": {
    what: "a leader whose machine was suspended reads by the rest of its lease",
    workload: "leases/three-voters",
    ...wallClockIgnored
  },
  "timestamps-after-suspension": {
    what: "a scheduler whose machine was suspended issues timestamps for the rest of its lease",
    workload: "leases/schedulers",
    ...wallClockIgnored
  },
  "clock-step-ends-lease-for-good": {
    what: "a leader starts its leases by the monotonic clock, so forward steps of the wall clock shorten all later leases",
    workload: "scenario/lease/clock-steps",
    in: "runPass",
    from: "store.leaseClock.read(store.nowMs)",
    to: "store.nowMs"
  },
  "lease-ignores-timestamps": {
    what: "a leader whose clocks have both stood still serves transactions by the rest of its lease",
    workload: "leases/transactions",
    in: "isLeased",
    from: "leaseClock.unseenMs(ts, monotonicMs)",
    to: "0"
  },
  "short-pauses-forgotten": {
    what: "each timestamp from the scheduler makes a store forget the time that it has missed",
    workload: "scenario/lease/short-pauses",
    in: "LeaseClock.onSchedulerTimestamp",
    from: "leadMs > this.schedulerLeadMs",
    to: "false"
  },
  "lease-ignores-client-clock": {
    what: "a leader whose clocks have both stood still serves raw reads by the rest of its lease",
    workload: "leases/raw-reads",
    in: "isLeased",
    from: "Math.max(unseenMs, missedMs)",
    to: "unseenMs"
  },
  "reference-after-pause": {
    what: "a leader compares a client's clock with a reading that arrived only after the leader's pause",
    workload: "scenario/lease/raw-reads-without-reference",
    in: "ClientClocks.unseenMs",
    from: "basisMs > client.used.arrivedMs",
    to: "true"
  },
  "queued-read-ignores-client-clock": {
    what: "a raw read that the lease has not covered gets its read index from that lease",
    workload: "scenario/lease/raw-reads",
    in: "askReadIndex",
    from: "reads.waitingClock",
    to: "undefined"
  },
  "old-commit-timestamp": {
    what: "a two-phase commit takes an old timestamp from a replaced scheduler, below a read of its key",
    workload: "scenario/lease/old-timestamp-two-phases",
    in: "commitPrimary",
    from: "commitTs <= maxReadTs",
    to: "false"
  },
  "new-leader-trusts-scheduler-lease": {
    what: "a new region leader takes an old timestamp from a replaced scheduler, and commits below an earlier read",
    workload: "scenario/lease/old-timestamp-new-leader",
    in: "schedulerClientOver",
    from: "needsQuorum: true",
    to: "needsQuorum: false"
  },
  "follower-wakes-alone": {
    what: "a request wakes a hibernating follower without its leader, which the followers then depose",
    workload: "scenario/lease/requests-to-sleeping-followers",
    in: "admit",
    from: "wakeWithLeader(store, peer)",
    to: "peer.hibernation.asleep = false"
  }
}
