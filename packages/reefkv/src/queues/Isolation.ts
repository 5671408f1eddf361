/**
 * Lets a job run alone among all jobs of a database, like the writer of a readers-writer lock. If the process dies then, that job can be
 * blamed. While a job waits for its turn, consumers take no messages, so the running jobs come to an end.
 */
import type { Clock } from "../common/Clock.ts"

export class Isolation {
  private readonly clock: Clock
  /** The jobs that run beside each other, and the consumers that are taking messages. */
  private sharing = 0
  private hasLoneJob = false
  /** The jobs that wait to run alone. Each holds a slot of its consumer, which bounds their number. */
  private readonly line = new Set<AbortController>()
  /** Called when consumers may take messages again. */
  readonly onOpen = new Set<() => void>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  /** Whether consumers may take messages. */
  get isOpen(): boolean {
    return !this.hasLoneJob && this.line.size === 0
  }

  enter(): void {
    this.sharing += 1
  }

  leave(): void {
    this.sharing -= 1
    if (this.line.size > 0) this.advance()
  }

  /**
   * Waits until no other job runs, and returns true; then `endAlone` must follow. Returns false if the signal is aborted, or if jobs that
   * are not alone still run after `patienceMs`. They may never end, for example because they wait for a job that is held back. In both
   * cases the caller has entered, and must `leave`.
   */
  async enterAlone(patienceMs: number, signal: AbortSignal): Promise<boolean> {
    const turn = new AbortController()
    const woken = AbortSignal.any([turn.signal, signal])
    this.line.add(turn)
    this.advance()
    do await this.clock.pause(patienceMs, woken)
    while (!woken.aborted && this.hasLoneJob)
    this.line.delete(turn)
    this.enter()
    this.advance()
    return turn.signal.aborted
  }

  /** Other jobs may run beside the one that was alone. */
  endAlone(): void {
    this.hasLoneJob = false
    this.advance()
  }

  private advance(): void {
    if (this.hasLoneJob) return
    const [first] = this.line
    if (first === undefined) for (const wake of this.onOpen) wake()
    else if (this.sharing === 0) {
      this.hasLoneJob = true
      first.abort()
    }
  }
}
