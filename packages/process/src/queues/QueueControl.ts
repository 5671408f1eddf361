/**
 * The calls with which tools change a queue. They are those of programs, so the package `reefkv` implements them. That package is
 * above this one, and each program that serves the dashboard or runs `ctl` provides it.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { Context, Layer } from "effect"

interface PurgeOptions {
  readonly state?: "waiting" | "delayed"
  readonly limit: number
  readonly sentBefore?: Date
}

/** See `QueueAccess` of the package `reefkv`. */
export interface QueueControl {
  pause(): Promise<boolean>
  resume(): Promise<boolean>
  resend(id: string): Promise<boolean>
  discard(id: string): Promise<boolean>
  resendAll(): Promise<number>
  discardAll(): Promise<number>
  purge(options: PurgeOptions): Promise<number>
  purgeGroup(group: string, options: PurgeOptions): Promise<number>
  cancel(id: string): Promise<boolean>
  runNow(id: string): Promise<boolean>
  /** Also closes the store. A running call ends after its current transaction. */
  close(): Promise<void>
}

export type OpenQueueControl = (
  database: { readonly store: ByteStore; readonly isEmbedded: boolean },
  queue: string
) => Promise<QueueControl>

export const OpenQueueControl = Context.Reference<OpenQueueControl>("@reefkv/process/OpenQueueControl", {
  defaultValue: () => () => Promise.reject(new Error("this program cannot change queues; use `reefkv ctl`"))
})

/** `load` is called at the first change, because most runs of a program make none. */
export const layerQueueControl = (load: () => Promise<{ readonly openQueueControl: OpenQueueControl }>) =>
  Layer.succeed(OpenQueueControl, async (database, queue) => (await load()).openQueueControl(database, queue))
