/** Implements `db.flushBackup()` for a cluster. This file is imported lazily, by the first call. */
import { recordsOf, reportsIfPd, requestFlush } from "@reefkv/backup/reports"
import type { NetworkClientOptions, PdClient } from "@reefkv/client"
import { runCall } from "@reefkv/client"
import { flushClusterBackup, makeReportReader } from "@reefkv/node"
import { defaultKeyspace } from "@reefkv/wire"

/** `pd` is absent if the cluster runs in this program. */
export const flushCluster = async (options: NetworkClientOptions, pd: PdClient | undefined): Promise<void> => {
  const reports = pd && (await runCall(reportsIfPd(pd)))
  if (pd && reports) return runCall(requestFlush(pd, reports, options.keyspace))
  if (pd === undefined || (options.keyspace || defaultKeyspace) === defaultKeyspace)
    return runCall(flushClusterBackup(options))
  // The leader's own backup has only the keyspace DEFAULT.
  const all = await runCall(makeReportReader(options))
  return runCall(requestFlush(pd, { all, records: recordsOf(pd) }, options.keyspace))
}
