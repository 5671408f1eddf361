import type { RegionId, StoreId } from "@reefkv/wire"

/**
 * All kinds of problem with their usual severity, in the order in which they are checked. A problem is critical only if
 * some keys cannot be read or written.
 */
export const problemSeverities = {
  "no-store": "critical",
  "no-quorum": "critical",
  "half-restored": "critical",
  "disk-full": "critical",
  "silent-scheduler": "warning",
  "silent-store": "warning",
  "slow-disk": "warning",
  "slow-process": "warning",
  unreachable: "warning",
  "bad-network": "warning",
  "lagging-store": "warning",
  "refuses-connections": "warning",
  "unusable-file": "warning",
  "certificate-last-days": "warning",
  "certificate-ends": "warning",
  "damaged-replica": "warning",
  "older-copy": "warning",
  "shared-address": "warning",
  "down-replica": "warning",
  "too-few-stores": "warning",
  "missing-replica": "warning",
  "stalled-change": "warning",
  "unlabelled-store": "warning",
  "shared-location": "warning",
  "unreported-region": "warning",
  unmeasured: "warning",
  "low-space": "warning",
  "backup-stands": "warning",
  "backup-begins": "warning",
  "history-kept": "warning",
  "safe-point-stands": "warning",
  "clock-set": "warning",
  "wrong-clock": "warning",
  "scheduling-halted": "warning",
  "schedulers-on-one-machine": "warning",
  "replicas-on-one-machine": "warning",
  "few-replicas": "warning"
} as const
export type ProblemKind = keyof typeof problemSeverities

/**
 * The kinds of problem that can be either critical or a warning, depending on whether the other replicas of the
 * affected regions can serve requests.
 */
export const kindsOfBothSeverities: ReadonlyArray<ProblemKind> = ["disk-full", "damaged-replica"]

export interface Problem {
  readonly kind: ProblemKind
  readonly severity: "critical" | "warning"
  /** How many regions or stores have the problem. */
  readonly count: number
  /** What is wrong: `2 regions have no quorum`. */
  readonly text: string
  /** What to do next, or what happens by itself. */
  readonly advice: string
  readonly storeIds: ReadonlyArray<StoreId>
  /** The affected regions, at most `problemRegionsMax` of them. */
  readonly regionIds: ReadonlyArray<RegionId>
  /** The address of the affected node, or of the affected store or scheduler if that runs in a process of its own. */
  readonly machine?: string
  /** The kind of change that is stalled, such as `placement` or `repair`. Set only for a `stalled-change`. */
  readonly change?: string
  /** The individual problems, if this problem combines several that have the same cause. */
  readonly parts?: ReadonlyArray<Problem>
}
