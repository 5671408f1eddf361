/** What one member knows of the group: its members, their addresses, which of them answer, and which leads. */
import type { RouterService } from "@reefkv/core"
import { confStateOf, isQuorum } from "@reefkv/core"
import { type grouppb, metapb } from "@reefkv/wire"
import type { Problem } from "../contract/Problem.ts"
import { helloIntervalMs, helloTimeoutMs, isNewer, type Member, plainMember } from "./GroupLinks.ts"
import { emptyRoster, type Roster, regionId } from "./records.ts"

/** A member that has not answered for this long is not healthy. */
export const silenceMs = 2 * (helloIntervalMs + helloTimeoutMs)
/** The maximum number of known members and callers. It is far more than any group has members. */
const addressesMax = 256

export interface MemberStatus extends Member {
  /**
   * True for a full voter. It stays false until the joint change that promotes the member is complete, because the old
   * voters are needed until then.
   */
  readonly isVoter: boolean
  readonly isHealthy: boolean
  readonly leaderPriority: number
}

interface Known {
  member: Member
  heardMs: number
  /** The last committed entry that the member is known to have had on its disk. */
  acknowledgedIndex?: number
  /** The end times of the first and the latest Hello round that the member has missed since `heardMs`. */
  missed?: { readonly firstMs: number; readonly lastMs: number } | undefined
}

export class GroupView {
  readonly self: Member
  /** The router of this member's replica. Undefined until the replica runs. */
  router: RouterService | undefined
  /** The roster that was read last. */
  roster: Roster = emptyRoster
  /** On a standby, the id of the leader that answered last. Otherwise 0. */
  followedId = 0
  private readonly known = new Map<number, Known>()
  private readonly nowMs: () => number

  constructor(self: Member, nowMs: () => number) {
    this.self = self
    this.nowMs = nowMs
    this.learn([self])
  }

  /**
   * Adds or updates the records of members. The record with more address changes wins, so the records may come from any
   * source. This member's own record is never changed.
   */
  learn(members: ReadonlyArray<Member>): void {
    for (const member of members) {
      const known = this.known.get(member.id)
      if (known === undefined) {
        if (this.known.size >= addressesMax) this.forgetOthers()
        this.known.set(member.id, { member: plainMember(member), heardMs: Number.NEGATIVE_INFINITY })
      } else if (member.id !== this.self.id && isNewer(member, known.member)) known.member = plainMember(member)
    }
  }
  private forgetOthers(): void {
    const kept = [this.self, ...this.members()].map(({ id }) => id)
    for (const id of this.known.keys()) if (!kept.includes(id)) this.known.delete(id)
  }
  onRoster(roster: Roster): void {
    this.roster = roster
    this.learn([...roster.members, ...roster.joining])
  }
  onHeard(member: Member): void {
    this.learn([member])
    const known = this.known.get(member.id)!
    // Ignore a sender at an outdated address: it runs on an older copy of the member's directory.
    if (member.id === this.self.id || known.member.address !== member.address) return
    known.member = { ...known.member, name: member.name }
    Object.assign(known, { heardMs: this.nowMs(), missed: undefined })
  }
  /** Call this when a round of Hello requests begins, and call the returned function when the round ends. */
  beginRound(): () => void {
    const beganMs = this.nowMs()
    const greeted = this.members().flatMap(({ id }) => this.known.get(id) ?? [])
    return () => {
      const lastMs = this.nowMs()
      for (const known of greeted) {
        if (known.heardMs < beganMs) known.missed = { firstMs: known.missed?.firstMs ?? lastMs, lastMs }
      }
    }
  }

  /**
   * Records the log indexes that members have acknowledged, as leaders have reported them. All members keep these,
   * because a new leader has no progress information about a member that is down.
   */
  onAcknowledged(reports: ReadonlyArray<grouppb.Acknowledged>): void {
    for (const { index, id } of reports) {
      const known = this.known.get(id)
      if (known !== undefined) known.acknowledgedIndex = Math.max(known.acknowledgedIndex ?? 0, index)
    }
  }
  /**
   * Returns the highest index that each member is known to have acknowledged. Only applied entries count, because later
   * entries may be truncated, or may not be on the leader's own disk yet.
   */
  acknowledged(): Array<grouppb.Acknowledged> {
    const applied = this.router?.region(regionId)?.appliedIndex ?? 0
    const progress = this.router?.progress(regionId) ?? []
    this.onAcknowledged(progress.map((one) => ({ id: one.peerId, index: Math.min(one.matchIndex, applied) })))
    return [...this.known].flatMap(([id, { acknowledgedIndex: index }]) => (index ? [{ id, index }] : []))
  }

  member(id: number): Member | undefined {
    return this.known.get(id)?.member
  }

