/**
 * Waits for changes of keys by means of the store's watch. A waiter also polls at this long interval, because the watch
 * may have been interrupted.
 */
import { type ByteStore, needsKnownHistory, onUnordered } from "@reefkv/client"
import { KvError } from "../errors/errors.ts"
import type { Range } from "../format/layout.ts"
import { Alarm } from "../time/Alarm.ts"
import type { Lifetime } from "./Background.ts"

export const lookAgainMs = 5_000
/**
 * The delay before a new watch after the error `history-restored`. The delay is short, because a store that reports
 * this error is reachable.
 */
const afterLossMs = 100

export interface Changes {
  /** Resolves when a key has changed since the previous call, or after `ms`. Spurious wake-ups are possible. */
  next(ms: number): Promise<void>
}

type Keys = Range | { readonly prefix: Uint8Array }

/** Watches the keys until the signal is aborted. */
export const changesUnder = (store: ByteStore, keys: Keys, { clock, signal }: Lifetime): Changes => {
  const alarm = new Alarm(clock)
  const notify = (): void => alarm.ring()
  signal.addEventListener("abort", notify, { once: true })
  void watch(store, keys, { clock, signal }, notify)
  return { next: (ms) => alarm.wait(Math.min(ms, lookAgainMs)) }
}

/** A change of a key, or "gap" if earlier changes may have been missed. On TiKV, a change can be reported twice. */
export type Notice = { readonly type: "put" | "delete"; readonly key: Uint8Array; readonly revision?: bigint } | "gap"

/** Calls `notify` after each change, until the signal is aborted. */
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
        ...{ [onUnordered]: (change?: Notice) => notify(change ?? "gap"), [needsKnownHistory]: true },
        since,
        signal
      })
      // The new watch does not report older changes, so the caller has to read the keys again.
      if (given === undefined) notify("gap")
      for await (const change of changes) notify(change)
    } catch (error) {
      // The watch is restarted after any error. Meanwhile the caller's polling still finds the changes.
      if (error instanceof KvError && error.code === "history-restored") pauseMs = afterLossMs
    }
    await clock.pause(pauseMs, signal)
  }
}
