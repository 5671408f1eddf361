/** Opens a database on a cluster: as one of its nodes, or as a client. */
import type { NetworkClientOptions } from "@reefkv/client"
import { connectStore, type PdClient, planOfOption, runCall } from "@reefkv/client"
import type { Database, OnEvent } from "@reefkv/database"
import { clusterLeaseMs, makeDatabase } from "@reefkv/database"
import { clusterReader } from "../backup/statusReaders.ts"
import type { ClusterOptions } from "../cluster/ClusterOptions.ts"
import type { ConnectOptions } from "./ConnectOptions.ts"
import { guardStore } from "./guardStore.ts"
import type { OpenOptions } from "./OpenOptions.ts"

/** Starts a node of the cluster in this process. */
export const openAsNode = async (given: OpenOptions, cluster: ClusterOptions, onEvent: OnEvent): Promise<Database> => {
  const { backup, engine, mustExist: _mustExist, slowMs, ...options } = given
  const { openNode } = await import("../cluster/openNode.ts")
  const plan = await runCall(planOfOption(options.memory, true))
  const { client, store } = await openNode({ ...options, plan, backup, cluster, engine, onEvent })
  await guardStore(store)
  return makeDatabase(store, {
    leaseMs: clusterLeaseMs,
    batchShare: plan.batchShare,
    timeoutMs: options.timeoutMs,
    slowMs,
    onEvent,
    ...backupsOfCluster(client)
  })
}

export const openAsClient = async (
  endpoints: string | ReadonlyArray<string>,
  options: ConnectOptions,
  onEvent: OnEvent
): Promise<Database> => {
  const { onEvent: _listener, slowMs, ...storeOptions } = options
  const onWatchWarning = (message: string) => onEvent({ type: "watch-waits", message })
  const onCertificateWarning = (message: string) => onEvent({ type: "certificate-ends", message })
  const store = await connectStore(
    endpoints,
    { ...storeOptions, onCertificateWarning, onWatchWarning },
    (work, error) => onEvent({ type: "failed", work, error })
  )
  const { refuseWhileFollowing } = await import("./refuseWhileFollowing.ts")
  await Promise.all([
    guardStore(store, options.connectTimeoutMs),
    refuseWhileFollowing(store, onEvent, options.connectTimeoutMs)
  ])
  return makeDatabase(store, {
    leaseMs: clusterLeaseMs,
    timeoutMs: options.timeoutMs,
    slowMs,
    onEvent,
    ...backupsOfCluster({ ...storeOptions, endpoints }, store.txnClient.scheduler.pd)
  })
}

const backupsOfCluster = (client: NetworkClientOptions, pd?: PdClient) => ({
  backups: async (closing: AbortSignal) => (await import("../backup/backups.ts")).clusterBackups(client, closing),
  backupStatus: clusterReader(client, pd),
  flushBackup: async () => (await import("../backup/flushCluster.ts")).flushCluster(client, pd)
})
