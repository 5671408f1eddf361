/** All balancers by name. PD and the public API call them schedulers. Each returns a plan, or the reason why there is none. */
import type { ClusterView } from "../cluster/ClusterView.ts"
import type { Decision } from "../operators/Operator.ts"
import { balanceLeader } from "./balanceLeader.ts"
import { balanceRegion } from "./balanceRegion.ts"
import { evictLeader, evictSlowStore } from "./evictLeader.ts"
import { balanceHotRegion, hotRegionName } from "./hotRegion.ts"

export const balancers: ReadonlyArray<{
  readonly name: string
  readonly schedule: (view: ClusterView) => Decision
  /**
   * The longest pause between two runs. Set for a balancer that must notice a change sooner than
   * `scheduleIntervalMaxMs`.
   */
  readonly pauseMsMax?: number
  /** How many plans one run may start. Default: one. */
  readonly plansMax?: number
}> = [
  { name: "evict-slow-store", schedule: evictSlowStore, pauseMsMax: 200, plansMax: 64 },
  { name: "evict-leader", schedule: evictLeader },
  { name: "balance-leader", schedule: balanceLeader },
  { name: "balance-region", schedule: balanceRegion },
  { name: hotRegionName, schedule: balanceHotRegion, pauseMsMax: 1_000 }
]
