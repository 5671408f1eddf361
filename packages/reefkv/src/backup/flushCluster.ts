/** Implements `db.flushBackup()` for a cluster. This file is imported lazily, by the first call. */
import { reportsIfPd, requestFlush } from "@reefkv/backup/internal/reports"
import type { NetworkClientOptions } from "@reefkv/client"
import type { PdClient } from "@reefkv/client/internal"
import { runCall } from "@reefkv/client/internal"
import { flushClusterBackup } from "@reefkv/process/internal/backup"

/** `pd` is absent if the cluster runs in this program. */
export const flushCluster = async (options: NetworkClientOptions, pd: PdClient | undefined): Promise<void> => {
  const reports = pd && (await runCall(reportsIfPd(pd)))
  return runCall(pd && reports ? requestFlush(pd, reports, options.keyspace) : flushClusterBackup(options))
}
