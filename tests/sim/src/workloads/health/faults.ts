/**
 * The faults of a partly broken machine. Each fault declares how the status and the cluster must react to it. The
 * required reaction depends only on the fault's randomly drawn strength. A fault of at least twice the documented limit
 * counts as harmful and must be reported. The status may or may not report a weaker fault.
 */
import type { Problem } from "@reefkv/scheduler"
import type { Frame, Host, Rng } from "@reefkv/sim"
import type { End } from "../faults.ts"
import { type Machine, type Machines, processesOf } from "./Machines.ts"

export interface MachineFault {
  readonly text: string
  /** Starts the fault. This is called many times for a flapping fault. */
  readonly begin: () => End
  /**
   * Returns true if the fault is harmful while it is active. For example, a cut between two stores without a common
   * region is harmless.
   */
  readonly hurts: () => boolean
  /**
   * The faulty machines. The status must name one of them and no other machine, with one of the problem kinds in
   * `kinds`.
   */
  readonly sick: ReadonlyArray<Machine>
  readonly kinds: ReadonlyArray<Problem["kind"]>
  /** The leaders that must leave the machine. */
  readonly evicts: ReadonlyArray<"regions" | "schedulers">
  /** True if the fault affects all machines equally. Transactions then only have to keep committing, at any rate. */
  readonly slowsAll?: boolean
  /** True if the status must report the fault as lost messages when it flaps quickly. */
  readonly losesProbes?: boolean
}

interface Target {
  readonly machines: Machines
  readonly victim: Machine
  readonly rng: Rng
}
type Link = (from: Host, to: Host) => boolean

const hurtingDiskMs = 100
/** The harmful latency when all disks are equally slow. The status's limit is five times as high in that case. */
const hurtingAllDisksMs = 300
const hurtingRoundTripMs = 200
const hurtingLoss = 0.3
const hurtingSkewMs = 4_000
/** TCP's first retransmission timeout. It doubles with each further loss of the packet. */
const retransmitMs = 200
const retransmitsMax = 4

const everyLeader = ["regions", "schedulers"] as const
const silentKinds = ["silent-store", "silent-scheduler"] as const

const isOn = ({ host }: Machine, other: Host): boolean => other.machine === host.machine
const touching =
  (machine: Machine): Link =>
  (from, to) =>
    from.machine !== to.machine && (isOn(machine, from) || isOn(machine, to))
const isStore = ({ all }: Machines, host: Host): boolean => all.some(({ store }) => store?.host === host)
const isMember = ({ all }: Machines, host: Host): boolean => all.some(({ member }) => member?.host === host)
const isNeeded = (machines: Machines, link: Link): boolean => machines.partners().some(([from, to]) => link(from, to))

/** The default properties of a fault that affects the victim as a whole. */
const ofVictim = ({ machines, victim }: Target, isStrong = true) => ({
  hurts: () => isStrong && isNeeded(machines, touching(victim)),
  sick: [victim],
  evicts: everyLeader
})

const stall = (machines: ReadonlyArray<Machine>, logMs: number, dataMs: number): End => {
  const disks = machines.flatMap(processesOf).map(({ disk }) => disk)
  for (const disk of disks) Object.assign(disk, { stallLogMs: logMs, stallDataMs: dataMs })
  return () => {
    for (const disk of disks) disk.disarm()
  }
}

const lose = (machines: Machines, loses: (frame: Frame) => boolean): End => {
  machines.loses = loses
  return () => {
    machines.loses = undefined
  }
}
const delay = ({ cluster: { network } }: Machines, link: Link, delayMsOf: (frame: Frame) => number): End => {
  network.delayMsOf = (frame) => (link(frame.from, frame.to) ? delayMsOf(frame) : 0)
  return () => {
    network.delayMsOf = undefined
  }
}

/**
 * Cuts the victim's links for which `among` is true. A process that cannot send looks dead, so the status may also
 * report it as silent.
 */
const cut = (target: Target, direction: "inbound" | "outbound" | "both", among: Link, text: string): MachineFault => {
  const { machines, victim } = target
  const link: Link = (from, to) =>
    among(from, to) &&
    ((direction !== "outbound" && isOn(victim, to)) || (direction !== "inbound" && isOn(victim, from)))
  return {
    ...ofVictim(target),
    text: `${text}, ${direction}`,
    begin: () => lose(machines, ({ from, to }) => link(from, to)),
    hurts: () => isNeeded(machines, link),
    losesProbes: true,
    kinds: ["unreachable", ...(direction === "inbound" ? [] : silentKinds)]
  }
}
const anyDirection = ({ rng }: Target) => rng.pick(["inbound", "outbound", "both"] as const)

/** Cuts the victim off from all other machines. In half of the cases clients are cut off too. */
const cutFromAll = (target: Target, direction: "inbound" | "outbound"): MachineFault => {
  const isInside = (host: Host) => target.machines.all.some((machine) => isOn(machine, host))
  return target.rng.chance(0.5)
    ? cut(target, direction, () => true, "a cut from all")
    : cut(target, direction, (from, to) => isInside(from) && isInside(to), "a cut from the other machines")
}

