/** How far the regions are from having all their replicas, while a cluster grows or replaces lost replicas. */
export interface Replication {
  /** The replicas of a complete region: `max-replicas`, or fewer if the cluster lacks stores. */
  readonly replicas: number
  readonly regions: number
  /** The regions whose replicas all have their data, and that have all their voters. */
  readonly completeRegions: number
  /** The incomplete regions that lack voters. The other incomplete regions lack only a replica that does not vote. */
  readonly regionsLackingVoters: number
  /** The incomplete regions whose data is on exactly one store. */
  readonly singleCopyRegions: number
  /** An estimate of the bytes that must still be copied. A region counts once for each replica that it lacks. */
  readonly remainingBytes: number
}
