/**
 * Keeps the concurrent writes of one client in large batches when they go to several stores.
 *
 * The stores respond at different times. The callers that one store has answered send their next writes to all stores,
 * so each batch is divided again, and the batches get smaller and smaller. Each batch costs every store a sync and some
 * messages. So under load, new writes wait until most writes in flight are answered, and then all lanes (the streams to
 * the stores) send together, in one round.
 *
 * Writes do not wait if there are few of them, if all use one lane, or if enough have accumulated. Reads never wait.
 */
import type { Defer } from "../time/Defer.ts"

export interface RoundLane {
  /** Writes that are not sent yet. */
  readonly queuedWrites: number
  /** The number of writes in flight that a round still waits for. */
  readonly awaitedWrites: number
  flush(): void
  /** Stops counting the writes in flight as awaited, because they are overdue. No later round waits for them. */
  giveUpWaiting(): void
}

/** Calls `task` after `ms`. Returns a function that cancels it. */
export type StartTimer = (ms: number, task: () => void) => () => void

/**
 * The number of open writes below which no write waits. With fewer, the stores have spare capacity, and waiting would
 * only add latency.
 */
export const roundWritesMin = 16
/** The number of queued writes at which a round starts without waiting, because its batches are large enough. */
export const roundWritesMax = 128
export const roundWaitMsMax = 4
/** A round starts once the queued writes are this many times the writes still in flight. */
const gatheredFactor = 2

export class WriteRounds {
  private readonly defer: Defer
  private readonly startTimer: StartTimer
  /** The lanes that have had writes since they were last found idle. */
  private readonly lanes = new Set<RoundLane>()
  /** Cancels the timer of the round. It is only set while lanes are waiting. */
  private cancelTimer: (() => void) | undefined

  constructor(defer: Defer, startTimer: StartTimer) {
    this.defer = defer
    this.startTimer = startTimer
  }

  /** Registers a lane that has queued its first write since its last flush. */
  join(lane: RoundLane): void {
    this.lanes.add(lane)
  }

  /**
   * Called by a lane that has only writes to send. Starts the next round now if it is due, and otherwise sets a timer.
   */
  readonly flushWhenDue = (): void => {
    if (this.shouldWait()) this.cancelTimer ??= this.startTimer(roundWaitMsMax, this.onTimeout)
    else this.flushAll()
  }

  /**
   * Called when writes in flight have ended. The round is checked after this event-loop tick, so that their callers can
   * queue their next writes first.
   */
  onWritesEnded(): void {
    if (this.cancelTimer !== undefined) this.defer(this.flushWhenDue)
  }

  private shouldWait(): boolean {
    let queued = 0
    let awaited = 0
    for (const lane of this.lanes) {
      if (lane.queuedWrites + lane.awaitedWrites === 0) this.lanes.delete(lane)
      queued += lane.queuedWrites
      awaited += lane.awaitedWrites
    }
    const isUnderLoad = this.lanes.size > 1 && queued + awaited >= roundWritesMin
    return isUnderLoad && queued > 0 && queued < Math.min(roundWritesMax, gatheredFactor * awaited)
  }

  private readonly onTimeout = (): void => {
    this.cancelTimer = undefined
    for (const lane of this.lanes) lane.giveUpWaiting()
    this.flushAll()
  }

  private flushAll(): void {
    this.cancelTimer?.()
    this.cancelTimer = undefined
    for (const lane of this.lanes) if (lane.queuedWrites > 0) lane.flush()
  }
}
