/** The scheduler's stores, regions and operators as rows of the dashboard. */
import type { OperatorStatus, RegionStatus, Replication, SchedulerStatus, StoreStatus } from "@reefkv/scheduler"
import { type BackupReport, boundText, fullBoundText, metapb, writerNote } from "@reefkv/wire"
import type {
  BackupRow,
  OperatorRow,
  PeerRow,
  RegionRow,
  ReplicationRow,
  SchedulerRow,
  StoreRow
} from "../contract/dashboard.ts"
import { diskOf } from "../monitoring/diskOf.ts"
import { replicationText } from "../monitoring/replicationText.ts"

const { PeerRole, StoreState } = metapb

const storeStates: Readonly<Record<metapb.StoreState, StoreRow["state"]>> = {
  [StoreState.Up]: "up",
  [StoreState.Offline]: "offline",
  [StoreState.Tombstone]: "tombstone"
}

export const storeRow = ({ liveness, stats, store, ...status }: StoreStatus): StoreRow => {
  const { endTimestamp = 0, startTimestamp = 0 } = stats?.interval ?? {}
  const seconds = Math.max(1, endTimestamp - startTimestamp)
  // The last heartbeat of a silent store says nothing about the present.
  const rate = (bytes = 0): number => (liveness === "alive" ? Math.round(bytes / seconds) : 0)
  const disk = diskOf({ stats, store })
  return {
    id: store.id,
    address: store.address,
    ...(store.engine !== "" && { engine: store.engine }),
    ...(disk.isInMemory && { isInMemory: true }),
    state: storeStates[store.state] ?? "up",
    liveness,
    ...(status.fault !== undefined && { fault: status.fault }),
    leaders: status.leaderCount,
    peers: status.regionCount,
    capacityBytes: disk.capacity,
    availableBytes: disk.available,
    usedBytes: stats?.usedSize ?? 0,
    readBytesRate: rate(stats?.bytesRead),
    writeBytesRate: rate(stats?.bytesWritten),
    lastHeartbeatMs: status.lastHeartbeatUnixMs,
    labels: Object.fromEntries(store.labels.map(({ key, value }) => [key, value]))
  }
}

const roles: Readonly<Record<metapb.PeerRole, PeerRow["role"]>> = {
  [PeerRole.Voter]: "voter",
  [PeerRole.Learner]: "learner",
  [PeerRole.IncomingVoter]: "incoming",
  [PeerRole.DemotingVoter]: "demoting"
}

export const regionRow = (status: RegionStatus): RegionRow => {
  const region = status.region ?? metapb.Region.create()
  const down = new Set(status.downPeers.map(({ peer }) => peer?.id))
  const pending = new Set(status.pendingPeers.map(({ id }) => id))
  const start = boundText(region.startKey)
  const order = fullBoundText(region.startKey)
  return {
    id: region.id,
    start,
    end: boundText(region.endKey),
    ...(order === start ? {} : { order }),
    version: region.regionEpoch?.version ?? 0,
    confVer: region.regionEpoch?.confVer ?? 0,
    term: status.term,
    leaderStoreId: status.leader?.storeId ?? 0,
    peers: region.peers.map(({ id, role, storeId }) => ({
      id,
      storeId,
      role: roles[role] ?? "voter",
      health: down.has(id) ? "down" : pending.has(id) ? "pending" : "ok"
    })),
    bytes: status.approximateBytes,
    keys: status.approximateKeys,
    readKeysRate: Math.round(status.readKeysRate * 10) / 10,
    writeKeysRate: Math.round(status.writeKeysRate * 10) / 10
  }
}

export const operatorRow = (operator: OperatorStatus): OperatorRow => ({
  id: operator.operatorId,
  regionId: operator.regionId,
  name: operator.desc,
  steps: operator.steps,
  step: operator.currentStep,
  startedMs: operator.createdUnixMs
})

export const schedulerRow = ({ diagnostic, enabled, isBusy, name }: SchedulerStatus): SchedulerRow => ({
  name,
  paused: !enabled,
  idleBecause: isBusy ? "" : diagnostic
})

export const replicationRow = (replication: Replication): ReplicationRow | null => {
  const { completeRegions, regions } = replication
  return completeRegions === regions ? null : { regions, completeRegions, text: replicationText(replication) }
}

export const backupRow = (report: BackupReport): BackupRow => ({
  to: report.to + writerNote(report),
  lagMs: report.lag_ms,
  restorable: report.restorable.map(({ from_ms, until_ms }) => ({ fromMs: from_ms, untilMs: until_ms }))
})
