/** Implements `db.backupStatus()` for a cluster. This file is imported lazily, by the first call. */
import type { NetworkClientOptions, PdClient } from "@reefkv/client"
import { runCall } from "@reefkv/client"
import type { BackupStatus } from "@reefkv/database"
import { makeReportReader } from "@reefkv/node"
import { omittedKeyspace, reportsOfKeyspace } from "@reefkv/wire"
import { statusOfAll } from "./BackupAlarm.ts"

/** `pd` is absent if the cluster runs in this program. */
export const clusterStatusReader = async (
  options: Pick<NetworkClientOptions, "endpoints" | "keyspace" | "tls" | "token">,
  pd: PdClient | undefined
): Promise<() => Promise<BackupStatus | undefined>> => {
  const reports = pd && (await runCall((await import("@reefkv/backup/reports")).reportsIfPd(pd)))
  const read = reports?.all ?? (await runCall(makeReportReader(options)))
  return async () => {
    const all = await runCall(read)
    const own = reportsOfKeyspace(all, options.keyspace)
    if (own.length > 0 || all[0] === undefined) return statusOfAll(own, "cluster")
    const { advice, text } = omittedKeyspace(options.keyspace)
    return { to: all[0].to, state: "stopped", lagMs: 0, restorable: [], problem: `${text}. ${advice}` }
  }
}
