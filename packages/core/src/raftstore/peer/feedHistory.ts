import type { RegionHistory } from "../contract/Router.ts"
import { judgePosition, mayHideCommits, newestOf, readLineage } from "../disk/lineage.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

/** See `Router.history`. */
export const historyOf = (store: StoreState, peer: Peer | undefined): RegionHistory | undefined => {
  if (peer === undefined || peer.appliedTerm !== peer.raft.term) return undefined
  const lineage = readLineage(store.engine.latest, peer.region, peer)
  const segment = newestOf(lineage)
  return {
    judge: (seen, ledAtCheckpoint) => {
      const verdict = judgePosition(lineage, seen)
      return verdict === "kept" && mayHideCommits(lineage, seen, ledAtCheckpoint) ? "unknown" : verdict
    },
    // Use `lastWriteIndex`, not the applied index: readers can see a write before the applied index is published.
    position: () => (segment.runId === 0 ? undefined : { ...segment, index: peer.lastWriteIndex })
  }
}