export const machineFaults = {
  slowDisk: (target) => {
    const ms = target.rng.pick([15, 45, 70, 100, 200, 600, 1_500])
    const dataMs = target.rng.pick([0, ms])
    return {
      ...ofVictim(target, ms >= hurtingDiskMs),
      text: `a disk that takes ${ms} ms for the log and ${dataMs} ms for data`,
      begin: () => stall([target.victim], ms, dataMs),
      kinds: ["slow-disk"]
    }
  },
  hungDisk: (target) => ({
    ...ofVictim(target),
    text: "a hung disk",
    begin: () => {
      const disks = processesOf(target.victim).map(({ disk }) => disk)
      for (const disk of disks) disk.isHung = true
      return () => {
        for (const disk of disks) disk.disarm()
      }
    },
    kinds: ["slow-disk"]
  }),
  allDisksSlow: ({ machines: { all }, rng }) => {
    const ms = rng.pick([30, 100, hurtingAllDisksMs])
    return {
      text: `${ms} ms for the log, as all other machines`,
      begin: () => stall(all, ms, 0),
      hurts: () => ms >= hurtingAllDisksMs,
      sick: all,
      kinds: ["slow-disk"],
      evicts: [],
      slowsAll: true
    }
  },
  cutInbound: (target) => cutFromAll(target, "inbound"),
  cutOutbound: (target) => cutFromAll(target, "outbound"),
  /** Cuts the link between two machines. The status may blame either machine. */
  cutToOnePeer: (target) => {
    const { machines, rng, victim } = target
    const peer = rng.pick(machines.all.filter((one) => one !== victim))
    const fault = cut(target, anyDirection(target), touching(peer), `a cut from ${peer.name}`)
    return { ...fault, sick: [victim, peer], kinds: ["unreachable"], evicts: [], losesProbes: false }
  },
  cutOfStores: (target) => {
    const among: Link = (from, to) => isStore(target.machines, from) && isStore(target.machines, to)
    const fault = cut(target, anyDirection(target), among, "a cut between the stores")
    return { ...fault, kinds: ["unreachable"], evicts: ["regions"] }
  },
  cutOfSchedulers: (target) => {
    const among: Link = (from, to) => isMember(target.machines, from) && isMember(target.machines, to)
    const fault = cut(target, anyDirection(target), among, "a cut between the schedulers")
    return { ...fault, kinds: ["unreachable", "silent-scheduler"], evicts: ["schedulers"] }
  },
  /**
   * Simulates packet loss as it appears through TCP: a lost packet arrives late, and delays later packets on its
   * connection.
   */
  packetLoss: (target) => {
    const { machines, rng, victim } = target
    const { world } = machines.cluster
    const loss = rng.pick([0.01, 0.1, hurtingLoss, hurtingLoss, 0.4])
    const heldUntilMs = new Map<string, number>()
    const delayMsOf = ({ from, to }: Frame): number => {
      const connection = `${from.name}>${to.name}`
      let ms = (heldUntilMs.get(connection) ?? 0) - world.nowMs
      if (ms > 0) return ms
      ms = 0
      for (let lost = 0; lost < retransmitsMax && rng.chance(loss); lost++) ms += retransmitMs * 2 ** lost
      heldUntilMs.set(connection, world.nowMs + ms)
      return ms
    }
    return {
      ...ofVictim(target, loss >= hurtingLoss),
      text: `${100 * loss} % of its packets lost`,
      begin: () => delay(machines, touching(victim), delayMsOf),
      kinds: ["bad-network", "unreachable"]
    }
  },
  /** Drops Raft messages permanently, as happens when their connections break repeatedly. */
  messageLoss: (target) => {
    const { machines, rng, victim } = target
    const loss = rng.pick([0.02, 0.1, hurtingLoss, 0.5])
    const link = touching(victim)
    return {
      ...ofVictim(target, loss >= hurtingLoss),
      text: `${100 * loss} % of its Raft messages lost`,
      begin: () => lose(machines, ({ from, kind, to }) => kind === "datagram" && link(from, to) && rng.chance(loss)),
      kinds: ["bad-network", "unreachable"]
    }
  },
  delay: (target) => {
    const { machines, rng, victim } = target
    const roundTripMs = rng.pick([20, 80, 130, hurtingRoundTripMs, 400, 1_200])
    const outShare = rng.pick([0, 0.5, 1])
    const delayMsOf = ({ from }: Frame) => roundTripMs * (isOn(victim, from) ? outShare : 1 - outShare)
    return {
      ...ofVictim(target, roundTripMs >= hurtingRoundTripMs),
      text: `round trips of ${roundTripMs} ms, ${100 * outShare} % of that outbound`,
      begin: () => delay(machines, touching(victim), delayMsOf),
      kinds: ["bad-network"]
    }
  },
  wrongClock: ({ machines, rng, victim }) => {
    const skewMs = rng.pick([1, -1]) * rng.pick([500, hurtingSkewMs, 60_000, 7_200_000])
    const isAtBoot = rng.chance(0.3)
    return {
      text: `a clock that is ${skewMs} ms ahead${isAtBoot ? " after a reboot" : ""}`,
      begin: () => {
        if (isAtBoot) machines.kill(victim, true)
        victim.host.wallSkewMs = skewMs
        machines.start(victim)
        return () => {
          victim.host.wallSkewMs = 0
        }
      },
      hurts: () => Math.abs(skewMs) >= hurtingSkewMs,
      sick: [victim],
      kinds: ["wrong-clock"],
      evicts: []
    }
  },
  freeze: (target) => ({
    ...ofVictim(target),
    text: "a freeze",
    begin: () => {
      target.victim.host.pause()
      return () => target.victim.host.resume()
    },
    kinds: silentKinds
  }),
  kill: (target) => {
    const { machines, rng, victim } = target
    const power = rng.chance(0.5)
    return {
      ...ofVictim(target),
      text: power ? "a power loss" : "its processes killed",
      begin: () => {
        machines.kill(victim, power)
        return () => machines.start(victim)
      },
      kinds: silentKinds
    }
  }
} satisfies Readonly<Record<string, (target: Target) => MachineFault>>

export type MachineFaultName = keyof typeof machineFaults
export const machineFaultNames = Object.keys(machineFaults) as ReadonlyArray<MachineFaultName>
