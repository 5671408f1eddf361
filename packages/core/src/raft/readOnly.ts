/**
 * Heartbeat rounds and the reads that wait for them, during one leadership.
 *
 * Each broadcast of heartbeats is a round. Its number is in the context of the heartbeats, and followers return it. When a
 * quorum has answered round r, this peer was still the leader when it sent r. Two rules follow (Raft thesis 6.4):
 *
 * - A read that arrived before r was sent may be served at the commit index of its arrival. An answer to an earlier round
 *   proves nothing: another leader may have committed a write in between (script read_index_deposed_leader.txt).
 * - Each follower that answers ignores vote requests for `electionTicks` after it receives r. So a lease may start when r
 *   was *sent*, and lasts one tick less.
 */

/** Number of rounds whose send instant is remembered. */
const maxRememberedRounds = 32

const contextBytes = 8

export interface PendingRead {
  /** The peer that reads: this leader, or the follower that forwarded the request. */
  readonly from: number
  readonly context: Uint8Array
  /** The commit index when the request arrived. */
  readonly index: number
  /** The first round sent after the request arrived. */
  readonly round: number
}

export function encodeRound(round: number): Uint8Array {
  const bytes = new Uint8Array(contextBytes)
  let rest = round
  for (let i = contextBytes - 1; i >= 0 && rest > 0; i--) {
    bytes[i] = rest % 256
    rest = Math.floor(rest / 256)
  }
  return bytes
}

/** Returns 0 if the context is not a round number. */
export function decodeRound(context: Uint8Array): number {
  if (context.length !== contextBytes) return 0
  let round = 0
  for (let i = 0; i < contextBytes; i++) round = round * 256 + context[i]!
  return Number.isSafeInteger(round) ? round : 0
}

export class ReadOnly {
  /** Number of the last round that was sent. */
  round = 0
  private waiting: PendingRead[] = []
  private readonly maxPending: number
  private readonly rounds: number[] = []
  private readonly instants: number[] = []

  constructor(maxPending: number) {
    this.maxPending = maxPending
  }

  get pending(): number {
    return this.waiting.length
  }

  /** False when `maxPending` reads wait already. */
  add(from: number, context: Uint8Array, index: number): boolean {
    if (this.waiting.length >= this.maxPending) return false
    this.waiting.push({ from, context, index, round: this.round + 1 })
    return true
  }

  /** Starts the next round and returns its context. Without an `instant` the round cannot start a lease. */
  startRound(instant: number | undefined): Uint8Array {
    this.round++
    if (instant !== undefined && instant !== this.instants[this.instants.length - 1]) {
      if (this.rounds.length === maxRememberedRounds) {
        this.rounds.shift()
        this.instants.shift()
      }
      this.rounds.push(this.round)
      this.instants.push(instant)
    }
    return encodeRound(this.round)
  }

  /**
   * Returns a time at or before the sending of `round`, or undefined if the round is too old to be remembered.
   * Consecutive rounds with the same time are stored only once, so this is the time of the last stored round at or
   * below `round`.
   */
  instantOf(round: number): number | undefined {
    for (let i = this.rounds.length - 1; i >= 0; i--) if (this.rounds[i]! <= round) return this.instants[i]
    return undefined
  }

  /** Removes and returns the reads that are confirmed when a quorum has answered `round`, oldest first. */
  takeConfirmed(round: number): ReadonlyArray<PendingRead> {
    let confirmed = 0
    while (confirmed < this.waiting.length && this.waiting[confirmed]!.round <= round) confirmed++
    if (confirmed === 0) return []
    if (confirmed === this.waiting.length) {
      const all = this.waiting
      this.waiting = []
      return all
    }
    return this.waiting.splice(0, confirmed)
  }
}
