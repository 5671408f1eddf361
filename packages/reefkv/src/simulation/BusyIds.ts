/**
 * A fault that makes a queue drop a message because a running job has the same id and `keepId`. It is injected once for
 * each queue:
 *
 * 1. A process sends a message with an id. The response is delayed until the job for that message has done its work.
 *    The other processes are paused for a moment.
 * 2. The end of that job is delayed until the processes have returned. Their further changes come too late for the job
 *    to see them, and their sends with the same id are dropped if the job has `keepId`.
 */
import type { FaultActions } from "./FaultActions.ts"
import type { Incarnation, OpenBody, OpenCall, OpenJob } from "./Incarnation.ts"

/** The longest time that the sender's response is delayed while it waits for the job, which may have a `delay`. */
const senderWaitsMsMax = 10_000
const othersWaitMs = 2_000
const jobWaitsMsMax = 30_000
const lookMs = 50

export class BusyIds {
  private readonly faults: FaultActions
  private readonly sent = new Set<string>()
  private readonly queuesWithSlowSender = new Set<string>()
  private readonly queuesWithSlowJob = new Set<string>()
  private readonly withSlowJob = new WeakSet<Incarnation>()
  /** The sender of step 1 in the header comment, while that step lasts. */
  private sender:
    | { readonly incarnation: Incarnation; readonly key: string; readonly endMs: number; isSlow: boolean }
    | undefined

  constructor(faults: FaultActions) {
    this.faults = faults
  }

  /**
   * Whether the process must be spared other faults. Another fault would make the job run again, and the job would then
   * see the change that it is meant to miss.
   */
  protects(incarnation: Incarnation): boolean {
    return this.isAwaitingJob || this.withSlowJob.has(incarnation)
  }

  onSend(incarnation: Incarnation, queue: string, id: string): void {
    const { faults } = this
    const key = keyOf({ queue, id })
    this.sent.add(key)
    // Do not delay a sender that runs a job or holds a lock, because its lease would expire.
    if (this.queuesWithSlowSender.has(queue) || incarnation.leaseMs !== undefined || !faults.mayHit(incarnation)) return
    this.queuesWithSlowSender.add(queue)
    for (const other of faults.targets) {
      if (other !== incarnation.owner && !other.stays && !other.hasReturned) faults.pauseAtOnce(other, othersWaitMs)
    }
    this.sender = { incarnation, key, endMs: faults.nowMs + senderWaitsMsMax, isSlow: false }
  }

  delaysResult(incarnation: Incarnation, { text }: OpenCall): Promise<void> | undefined {
    const { sender } = this
    if (sender?.incarnation !== incarnation || sender.isSlow || !this.isAwaitingJob) return undefined
    sender.isSlow = true
    this.faults.record("pauses", incarnation.name, `the answer to ${text} is slow`)
    return this.until(incarnation, senderWaitsMsMax, () => this.sender !== sender || !this.isAwaitingJob)
  }

  delaysReturn(incarnation: Incarnation, body: OpenBody): Promise<void> | undefined {
    const { faults } = this
    const { job, leaseMs = 0, text } = body.ends ?? body
    if (job === undefined || !this.sent.has(keyOf(job))) return undefined
    const areSendersDone = () => faults.targets.every(({ hasReturned, role }) => hasReturned || role === "worker")
    if (this.sender?.key === keyOf(job)) this.sender = undefined
    else if (this.queuesWithSlowJob.has(job.queue) || !faults.mayHit(incarnation)) return undefined
    if (areSendersDone()) return undefined
    this.queuesWithSlowJob.add(job.queue)
    this.withSlowJob.add(incarnation)
    faults.record("pauses", incarnation.name, `${text} is slow to end, and meanwhile its id stays in use`)
    // Limit the delay, so that the job's attempt does not time out. If a transaction ends the job, also stay below the
    // lease's renewal, which would make that transaction run again.
    const limitMs = Math.min(
      jobWaitsMsMax,
      (job.timeoutMs ?? Infinity) / 2,
      body.ends === undefined ? Infinity : leaseMs / 4
    )
    return this.until(incarnation, limitMs, areSendersDone).then(() => {
      incarnation.timers.set(othersWaitMs, () => this.withSlowJob.delete(incarnation))
    })
  }

  private get isAwaitingJob(): boolean {
    return this.sender !== undefined && this.faults.nowMs < this.sender.endMs
  }

  private until({ timers }: Incarnation, mostMs: number, holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const look = (leftMs: number): void => {
        this.faults.lastsUntilNow()
        if (leftMs <= 0 || holds()) resolve()
        else timers.set(Math.min(lookMs, leftMs), () => look(leftMs - lookMs))
      }
      look(mostMs)
    })
  }
}

const keyOf = ({ id, queue }: Pick<OpenJob, "id" | "queue">): string => JSON.stringify([queue, id])
