import { setImmediate as yieldToEventLoop } from "node:timers/promises"

/** Calls that never leave the microtask queue would keep timers from running, which no server's requests do. */
const timeSliceMs = 5

/** Lets the callers share the indexes of `[from, to)`. Returns the sum of the results that are numbers. */
export const callAll = async (
  from: number,
  to: number,
  callers: number,
  call: (index: number) => unknown
): Promise<number> => {
  let next = from
  let sum = 0
  let yieldedMs = performance.now()
  const caller = async () => {
    while (next < to) {
      const result = await call(next++)
      if (typeof result === "number") sum += result
      if (performance.now() - yieldedMs < timeSliceMs) continue
      await yieldToEventLoop()
      yieldedMs = performance.now()
    }
  }
  // After a failure the other callers must end too, or their work would count for the next row.
  for (const end of await Promise.allSettled(Array.from({ length: callers }, caller))) {
    if (end.status === "rejected") throw end.reason
  }
  return sum
}