  /** Returns the members, and all other processes that were named in a list or have sent a Hello request. */
  everyKnown(): ReadonlyArray<Member> {
    return Array.from(this.known.values(), ({ member }) => member)
  }

  /**
   * Returns how long the member has not answered any Hello request. Time in which this process was paused does not
   * count.
   */
  silentMs(id: number): number {
    const missed = id === this.self.id ? undefined : this.known.get(id)?.missed
    return missed === undefined ? 0 : missed.lastMs - missed.firstMs
  }

  /**
   * Returns the members, sorted by name. They are the peers of the group's region, or the roster's members until the
   * first snapshot has arrived.
   */
  members(): ReadonlyArray<MemberStatus> {
    const peers = this.router?.region(regionId)?.region.peers ?? []
    const all = this.ids().flatMap((id) => this.known.get(id) ?? [])
    return all
      .map(({ heardMs, member }) => ({
        ...member,
        name: this.uniqueName(member, all),
        leaderPriority: this.priorityOf(member),
        isVoter: peers.some((peer) => peer.id === member.id && peer.role === metapb.PeerRole.Voter),
        isHealthy: member.id === this.self.id || this.nowMs() - heardMs < silenceMs
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  voters(): ReadonlyArray<MemberStatus> {
    return this.members().filter(({ isVoter }) => isVoter)
  }
  others(): ReadonlyArray<MemberStatus> {
    return this.members().filter(({ id }) => id !== this.self.id)
  }

  /**
   * The ids of the other members, in any order. It is cheaper than `others`, because it is called for every timestamp.
   */
  otherIds(): ReadonlyArray<number> {
    return this.ids().filter((id) => id !== this.self.id && this.known.has(id))
  }
  private ids(): ReadonlyArray<number> {
    const peers = this.router?.region(regionId)?.region.peers ?? []
    return (peers.length > 0 ? peers : this.roster.members).map(({ id }) => id)
  }

  /**
   * Returns a unique name for the member, as commands need one. A new node can take over the address and name of a node
   * that is down. The node that was heard from less recently then gets its id appended.
   */
  private uniqueName({ id, name }: Member, all: ReadonlyArray<Known>): string {
    const lastHeard = ({ heardMs, member }: Known) => (member.id === this.self.id ? Number.POSITIVE_INFINITY : heardMs)
    const holder = all
      .filter(({ member }) => member.name === name)
      .reduce((best, one) => (lastHeard(one) > lastHeard(best) ? one : best))
    return holder.member.id === id ? name : `${name}-${id}`
  }
  /**
   * Returns the member's leader priority. It is looked up by the name in the roster, which may still be the name from
   * before an address change.
   */
  private priorityOf(member: Member): number {
    const { name } = this.roster.members.find(({ id }) => id === member.id) ?? member
    return this.roster.leaderPriorities?.find(([one]) => one === name)?.[1] ?? 0
  }

  /**
   * Returns the members to send Hello requests to. A member without a replica, for example after its removal, has no
   * member list, so it contacts every member that it knows of.
   */
  toGreet(): ReadonlyArray<Member> {
    const hasReplica = this.router?.region(regionId) !== undefined
    return hasReplica ? this.members() : this.everyKnown()
  }

  /** The leader according to this member's Raft state. That leader may have been deposed. */
  leader(): Member | undefined {
    return this.member(this.router?.region(regionId)?.leaderPeerId ?? this.followedId)
  }

  /**
   * True if the member is healthy and answers Hello requests. It is not enough that the member sends requests of its
   * own.
   */
  answers({ id, isHealthy }: MemberStatus): boolean {
    return isHealthy && this.silentMs(id) < silenceMs
  }

  /**
   * Returns a warning for each member that does not answer. `isNode` says whether the member at an address is part of a
   * node, or a separate scheduler process.
   */
  problems(isNode: (address: string) => boolean): ReadonlyArray<Problem> {
    const configuration = confStateOf({ peers: this.router?.region(regionId)?.region.peers ?? [] })
    const answering = this.members().flatMap((member) => (this.answers(member) ? [member.id] : []))
    const isAtRisk = answering.some((next) => !isQuorum(configuration, (id) => id !== next && answering.includes(id)))
    return this.members()
      .filter((member) => !this.answers(member))
      .map(({ address, name }) => {
        const text = `scheduler ${name === address ? name : `${name} (${address})`} does not answer`
        return {
          kind: "silent-scheduler",
          severity: "warning",
          count: 1,
          machine: address,
          text: isAtRisk ? `${text}: if one more stops, the cluster has no scheduler` : text,
          advice: `Start it again, with an empty directory if its data is lost, or remove it with \`ctl ${isNode(address) ? `remove-node ${address}` : `member remove ${name}`}\`.`,
          storeIds: [],
          regionIds: []
        }
      })
  }
}
