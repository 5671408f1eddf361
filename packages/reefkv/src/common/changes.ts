/** Waits for changes of keys, with the watch of the store, and at long intervals without it: it may have been interrupted. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Lifetime } from "./Background.ts"

const lookAgainMs = 5_000

export interface Changes {
  /** Ends after a change since the last call, or after `ms`. It can end without a reason. */
  next(ms: number): Promise<void>
}

/** Watches the keys that begin with `prefix`, until the signal. */
export const changesUnder = (store: ByteStore, prefix: Uint8Array, { clock, signal }: Lifetime): Changes => {
  let isChanged = false
  let waiting: AbortController | undefined
  const notify = (): void => {
    isChanged = true
    waiting?.abort()
  }
  signal.addEventListener("abort", notify, { once: true })
  void watch(store, prefix, { clock, signal }, notify)
  return {
    next: async (ms) => {
      waiting = new AbortController()
      if (!isChanged) await clock.pause(Math.min(ms, lookAgainMs), waiting.signal)
      waiting = undefined
      isChanged = false
    }
  }
}

const watch = async (
  store: ByteStore,
  prefix: Uint8Array,
  { clock, signal }: Lifetime,
  notify: () => void
): Promise<void> => {
  while (!signal.aborted) {
    try {
      const since = await store.snapshot().timestamp()
      const changes = store.watch({ prefix, since, signal })
      // The caller has to look once more: older changes are not reported.
      notify()
      for await (const _ of changes) notify()
    } catch {
      // The caller looks at intervals too, so it misses nothing for long.
    }
    await clock.pause(lookAgainMs, signal)
  }
}
