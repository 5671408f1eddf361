/**
 * Changes the members of a scheduler group as a careful administrator would: one change at a time, and only if a
 * majority of the members keep their data directories. A method does nothing if its change would break these rules.
 * Other faults continue during a change.
 */
import type { GroupError } from "@reefkv/scheduler"
import { isInJointState, isVoter } from "@reefkv/wire"
import type { World } from "../world/World.ts"
import type { SimMember } from "./SimMember.ts"

const votersMax = 5

interface Group {
  readonly processes: ReadonlyArray<SimMember>
  readonly members: ReadonlyArray<SimMember>
  readonly endpoints: ReadonlyArray<unknown>
  readonly leader: SimMember
}

export class GroupOperator {
  /** Number of changes so far. */
  changes = 0
  /**
   * True once a member was wiped while the group was being founded. Another member may then be left with the id of a
   * cluster that never served requests.
   */
  private expectsOrphan = false
  private leaving: { readonly member: SimMember; readonly id: number } | undefined
  private gone: SimMember | undefined
  private readonly world: World
  private readonly group: Group
  /**
   * The wanted number of members if the members run in nodes, which replace missing members automatically. Undefined
   * otherwise.
   */
  private readonly seats: number | undefined

  constructor(world: World, group: Group, seats: number | undefined) {
    this.seats = seats
    this.world = world
    this.group = group
  }

  add(): void {
    const spare = this.spare()
    if (spare !== undefined && this.whyNotWhole() === undefined) this.startEmpty(spare, "is added", 0)
  }
  /** The member loses its directory, and starts again after `downMs`. */
  wipe(member: SimMember, downMs: number): void {
    if (this.canSpare(member)) this.startEmpty(member, "is wiped", downMs)
  }
  remove(member: SimMember): void {
    if (this.canSpare(member) && !member.running!.isStandby()) this.beginRemoval(member)
  }
  /**
   * Shuts down the member's machine permanently. Either a spare member is started, or a standby node takes over. This
   * happens at most once in a run.
   */
  bury(member: SimMember): void {
    const spare = this.spare() ?? this.group.members.find(({ running }) => running?.isStandby())
    if (this.gone !== undefined || spare === undefined || !this.canSpare(member)) return
    // Keep the member if it is the only configured endpoint, because stores and clients need it when they start.
    if (this.group.endpoints.length === 1 && this.isEndpoint(member)) return
    this.world.log(`${member.host.name} is gone for good`)
    this.changes++
    if (this.seats === undefined) this.beginRemoval(member)
    this.gone = member
    member.wanted = false
    member.kill(true)
    if (this.seats === undefined) this.startEmpty(spare, "replaces it", 0)
  }
  /**
   * Wipes a member without the safety checks of `wipe`. Meant for a group of several members, and does nothing after
   * the first change.
   */
  wipeAtFounding(member: SimMember, downMs: number): void {
    if (this.changes > 0) return
    this.expectsOrphan = true
    this.startEmpty(member, "is wiped", downMs)
  }
  private startEmpty(member: SimMember, why: string, downMs: number): void {
    this.world.log(`${member.host.name} ${why}`)
    this.changes++
    member.kill(true)
    member.disk.replace()
    member.wanted = true
    if (this.seats === undefined || this.group.endpoints.length === 1)
      member.listed = this.group.members.map(({ seat }) => seat)
    member.restartAtMs = this.world.nowMs + downMs
  }

  /**
   * Repeats a pending request to remove a member, because the request may have been lost in a leader change. Called
   * periodically.
   */
  tend(): void {
    const { leader } = this.group
    if (this.leaving === undefined || leader.host.paused) return
    const { id, member } = this.leaving
    if (member === this.gone && leader.running?.view.roster.removed.some((one) => one.id === id)) {
      this.leaving = undefined
    } else leader.run((running) => (member === leader ? running.transferLeader() : running.remove(id)))
  }

  onRefused(member: SimMember, { foreign, isRemoved, message }: GroupError): void {
    if (this.expectsOrphan && foreign !== undefined) {
      // A member whose directory belongs to the lost cluster is wiped and restarted. A member with an empty directory
      // only has to retry.
      if (foreign === "directory") this.startEmpty(member, "is wiped: its founding was lost", 0)
    } else if (isRemoved === true && (member === this.leaving?.member || this.seats !== undefined)) {
      if (member === this.leaving?.member) this.leaving = undefined
      if (this.isEndpoint(member) || this.seats !== undefined) this.startEmpty(member, "joins again", 500)
      else member.wanted = false
    } else this.world.fail(`${member.host.name} is refused: ${message}`)
  }

  /**
   * Returns the reason why the group is incomplete. Returns undefined if all members have the scheduler's records and
   * agree on the membership, and no learner is waiting for promotion.
   */
  whyNotWhole(): string | undefined {
    const members = this.group.members.filter(({ running }) => running?.isStandby() !== true)
    if (members.length < Math.min(this.seats ?? 0, this.group.members.length)) return "a seat is empty"
    if (this.leaving !== undefined) return `${this.leaving.member.host.name} is not removed yet`
    let voters: string | undefined
    for (const { host, running } of members) {
      const region = running?.hasRecords() ? running.router()?.regions()[0]?.region : undefined
      if (region === undefined || !host.isUp) return `${host.name} is not in the group`
      const { peers } = region
      const isListed = (one: SimMember) => peers.some(({ id }) => id === one.running?.view.self.id)
      if (peers.length !== members.length || !members.every(isListed)) return `${host.name} has other members`
      if (isInJointState(region)) return `${host.name} is in a joint state`
      const ids = peers.filter(isVoter).map(({ id }) => id)
      voters ??= ids.join()
      if (voters !== ids.join()) return `${host.name} has other voters`
      const next = ids.length + (ids.length % 2 === 0 ? 1 : 2)
      if (next <= Math.min(votersMax, peers.length)) return `${ids.length} of ${peers.length} members vote`
    }
    return undefined
  }

  private beginRemoval(member: SimMember): void {
    this.world.log(`${member.host.name} is removed`)
    this.changes++
    this.leaving = { member, id: member.running!.view.self.id }
  }
  private canSpare(member: SimMember): boolean {
    if (!member.wanted || this.whyNotWhole() !== undefined) return false
    const voters = member.running!.view.members().filter((one) => one.isVoter)
    return voters.length >= 3 || voters.every(({ name }) => name !== member.seat.name)
  }
  private spare(): SimMember | undefined {
    return this.group.processes.find((one) => !one.wanted && one !== this.gone)
  }
  private isEndpoint({ host }: SimMember): boolean {
    return this.group.endpoints.includes(host)
  }
}
