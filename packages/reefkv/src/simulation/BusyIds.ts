/**
 * The fault for a message that is dropped because a running job has its id. It happens once for each queue:
 *
 * 1. A process sends a message with an id. The answer is slow, until the job of that message has done its work. The other processes
 *    are paused for a moment.
 * 2. The job is slow to end, until the processes have returned. So their next changes are too late for it, and send nothing.
 */
import type { FaultActions } from "./FaultActions.ts"
import type { Incarnation, OpenBody, OpenCall, OpenJob } from "./Incarnation.ts"

/** A sender waits so long for the job, which may have a `delay`. */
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
  /** The first step, while it lasts. */
  private sender:
    | { readonly incarnation: Incarnation; readonly key: string; readonly endMs: number; isSlow: boolean }
    | undefined

  constructor(faults: FaultActions) {
    this.faults = faults
  }

  /** Another fault would make the job run again, and then it would see the change. */
  protects(incarnation: Incarnation): boolean {
    return this.isAwaitingJob || this.withSlowJob.has(incarnation)
  }

  onSend(incarnation: Incarnation, queue: string, id: string): void {
    const { faults } = this
    const key = keyOf({ queue, id })
    this.sent.add(key)
    // A job or a lock that waits would run out of time.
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
    faults.record("pauses", incarnation.name, `${text} is slow to end, and meanwhile a send with its id does nothing`)
    // The delay must fail no attempt. A transaction that ends the job would also run again after a renewal of the lease.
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
