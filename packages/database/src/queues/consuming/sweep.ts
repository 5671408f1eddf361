/**
 * Periodically deletes the helper rows of a queue that no longer belong to any message. This only frees space, and no
 * call depends on it.
 */

import type { Messages } from "../definitions/queue.ts"
import { reportFailure } from "../stored/QueueHost.ts"
import type { ConsumerHost } from "./ConsumerLoop.ts"
import type { makeSweepRound } from "./sweepRound.ts"

const intervalMs = 60_000

/** Runs the cleanup until the signal is aborted. Any number of processes may run it for one queue. */
export const sweep = async (
  host: ConsumerHost,
  messages: Messages,
  signal: AbortSignal,
  loadRare: () => Promise<{ readonly makeSweepRound: typeof makeSweepRound }>
): Promise<void> => {
  let round: (() => Promise<void>) | undefined
  for (;;) {
    await host.background.clock.pause(intervalMs, signal)
    if (signal.aborted) return
    try {
      if (host.background.skipsCleanup() || !(await host.stored.mayHaveWork(messages.name))) continue
      round ??= (await loadRare()).makeSweepRound(host, messages, signal)
      await round()
    } catch (error) {
      reportFailure(host, `deleting the unused ids of ${messages.name}`, error)
    }
  }
}
