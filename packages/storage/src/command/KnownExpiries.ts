/**
 * Tracks the earliest expiry time in each region that this store leads. The store first learns it from a search
 * (gc/ExpiredKeys.ts). It then updates it from every write, because all writes of a region go through its leader.
 */
import type { RegionId } from "@reefkv/wire"

/** A region may be searched again in the next round if at least one in this many of its values had expired. */
const worthwhileShare = 16
/**
 * The maximum number of rounds between two searches of a region. The gap doubles after each search that finds too few
 * expired values.
 */
const roundsMax = 16

/** The expiry times of one region, in seconds since the epoch. */
export class RegionExpiries {
  /**
   * The earliest expiry time in the region. It is infinite if no value expires, and 0 if it is unknown until the region
   * is searched.
   */
  earliest = 0
  /** The earliest expiry time among the writes since the last search began. */
  private written = Number.POSITIVE_INFINITY
  /** The first round in which the region may be searched again. */
  fromRound = 0
  private rounds = 1

  onWrite(expirySeconds: number): void {
    this.onFound(expirySeconds)
    if (expirySeconds < this.written) this.written = expirySeconds
  }

  /**
   * Resets `earliest` at the start of a search. It starts from the expiries of the recent writes, because the search
   * may miss writes that are not applied yet.
   */
  onSearch(): void {
    this.earliest = this.written
    this.written = Number.POSITIVE_INFINITY
  }
  onFound(expirySeconds: number): void {
    if (expirySeconds < this.earliest) this.earliest = expirySeconds
  }
  onSearched(round: number, values: number, expired: number): void {
    this.rounds = expired * worthwhileShare >= values ? 1 : Math.min(2 * this.rounds, roundsMax)
    this.fromRound = round + this.rounds
  }
  onSearchFailed(): void {
    this.earliest = 0
  }
}

export class KnownExpiries {
  private readonly regions = new Map<RegionId, RegionExpiries>()

  /** Forgets the region's expiries when this store's role changes, because another leader may have accepted writes. */
  onRole(regionId: RegionId, isLeader: boolean): void {
    if (isLeader) this.regions.set(regionId, new RegionExpiries())
    else this.regions.delete(regionId)
  }

  /**
   * Marks the region's expiries as unknown after a merge, because the writes of the added keys went through another
   * region.
   */
  onGrown(regionId: RegionId): void {
    const known = this.regions.get(regionId)
    if (known === undefined) return
    known.earliest = 0
    known.fromRound = 0
  }

  /** Records the expiry of a value in a write request, whether or not the write will succeed. */
  onWrite(regionId: RegionId, expirySeconds: number): void {
    this.regions.get(regionId)?.onWrite(expirySeconds)
  }

  /** Returns the region's expiries if it should be searched now. */
  due(regionId: RegionId, round: number, nowSeconds: number): RegionExpiries | undefined {
    const known = this.regions.get(regionId)
    return known !== undefined && known.earliest <= nowSeconds && round >= known.fromRound ? known : undefined
  }
}
