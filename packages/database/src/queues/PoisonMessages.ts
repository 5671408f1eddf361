/**
 * Finds the messages that kill their process. A suspect runs alone among the jobs of its queue, like the writer of a readers-writer
 * lock, so that a crash can be blamed on it. While it waits, the consumers of that queue take no messages, so their jobs come to an end.
 */
import type { Clock } from "../common/Clock.ts"
import { msMax } from "../common/duration.ts"

/** A message runs alone after so many lost leases. One says nothing about the message: processes are killed for many reasons. */
export const crashesOfSuspect = 2

export class PoisonMessages {
  private readonly clock: Clock
  /** The jobs that run, and the consumers that are taking messages. */
  private sharing = 0
  /** Exists while a job runs alone, and is aborted afterwards. */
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
   * Waits until no other job runs, and returns true; then `endAlone` must follow. Returns false if the signal is aborted, or if the job
   * is still waiting after `patienceMs`: the line can be long, and other jobs may wait for one that is held back. A job that is alone by then
   * stays so until `endAlone`. In all cases the caller has entered, and must `leave`.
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

  /** Other jobs may run beside the one that was alone. */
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
