/** A replica as the status port shows it. */
import type { RegionStatus } from "@reefkv/core"
import { hex, type metapb } from "@reefkv/wire"

const peerJson = (peer: metapb.Peer) => ({ id: peer.id, store_id: peer.storeId, role: peer.role })

/** Keys are upper-case hex, because JSON text cannot hold all bytes. */
export const replicaJson = (status: RegionStatus) => ({
  id: status.region.id,
  start_key: hex(status.region.startKey),
  end_key: hex(status.region.endKey),
  epoch: {
    conf_ver: status.region.regionEpoch?.confVer ?? 0,
    version: status.region.regionEpoch?.version ?? 0
  },
  peers: status.region.peers.map(peerJson),
  peer_id: status.peerId,
  leader_peer_id: status.leaderPeerId,
  pending_peer_ids: status.pendingPeerIds,
  role: status.role,
  term: status.term,
  applied_index: status.appliedIndex,
  commit_index: status.commitIndex,
  last_index: status.lastIndex,
  last_term: status.lastTerm,
  truncated_index: status.truncatedIndex,
  damage: status.damage ?? null,
  is_voting: status.isVoting ?? false,
  mismatch: status.mismatch ?? null,
  merging_into: status.mergingInto ?? null,
  checked: status.checked === undefined ? null : { index: status.checked.index, hash: hex(status.checked.hash) },
  approximate_bytes: status.approximateBytes,
  approximate_keys: status.approximateKeys
})
