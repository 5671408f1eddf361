/** Lets concurrent calls share one run of the same work (single flight). */

import { KvError } from "../../errors/errors.ts"
import type { Clock } from "../../time/Clock.ts"

/** Returns the promise of the work that is already running for this key, or else starts `work`. */
export const shared = <K, A>(running: Map<K, Promise<A>>, key: K, work: () => Promise<A>): Promise<A> => {
  const found = running.get(key)
  if (found !== undefined) return found
  const started = work().finally(() => {
    if (running.get(key) === started) running.delete(key)
  })
  running.set(key, started)
  return started
}

/** A caller that joins the work within this time after its start does not retry, but fails with the first caller. */
const lateMsMin = 1_000
const startsMs = new WeakMap<Promise<unknown>, number>()

/**
 * Like `shared`, for work that runs under the timeout of its first caller. If the work times out, a caller that joined
 * late retries once, and waits for the retry as long as it was late. Each caller therefore waits for about one timeout
 * in total.
 */
export const sharedInTime = <K, A>(
  clock: Clock,
  running: Map<K, Promise<A>>,
  key: K,
  work: () => Promise<A>
): Promise<A> => {
  const run = () => {
    const started = shared(running, key, work)
    if (!startsMs.has(started)) startsMs.set(started, clock.nowMs())
    return started
  }
  const first = run()
  const lateMs = clock.nowMs() - startsMs.get(first)!
  if (lateMs < lateMsMin) return first
  return first.catch((error) => {
    if (!(error instanceof KvError && ["deadline", "unavailable"].includes(error.reason))) throw error
    const ended = new AbortController()
    return Promise.race([run(), clock.pause(lateMs, ended.signal).then(() => first)]).finally(() => ended.abort())
  })
}
