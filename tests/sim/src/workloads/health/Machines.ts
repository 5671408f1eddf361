/**
 * The machines of a cluster and the faults of their links. This is the simulator's ground truth, which does not depend
 * on the product's measurements.
 */
import type { Problem } from "@reefkv/scheduler"
import type { Cluster, Frame, Host, SimGroup, SimMember, SimStore } from "@reefkv/sim"

export interface Machine {
  /** The machine's host name, as it appears in its addresses. */
  readonly name: string
  /** The machine's first process. Its other processes share this process's clocks and are paused with it. */
  readonly host: Host
  readonly store: SimStore | undefined
  readonly member: SimMember | undefined
  readonly zone: string | undefined
}

export const processesOf = ({ member, store }: Machine): ReadonlyArray<SimStore | SimMember> =>
  [store, member].filter((one) => one !== undefined)

export const namesOf = (machines: ReadonlyArray<Machine>): string => machines.map(({ name }) => name).join(" and ")

export class Machines {
  readonly all: ReadonlyArray<Machine>
  readonly cluster: Cluster
  readonly group: SimGroup
  /** Returns true for the frames between machines that the current fault drops. */
  loses: ((frame: Frame) => boolean) | undefined
  /** The machines without power, identified by `Host.machine`. Such a machine does not even refuse connections. */
  private readonly powerless = new Set<number>()

  constructor(cluster: Cluster, group: SimGroup, zones: ReadonlyArray<string> | undefined) {
    this.cluster = cluster
    this.group = group
    const withStores = cluster.stores.map((store, at): Machine => {
      const member = group.processes.find((one) => one === store.beside)
      return { name: (member ?? store).host.name, host: store.host, store, member, zone: zones?.[at] }
    })
    const others = group.processes
      .filter((member) => !withStores.some((machine) => machine.member === member))
      .map(
        (member): Machine => ({ name: member.host.name, host: member.host, store: undefined, member, zone: undefined })
      )
    this.all = [...withStores, ...others]
    cluster.network.hand = (frame) => {
      const { from, to } = frame
      return from.machine !== to.machine && (this.powerless.has(to.machine) || this.loses?.(frame)) ? "lose" : "pass"
    }
  }

  kill(machine: Machine, power: boolean): void {
    for (const one of processesOf(machine)) one.kill(power)
    if (machine.member !== undefined) machine.member.restartAtMs = Number.POSITIVE_INFINITY
    if (power) this.powerless.add(machine.host.machine)
  }
  start(machine: Machine): void {
    this.powerless.delete(machine.host.machine)
    if (machine.member !== undefined) machine.member.restartAtMs = 0
    for (const one of processesOf(machine)) one.start()
  }

  /** The machine of the scheduler that leads. */
  get leading(): Machine {
    return this.all.find(({ member }) => member === this.group.leader)!
  }
  regionsLedBy({ store }: Machine): number {
    const { cluster } = this
    return cluster.knownRegions().filter(({ id }) => store !== undefined && cluster.leaderOf(id)?.store === store)
      .length
  }
  /** Returns the member id of the machine's scheduler in the group, or undefined for a standby. */
  seatOf({ member }: Machine): number | undefined {
    const views = [this.group.leader, ...this.group.processes].flatMap(({ running }) =>
      running?.hasRecords() === true ? running.view : []
    )
    return views[0]?.members().find(({ address }) => address === member?.seat.address)?.id
  }

  /**
   * Returns the pairs of processes that must communicate: replicas of one region, members of the scheduler group, and
   * each store with the group's leader.
   */
  partners(): ReadonlyArray<readonly [Host, Host]> {
    const { cluster, group } = this
    const seated = this.all.flatMap((one) => (this.seatOf(one) === undefined ? [] : one.member!.host))
    const regions = cluster
      .knownRegions()
      .map(({ peers }) => peers.flatMap(({ storeId }) => cluster.storeOf(storeId)?.host ?? []))
    const reporting = [...new Set(regions.flat())].map((host) => [host, group.leader.host])
    return [seated, ...regions, ...reporting]
      .flatMap((hosts) => hosts.flatMap((from) => hosts.map((to) => [from, to] as const)))
      .filter(([from, to]) => from.machine !== to.machine)
  }

  /** The machines that a line of the status blames. */
  namedBy(line: Problem): ReadonlyArray<Machine> {
    const parts = line.parts ?? [line]
    return this.all.filter(({ name, store }) =>
      parts.some(({ machine, storeIds }) => machine?.startsWith(`${name}:`) || storeIds.includes(store?.storeId ?? 0))
    )
  }
}
