/** Iterations that an AbortSignal ends. */
import { signalOf } from "../contract/arguments.ts"

export interface SignalOptions {
  /**
   * Aborting this signal ends the loop without an error, even while the loop is waiting. All background work of the
   * loop stops too.
   */
  readonly signal?: AbortSignal | undefined
}

/** Throws a KvError if the option is not an AbortSignal, for example if it is an AbortController without `.signal`. */
export const checkSignal = (where: string, signal: unknown): void => void signalOf(where, signal)

/**
 * Wraps an iterator so that it ends when the signal is aborted. `begin` creates the iterator at the first `next`,
 * unless the signal is already aborted.
 */
export const endedBy = <A>(signal: AbortSignal | undefined, begin: () => AsyncIterator<A>): AsyncIterator<A> => {
  if (signal === undefined) return begin()
  const end: IteratorResult<A> = { done: true, value: undefined }
  let iterator: AsyncIterator<A> | undefined
  /**
   * The resolvers of the pending `next` calls. `Promise.race` with one shared abort promise would instead keep each
   * call in memory until the abort.
   */
  const waiting = new Set<(result: IteratorResult<A>) => void>()
  const release = async (): Promise<void> => {
    signal.removeEventListener("abort", onAbort)
    await iterator?.return?.()
  }
  const onAbort = (): void => {
    for (const resolve of waiting) resolve(end)
    // Ignore an error, because the loop has ended and no caller could receive it.
    release().catch(() => {})
  }
  const next = (): Promise<IteratorResult<A>> => {
    if (signal.aborted) return Promise.resolve(end)
    if (iterator === undefined) {
      iterator = begin()
      signal.addEventListener("abort", onAbort, { once: true })
    }
    const item = iterator.next()
    return new Promise((resolve, reject) => {
      waiting.add(resolve)
      item
        .then(
          (result) => {
            if (result.done === true) signal.removeEventListener("abort", onAbort)
            resolve(result)
          },
          (error: unknown) => {
            signal.removeEventListener("abort", onAbort)
            reject(error)
          }
        )
        .finally(() => waiting.delete(resolve))
    })
  }
  return {
    next,
    return: async () => {
      await release()
      return end
    }
  }
}
