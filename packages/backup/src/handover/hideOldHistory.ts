import { Effect } from "effect"
import { readHistoryStart } from "../endpoint/historyStart.ts"
import type { HandoverParts } from "./HandoverParts.ts"

/**
 * Keeps open snapshots, watches and transactions from reading before the start of the history. The older versions still
 * contain the commits that a durable database has discarded.
 */
export const hideOldHistory = ({ endpoint, gate }: HandoverParts) =>
  Effect.map(readHistoryStart(endpoint), (ts) => {
    if (ts > gate.staleBeforeTs) gate.staleBeforeTs = ts
    gate.barrier?.raiseFloor(ts)
  })
