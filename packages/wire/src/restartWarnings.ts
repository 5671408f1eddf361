/**
 * Decides which problems in the cluster's status need not block a rolling restart. The scheduler and `ctl` share this
 * list.
 */

/**
 * The warnings that a restart does not cause, and that do not make a restart unsafe. Every other kind blocks the
 * restart, including kinds that a later release adds.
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

/** The kinds of stalled changes that do not block a restart, because their regions already have all their replicas. */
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
