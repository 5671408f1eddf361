/**
 * Persists the time of each store's last heartbeat. Without these times, a scheduler that restarts more often than
 * `maxStoreDownMs` would never count a store as down, and never replace its replicas. A store's time is written again
 * when it differs from the persisted time by `storePersistIntervalMs`. One batch contains all stores.
 *
 * PD persists these times too (`last_heartbeat` in the store's record), and counts a store as down if its time is too
 * old. After an hour without PD, all stores are therefore down until they send a heartbeat. Here the time before the
 * start only decides between `unhealthy` and `down`: see `livenessOf`.
 */

import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import { isTombstone } from "../cluster/StoreInfo.ts"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { Command } from "../records/persist.ts"
import type { Parts } from "./Parts.ts"

/** Interval of the timer that calls `save`. */
export const heardTickMs = 500

export interface HeardTimes {
  /**
   * Writes the times that are due. The write is synced, because an outdated time after a crash would make the store
   * seem to have been silent for longer.
   */
  readonly save: Effect.Effect<void, SchedulerError>
  /** True if `silentBefore` would count the store as silent if the scheduler restarted now. */
  readonly isLate: (storeId: StoreId) => boolean
  /** Forgets the store's persisted time. Call it when the store's records are deleted. */
  readonly forget: (storeId: StoreId) => void
}

/**
 * Time without a heartbeat from the store before the scheduler's start, in milliseconds. This is a lower bound: the last
 * heartbeat may be later than the persisted time by the write interval and one tick. If the persisted time is in the
 * future, a clock has jumped, and the result is 0.
 */
export const silentBefore = (
  writtenUnixMs: number | undefined,
  nowUnixMs: number,
  { storePersistIntervalMs }: SchedulerConfig
): number =>
  writtenUnixMs === undefined ? 0 : Math.max(0, nowUnixMs - writtenUnixMs - storePersistIntervalMs - heardTickMs)

/** Makes the service. `written` holds the times that were on disk when the scheduler started. */
export const makeHeardTimes = (
  options: Pick<Parts, "cluster" | "config" | "log" | "nowUnixMs"> & { readonly written: ReadonlyMap<StoreId, number> }
): HeardTimes => {
  const { cluster, config, log, nowUnixMs } = options
  const written = new Map(options.written)

  const due = (): ReadonlyArray<Extract<Command, { readonly type: "storeHeard" }>> =>
    cluster.stores
      .filter((store) => !isTombstone(store))
      .flatMap((store) => {
        const before = written.get(store.meta.id)
        // Without a heartbeat or a persisted time, the store's silence is counted from now.
        const unixMs = Math.floor(store.heardUnixMs === 0 ? (before ?? nowUnixMs()) : store.heardUnixMs)
        // A persisted time in the future is rewritten too. Otherwise it would stay until the clock reaches it.
        const isDue = before === undefined || Math.abs(unixMs - before) >= config().storePersistIntervalMs
        return isDue ? [{ type: "storeHeard", storeId: store.meta.id, unixMs } as const] : []
      })
  return {
    isLate: (storeId) => silentBefore(written.get(storeId), nowUnixMs(), config()) > 0,
    forget: (storeId) => void written.delete(storeId),
    save: Effect.suspend(() => {
      const commands = due()
      if (commands.length === 0) return Effect.void
      return Effect.map(log.write(commands, { sync: true }), () => {
        for (const { storeId, unixMs } of commands) written.set(storeId, unixMs)
      })
    })
  }
}
