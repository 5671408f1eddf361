/**
 * Lets the filling and the removal of indexes give way to the program's calls. Each transaction of that work is a step.
 * While the program makes calls, a pause follows each step, so most calls meet no step at all. A pause is at most twice
 * as long as its step, so the work cannot starve. No result depends on a pause.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { programCalls } from "../../common/programCalls.ts"
import type { ShapeWork } from "./ShapeWork.ts"

const pausePerStep = 2
/** A longer step has mostly waited, for the disk or for other work. */
const pauseMsMax = 50
/** If more calls begin during a step, they have had their share of its time, and its pause is shorter. */
const callsPerStep = 256
/** The pauses go on for this long after a call, because the next request of a server can come at any moment. */
const quietMs = 1_000

export class Pacer {
  /** The number of calls that wait for the work on each collection. */
  private readonly waiting = new Map<string, number>()

  /** The work on the collection makes no pause until `call` has ended. */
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

  /** The same work, with pauses between its transactions. Calls from before the first one do not count. */
  paced(work: ShapeWork, collection: string): ShapeWork {
    const { clock, signal, store } = work
    let seenCalls: number | undefined
    let busyUntilMs = Number.NEGATIVE_INFINITY
    let resumeMs = Number.NEGATIVE_INFINITY
    const transaction: ByteStore["transaction"] = async (body, options) => {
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
