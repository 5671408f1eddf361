/** All schedulers by name. Each returns a plan, or the reason why there is none. */
import type { ClusterView } from "../cluster/ClusterView.ts"
import type { Decision } from "../operators/Operator.ts"
import { balanceLeader } from "./balanceLeader.ts"
import { balanceRegion } from "./balanceRegion.ts"
import { evictLeader } from "./evictLeader.ts"
import { balanceHotRegion, hotRegionName } from "./hotRegion.ts"

export const schedulers: ReadonlyArray<{
  readonly name: string
  readonly schedule: (view: ClusterView) => Decision
  /** For a scheduler that must notice a change sooner than `scheduleIntervalMaxMs`. */
  readonly pauseMsMax?: number
}> = [
  { name: "evict-leader", schedule: evictLeader },
  { name: "balance-leader", schedule: balanceLeader },
  { name: "balance-region", schedule: balanceRegion },
  { name: hotRegionName, schedule: balanceHotRegion, pauseMsMax: 1_000 }
]
