/**
 * A leader's view of all members during one leadership: a `Progress` for each, itself included, and the quorums over them.
 * Learners receive entries but never count for a quorum. `reconfigure` follows membership changes.
 */
import { allMembers, isVoter } from "./membership.ts"
import { type InflightLimits, Progress } from "./progress.ts"
import { majoritySize, majorityValue } from "./quorum.ts"
import type { ConfState } from "./types.ts"

export class Tracker {
  readonly selfId: number
  /**
   * In the order in which they joined. Not a Map, because a Map takes 256 bytes, and a store may lead thousands of
   * groups.
   */
  progress: ReadonlyArray<Progress> = []
  /** All members but this peer, ascending by id. */
  peers: ReadonlyArray<Progress> = []
  private incoming: ReadonlyArray<Progress> = []
  private outgoing: ReadonlyArray<Progress> = []
  private readonly limits: InflightLimits
  private readonly scratch: number[] = []

  /** Every member starts in state probe, at the end of the leader's log. */
  constructor(selfId: number, confState: ConfState, lastIndex: number, limits: InflightLimits) {
    this.selfId = selfId
    this.limits = limits
    this.follow(confState, lastIndex + 1, false)
  }

  get(id: number): Progress | undefined {
    const { progress } = this
    for (let i = 0; i < progress.length; i++) if (progress[i]!.id === id) return progress[i]
    return undefined
  }

  /**
   * Adopts a changed membership; returns true if it has new members. They are probed from `lastIndex`, and count as active
   * until the next quorum check: they had no time to answer, and the leader must not step down for that.
   */
  reconfigure(confState: ConfState, lastIndex: number): boolean {
    return this.follow(confState, Math.max(lastIndex, 1), true)
  }

  /** True if the group has a single voter. */
  get isSingleton(): boolean {
    return this.incoming.length === 1 && this.outgoing.length === 0
  }

  /** The largest index that is durable on a majority of each half. */
  committedIndex(): number {
    const { incoming, outgoing, scratch } = this
    for (let i = 0; i < incoming.length; i++) scratch[i] = incoming[i]!.match
    const a = majorityValue(scratch, incoming.length)
    if (outgoing.length === 0) return a
    for (let i = 0; i < outgoing.length; i++) scratch[i] = outgoing[i]!.match
    return Math.min(a, majorityValue(scratch, outgoing.length))
  }

  /** The latest heartbeat round that a majority of each half has answered, this peer included. Infinity for an only voter. */
  quorumRound(): number {
    return Math.min(this.roundOf(this.incoming), this.roundOf(this.outgoing))
  }

  /** True if messages were received from a majority of each half since `resetActivity`. */
  isQuorumActive(): boolean {
    return this.isActive(this.incoming) && this.isActive(this.outgoing)
  }

  resetActivity(): void {
    for (const pr of this.peers) pr.recentActive = false
  }

  private roundOf(voters: ReadonlyArray<Progress>): number {
    for (let i = 0; i < voters.length; i++) {
      const pr = voters[i]!
      this.scratch[i] = pr.id === this.selfId ? Number.POSITIVE_INFINITY : pr.ackedRound
    }
    return majorityValue(this.scratch, voters.length)
  }

  private isActive(voters: ReadonlyArray<Progress>): boolean {
    if (voters.length === 0) return true
    let active = 0
    for (const pr of voters) if (pr.recentActive || pr.id === this.selfId) active++
    return active >= majoritySize(voters.length)
  }

  private follow(confState: ConfState, next: number, recentActive: boolean): boolean {
    const members = allMembers(confState)
    const progress = this.progress.filter(({ id }) => members.includes(id))
    const before = progress.length
    for (const id of members) {
      const isLearner = !isVoter(confState, id)
      const known = this.get(id)
      if (known !== undefined) {
        known.isLearner = isLearner
        continue
      }
      progress.push(new Progress(id, next, isLearner, recentActive, this.limits))
    }
    this.progress = progress
    const of = (ids: ReadonlyArray<number>) => ids.map((id) => this.get(id)!)
    this.peers = of(members.filter((id) => id !== this.selfId))
    this.incoming = of(confState.voters)
    this.outgoing = of(confState.votersOutgoing)
    return progress.length > before
  }
}
