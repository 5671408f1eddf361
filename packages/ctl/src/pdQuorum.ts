import { confStateOf, isQuorum } from "@reefkv/core"
import { metapb } from "@reefkv/wire"
import type { PdRegion } from "./pdFormats.ts"

const roles: Readonly<Record<string, number>> = metapb.PeerRole

/** True if the region's replicas on the usable stores are a quorum. */
export const hasQuorumOn = ({ peers }: PdRegion, isUsable: (storeId: number) => boolean): boolean => {
  const byStore = peers.map(({ is_learner, role_name = "Voter", store_id }) => ({
    id: store_id,
    role: is_learner === true ? metapb.PeerRole.Learner : (roles[role_name] ?? metapb.PeerRole.Voter)
  }))
  return isQuorum(confStateOf({ peers: byStore }), isUsable)
}
