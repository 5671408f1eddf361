/**
 * How long to wait before a retry. Each kind of error has its own schedule and its own count, so that a busy store does
 * not delay the retry after a leader change. The caller waits, and provides the deadline and the random numbers. The
 * values follow client-go `internal/retry`; they are shorter where a store restarts quickly.
 */
import { doubledMs } from "@reefkv/wire"

/** Waits `baseMs`, then twice as long each time, up to `capMs`. With `jitter` half of each wait is random. */
export interface BackoffSchedule {
  readonly name: string
  readonly baseMs: number
  readonly capMs: number
  readonly jitter: boolean
}

const schedule = (name: string, baseMs: number, capMs: number, jitter = true): BackoffSchedule => ({
  name,
  baseMs,
  capMs,
  jitter
})

export const backoffs = {
  /**
   * There is no leader, or the peers name different leaders, so an election is in progress. An election takes one to
   * two seconds, and a longer backoff would add noticeably to that.
   */
  noLeader: schedule("noLeader", 2, 200),
  /** The regions of the scheduler and of the stores do not match yet. */
  regionMiss: schedule("regionMiss", 2, 500),
  /** A temporary state of the region, such as a new leader or a merge. */
  notReady: schedule("notReady", 2, 500),
  /** The store is overloaded. */
  serverBusy: schedule("serverBusy", 50, 5_000),
  /** A key is locked, or the transaction was in conflict with another one. */
  transaction: schedule("transaction", 4, 200),
  diskFull: schedule("diskFull", 500, 5_000),
  /**
   * The store cannot be reached, or the connection was lost. The other stores elect a new leader meanwhile, so the cap
   * is that of `noLeader`.
   */
  storeUnreachable: schedule("storeUnreachable", 20, 200),
  /** The program's token function has failed, or has not answered yet. */
  token: schedule("token", 100, 2_000),
  /** The scheduler cannot be reached, has no leader, or does not have the requested object yet. */
  scheduler: schedule("scheduler", 50, 2_000),
  /**
   * Like `scheduler`, but for a group of schedulers. Its leadership moves within milliseconds or after an election, so
   * the cap is that of `noLeader`.
   */
  schedulerElection: schedule("schedulerElection", 4, 200)
} as const

/** The backoff state of one call. */
export class Backoff {
  private readonly attempts = new Map<string, number>()
  /** The sum of all waits. */
  totalMs = 0

  /** The next wait in milliseconds. `random` is in [0, 1). */
  next(schedule: BackoffSchedule, random: number): number {
    const attempt = this.attempts.get(schedule.name) ?? 0
    this.attempts.set(schedule.name, attempt + 1)
    const full = doubledMs(schedule.baseMs, attempt, schedule.capMs)
    const wait = schedule.jitter ? full / 2 + (full / 2) * random : full
    this.totalMs += wait
    return wait
  }
}
