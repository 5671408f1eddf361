import type { Run } from "../../Run.ts"

/**
 * A client of the workload `group`. It sends requests without waiting for earlier answers, so that a paused member does
 * not block its other requests.
 */
export interface Client {
  /** Average interval of its requests. */
  readonly everyMs: number
  act(): void
  /** Called after the faults have ended. Waits for outstanding effects and makes the client's final checks. */
  finish?(): void
}

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
export const decodeUtf8 = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

/** Repeats the request until `done` is called. */
export const untilAnswered = (run: Run, what: string, ask: (done: () => void) => void): void => {
  let isDone = false
  const done = () => {
    isDone = true
  }
  const why = () => {
    if (isDone) return undefined
    run.world.after(0, run.cluster.clients, () => ask(done))
    return "no answer"
  }
  run.until(`the last read of ${what}`, why, 10_000, 50)
}
