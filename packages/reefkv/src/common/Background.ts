/**
 * Work of an open database that no call waits for: filling indexes, deleting expired rows, consuming queues. It does not keep
 * the process alive.
 */
import { KvError } from "./errors.ts"

/** How long closing waits for a step that is under way. */
const closeMsMax = 1_000

export class Background {
  private readonly closing = new AbortController()
  private readonly tasks = new Set<Promise<unknown>>()

  /** Aborted when the database is closed. */
  get signal(): AbortSignal {
    return this.closing.signal
  }

  /** `task` ends soon after the signal, and handles its errors. */
  run(task: () => Promise<void>): void {
    const running = task().finally(() => this.tasks.delete(running))
    this.tasks.add(running)
  }

  async close(): Promise<void> {
    this.closing.abort(new KvError({ reason: "closed", message: "the database is closed" }))
    if (this.tasks.size > 0) await Promise.race([Promise.allSettled(this.tasks), pause(closeMsMax)])
  }
}

/** The longest timeout of a JavaScript timer. */
const timerMsMax = 2 ** 31 - 1

/** Ends early if the signal is aborted. `node:timers/promises` does the same, but Bun takes 8 ms to load it. */
export const pause = (ms: number, signal?: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal?.aborted === true) return resolve()
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener("abort", end)
      resolve()
    }
    const timer = setTimeout(end, Math.min(ms, timerMsMax)).unref()
    signal?.addEventListener("abort", end)
  })
