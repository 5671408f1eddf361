/** Bugs in the turns and the spare timestamps of single writes. */
import type { MutantsByName } from "./Mutant.ts"

export const inSingleWrites: MutantsByName = {
  "spare-used-twice": {
    what: "a client starts two transactions at one spare timestamp",
    workload: "single-writes",
    in: "SpareTimestamps.take",
    from: "this.spares.pop()",
    to: "this.spares.at(-1)"
  },
  "spare-not-reserved": {
    what: "a store returns the successor of a start as a spare, although the scheduler may have issued it",
    workload: "single-writes",
    in: "plainPrewrite",
    from: "env.timestampNow?.()",
    to: "request.startVersion + 1n"
  },
  "commit-at-the-spare": {
    what: "the commit timestamp is calculated from the spare, instead of a new timestamp",
    workload: "scenario/txn/spare-keeps-the-order",
    in: "tryFastPath",
    from: "send(txn.startTs, undefined, isAtSpare)",
    to: "send(txn.startTs, isAtSpare ? txn.startTs : undefined, isAtSpare)"
  },
  "turn-read-before-its-wait": {
    what: "a read takes its timestamp before it waits for the turn, and so misses the previous commit",
    workload: "scenario/txn/turn-is-passed-on",
    in: "TurnCalls.read",
    from: "this.enqueue({ request,",
    to: "this.enqueue({ request: { ...request, version: this.parts.timestampNow?.() ?? 0n },",
    also: [{ in: "TurnCalls.withTimestamp", from: "timestampNow?.()", to: "read.request.version || undefined" }]
  },
  "turn-outlasts-its-commit": {
    what: "a one-phase commit does not pass its turn on",
    workload: "scenario/txn/turn-is-passed-on",
    in: "TurnCalls.duringTurn",
    from: "isOnePhase?.(response)",
    to: "false"
  },
  "turn-never-expires": {
    what: "a killed client keeps its turn",
    workload: "scenario/txn/turn-of-a-killed-client",
    in: "Turns.renew",
    from: "this.monotonicMs() + TURN_MS_MAX",
    to: "Number.POSITIVE_INFINITY"
  },
  "turn-waiters-at-an-old-leader": {
    what: "the reads that wait for a turn are not woken when their store stops leading",
    workload: "scenario/txn/turn-at-a-change-of-leader",
    in: "TurnCalls.constructor",
    from: "onRole: (regionId) => this.wake(regionId),"
  },
  "turn-waiters-in-an-old-region": {
    what: "the reads that wait for a turn are not woken when their region splits",
    workload: "scenario/txn/turn-at-a-split",
    in: "TurnCalls.constructor",
    from: "onEveryChange((regionId) => this.wake(regionId))",
    to: "onEveryChange(() => {})"
  }
}
