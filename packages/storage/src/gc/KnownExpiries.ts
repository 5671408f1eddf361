/**
 * What this store knows about the expiries in the regions that it leads: for each region the earliest one. It learns them
 * from a search (ExpiredKeys.ts), and after that from every write, because all writes of a region go through its leader.
 */
import type { RegionId } from "@reefkv/wire"

/** A region is searched again at the next round if at least one of so many of its values had expired. */
const worthwhileShare = 16
/** Otherwise it is left out for twice as many rounds as before, but at most for so many. */
const roundsMax = 16

/** All expiries are in seconds since the epoch. */
export class RegionExpiries {
  /** Infinite if no value expires, 0 if the region must be searched to know. */
  earliest = 0
  /** The earliest among the writes since the last search began. */
  private written = Number.POSITIVE_INFINITY
  /** The first round in which the region may be searched again. */
  fromRound = 0
  private rounds = 1

  onWrite(expirySeconds: number): void {
    this.onFound(expirySeconds)
    if (expirySeconds < this.written) this.written = expirySeconds
  }

  /** The search may miss the newest writes, because they are not applied yet. So they count once more. */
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

  /** Another store may have led the region before, and received writes. */
  onRole(regionId: RegionId, isLeader: boolean): void {
    if (isLeader) this.regions.set(regionId, new RegionExpiries())
    else this.regions.delete(regionId)
  }

  /** A merge has added keys, whose writes went through another region. */
  onGrown(regionId: RegionId): void {
    const known = this.regions.get(regionId)
    if (known === undefined) return
    known.earliest = 0
    known.fromRound = 0
  }

  /** A value that expires was received, and will perhaps be written. */
  onWrite(regionId: RegionId, expirySeconds: number): void {
    this.regions.get(regionId)?.onWrite(expirySeconds)
  }

  /** Returns the region's expiries if it should be searched now. */
  due(regionId: RegionId, round: number, nowSeconds: number): RegionExpiries | undefined {
    const known = this.regions.get(regionId)
    return known !== undefined && known.earliest <= nowSeconds && round >= known.fromRound ? known : undefined
  }
}
