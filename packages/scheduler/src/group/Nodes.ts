/**
 * A snapshot of the cluster's nodes. The scheduler keeps no records of nodes, but each store reports the address of its
 * node. So whether a node is being removed, and where it is located, are derived from the state and labels of its
 * stores. That also works for nodes of earlier releases.
 */

import { metapb, type StoreId } from "@reefkv/wire"
import { isAway, isExtra } from "../cluster/extras.ts"
import { crowding, failureDomainsOf } from "../cluster/locations.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { StoreStatus } from "../contract/SchedulerService.ts"

const { Tombstone, Up } = metapb.StoreState

export const isUp = ({ store }: StoreStatus): boolean => store.state === Up
export const isTombstone = ({ store }: StoreStatus): boolean => store.state === Tombstone
/** True if the store counts for a quorum. */
export const isWorking = ({ liveness, takesNoWrites }: StoreStatus): boolean =>
  liveness === "alive" && takesNoWrites !== true

/**
 * Returns the address of the store's node, or the empty string for a standalone store process. The suffixes `#2`, `#3`,
 * … that a node's further stores add are removed.
 */
export const nodeOf = ({ store }: StoreStatus): string => store.nodeAddress.replace(/#\d+$/, "")
export const hostOf = (address: string): string => address.replace(/:\d+$/, "")

export class Nodes {
  /** All stores, including removed stores (tombstones). */
  readonly stores: ReadonlyArray<StoreStatus>
  readonly config: SchedulerConfig
  private readonly byNode: ReadonlyMap<string, ReadonlyArray<StoreStatus>>

  constructor(stores: ReadonlyArray<StoreStatus>, config: SchedulerConfig) {
    this.stores = stores
    this.config = config
    this.byNode = Map.groupBy(
      stores.filter((status) => nodeOf(status) !== ""),
      nodeOf
    )
  }

  /** Returns the addresses of all nodes, including removed nodes. */
  addresses(): ReadonlyArray<string> {
    return [...this.byNode.keys()].sort()
  }
  storesAt(address: string): ReadonlyArray<StoreStatus> {
    return this.byNode.get(address) ?? []
  }

  /** True if all stores of the node are removed or are being removed. Such a node is not made a member or a voter. */
  isLeaving(address: string): boolean {
    return this.byNode.get(address)?.some(isUp) === false
  }
  /**
   * True if the node is being removed and has no replicas left. It stays a member until then, because moving the
   * replicas can take hours.
   */
  isEmptied(address: string): boolean {
    return this.isLeaving(address) && this.storesAt(address).every((one) => isTombstone(one) || one.regionCount === 0)
  }
  /** True if the node is not being removed, and its stores are alive and have no fault. */
  isSound(address: string): boolean {
    const own = this.storesAt(address).filter(isUp)
    return own.length > 0 && own.every(({ fault, liveness }) => liveness === "alive" && fault === undefined)
  }
  /**
   * True for an extra node: a node that joined without being in its own list of peers. It may be stopped permanently at
   * any time.
   */
  isExtra(address: string): boolean {
    return this.storesAt(address).some((one) => isUp(one) && isExtra(one.store))
  }
  /** True for an extra node whose stores are all stopping or silent. */
  isAway(address: string): boolean {
    const own = this.storesAt(address).filter(isUp)
    return own.length > 0 && own.every(({ liveness, stats, store }) => isAway(store, stats, liveness))
  }
  /** The number of nodes that are not extra, not down and not being removed. */
  permanentCount(): number {
    const counts = (one: StoreStatus) => isUp(one) && !isExtra(one.store) && one.liveness !== "down"
    return [...this.byNode.values()].filter((own) => own.some(counts)).length
  }
  /** True if a store of the node has a reported fault. */
  hasFault(address: string): boolean {
    return this.storesAt(address).some((one) => isUp(one) && one.fault !== undefined)
  }
  /** Returns the ids of the node's stores if all of them are removed, otherwise an empty list. */
  removedStoreIds(address: string): Array<StoreId> {
    const own = this.storesAt(address)
    return own.every(isTombstone) ? own.map(({ store }) => store.id) : []
  }

  /** Returns the former node address of a removed store, or undefined if the store is not removed. */
  formerNodeOf(storeId: StoreId): string | undefined {
    const found = this.stores.find((one) => one.store.id === storeId && isTombstone(one))
    return found && nodeOf(found)
  }

  /** Looks a store up in the form that `failureDomainsOf` and `crowding` need. */
  store(id: StoreId): { readonly meta: metapb.Store } | undefined {
    const found = this.stores.find(({ store }) => store.id === id)
    return found && { meta: found.store }
  }

  /**
   * Returns a store whose labels give the location of the scheduler at `address`. That is a store of the same node, or
   * else a store on the same host, provided that all stores on that host are in one failure domain.
   */
  locate(address: string): StoreId | undefined {
    const own = this.storesAt(address).find((one) => !isTombstone(one))
    if (own !== undefined) return own.store.id
    const beside = this.stores.filter((one) => !isTombstone(one) && hostOf(one.store.address) === hostOf(address))
    return new Set(beside.map(({ store }) => failureDomainsOf(this, store.id).at(-1))).size === 1
      ? beside[0]?.store.id
      : undefined
  }

  /**
   * Scores how much a voter at `address` would share failure domains with `others`, by the placement rule for replicas.
   * Lower is better. Returns 0 if the location is unknown.
   */
  crowding(address: string, others: ReadonlyArray<{ readonly address: string }>): number {
    const storeId = this.locate(address)
    const roles = new Map(others.flatMap((one) => this.locate(one.address) ?? []).map((id) => [id, "voter" as const]))
    return storeId === undefined ? 0 : crowding(this, roles, storeId, "voter")
  }
}
