/** The leadership metrics of every scheduler. They have the names that PD inherits from etcd. */
import { type Family, gauge } from "./prometheus.ts"

export const leadershipMetrics = (state: {
  readonly isLeader: boolean
  readonly hasLeader: boolean
}): ReadonlyArray<Family> => [
  gauge("etcd_server_is_leader", "1 if this scheduler leads its group, or runs alone.", Number(state.isLeader)),
  gauge("etcd_server_has_leader", "1 if this scheduler knows a leader.", Number(state.hasLeader))
]
