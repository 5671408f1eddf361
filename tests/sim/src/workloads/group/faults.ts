/** The random faults of a group of schedulers, besides the kills, restarts, partitions and clocks of ../faults.ts. */
import type { Cluster, Host, Rng, SimGroup, SimMember } from "@reefkv/sim"
import { type End, type Fault, none, stalled, stopped } from "../faults.ts"

interface Target {
  readonly cluster: Cluster
  readonly group: SimGroup
  readonly member: SimMember
  readonly rng: Rng
}

/** Builds a fault that hits one member, usually the leader. */
const at = (lastsMs: Fault["lastsMs"], begin: (target: Target) => End | void): Fault => ({
  lastsMs,
  begin: (cluster, rng) => {
    const { group } = cluster
    if (group === undefined) throw new Error("a fault of the group in a cluster without one")
    const member = rng.chance(0.7) ? group.leader : rng.pick(group.members)
    return begin({ cluster, group, member, rng }) ?? none
  }
})

const othersOf = ({ group, member }: Target): ReadonlyArray<Host> => group.hosts.filter((one) => one !== member.host)
const cutOff = ({ cluster: { network }, member }: Target, from: ReadonlyArray<Host>): End => {
  network.partition([[member.host], from])
  return () => network.heal()
}
const transfer = ({ group, rng }: Target): void => {
  const to = rng.chance(0.5) ? undefined : rng.pick(group.members).running?.view.self.id
  group.leader.run((running) => running.transferLeader(to))
}

/** The duration of most faults, which ranges from less than one election to several elections. */
const someMs = [20, 1_200] as const
const atOnce = [0, 0] as const

export const groupFaults = {
  memberKill: at(someMs, ({ member, rng }) => {
    member.kill(rng.chance(0.8))
    return () => member.start()
  }),
  memberKillAtWrite: at(someMs, ({ member, rng }) => {
    const point = rng.pick([undefined, "append", "write", "sync"] as const)
    const disarm = member.disk.crashAt(point, rng.chance(0.5) ? "before" : "after", () => member.kill(true))
    return () => {
      disarm()
      member.start()
    }
  }),
  memberRestart: at(someMs, ({ cluster, member }) => stopped(cluster, member)),
  /** A power loss of all members at once. */
  groupPowerOff: at([1, 300], ({ cluster, group, rng }) => {
    for (const member of group.members) member.kill(true)
    return () => {
      for (const member of group.members) cluster.world.after(rng.between(0, 400), undefined, () => member.start())
    }
  }),
  memberPause: at(someMs, ({ member: { host } }) => {
    host.pause()
    return () => host.resume()
  }),
  /** Cuts a member off from the other members. Stores and clients still reach it. */
  memberIsolated: at(someMs, (target) => cutOff(target, othersOf(target))),
  /** Cuts a member off from stores and clients. The other members still reach it. Source: tikv/pd#6403. */
  memberUnreachable: at(someMs, (target) => {
    const { clients, stores } = target.cluster
    return cutOff(target, [clients, ...stores.map(({ host }) => host)])
  }),
  /** Cuts some of a member's links in one direction, so that it can only send or only receive on them. */
  memberOneWay: at(someMs, (target) => {
    const { cluster, member, rng } = target
    const isDeaf = rng.chance(0.5)
    for (const other of othersOf(target).filter(() => rng.chance(0.7))) {
      if (isDeaf) cluster.network.cut(other, member.host)
      else cluster.network.cut(member.host, other)
    }
    return () => cluster.network.heal()
  }),
  memberDiskFailure: at(someMs, ({ member, rng }) => member.disk.failAfter(rng.below(4))),
  memberDiskReadFailure: at([1, 400], ({ member: { disk }, rng }) => {
    disk.failReadsAfter(rng.below(20))
    return () => disk.repairReads()
  }),
  memberDiskStall: at(someMs, ({ member, rng }) => stalled(member, rng)),
  memberDiskFull: at(someMs, ({ member: { disk } }) => {
    disk.full = true
    return () => {
      disk.full = false
    }
  }),
  /** Several transfers of the leadership in a row. Source: tikv/pd#5742. */
  transfers: at([100, 600], (target) => {
    let isOver = false
    target.cluster.world.repeat(
      () => (isOver ? undefined : target.rng.between(1, 120)),
      () => transfer(target)
    )
    return () => {
      isOver = true
    }
  }),
  /** Isolates the leader during a leader transfer, so that it does not learn the result. */
  memberCutInTransfer: at(someMs, (target) => {
    const { cluster, group, rng } = target
    const old = { ...target, member: group.leader }
    let isOver = false
    transfer(target)
    cluster.world.after(rng.double() * 30, undefined, () => {
      if (!isOver) cutOff(old, othersOf(old))
    })
    return () => {
      isOver = true
      cluster.network.heal()
    }
  }),
  memberAdded: at(atOnce, ({ group }) => group.operator.add()),
  memberRemoved: at(atOnce, ({ group, member }) => group.operator.remove(member)),
  memberWiped: at(atOnce, ({ group, member, rng }) => group.operator.wipe(member, rng.between(0, 800))),
  memberGone: at(atOnce, ({ group, member }) => group.operator.bury(member))
} satisfies Readonly<Record<string, Fault>>

export type GroupFaultName = keyof typeof groupFaults
export const groupFaultNames = Object.keys(groupFaults) as ReadonlyArray<GroupFaultName>
