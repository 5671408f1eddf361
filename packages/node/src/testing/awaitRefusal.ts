/**
 * The timeout of each call. It is short because a client retries some refusals, such as a full disk, until its
 * deadline.
 */
import { awaitCondition } from "./awaitCondition.ts"
import { scaled } from "./deadlines.ts"

const attemptMs = scaled(300)

/**
 * Repeats `call` with a short timeout until it fails with an error that contains `text`. On a busy machine the first
 * calls may time out without a response. Rejects if a call succeeds.
 */
export const awaitRefusal = async (
  text: string,
  call: (options: { readonly timeoutMs: number }) => Promise<unknown>
): Promise<void> => {
  const outcome = await awaitCondition(`a refusal with "${text}"`, async () => {
    try {
      await call({ timeoutMs: attemptMs })
      return "accepted"
    } catch (error) {
      const isOfBrokenCode = error instanceof TypeError || error instanceof ReferenceError
      if (!isOfBrokenCode && String(error).includes(text)) return "refused"
      throw error
    }
  })
  if (outcome === "accepted") throw new Error(`expected a refusal with "${text}", but the call succeeded`)
}
