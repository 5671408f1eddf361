/** What one member knows of the group: its members, their addresses, which of them answer, and which leads. */
import type { RouterService } from "@reefkv/core"
import type { Problem } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { helloIntervalMs, helloTimeoutMs, type Member } from "./GroupLinks.ts"
import { emptyRoster, type Roster, regionId } from "./records.ts"

/** A member that has not answered for this long is not healthy. */
const silenceMs = 2 * (helloIntervalMs + helloTimeoutMs)
/** Far more than a group has members. */
const addressesMax = 256

export interface MemberStatus extends Member {
  /** False until its promotion is complete: before that the old voters are still needed. */
  readonly isVoter: boolean
  readonly isHealthy: boolean
  readonly leaderPriority: number
}

interface Known {
  readonly member: Member
  heardMs: number
  /** The ends of the first and the last round of greetings that it has missed since `heardMs`. */
  missed?: { readonly firstMs: number; readonly lastMs: number } | undefined
}

export class GroupView {
  readonly self: Member
  /** Undefined until the replica runs. */
  router: RouterService | undefined
  /** The last one that was read. */
  roster: Roster = emptyRoster
  /** Of a standby: the leader that answered it last, or 0. */
  followedId = 0
  private readonly known = new Map<number, Known>()
  private readonly nowMs: () => number

  constructor(self: Member, nowMs: () => number) {
    this.self = self
    this.nowMs = nowMs
    this.learn([self])
  }

  /** The name and address of an id never change, so every source is as good as the roster. */
  learn(members: ReadonlyArray<Member>): void {
    for (const { address, id, name } of members) {
      if (this.known.has(id)) continue
      if (this.known.size >= addressesMax) this.forgetOthers()
      this.known.set(id, { member: { id, name, address }, heardMs: Number.NEGATIVE_INFINITY })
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
    Object.assign(this.known.get(member.id)!, { heardMs: this.nowMs(), missed: undefined })
  }
  /** A round of greetings begins. Call the result at its end. */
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

  member(id: number): Member | undefined {
    return this.known.get(id)?.member
  }

  /** For how long the member has missed all greetings. A pause of this process is no silence of the others. */
  silentMs(id: number): number {
    const missed = id === this.self.id ? undefined : this.known.get(id)?.missed
    return missed === undefined ? 0 : missed.lastMs - missed.firstMs
  }

  /** By name. Before the replica has its first snapshot: those of the roster. */
  members(): ReadonlyArray<MemberStatus> {
    const peers = this.router?.region(regionId)?.region.peers ?? []
    const ids = (peers.length > 0 ? peers : this.roster.members).map(({ id }) => id)
    return ids
      .flatMap((id) => this.known.get(id) ?? [])
      .map(({ heardMs, member }) => ({
        ...member,
        leaderPriority: this.roster.leaderPriorities?.find(([name]) => name === member.name)?.[1] ?? 0,
        isVoter: peers.some((peer) => peer.id === member.id && peer.role === metapb.PeerRole.Voter),
        isHealthy: member.id === this.self.id || this.nowMs() - heardMs < silenceMs
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Without a replica, as after its removal, the members may be only those that have greeted this one. */
  toGreet(): ReadonlyArray<Member> {
    const hasReplica = this.router?.region(regionId) !== undefined
    return hasReplica ? this.members() : Array.from(this.known.values(), ({ member }) => member)
  }

  /** As Raft on this member knows it. It may have been deposed. */
  leader(): Member | undefined {
    return this.member(this.router?.region(regionId)?.leaderPeerId ?? this.followedId)
  }

  /** False also for a member that greets the others, but answers none of their greetings. */
  answers({ id, isHealthy }: MemberStatus): boolean {
    return isHealthy && this.silentMs(id) < silenceMs
  }

  problems(): ReadonlyArray<Problem> {
    const members = this.members()
    const voters = members.filter((member) => member.isVoter)
    const isAtRisk = (voters.filter((member) => this.answers(member)).length - 1) * 2 <= voters.length
    return members
      .filter((member) => !this.answers(member))
      .map(({ address, name }) => {
        const text = `scheduler ${name === address ? name : `${name} (${address})`} does not answer`
        return {
          kind: "silent-scheduler",
          severity: "warning",
          count: 1,
          machine: address,
          text: isAtRisk ? `${text}: if one more stops, the cluster has no scheduler` : text,
          advice: "Start it again, with an empty directory if its data is lost, or remove it with `ctl member remove`.",
          storeIds: [],
          regionIds: []
        }
      })
  }
}
