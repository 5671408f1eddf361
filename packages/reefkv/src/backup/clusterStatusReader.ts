/** `db.backupStatus()` of a cluster. It is imported by the first call. */
import type { NetworkClientOptions } from "@reefkv/client"
import { runCall } from "@reefkv/client/parts"
import { makeReportReader } from "@reefkv/process/internal/backup"
import { mainReport, statusOf } from "./BackupAlarm.ts"
import type { BackupStatus } from "./BackupOptions.ts"

export const clusterStatusReader = async (
  options: Pick<NetworkClientOptions, "endpoints" | "tls" | "token">
): Promise<() => Promise<BackupStatus | undefined>> => {
  const read = await runCall(makeReportReader(options))
  return async () => {
    const report = mainReport(await runCall(read))
    return report && statusOf(report, "cluster")
  }
}
