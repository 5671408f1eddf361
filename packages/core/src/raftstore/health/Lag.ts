/**
 * Finds the voters that do not keep up with the leaders on this store. A voter starts to lag when it has been missing
 * the same committed entry for `checksMax` checks. It stops lagging when it has every entry that was committed at the
 * previous check. This definition does not depend on the write rate.
 */
import type { PeerId, StoreId } from "@reefkv/wire"

const checksMax = 3

export interface LedRegion {
  readonly commit: number
  readonly voters: ReadonlyArray<{ readonly peerId: PeerId; readonly storeId: StoreId; readonly match: number }>
}

export class Lag {
  /** For each voter that lacked committed entries at the last check: the index that it must reach. */
  private goals = new Map<PeerId, { readonly index: number; readonly checks: number }>()

  /** Returns the number of regions with a lagging voter, by its store. */
  check(regions: Iterable<LedRegion>): ReadonlyMap<StoreId, number> {
    const lagging = new Map<StoreId, number>()
    const before = this.goals
    this.goals = new Map()
    for (const { commit, voters } of regions) {
      for (const { match, peerId, storeId } of voters) {
        if (match >= commit) continue
        const goal = before.get(peerId)
        if (goal === undefined || match >= goal.index) {
          this.goals.set(peerId, { index: commit, checks: 0 })
          continue
        }
        const checks = goal.checks + 1
        this.goals.set(peerId, { index: checks < checksMax ? goal.index : commit, checks })
        if (checks >= checksMax) lagging.set(storeId, (lagging.get(storeId) ?? 0) + 1)
      }
    }
    return lagging
  }
}
