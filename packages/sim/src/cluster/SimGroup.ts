/**
 * The scheduler as a Raft group: its members, and spare members that an administrator can add. A supervisor restarts
 * each member that is down.
 *
 * A deposed leader keeps running until it learns of its successor. The checkers observe only the scheduler of the
 * newest term, so they see a failover as a restart of the scheduler.
 */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { ClusterId } from "@reefkv/wire"
import type { SimDisk } from "../disk/SimDisk.ts"
import { Host } from "../world/Host.ts"
import type { GroupOptions } from "./ClusterOptions.ts"
import { GroupOperator } from "./GroupOperator.ts"
import type { LocalTso, Question, SchedulerEnvironment, Schedulers } from "./Schedulers.ts"
import { type MemberEnvironment, SimMember, type Tenure } from "./SimMember.ts"
import type { SimStore } from "./SimStore.ts"

/** The default number of spare members. Two are enough to grow from one voter to three, or from three to five. */
const defaultSpares = 2
const superviseEveryMs = 100

export class SimGroup implements Schedulers {
  readonly processes: ReadonlyArray<SimMember>
  readonly hosts: ReadonlyArray<Host>
  readonly endpoints: ReadonlyArray<Host>
  readonly hasProductionTimes: boolean
  readonly operator: GroupOperator
  clusterId: ClusterId | undefined
  /** The number of times that a different member has become the leader. */
  failovers = 0
  private newest: { readonly member: SimMember; readonly tenure: Tenure; readonly term: number } | undefined
  private isSupervised = false
  private readonly env: SchedulerEnvironment

  constructor(
    env: SchedulerEnvironment & Pick<MemberEnvironment, "net">,
    options: GroupOptions & { readonly clockDrift: number; readonly hasProductionTimes: boolean },
    stores: ReadonlyArray<SimStore>
  ) {
    this.env = env
    this.hasProductionTimes = options.hasProductionTimes
    const { world } = env
    const drift = world.rng("clocks of members")
    const ofMember: MemberEnvironment = {
      ...env,
      options,
      all: () => this.processes,
      newest: () => this.newest?.tenure,
      isNewest: (member) => this.newest?.member === member,
      onTenure: (member, tenure) => this.onTenure(member, tenure),
      onRefused: (member, error) => this.operator.onRefused(member, error)
    }
    this.processes = Array.from({ length: options.size + (options.spares ?? defaultSpares) }, (_, i) => {
      const store = options.sharesMachines ? stores[i] : undefined
      const rate = 1 + options.clockDrift * (2 * drift.double() - 1)
      const member = new SimMember(ofMember, new Host(world, `m${i + 1}`, store?.host ?? rate))
      if (store !== undefined) store.beside = member
      return member
    })
    const founders = this.processes.slice(0, options.size)
    const { node } = options.member
    for (const member of node === undefined ? founders : this.processes) {
      member.wanted = true
      member.listed = founders.map(({ seat }) => seat)
    }
    this.hosts = this.processes.map(({ host }) => host)
    this.endpoints = founders.map(({ host }) => host)
    this.operator = new GroupOperator(world, this, node?.seats)
  }

  /** The member that led last. */
  get leader(): SimMember {
    return this.newest?.member ?? this.processes[0]!
  }
  /** The processes that should currently be members of the group. */
  get members(): ReadonlyArray<SimMember> {
    return this.processes.filter(({ wanted }) => wanted)
  }
  get host(): Host {
    return this.leader.host
  }
  get disk(): SimDisk {
    return this.leader.disk
  }
  get service(): SchedulerServiceShape | undefined {
    const { tenure } = this.leader
    return tenure === this.newest?.tenure ? tenure?.service : undefined
  }

  start(): void {
    for (const member of this.processes) member.start()
    if (this.isSupervised) return
    this.isSupervised = true
    const { world } = this.env
    world.repeat(
      () => superviseEveryMs,
      () => {
        for (const member of this.processes) if (world.nowMs >= member.restartAtMs) member.start()
        this.operator.tend()
      }
    )
  }
  kill(power: boolean): void {
    this.leader.kill(power)
  }
  stop(onStopped: () => void): void {
    this.leader.stop(onStopped)
  }
  /**
   * Returns the timestamp allocator of member N, which runs in the same process as store N. The leader's lease is
   * checked as in `localTso` in server/src/memberServer.ts.
   */
  localTso(slot: number): LocalTso | undefined {
    const member = this.processes[slot - 1]
    return member?.host.paused === false ? member.running?.now()?.served.tso : undefined
  }
  /** Sends the request to every member. This includes deposed leaders, which must refuse the request. */
  ask(question: Question): void {
    for (const member of this.processes) member.ask(question)
  }

  /** One line for each member, for the report of a failure. */
  dump(): ReadonlyArray<string> {
    return this.processes.map(({ host, running, tenure, wanted }) => {
      const state = `${host.name} ${wanted ? host.phase : "absent"}${host.paused ? " paused" : ""}`
      const replica = running?.router()?.regions()[0]
      if (running === undefined || replica === undefined) return `${state} ${running?.waitsFor() ?? ""}`
      const peers = replica.region.peers.map(({ id, role }) => `${running.view.member(id)?.name}:${id % 1_000}r${role}`)
      return (
        `${state} id …${running.view.self.id % 1_000} ${replica.role}${tenure === undefined ? "" : " serves"}` +
        ` term ${replica.term} applied ${replica.appliedIndex} last ${replica.lastIndex} peers [${peers.join(" ")}]`
      )
    })
  }

  private onTenure(member: SimMember, tenure: Tenure): void {
    const { newest } = this
    const { onRunning, world } = this.env
    const { clusterId } = tenure.service
    this.clusterId ??= clusterId
    if (clusterId !== this.clusterId) {
      world.fail(`a second cluster was founded: ${member.host.name} serves ${clusterId}, not ${this.clusterId}`)
    }
    const { role, term = 0 } = member.running?.router()?.regions()[0] ?? {}
    // Ignore a member that was deposed while it loaded the scheduler's records.
    if (role !== "leader" || term < (newest?.term ?? 0)) return
    if (newest !== undefined && newest.member !== member) {
      this.failovers++
      if (term === newest.term) world.fail(`${newest.member.host.name} and ${member.host.name} lead in term ${term}`)
    }
    world.log(`${member.host.name} serves in term ${term}`)
    this.newest = { member, tenure, term }
    onRunning()
  }
}
