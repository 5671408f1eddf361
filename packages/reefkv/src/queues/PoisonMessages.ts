/**
 * Lets a job run alone among all jobs of a database, like the writer of a readers-writer lock. If the process dies then, that job can be
 * blamed. While a job waits for its turn, consumers take no messages, so the running jobs come to an end.
 */
import type { Clock } from "../common/Clock.ts"
import { msMax } from "../common/duration.ts"

/** A message runs alone after so many lost leases. One says nothing about the message: processes are killed for many reasons. */
export const crashesOfSuspect = 2

export class PoisonMessages {
  private readonly clock: Clock
  /** The jobs that run beside each other, and the consumers that are taking messages. */
  private sharing = 0
  private hasLoneJob = false
  /** The jobs that wait to run alone. Each holds a slot of its consumer, which bounds their number. */
  private readonly line = new Set<AbortController>()
  /** The jobs that have left the line, and wait only for the end of the job that is alone. */
  private readonly impatient = new Set<AbortController>()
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
   * Waits until no other job runs, and returns true; then `endAlone` must follow. Returns false if the signal is aborted, or if its turn
   * has not come after `patienceMs`: the line can be long, and other jobs may wait for one that is held back. A job that is alone by then
   * stays so until `endAlone`. In all cases the caller has entered, and must `leave`.
   */
  async enterAlone(patienceMs: number, signal: AbortSignal): Promise<boolean> {
    const turn = new AbortController()
    const woken = AbortSignal.any([turn.signal, signal])
    this.line.add(turn)
    this.advance()
    await this.clock.pause(patienceMs, woken)
    const isAlone = turn.signal.aborted
    this.line.delete(turn)
    if (!isAlone && this.hasLoneJob) {
      this.impatient.add(turn)
      await this.clock.pause(msMax, woken)
      this.impatient.delete(turn)
    }
    this.enter()
    this.advance()
    return isAlone
  }

  /** Other jobs may run beside the one that was alone. */
  endAlone(): void {
    this.hasLoneJob = false
    this.advance()
  }

  private advance(): void {
    if (this.hasLoneJob) return
    // Each of them enters, and then advances.
    for (const turn of this.impatient) turn.abort()
    if (this.impatient.size > 0) return
    const [first] = this.line
    if (first === undefined) for (const wake of this.onOpen) wake()
    else if (this.sharing === 0) {
      this.hasLoneJob = true
      first.abort()
    }
  }
}
