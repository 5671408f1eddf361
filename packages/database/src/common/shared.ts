/** Work that concurrent calls share. */
import type { Clock } from "./Clock.ts"
import { KvError } from "./errors.ts"

/** Runs `work`, or returns what is running for this key. */
export const shared = <K, A>(running: Map<K, Promise<A>>, key: K, work: () => Promise<A>): Promise<A> => {
  const found = running.get(key)
  if (found !== undefined) return found
  const started = work().finally(() => {
    if (running.get(key) === started) running.delete(key)
  })
  running.set(key, started)
  return started
}

/** A caller that joins sooner than this after the start shares a failure too. */
const lateMsMin = 1_000
const startsMs = new WeakMap<Promise<unknown>, number>()

/**
 * Like `shared`, for work that has the timeout of its first caller. If it times out, a late caller tries once
 * more, for as long as it was late. So each caller waits for about one timeout.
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
