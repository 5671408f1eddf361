/**
 * The nodes of a cluster at one moment. The scheduler has no record of a node: each store names the address of its node, so the
 * state and the labels of the stores say whether that node stays, and where it is. That also holds for nodes of earlier releases.
 */
import type { SchedulerConfig, StoreStatus } from "@reefkv/scheduler"
import { crowding, failureDomainsOf, isAway, isExtra } from "@reefkv/scheduler/internal"
import { metapb, type StoreId } from "@reefkv/wire"

const { Tombstone, Up } = metapb.StoreState

export const isUp = ({ store }: StoreStatus): boolean => store.state === Up
export const isTombstone = ({ store }: StoreStatus): boolean => store.state === Tombstone
/** True if the store counts for a quorum. */
export const isWorking = ({ liveness, takesNoWrites }: StoreStatus): boolean =>
  liveness === "alive" && takesNoWrites !== true

/** Empty for a store that is a process of its own. A node's further stores add `#2`, `#3`, … to its address. */
export const nodeOf = ({ store }: StoreStatus): string => store.nodeAddress.replace(/#\d+$/, "")
export const hostOf = (address: string): string => address.replace(/:\d+$/, "")

export class Nodes {
  /** Includes the tombstones. */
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

  /** Includes the addresses of removed nodes. */
  addresses(): ReadonlyArray<string> {
    return [...this.byNode.keys()].sort()
  }
  storesAt(address: string): ReadonlyArray<StoreStatus> {
    return this.byNode.get(address) ?? []
  }

  /** True if all stores of the node are removed, or are being removed. Such a node gets no seat and no vote. */
  isLeaving(address: string): boolean {
    return this.byNode.get(address)?.some(isUp) === false
  }
  /** True if the node is leaving and has no replicas. It keeps its seat until then, because moving them can take hours. */
  isEmptied(address: string): boolean {
    return this.isLeaving(address) && this.storesAt(address).every((one) => isTombstone(one) || one.regionCount === 0)
  }
  /** True if the node stays, and its stores run without a fault. */
  isSound(address: string): boolean {
    const own = this.storesAt(address).filter(isUp)
    return own.length > 0 && own.every(({ fault, liveness }) => liveness === "alive" && fault === undefined)
  }
  /** True if the node has joined without being one of its own peers, so that it may be stopped for good at any time. */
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
  /** True if the status names a fault of a store that runs there. */
  hasFault(address: string): boolean {
    return this.storesAt(address).some((one) => isUp(one) && one.fault !== undefined)
  }
  /** Empty while the node has a store that is no tombstone. */
  removedStoreIds(address: string): Array<StoreId> {
    const own = this.storesAt(address)
    return own.every(isTombstone) ? own.map(({ store }) => store.id) : []
  }

  /** The address that the node of a tombstone had. Undefined for any other store. */
  formerNodeOf(storeId: StoreId): string | undefined {
    const found = this.stores.find((one) => one.store.id === storeId && isTombstone(one))
    return found && nodeOf(found)
  }

  /** Looks a store up in the form that `failureDomainsOf` and `crowding` need. */
  store(id: StoreId): { readonly meta: metapb.Store } | undefined {
    const found = this.stores.find(({ store }) => store.id === id)
    return found && { meta: found.store }
  }

  /** The store whose labels say where a scheduler is: one of its node, or else one on its host, if all stores there agree. */
  locate(address: string): StoreId | undefined {
    const own = this.storesAt(address).find((one) => !isTombstone(one))
    if (own !== undefined) return own.store.id
    const beside = this.stores.filter((one) => !isTombstone(one) && hostOf(one.store.address) === hostOf(address))
    return new Set(beside.map(({ store }) => failureDomainsOf(this, store.id).at(-1))).size === 1
      ? beside[0]?.store.id
      : undefined
  }

  /** How close a voter at the address is to the `others`, by the rule for replicas: lower is better. 0 for an unknown failure domain. */
  crowding(address: string, others: ReadonlyArray<{ readonly address: string }>): number {
    const storeId = this.locate(address)
    const roles = new Map(others.flatMap((one) => this.locate(one.address) ?? []).map((id) => [id, "voter" as const]))
    return storeId === undefined ? 0 : crowding(this, roles, storeId, "voter")
  }
}
