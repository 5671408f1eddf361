import { historyStartName } from "@reefkv/wire"
import { Effect } from "effect"
import type { BackupEndpoint } from "./BackupEndpoint.ts"

/**
 * Records that the database's history begins now, so that clients refuse to read at earlier timestamps. Call it after
 * the last write of a restore, because restored keys have no history.
 */
export const markHistoryStart = ({ data, records }: BackupEndpoint) =>
  Effect.flatMap(data.timestamp, (now) => records.set(historyStartName(data.form.keyspace?.id), String(now)))

export const readHistoryStart = ({ data, records }: BackupEndpoint) =>
  Effect.map(records.get(historyStartName(data.form.keyspace?.id)), (text) => BigInt(text ?? 0))
