/** What the actions of the workloads `leases/…` share. */
import type { Cluster, Host, LateMessages, Rng, SchedulerProcess } from "@reefkv/sim"
import type { Run } from "../../Run.ts"
import type { End } from "../faults.ts"

/** The place that an action aims at: one replica of a region or of the scheduler group. */
export interface Target {
  readonly process: SchedulerProcess
  /** The other stores, or the other members. */
  readonly others: ReadonlyArray<Host>
  /** Undefined for a member of the scheduler group. */
  readonly regionId: number | undefined
}

export interface Stir extends Target {
  readonly run: Run
  readonly cluster: Cluster
  readonly rng: Rng
  readonly late: LateMessages
  /** The shortest election timeout of the target's group. All durations are multiples of it. */
  readonly electionMs: number
  /** For each machine, the virtual time until which its wall clock is neither set back nor suspended. */
  readonly clocksBusyUntilMs: Map<number, number>
  /** Ends a fault after a random time between these numbers of election timeouts, or when all faults end. */
  readonly endAfter: (min: number, max: number, end: End) => void
}

export type Action = (stir: Stir) => void
