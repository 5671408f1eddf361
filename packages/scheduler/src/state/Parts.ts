/** State and functions that all parts of the service share. */
import type { ClusterId } from "@reefkv/wire"
import { Effect } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { SchedulerEventSink } from "../contract/SchedulerEvent.ts"
import type { OperatorController } from "../operators/OperatorController.ts"
import type { CommandLog } from "../records/persist.ts"
import type { SaveRegions } from "./savedRegions.ts"
import type { WitnessedIds } from "./witnessedIds.ts"
import type { WitnessedKeyspaces } from "./witnessedKeyspaces.ts"
import type { WitnessedTimestamps } from "./witnessedTimestamps.ts"

export interface Parts {
  readonly clusterId: ClusterId
  readonly cluster: Cluster
  readonly operators: OperatorController
  readonly ids: WitnessedIds
  readonly keyspaceIds: WitnessedKeyspaces
  readonly timestamps: WitnessedTimestamps
  readonly log: CommandLog
  readonly saveRegions: SaveRegions
  readonly events: SchedulerEventSink
  readonly config: () => SchedulerConfig
  /** Returns the time on a monotonic clock. */
  readonly nowMs: () => number
  readonly nowUnixMs: () => number
  /** The cluster as it is now. Make a new view after each change. */
  readonly view: () => ClusterView
  /** Makes all balancers run again without waiting for their pause. Call it after the stores have changed. */
  readonly wake: () => void
  /**
   * Serializes changes of stores and of the configuration. Each change reads the state in memory before its write, and
   * updates that state only after the write.
   */
  readonly changing: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

/** Runs a request that needs a bootstrapped cluster. Before the bootstrap it fails with `notBootstrapped`. */
export const whenBootstrapped = <A>(parts: Parts, run: () => Effect.Effect<A, SchedulerError>) =>
  Effect.suspend(() =>
    parts.cluster.bootstrapped
      ? run()
      : Effect.fail(schedulerError("notBootstrapped", "the cluster is not bootstrapped: start a store first"))
  )

export const checkBootstrapped = (parts: Parts) => whenBootstrapped(parts, () => Effect.void)

/** Answers a read from memory, after the bootstrap. */
export const fromMemory = <A>(parts: Parts, answer: () => A) => whenBootstrapped(parts, () => Effect.succeed(answer()))
