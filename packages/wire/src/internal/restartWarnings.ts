/** Which problems of the cluster's status need not hold up a rolling restart. The scheduler and `ctl` share this list. */

/**
 * A restart neither causes these warnings nor becomes unsafe through them. Any other kind holds it up, including those
 * that a later release adds.
 */
const unrelatedKinds: ReadonlySet<string> = new Set([
  "low-space",
  "disk-full",
  "backup-begins",
  "backup-stands",
  "history-kept",
  "safe-point-stands",
  "certificate-ends",
  "certificate-last-days",
  "clock-set",
  "wrong-clock",
  "scheduling-halted",
  "too-few-stores",
  "unlabelled-store",
  "shared-location",
  "schedulers-on-one-machine",
  "replicas-on-one-machine",
  "few-replicas"
])

/** The regions of these stalled changes have all their replicas. */
const optionalChanges: ReadonlySet<string> = new Set(["placement", "move", "surplus", "eviction"])

export const allowsRestart = (problem: {
  readonly kind?: string | undefined
  readonly severity: string
  readonly change?: string | undefined
}): boolean =>
  problem.severity === "warning" &&
  (problem.kind === "stalled-change"
    ? optionalChanges.has(problem.change ?? "")
    : unrelatedKinds.has(problem.kind ?? ""))
