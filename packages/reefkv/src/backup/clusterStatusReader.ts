/** Implements `db.backupStatus()` for a cluster. This file is imported lazily, by the first call. */
import type { NetworkClientOptions } from "@reefkv/client"
import type { PdClient } from "@reefkv/client/internal"
import { runCall } from "@reefkv/client/internal"
import type { BackupStatus } from "@reefkv/database/internal/api"
import { makeReportReader } from "@reefkv/process/internal/backup"
import { omittedKeyspace, reportsOfKeyspace } from "@reefkv/wire/internal/backupReport"
import { statusOfAll } from "./BackupAlarm.ts"

/** `pd` is absent if the cluster runs in this program. */
export const clusterStatusReader = async (
  options: Pick<NetworkClientOptions, "endpoints" | "keyspace" | "tls" | "token">,
  pd: PdClient | undefined
): Promise<() => Promise<BackupStatus | undefined>> => {
  const reports = pd && (await runCall((await import("@reefkv/backup/internal/reports")).reportsIfPd(pd)))
  const read = reports?.all ?? (await runCall(makeReportReader(options)))
  return async () => {
    const all = await runCall(read)
    const own = reportsOfKeyspace(all, options.keyspace)
    if (own.length > 0 || all[0] === undefined) return statusOfAll(own, "cluster")
    const { advice, text } = omittedKeyspace(options.keyspace)
    return { to: all[0].to, state: "stopped", lagMs: 0, restorable: [], problem: `${text}. ${advice}` }
  }
}
