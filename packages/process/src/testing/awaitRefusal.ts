/** For a refusal that a client repeats until its deadline, such as a full disk. One long call would wait idly for that. */
import { awaitCondition } from "./awaitCondition.ts"
import { scaled } from "./deadlines.ts"

const attemptMs = scaled(300)

/** Makes short calls until one fails with `text`; on a busy machine the first ones get no answer at all. Rejects if one succeeds. */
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
