import { Effect } from "effect"
import { readHistoryStart } from "../endpoint/historyStart.ts"
import type { HandoverParts } from "./HandoverParts.ts"

/** Old versions still have the commits that a durable database has dropped. No open snapshot, watch or transaction may find them. */
export const hideOldHistory = ({ endpoint, gate }: HandoverParts) =>
  Effect.map(readHistoryStart(endpoint), (ts) => {
    if (ts > gate.staleBeforeTs) gate.staleBeforeTs = ts
    gate.barrier?.raiseFloor(ts)
  })
