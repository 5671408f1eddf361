/** Lets a store wait for disk space instead of stopping. An embedded store has no supervisor that restarts it. */
import type { EngineError } from "@reefkv/engine"
import { Context } from "effect"

/**
 * Called with the error of each attempt, and with undefined when the write has ended. Must return false once the store
 * begins to close, because work that runs before its loop ends may wait for that loop.
 */
export type OnWriteWait = (error: EngineError | undefined) => boolean

/** By default the store stops. To wait, its engine and its log must accept writes again after "disk-full". */
export const WriteWait = Context.Reference<OnWriteWait | undefined>("@reefkv/core/WriteWait", {
  defaultValue: () => undefined
})
