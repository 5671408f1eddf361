/**
 * Sends the event `task-not-awaited`. In memory such a task usually ends before the commit, so without the event a
 * program would pass its tests, and lose writes where reads take longer.
 */
import { outsideTransaction } from "@reefkv/client/internal"
import type { OnEvent } from "./events.ts"

/** A write has started after its transaction's function returned. `collection` is undefined for a counter. */
export type OnLateWrite = (collection: string | undefined) => void

export const reportFirstLateWrite = (onEvent: OnEvent): OnLateWrite => {
  let isReported = false
  return (collection) => {
    if (isReported) return
    isReported = true
    const message =
      `${collection ?? "a counter"}: a write started after the transaction's function had returned, so the transaction ` +
      "may commit without it. Await every task, for example with Promise.all(items.map(...)) instead of forEach(async ...)"
    // The listener is no part of the transaction, so it may use the database.
    outsideTransaction(() => onEvent({ type: "task-not-awaited", collection: collection ?? "", message }))
  }
}
