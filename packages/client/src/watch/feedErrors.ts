/** Builds the errors that end a watch because of a store's response. */

import type { cdcpb } from "@reefkv/wire"
import { codeOfText, droppedText } from "@reefkv/wire"
import { KvError } from "../contract/KvError.ts"
import type { Registration } from "./Registration.ts"

const remedy = "Read the data again, and watch from the timestamp of that snapshot"

/** Returns the error that ends the watch, or undefined if the span can simply register again. */
export const finalError = ({ span, stream }: Registration, error: cdcpb.Error): KvError | undefined => {
  if (error.rangeDeleted !== undefined) return rangeDeletionError(span.resolvedTs)
  if (error.commitsDropped)
    return new KvError({ reason: "too-old", code: "history-restored", message: `watch: ${droppedText}` })
  if (error.historyLost) {
    const message = `watch: store ${stream.storeId} has gone back to an earlier state, such as an older copy. Changes up to revision ${span.resolvedTs} may be undone. ${remedy}`
    return new KvError({ reason: "too-old", code: "history-restored", message })
  }
  const said = error.serverIsBusy?.reason ?? ""
  if (codeOfText(said) === "damaged")
    return new KvError({ reason: "refused", code: "damaged", message: `watch: ${said}` })
  const { clusterIdMismatch: ids, compatibility, congested, epochNotMatch, notLeader, regionNotFound } = error
  if ((congested ?? epochNotMatch ?? notLeader ?? regionNotFound ?? error.serverIsBusy) !== undefined) return undefined
  const why =
    (compatibility && `it needs ${compatibility.requiredVersion}`) ??
    (ids && `it belongs to cluster ${ids.current}, this client to ${ids.request}`) ??
    JSON.stringify(error)
  return new KvError({ reason: "refused", message: `watch: store ${stream.storeId} refuses it: ${why}` })
}

export const unknownHistoryError = (): KvError =>
  new KvError({
    reason: "too-old",
    code: "history-restored",
    message: `watch: a store cannot tell whether it has gone back to an earlier state. ${remedy}`
  })

export const collectedError = (sinceTs: bigint, safePoint: bigint): KvError =>
  new KvError({
    reason: "too-old",
    code: "history-collected",
    message: `watch: the stores have deleted changes after revision ${sinceTs}; they have those after ${safePoint}. ${remedy}`
  })

/**
 * Creates the error for a range deletion. Its reason is `too-old`, because the remedy is the same as for collected
 * history. TiKV's feed does not report range deletions, so a watch on TiKV misses them.
 */
const rangeDeletionError = (sinceTs: bigint): KvError =>
  new KvError({
    reason: "too-old",
    code: "range-deleted",
    // Programs written for 0.4 recognize this error by its `cause`, because errors had no code then.
    cause: "range deletion",
    message: `watch: a range deletion (KvDeleteRange or UnsafeDestroyRange) has removed watched keys after revision ${sinceTs}, and has left no changes to report. ${remedy}`
  })
