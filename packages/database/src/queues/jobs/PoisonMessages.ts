/**
 * Isolates messages that may crash their process. A suspect message runs alone among the jobs of its queue, like the
 * writer of a readers-writer lock, so that a crash can be attributed to it. While a suspect is waiting, the queue's
 * consumers take no new messages, so the running jobs drain.
 */
import type { Clock } from "../../time/Clock.ts"
import { msMax } from "../../time/duration.ts"

/**
 * A message becomes a suspect after this many lost leases. A single lost lease proves nothing, because processes are
 * killed for many reasons.
 */
export const crashesOfSuspect = 2

export class PoisonMessages {
  private readonly clock: Clock
  /** The number of running jobs, plus the number of consumers that are taking messages right now. */
  private sharing = 0
  /** Set while a job runs alone. It is aborted when that job stops running alone. */
  private loneJob: AbortController | undefined
  /** The jobs that wait to run alone. Each counts towards the concurrency of its consumer, which bounds their number. */
  private readonly line = new Set<AbortController>()
  /** Called when consumers may take messages again. */
  readonly onOpen = new Set<() => void>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  /** Whether consumers may take messages. */
  get isOpen(): boolean {
    return this.loneJob === undefined && this.line.size === 0
  }

  enter(): void {
    this.sharing += 1
  }

  leave(): void {
    this.sharing -= 1
    if (this.line.size > 0) this.advance()
  }

  /**
   * Waits until no other job runs, and returns true. The caller must then call `endAlone` later.
   *
   * Returns false if the signal is aborted, or if the job is still waiting after `patienceMs`. That limit is needed
   * because the waiting line can be long, and running jobs may depend on a job that is held back. If another job is
   * running alone at that moment, this call still waits for its `endAlone`.
   *
   * In either case the caller counts as a running job afterwards, and must call `leave`.
   */
  async enterAlone(patienceMs: number, signal: AbortSignal): Promise<boolean> {
    const admitted = new AbortController()
    this.line.add(admitted)
    this.advance()
    await this.clock.pause(patienceMs, AbortSignal.any([admitted.signal, signal]))
    this.line.delete(admitted)
    this.enter()
    this.advance()
    const isAlone = admitted.signal.aborted
    if (!isAlone && this.loneJob) await this.clock.pause(msMax, AbortSignal.any([this.loneJob.signal, signal]))
    return isAlone
  }

  /** Ends the exclusive run, so that other jobs may start again. */
  endAlone(): void {
    this.loneJob?.abort()
    this.loneJob = undefined
    this.advance()
  }

  private advance(): void {
    if (this.loneJob !== undefined) return
    const [first] = this.line
    if (first === undefined) for (const wake of this.onOpen) wake()
    else if (this.sharing === 0) {
      this.loneJob = new AbortController()
      first.abort()
    }
  }
}
