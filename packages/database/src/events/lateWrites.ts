/**
 * Sends the event `task-not-awaited`. With a database in memory, an unawaited task usually ends before the commit.
 * Without the event, a program would therefore pass its tests, but lose writes on a database whose reads take longer.
 */
import { outsideTransaction } from "@reefkv/client/internal"
import type { OnEvent } from "./events.ts"

/**
 * Called when a write starts after its transaction's function has returned. `collection` is undefined for a counter.
 */
export type OnLateWrite = (collection: string | undefined) => void

export const reportFirstLateWrite = (onEvent: OnEvent): OnLateWrite => {
  let isReported = false
  return (collection) => {
    if (isReported) return
    isReported = true
    const message =
      `${collection ?? "a counter"}: a write started after the transaction's function had returned, so the transaction ` +
      "may commit without it. Await every task, for example with Promise.all(items.map(...)) instead of forEach(async ...)"
    // Call the listener outside the transaction's context, so that the listener may use the database.
    outsideTransaction(() => onEvent({ type: "task-not-awaited", collection: collection ?? "", message }))
  }
}
