/**
 * Wakes each waiter when one of its own keys changes. All waiters share one watch of the store, so the cost of a write
 * does not grow with the number of waiters for other keys.
 */
import type { ByteStore } from "@reefkv/client"
import { Alarm, type Notice, realClock, watch } from "@reefkv/database"
import { mapKey } from "@reefkv/wire"

export class KeyChanges {
  private readonly store: ByteStore
  private readonly prefix: Uint8Array
  private readonly alarms = new Map<string, Set<Alarm>>()
  /** Ends the store's watch, which runs only while there are waiters. */
  private watching: AbortController | undefined

  constructor(store: ByteStore, prefix: Uint8Array) {
    this.store = store
    this.prefix = prefix
  }

  /** Returns an alarm that rings after each change of the keys, perhaps at other times, and when the signal aborts. */
  alarmFor(keys: ReadonlyArray<Uint8Array>, signal: AbortSignal): Alarm {
    const { alarms, prefix, store } = this
    const alarm = new Alarm(realClock)
    const ids = new Set(keys.map((key) => mapKey(key)))
    for (const id of ids) alarms.set(id, (alarms.get(id) ?? new Set<Alarm>()).add(alarm))
    if (this.watching === undefined) {
      this.watching = new AbortController()
      void watch(store, { prefix }, { clock: realClock, signal: this.watching.signal }, (notice) => this.ring(notice))
    }
    signal.addEventListener("abort", () => {
      alarm.ring()
      for (const id of ids) {
        const ofKey = alarms.get(id)
        ofKey?.delete(alarm)
        if (ofKey?.size === 0) alarms.delete(id)
      }
      if (alarms.size > 0) return
      this.watching?.abort()
      this.watching = undefined
    })
    return alarm
  }

  private ring(notice: Notice): void {
    const woken = notice === "gap" ? this.alarms.values() : [this.alarms.get(mapKey(notice.key)) ?? []]
    for (const ofKey of woken) for (const alarm of ofKey) alarm.ring()
  }
}
