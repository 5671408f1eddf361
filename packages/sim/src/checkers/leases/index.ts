/**
 * The checkers of leases. A wrong read needs a reader at the right moment, so these check its causes after every step.
 * They draw no random numbers and send no requests, so a run is the same with and without them.
 */
import type { Run } from "../../Run.ts"
import { SchedulerLeases } from "./SchedulerLeases.ts"
import { StoreLeases } from "./StoreLeases.ts"
import { VotePromises } from "./VotePromises.ts"

export const checkLeases = (run: Pick<Run, "afterEveryStep" | "cluster">): void => {
  const { cluster } = run
  const stores = new StoreLeases(cluster)
  const schedulers = new SchedulerLeases(cluster)
  cluster.checkers.push(stores, schedulers, new VotePromises(cluster))
  run.afterEveryStep(() => {
    stores.check()
    schedulers.check()
  })
}
