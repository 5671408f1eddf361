/**
 * The checkers of leases. A wrong read needs a reader at the right moment, so these check its causes after every step.
 * They draw no random numbers and send no requests, so a run is the same with and without them.
 */
import type { Cluster } from "@reefkv/sim"
import { SchedulerLeases } from "./SchedulerLeases.ts"
import { StoreLeases } from "./StoreLeases.ts"
import { VotePromises } from "./VotePromises.ts"

/** Adds the checkers to the cluster. Returns the function that must be called after every step. */
export const leaseChecks = (cluster: Cluster): (() => void) => {
  const stores = new StoreLeases(cluster)
  const schedulers = new SchedulerLeases(cluster)
  cluster.checkers.push(stores, schedulers, new VotePromises(cluster))
  return () => {
    stores.check()
    schedulers.check()
  }
}
