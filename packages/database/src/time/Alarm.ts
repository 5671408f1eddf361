/** An interruptible sleep: a single loop calls `wait`, and other code wakes the loop early with `ring`. */
import type { Clock } from "./Clock.ts"

export class Alarm {
  private readonly clock: Clock
  private hasRung = false
  private waiting: AbortController | undefined

  constructor(clock: Clock) {
    this.clock = clock
  }

  ring(): void {
    this.hasRung = true
    this.waiting?.abort(null)
  }

  /**
   * Waits for `ms`, or until `ring` is called. Returns at once if `ring` has been called since the previous wait ended.
   */
  async wait(ms: number): Promise<void> {
    this.waiting = new AbortController()
    if (!this.hasRung) await this.clock.pause(ms, this.waiting.signal)
    this.waiting = undefined
    this.hasRung = false
  }
}
