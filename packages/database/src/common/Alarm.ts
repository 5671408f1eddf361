/** A wait of one loop that other code can end early. */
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

  /** Ends after `ms` or with `ring`; at once if the alarm has rung since the last wait. */
  async wait(ms: number): Promise<void> {
    this.waiting = new AbortController()
    if (!this.hasRung) await this.clock.pause(ms, this.waiting.signal)
    this.waiting = undefined
    this.hasRung = false
  }
}
