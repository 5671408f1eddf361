/**
 * Repeats a write of the loop that lacks disk space (contract/WriteWait.ts). Such a write has changed
 * nothing, so to the rest of the store the wait is one slow write. The wait ends with the error when the store closes.
 */
import type { EngineError } from "@reefkv/engine"
import { Effect, Schedule } from "effect"
import type { StoreState } from "../state/StoreState.ts"

type Write = Effect.Effect<void, EngineError>

const pauseMs = 250

export const writeOrWait = (store: StoreState, write: Write, again: () => Write = () => write): Write => {
  const { onWriteWait } = store.services
  if (onWriteWait === undefined) return write
  const waits = (error: EngineError) => error.reason === "disk-full" && onWriteWait(error)
  return Effect.catchIf(write, waits, (error) =>
    Effect.logWarning(`the store waits until it can write: ${error.message}`).pipe(
      Effect.andThen(Effect.retry(Effect.suspend(again), { while: waits, schedule: Schedule.spaced(pauseMs) })),
      Effect.ensuring(Effect.sync(() => onWriteWait(undefined)))
    )
  )
}
