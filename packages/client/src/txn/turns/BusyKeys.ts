/**
 * The keys at which this client's updates have recently met those of other clients. Where a turn has a cost, an update
 * asks for one only at such a key (Turn.ts).
 */
import { mapKey } from "@reefkv/wire"

/** A key stays busy for this long after the last conflict or wait. */
export const busyMs = 1_000
const busyKeysMax = 1_024

export class BusyKeys {
  /** The time until which each key is busy, by `mapKey`, the earliest first. */
  private readonly untilMs = new Map<string, number>()

  get isEmpty(): boolean {
    return this.untilMs.size === 0
  }

  add(key: Uint8Array, nowMs: number): void {
    const name = mapKey(key)
    this.untilMs.delete(name)
    this.untilMs.set(name, nowMs + busyMs)
    this.forget(nowMs)
  }

  has(key: Uint8Array, nowMs: number): boolean {
    this.forget(nowMs)
    return this.untilMs.has(mapKey(key))
  }

  private forget(nowMs: number): void {
    for (const [name, untilMs] of this.untilMs) {
      if (untilMs > nowMs && this.untilMs.size <= busyKeysMax) return
      this.untilMs.delete(name)
    }
  }
}
