import { historyStartName } from "@reefkv/wire/internal"
import { Effect } from "effect"
import type { BackupEndpoint } from "./BackupEndpoint.ts"

/** Call it after the last write of a restore. Restored keys have no history, so clients then refuse all earlier timestamps. */
export const markHistoryStart = ({ data, records }: BackupEndpoint) =>
  Effect.flatMap(data.timestamp, (now) => records.set(historyStartName(data.form.keyspace?.id), String(now)))

export const readHistoryStart = ({ data, records }: BackupEndpoint) =>
  Effect.map(records.get(historyStartName(data.form.keyspace?.id)), (text) => BigInt(text ?? 0))
