/**
 * The wait of a consumer for changes of its queue. It watches the store only while that is of use: in a backlog, each consumer would
 * receive every write of all the others.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { join, type KeyPart, packKey, queueKeys, rowsOf } from "@reefkv/format/internal"
import { Alarm } from "../common/Alarm.ts"
import type { Clock } from "../common/Clock.ts"
import { lookAgainMs, watch } from "../common/changes.ts"

/** After so many takes without a wait for messages, the watch ends. */
const busyTakesMax = 64

export class QueueWatch {
  private readonly store: ByteStore
  private readonly queue: string
  private readonly clock: Clock
  private readonly alarm: Alarm
  private watching: { readonly isPaused: boolean; readonly ending: AbortController } | undefined
  private busyTakes = 0

  constructor(store: ByteStore, queue: string, clock: Clock) {
    this.store = store
    this.queue = queue
    this.clock = clock
    this.alarm = new Alarm(clock)
  }

  /** Ends the current wait, or else the next one. */
  readonly ring = (): void => this.alarm.ring()

  /** Call it after each take. It ends after `ms`, after a change of the messages or the end of the pause, or without a reason. */
  async next(ms: number, isPaused: boolean): Promise<void> {
    this.busyTakes = ms > 0 ? 0 : this.busyTakes + 1
    if (this.busyTakes > busyTakesMax) this.end()
    if (ms <= 0) return
    if (this.watching?.isPaused !== isPaused) this.begin(isPaused)
    await this.alarm.wait(Math.min(ms, lookAgainMs))
  }

  end(): void {
    this.watching?.ending.abort()
    this.watching = undefined
  }

  private begin(isPaused: boolean): void {
    this.end()
    const ending = new AbortController()
    this.watching = { isPaused, ending }
    const key: ReadonlyArray<KeyPart> = isPaused ? queueKeys.paused() : ["waiting"]
    const prefix = join(rowsOf(this.queue), packKey(key))
    void watch(this.store, { prefix }, { clock: this.clock, signal: ending.signal }, this.ring)
  }
}
