/** Implements `db.backupStatus()` for a cluster. This file is imported lazily, by the first call. */
import type { NetworkClientOptions } from "@reefkv/client"
import type { PdClient } from "@reefkv/client/internal"
import { runCall } from "@reefkv/client/internal"
import type { BackupStatus } from "@reefkv/database/internal/api"
import { makeReportReader } from "@reefkv/process/internal/backup"
import { statusOfAll } from "./BackupAlarm.ts"

/** `pd` is absent if the cluster runs in this program. */
export const clusterStatusReader = async (
  options: Pick<NetworkClientOptions, "endpoints" | "tls" | "token">,
  pd: PdClient | undefined
): Promise<() => Promise<BackupStatus | undefined>> => {
  const reports = pd && (await runCall((await import("@reefkv/backup/internal/reports")).reportsIfPd(pd)))
  const read = reports?.all ?? (await runCall(makeReportReader(options)))
  return async () => statusOfAll(await runCall(read), "cluster")
}
