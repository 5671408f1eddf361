/** Waits for a condition by checking it repeatedly, up to a timeout. */
import { scaled } from "./deadlines.ts"

/** The pause between two checks. */
const lookIntervalMs = 50
/** The default timeout. */
const conditionTimeoutMs = 30_000

/**
 * Returns the first result of `look` that is not undefined. If `look` throws, it is called again; after the timeout its
 * last error is part of the message.
 */
export const awaitCondition = async <A>(
  what: string,
  look: () => Promise<A | undefined> | A | undefined,
  timeoutMs: number = conditionTimeoutMs
): Promise<A> => {
  const deadlineMs = performance.now() + scaled(timeoutMs)
  let last: unknown
  for (;;) {
    try {
      const answer = await look()
      if (answer !== undefined) return answer
      last = undefined
    } catch (error) {
      last = error
    }
    if (performance.now() >= deadlineMs) {
      throw new Error(`not within ${scaled(timeoutMs)} ms: ${what}${last === undefined ? "" : ` (${String(last)})`}`)
    }
    await Bun.sleep(lookIntervalMs)
  }
}
