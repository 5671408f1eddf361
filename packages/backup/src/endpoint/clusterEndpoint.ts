/** A cluster as the endpoint of a backup. This file opens no socket, so that the simulator can run it. */
import type { PdClient } from "@reefkv/client"
import { EMPTY, type KeyRange } from "@reefkv/wire"
import { Effect } from "effect"
import type { BackupEndpoint } from "./BackupEndpoint.ts"
import { recordsOf } from "./BackupRecords.ts"
import type { ClusterData } from "./clusterData.ts"
import { etcdData } from "./etcdData.ts"
import { holdVersions } from "./holdVersions.ts"
import { isWholeCluster, leftOutOfCluster, otherKeyspaces } from "./leftOut.ts"
import { raiseTimestamps } from "./raiseTimestamps.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const regionsPerCall = 1_024

/**
 * Lists the bounds of all regions. `keys` is always 0, because the scheduler's gRPC calls do not estimate the keys in a
 * region.
 */
export const regionsOf = Effect.fnUntraced(function* (pd: PdClient) {
  const found: Array<{ readonly bounds: KeyRange; readonly keys: number }> = []
  for (let start = EMPTY; ;) {
    const page = yield* pd.scanRegions({ start, end: EMPTY }, regionsPerCall, yield* answerDeadline)
    for (const { region } of page) found.push({ bounds: { start: region.startKey, end: region.endKey }, keys: 0 })
    start = page.at(-1)?.region.endKey ?? EMPTY
    if (start.length === 0) return found
  }
})

export const clusterEndpoint = (pd: PdClient, data: ClusterData): BackupEndpoint => ({
  noun: "cluster",
  data,
  clusterId: pd.clusterId,
  records: recordsOf(pd),
  ...(isWholeCluster(data.form) && { etcd: etcdData(pd, data.nowSeconds) }),
  leftOut: leftOutOfCluster(pd, data),
  raiseTimestamps: (above) => {
    const isShared = Effect.map(otherKeyspaces(pd, data.form), ({ length }) => length > 0)
    return raiseTimestamps({ timestamp: data.timestamp, schedulers: [pd], isShared }, above)
  },
  regions: regionsOf(pd),
  hold: (timestamp, since) => holdVersions(pd, timestamp, since)
})
