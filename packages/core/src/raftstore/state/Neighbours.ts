import type { raft_serverpb, StoreId } from "@reefkv/wire"

/** One run of another store, from its start to its stop, as its keep-alive messages describe it. */
export interface NeighbourRun {
  readonly id: number
  /** The hash method that the store uses in consistency checks, or 0 if it reports no hashes. */
  readonly hashMethod: number
  /** The arrival times of the first and the latest keep-alive message of this run. */
  readonly sinceMs: number
  heardMs: number
  /** The time from the start of the previous run to the start of this run. Infinite if no previous run is known. */
  readonly previousRunMs: number
}

/** The stores that have a region in common with this one, and when each last sent a message. See peer/hibernate.ts. */
export class Neighbours {
  private readonly heardMs = new Map<StoreId, number>()
  /** Stores that `takeSilent` returned and that have sent nothing since. */
  private readonly silent = new Set<StoreId>()
  private readonly runs = new Map<StoreId, NeighbourRun>()

  get count(): number {
    return this.heardMs.size
  }
  onProbe(storeId: StoreId, { hashMethod, runId }: raft_serverpb.Probe, nowMs: number): void {
    if (!this.heardMs.has(storeId)) return
    const run = this.runs.get(storeId)
    const previousRunMs = nowMs - (run?.sinceMs ?? Number.NEGATIVE_INFINITY)
    if (run?.id === runId && run.hashMethod === hashMethod) run.heardMs = nowMs
    else this.runs.set(storeId, { id: runId, hashMethod, sinceMs: nowMs, heardMs: nowMs, previousRunMs })
  }
  runOf(storeId: StoreId): NeighbourRun | undefined {
    return this.runs.get(storeId)
  }

  onHeard(storeId: StoreId, nowMs: number): void {
    if (!this.heardMs.has(storeId)) return
    this.heardMs.set(storeId, nowMs)
    this.silent.delete(storeId)
  }
  /** When the store last sent a message. Undefined if it has no region in common with this one. */
  lastHeardMs(storeId: StoreId): number | undefined {
    return this.heardMs.get(storeId)
  }
  /**
   * Sets the neighbours to `storeIds`, the other stores that share a region with this store. A new neighbour counts as
   * last heard at `nowMs`.
   */
  onRegions(storeIds: ReadonlySet<StoreId>, nowMs: number): void {
    for (const id of storeIds) if (!this.heardMs.has(id)) this.heardMs.set(id, nowMs)
    for (const id of this.heardMs.keys()) {
      if (storeIds.has(id)) continue
      this.heardMs.delete(id)
      this.silent.delete(id)
      this.runs.delete(id)
    }
  }
  /** Stores that have sent nothing since `sinceMs`. Each is returned once, until it sends a message again. */
  takeSilent(sinceMs: number): Array<StoreId> {
    const found: Array<StoreId> = []
    for (const [id, heardMs] of this.heardMs) {
      if (heardMs >= sinceMs || this.silent.has(id)) continue
      this.silent.add(id)
      found.push(id)
    }
    return found
  }
}
