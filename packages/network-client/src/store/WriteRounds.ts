/**
 * Keeps the concurrent writes of one client together when they go to several stores.
 *
 * Each store answers at its own time. The callers that it has answered send their next writes to all stores, so each answer is
 * divided again, and the batches get smaller and smaller. Each batch costs every store a sync and messages. So under load, new
 * writes wait until most writes in flight are answered, and then all lanes send together.
 *
 * Nothing waits if there are few writes, if all use one lane, or if enough have gathered. A read never waits.
 */
import type { Defer } from "../time/Defer.ts"

export interface RoundLane {
  /** Writes that are not sent yet. */
  readonly queuedWrites: number
  /** Writes that are sent, and that are neither answered nor late. */
  readonly awaitedWrites: number
  flush(): void
  /** The writes in flight are late, so no round waits for them again. */
  giveUpWaiting(): void
}

/** Calls `task` after `ms`. Returns a function that cancels it. */
export type StartTimer = (ms: number, task: () => void) => () => void

/** With fewer open writes the stores have time to spare, and a wait would only add latency. */
export const roundWritesMin = 16
/** So many writes make large batches already, and the stores should start on them. */
export const roundWritesMax = 128
export const roundWaitMsMax = 4
/** A round starts when it has this many times the writes that are still in flight. */
const gatheredFactor = 2

export class WriteRounds {
  private readonly defer: Defer
  private readonly startTimer: StartTimer
  /** The lanes that have had writes since they were last found idle. */
  private readonly lanes = new Set<RoundLane>()
  /** Set while lanes wait. */
  private cancelTimer: (() => void) | undefined

  constructor(defer: Defer, startTimer: StartTimer) {
    this.defer = defer
    this.startTimer = startTimer
  }

  /** The lane has queued its first write since its last flush. */
  join(lane: RoundLane): void {
    this.lanes.add(lane)
  }

  /** A lane has only writes to send. They are sent with the next round, which may be now. */
  readonly flushWhenDue = (): void => {
    if (this.shouldWait()) this.cancelTimer ??= this.startTimer(roundWaitMsMax, this.onTimeout)
    else this.flushAll()
  }

  /** Writes in flight have ended. Their callers get the rest of this event-loop tick to send their next ones. */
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
