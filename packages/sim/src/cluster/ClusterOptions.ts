/** The options of a run that the cluster and its clients need. */
import type { StoreConfig } from "@reefkv/core"
import type { GroupMemberOptions, SchedulerConfig } from "@reefkv/scheduler"
import type { metapb } from "@reefkv/wire"
import type { NetworkFaults } from "../network/Network.ts"
import type { StoreKind } from "./StoreKind.ts"

export interface GroupOptions {
  /** Number of initial members. */
  readonly size: number
  /** Number of further members, which can join later. Default: two. */
  readonly spares?: number
  /** Member N runs on the machine of store N, as in a node: they share clocks, links, pauses and kills. */
  readonly sharesMachines: boolean
  /**
   * Options for each member. If `node` is set, the spare members run from the start, and the group replaces lost
   * members automatically.
   */
  readonly member: Pick<GroupMemberOptions<unknown>, "node" | "replica">
}

export interface ClusterOptions {
  readonly seed: number
  readonly stores: number
  readonly clients: number
  readonly keys: number
  /** Duration of faults and load after the start of the cluster. */
  readonly troubleMs: number
  /** The longest time that the cluster may take to settle after the faults and the load have ended. */
  readonly settleMs: number
  readonly preemption: number
  readonly faultEveryMs: number
  readonly adminEveryMs: number
  readonly thinkMs: number
  readonly valueBytesMax: number
  /**
   * If true, clients use compare-and-swap. They also set `forCas` on all other writes, so that these are serialized
   * with the swaps.
   */
  readonly swaps: boolean
  /** Share of operations that are sent to a random peer instead of the cached leader. */
  readonly wander: number
  readonly network: NetworkFaults
  readonly store: StoreConfig
  readonly scheduler: Partial<SchedulerConfig>
  /** Runs the scheduler as a replicated group. By default the scheduler is a single process. */
  readonly group?: GroupOptions | undefined
  readonly disk: { readonly syncMaxMs: number; readonly writeMaxMs: number; readonly hasDigests?: boolean }
  /** For each store: the size of its disk. Default: 1 GiB. */
  readonly diskBytes?: ReadonlyArray<number>
  /** Largest deviation of a clock's rate. */
  readonly clockDrift: number
  /** The API version of the stores. Default: V1. V1TTL appends an expiry time to each value. */
  readonly apiVersion?: "V1" | "V1TTL" | "DUAL"
  /** As in StorageConfig, with the same default. */
  readonly expiryMarginSeconds?: number
  /** For each store: the addresses and labels that it registers, in place of the default ones. */
  readonly storeRecords?: ReadonlyArray<Partial<metapb.Store>>
  /** For each store: see `SimStore.kind`. */
  readonly storeKinds?: ReadonlyArray<StoreKind>
  /**
   * If true, connections to the scheduler group and the stores' background jobs use the timeouts and intervals of
   * production. By default they use much shorter times.
   */
  readonly hasProductionTimes?: boolean
}
