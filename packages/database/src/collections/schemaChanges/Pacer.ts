/**
 * Throttles the filling and the removal of indexes while the program is busy. Each transaction of that work is a step.
 * While the program makes calls, a pause follows each step, so that most calls do not overlap with a step. A pause is
 * at most twice as long as its step, so the work cannot starve. Pauses affect only speed, and never results.
 */
import type { Store } from "@reefkv/client"
import { programCalls } from "../../calls/programCalls.ts"
import type { ShapeWork } from "./ShapeWork.ts"

const pausePerStep = 2
/**
 * The longest pause. A step that takes longer has mostly been waiting for the disk or for other work, and has not
 * slowed the program.
 */
const pauseMsMax = 50
/**
 * If more calls than this begin during a step, the pause after the step is shortened in proportion, because the step
 * has evidently not blocked them.
 */
const callsPerStep = 256
/**
 * How long the throttling continues after the program's last call, because a server's next request can arrive at any
 * moment.
 */
const quietMs = 1_000

export class Pacer {
  /** The number of calls that wait for the work on each collection. */
  private readonly waiting = new Map<string, number>()

  /** Runs `call`, and suspends the throttling of the collection's work until `call` has ended. */
  async hurried<A>(collection: string, call: () => Promise<A>): Promise<A> {
    const { waiting } = this
    waiting.set(collection, (waiting.get(collection) ?? 0) + 1)
    try {
      return await call()
    } finally {
      const others = (waiting.get(collection) as number) - 1
      if (others === 0) waiting.delete(collection)
      else waiting.set(collection, others)
    }
  }

  /**
   * Wraps `work` so that it pauses between its transactions. Calls that the program made before the first transaction
   * are ignored.
   */
  paced(work: ShapeWork, collection: string): ShapeWork {
    const { clock, signal, store } = work
    let seenCalls: number | undefined
    let busyUntilMs = Number.NEGATIVE_INFINITY
    let resumeMs = Number.NEGATIVE_INFINITY
    const transaction: Store["transaction"] = async (body, options) => {
      const pauseMs = resumeMs - clock.nowMs()
      if (pauseMs > 0 && !this.waiting.has(collection)) {
        await clock.pause(pauseMs, signal)
        signal.throwIfAborted()
      }
      const [startMs, startCalls] = [clock.nowMs(), programCalls()]
      try {
        return await store.transaction(body, options)
      } finally {
        const [endMs, calls] = [clock.nowMs(), programCalls()]
        if (calls > (seenCalls ?? startCalls)) busyUntilMs = endMs + quietMs
        seenCalls = calls
        const share = callsPerStep / Math.max(callsPerStep, calls - startCalls)
        if (endMs < busyUntilMs) resumeMs = endMs + share * Math.min(pauseMsMax, pausePerStep * (endMs - startMs))
      }
    }
    return { ...work, store: { ...store, transaction } }
  }
}
