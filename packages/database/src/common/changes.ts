/** Waits for changes of keys, with the watch of the store, and at long intervals without it: it may have been interrupted. */
import type { ByteStore } from "@reefkv/client/facade"
import { onUnordered } from "@reefkv/client/internal"
import type { Range } from "@reefkv/format"
import { Alarm } from "./Alarm.ts"
import type { Lifetime } from "./Background.ts"
import { KvError } from "./errors.ts"

export const lookAgainMs = 5_000
/** A store that reports a lost history is serving, so the next watch can begin soon. */
const afterLossMs = 100

export interface Changes {
  /** Ends after a change since the last call, or after `ms`. It can end without a reason. */
  next(ms: number): Promise<void>
}

type Keys = Range | { readonly prefix: Uint8Array }

/** Watches the keys until the signal. */
export const changesUnder = (store: ByteStore, keys: Keys, { clock, signal }: Lifetime): Changes => {
  const alarm = new Alarm(clock)
  const notify = (): void => alarm.ring()
  signal.addEventListener("abort", notify, { once: true })
  void watch(store, keys, { clock, signal }, notify)
  return { next: (ms) => alarm.wait(Math.min(ms, lookAgainMs)) }
}

/** "gap": earlier changes may not have been reported. On TiKV, a change can be reported twice. */
export type Notice = { readonly type: "put" | "delete"; readonly key: Uint8Array; readonly revision?: bigint } | "gap"

/** Calls `notify` after each change, until the signal. */
export const watch = async (
  store: ByteStore,
  keys: Keys,
  { clock, signal }: Lifetime,
  notify: (notice: Notice) => void,
  firstSince?: bigint
): Promise<void> => {
  for (let given = firstSince; !signal.aborted; given = undefined) {
    let pauseMs = lookAgainMs
    try {
      const since = given ?? (await store.snapshot().timestamp())
      const changes = store.watch({
        ...keys,
        ...{ [onUnordered]: (change?: Notice) => notify(change ?? "gap") },
        since,
        signal
      })
      // The caller has to look once more: older changes are not reported.
      if (given === undefined) notify("gap")
      for await (const change of changes) notify(change)
    } catch (error) {
      // The caller looks at intervals too, so it misses nothing for long.
      if (error instanceof KvError && error.code === "history-restored") pauseMs = afterLossMs
    }
    await clock.pause(pauseMs, signal)
  }
}
