/** Regions and stores in PD's HTTP API. Names and units are PD's, for pd-ctl and dashboards. */

import type { RegionStatus, StoreStatus } from "@reefkv/scheduler"
import { metapb, type pdpb, readsWideValues, shortSizeText } from "@reefkv/wire"
import { diskOf } from "../../monitoring/diskOf.ts"

const MIB = 1024 * 1024

/** Keys are upper-case hex, because JSON text cannot hold all bytes. */
const hexKey = (key: Uint8Array): string => key.toHex().toUpperCase()

const roleNames: { readonly [role: number]: string } = {
  [metapb.PeerRole.Voter]: "Voter",
  [metapb.PeerRole.Learner]: "Learner",
  [metapb.PeerRole.IncomingVoter]: "IncomingVoter",
  [metapb.PeerRole.DemotingVoter]: "DemotingVoter"
}

const peerJson = (peer: metapb.Peer) => ({
  id: peer.id,
  store_id: peer.storeId,
  ...(peer.role === metapb.PeerRole.Voter ? {} : { role: peer.role }),
  role_name: roleNames[peer.role] ?? `Role${peer.role}`,
  ...(peer.role === metapb.PeerRole.Learner ? { is_learner: true } : {})
})

const downPeerJson = (down: pdpb.PeerStats) => ({
  down_seconds: down.downSeconds,
  ...(down.peer === undefined ? {} : { peer: peerJson(down.peer) })
})

export const regionJson = (status: RegionStatus) => {
  const region = status.region ?? metapb.Region.create()
  return {
    id: region.id,
    start_key: hexKey(region.startKey),
    end_key: hexKey(region.endKey),
    epoch: { conf_ver: region.regionEpoch?.confVer ?? 0, version: region.regionEpoch?.version ?? 0 },
    peers: region.peers.map(peerJson),
    ...(status.leader === undefined ? {} : { leader: peerJson(status.leader) }),
    ...(status.downPeers.length === 0 ? {} : { down_peers: status.downPeers.map(downPeerJson) }),
    ...(status.pendingPeers.length === 0 ? {} : { pending_peers: status.pendingPeers.map(peerJson) }),
    term: status.term,
    cpu_usage: 0,
    written_bytes: status.bytesWritten,
    read_bytes: status.bytesRead,
    written_keys: status.keysWritten,
    read_keys: status.keysRead,
    // In MiB, and at least 1 unless empty, as in PD.
    approximate_size: status.approximateBytes === 0 ? 0 : Math.max(1, Math.round(status.approximateBytes / MIB)),
    approximate_keys: status.approximateKeys
  }
}

export const regionsJson = (regions: ReadonlyArray<RegionStatus>) => ({
  count: regions.length,
  regions: regions.map(regionJson)
})

/** A duration in Go's format: `1h2m3s`. */
export const durationText = (ms: number): string => {
  const seconds = Math.max(0, ms) / 1_000
  const h = Math.floor(seconds / 3_600)
  const m = Math.floor((seconds % 3_600) / 60)
  const s = Number.parseFloat((seconds % 60).toFixed(3))
  if (h > 0) return `${h}h${m}m${s}s`
  return m > 0 ? `${m}m${s}s` : `${s}s`
}

/** The state of a store as one word. Source: pd `server/api` StoreInfo state_name. */
const storeStateName = (status: StoreStatus): string => {
  switch (status.store.state) {
    case metapb.StoreState.Offline:
      return "Offline"
    case metapb.StoreState.Tombstone:
      return "Tombstone"
    default:
      if (status.liveness === "alive") return "Up"
      return status.liveness === "down" ? "Down" : "Disconnected"
  }
}

export const storeJson = (status: StoreStatus) => {
  const { store, stats } = status
  const disk = diskOf(status)
  // The protobuf fields are in seconds.
  const startUnixMs = (stats?.startTime ?? store.startTimestamp) * 1_000
  const mib = (bytes: number) => Math.round(bytes / MIB)
  return {
    store: {
      id: store.id,
      address: store.address,
      ...(store.state === metapb.StoreState.Up ? {} : { state: store.state }),
      labels: store.labels.map(({ key, value }) => ({ key, value })),
      version: store.version,
      ...(store.peerAddress === "" ? {} : { peer_address: store.peerAddress }),
      ...(store.nodeAddress === "" ? {} : { node_address: store.nodeAddress.replace(/#\d+$/, "") }),
      ...(store.engine === "" ? {} : { engine: store.engine }),
      status_address: store.statusAddress,
      git_hash: store.gitHash,
      start_timestamp: store.startTimestamp,
      deploy_path: store.deployPath,
      // Nanoseconds exceed the exact range of a JavaScript number; PD prints a number here, so we do too.
      last_heartbeat: status.lastHeartbeatUnixMs * 1_000_000,
      node_state: store.nodeState,
      state_name: storeStateName(status)
    },
    status: {
      capacity: shortSizeText(disk.capacity),
      available: shortSizeText(disk.available),
      used_size: shortSizeText(stats?.usedSize ?? 0),
      ...(status.hasWideValues === false && readsWideValues(store.gitHash) ? { awaits_upgrades: true } : {}),
      ...(disk.isInMemory ? { is_in_memory: true } : {}),
      leader_count: status.leaderCount,
      leader_weight: 1,
      leader_score: status.leaderCount,
      leader_size: mib(status.leaderBytes),
      region_count: status.regionCount,
      region_weight: 1,
      region_score: mib(status.regionBytes),
      region_size: mib(status.regionBytes),
      ...(status.learnerCount === 0 ? {} : { learner_count: status.learnerCount }),
      ...(status.pendingPeerCount === 0 ? {} : { pending_peer_count: status.pendingPeerCount }),
      ...(stats === undefined || stats.slowScore === 0 ? {} : { slow_score: stats.slowScore }),
      ...(status.fault === undefined ? {} : { fault: status.fault }),
      ...(stats?.sendingSnapCount ? { sending_snap_count: stats.sendingSnapCount } : {}),
      ...(stats?.receivingSnapCount ? { receiving_snap_count: stats.receivingSnapCount } : {}),
      ...(stats?.applyingSnapCount ? { applying_snap_count: stats.applyingSnapCount } : {}),
      ...(stats?.isBusy ? { is_busy: true } : {}),
      start_ts: new Date(startUnixMs).toISOString(),
      ...(status.lastHeartbeatUnixMs === 0
        ? {}
        : { last_heartbeat_ts: new Date(status.lastHeartbeatUnixMs).toISOString() }),
      uptime: durationText(Math.max(0, status.lastHeartbeatUnixMs - startUnixMs))
    }
  }
}

export const memberJson = (member: pdpb.Member) => ({
  name: member.name,
  member_id: member.memberId,
  peer_urls: member.peerUrls,
  client_urls: member.clientUrls,
  ...(member.leaderPriority === 0 ? {} : { leader_priority: member.leaderPriority }),
  deploy_path: member.deployPath,
  binary_version: member.binaryVersion,
  git_hash: member.gitHash
})
