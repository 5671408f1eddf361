/**
 * Checks that no store would read a key by a lease once another peer may accept writes for that key. That is the case
 * as soon as:
 *
 * - a peer of the region has been elected in a later term;
 * - any store has applied a split or a merge that gives the key to another region.
 *
 * VotePromises.ts covers ordinary elections before they are won. Only outdated leaders are asked for their lease,
 * which keeps the check cheap.
 */
import type { ReadDone, StoreEvent } from "@reefkv/core"
import type { Checker, Cluster, RunningStore, SimStore } from "@reefkv/sim"
import { compareBytes, epochOf, formatRegion, type metapb, overlaps } from "@reefkv/wire"

/** A leader that must not read `key` by its lease. */
interface Outdated {
  readonly store: SimStore
  readonly region: metapb.Region
  readonly term: number
  readonly key: Uint8Array
  readonly why: string
}

export class StoreLeases implements Checker {
  private readonly cluster: Cluster
  /** For each region, the latest term in which a peer was elected. */
  private readonly terms = new Map<number, number>()
  /** The regions that splits and merges have produced, each with its highest version. */
  private readonly ranges = new Map<number, metapb.Region>()
  private outdated: ReadonlyArray<Outdated> = []
  private hasChanged = false

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  onStoreEvent(event: StoreEvent): void {
    if (event.type === "LeaderElected") this.onTerm(event.regionId, event.term)
    else if (event.type === "SplitApplied") for (const region of event.regions) this.onRange(region)
    else if (event.type === "MergeCommitted") this.onRange(event.region)
    // Any event may show that a leader has another term or range now. Events are rare.
    this.hasChanged = true
  }

  check(): void {
    if (this.hasChanged) this.outdated = this.cluster.stores.flatMap((store) => this.outdatedOn(store))
    this.hasChanged = false
    for (const { key, region, store, term, why } of this.outdated) {
      // A paused store is asked in the step that resumes it.
      const read = store.host.paused || store.running === undefined ? undefined : readByLease(store.running, key)
      if (read?.region !== region || read.term !== term) continue
      this.cluster.world.fail(`${store.host.name} has a lease for ${formatRegion(region)} in term ${term}, but ${why}`)
    }
  }

  private onTerm(regionId: number, term: number): void {
    this.terms.set(regionId, Math.max(term, this.terms.get(regionId) ?? 0))
  }
  private onRange(region: metapb.Region): void {
    const known = this.ranges.get(region.id)
    if (known === undefined || epochOf(known).version < epochOf(region).version) this.ranges.set(region.id, region)
  }

  private outdatedOn(store: SimStore): ReadonlyArray<Outdated> {
    const found: Array<Outdated> = []
    for (const { isLeader, raft, region } of store.running?.handle.peers.values() ?? []) {
      if (!isLeader) continue
      const { term } = raft
      const latest = this.terms.get(region.id) ?? 0
      if (latest > term) {
        const why = `another peer was elected in term ${latest}`
        found.push({ store, region, term, key: region.startKey, why })
      }
      for (const other of this.ranges.values()) {
        if (other.id === region.id || epochOf(other).version <= epochOf(region).version || !overlaps(other, region))
          continue
        const key = compareBytes(other.startKey, region.startKey) > 0 ? other.startKey : region.startKey
        found.push({ store, region, term, key, why: `some of its keys belong to ${formatRegion(other)}` })
      }
    }
    return found
  }
}

/** Restores the lease clock afterwards, because a reading could notice a jump that the store itself would miss. */
const readByLease = ({ handle: { leaseClock }, router }: RunningStore, key: Uint8Array): ReadDone | undefined => {
  const before = { ...leaseClock }
  const read = router.readNow(key)
  Object.assign(leaseClock, before)
  return read
}
