/**
 * Bugs in health measurements, in the detection of unhealthy machines, in leader eviction and in the scheduler group's
 * clock.
 */
import type { MutantsByName } from "./Mutant.ts"

export const inHealth: MutantsByName = {
  "hung-disk-not-measured": {
    what: "a store does not notice that its loop waits for the disk",
    workload: "health",
    in: "Health.onTimer",
    from: "isLoopStuck ? this.stuckTicks + 1 : 0",
    to: "0"
  },
  "quick-disk-blamed": {
    what: "a disk or a link that is slower than the best one counts as slow, however quick it is",
    workload: "health",
    in: "standsOut",
    from: "value >= floor && (",
    to: "value > 0 && ("
  },
  "lost-probes-not-counted": {
    what: "a gap in the numbers of the probes does not count as loss",
    workload: "scenario/lossy-store-is-named",
    in: "Link.onProbe",
    from: "this.losses.add(1)",
    to: "this.losses.add(0)"
  },
  "heartbeats-mean-well": {
    what: "every store that sends heartbeats counts as well",
    workload: "health",
    in: "judge",
    from: "subjects.filter(({ isSilent }) => !isSilent)",
    to: "subjects.slice(0, 0)"
  },
  "both-ends-blamed": {
    what: "the peers of a machine with a bad network are blamed too",
    workload: "health",
    in: "judgeLinks",
    from: "if (blamed.length === 0 ||",
    to: "if (blamed.length >= 0 ||"
  },
  "fault-never-ends": {
    what: "the verdict keeps a fault after it has ended",
    workload: "health",
    in: "advance",
    from: "|| nowMs - state.lastSeenMs >= state.holdMs"
  },
  "line-for-each-process": {
    what: "the store and the scheduler of one machine have a line each",
    workload: "health",
    in: "keyOf",
    from: "if (machine === undefined) return problem",
    to: "return problem"
  },
  "sick-store-keeps-leaders": {
    what: "the scheduler moves no leader away from a store with a fault",
    workload: "health",
    in: "evictSlowStore",
    from: "view.avoidedIds.length === 0",
    to: "view.avoidedIds.length >= 0",
    also: [{ in: "handOverIfSlow", from: "if (target === undefined) continue", to: "continue" }]
  },
  "sick-scheduler-keeps-leading": {
    what: "a leader of the schedulers with a fault does not give up leading",
    workload: "health",
    in: "healthySuccessor",
    from: "health.avoids(id) &&",
    to: "false &&",
    also: [{ in: "handOverIfSlow", from: "if (target === undefined) continue", to: "continue" }]
  },
  "leader-trusts-its-clock": {
    what: "a leader of the schedulers takes the time from its own clock",
    workload: "health",
    in: "GroupClock.asClock",
    from: "const millis = (): number => this.nowMs()",
    to: "const millis = (): number => own.currentTimeMillisUnsafe()"
  },
  "agreed-time-forgotten": {
    what: "when one member is dead and another has a wrong clock, the group takes the later of the two clocks",
    workload: "health",
    in: "GroupClock.choose",
    from: "if (agreed === undefined) return median",
    to: "return known.at(-1) ?? median"
  }
}
