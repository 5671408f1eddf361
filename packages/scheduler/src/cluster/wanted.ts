/**
 * The kinds of change that the scheduler wants to make, and the obstacles that can block them. Checkers and balancers
 * return both as part of their decisions.
 */
import type { RegionId, StoreId } from "@reefkv/wire"

export type Change =
  /** A replica leaves a store that is being removed, or that store becomes a tombstone. */
  | "removal"
  /** A replica whose store is down or away is replaced. */
  | "replacement"
  /** A damaged or halted replica is replaced. */
  | "repair"
  | "missing"
  | "surplus"
  | "placement"
  | "joint"
  /** A pending replica gets its data. */
  | "catch-up"
  /** Leaders leave a store that must not lead, or whose disk is full. */
  | "eviction"
  /** A balancer's or a client's operator. */
  | "move"

export interface Wanted {
  readonly change: Change
  /** The store that the change is about, if there is one. */
  readonly storeId?: StoreId | undefined
}

export type Obstacle =
  /** A limit on concurrent work is reached. This ends by itself as long as that work proceeds. */
  | "queue"
  /** A replica waits for its snapshot. */
  | "snapshot"
  /** The last attempt to send a snapshot has failed. */
  | "transfer"
  /** The region is written faster than a replica receives it. */
  | "slow-link"
  /** An operator step was sent to the region's leader, and has not taken effect. */
  | "step"
  | "no-store"
  | "silent"
  | "space"
  /** A store has space now, but had to give replicas away recently (Evacuations.ts). */
  | "recent-shortage"
  | "isolation"
  | "extra"
  | "damage"
  /** None of the stores that keep a voter of the region may lead it. */
  | "leader"
  /** Replicas of the region are down, pending or missing. */
  | "unwell"
  /** A removed store still runs peers that no region lists. */
  | "stale-peers"
  | "halted"
  | "paused"
  | "replica-limit"
  | "region-limit"
  | "leader-limit"

export interface Hindrance {
  /** Why the change is blocked, in the words that `ctl schedulers` shows. */
  readonly reason: string
  /** Further details, which the cluster status appends to `reason`. */
  readonly detail?: string | undefined
  readonly obstacles: ReadonlyArray<Obstacle>
  /** The last progress of the work that the change waits for, in monotonic milliseconds, if that is known. */
  readonly progressMs?: number | undefined
}

export const halted: Hindrance = { reason: "scheduling is halted", obstacles: ["halted"] }

/** A wanted change that makes no progress. */
export interface Stall extends Wanted, Hindrance {
  /** The affected region. Undefined if the change concerns a whole store. */
  readonly regionId?: RegionId | undefined
  /** How the last operator for the change ended, if it failed. */
  readonly failure?: string | undefined
  readonly forMs: number
}
