/** The faults that threaten leases. Each hits one store, or one member of the scheduler group. */
import { type Host, LateMessages, type World } from "@reefkv/sim"
import { stopped } from "../faults.ts"
import type { Action, Stir } from "./Stir.ts"

/** The longest suspension, in election timeouts. */
const suspensionMax = 4
/**
 * The minimum time between a suspension and a backward step of the same wall clock, in election timeouts. A process
 * cannot notice a suspension if both happen between two readings of its clock.
 */
const clockGap = 4

/** Stalls both directions, or one, between the target and these hosts. Half of the stalls affect only its region. */
const stallLinks = (
  { endAfter, late, process: { host }, regionId, rng }: Stir,
  others: ReadonlyArray<Host>,
  max: number
) => {
  const direction = rng.pick(["in", "out", "both", "both"] as const)
  const onlyRegion = rng.chance(0.5) ? regionId : undefined
  const end = late.stall(
    (message, from, to) =>
      (onlyRegion === undefined || message.regionId === onlyRegion) &&
      ((direction !== "in" && from === host && others.includes(to)) ||
        (direction !== "out" && to === host && others.includes(from)))
  )
  endAfter(0.2, max, () => end(rng.chance(0.7)))
}

/** Returns false if the machine's clocks were changed too recently. Otherwise reserves them. */
const reserveClocks = ({ clocksBusyUntilMs, cluster: { world }, electionMs, process }: Stir, timeouts: number) => {
  const { machine } = process.host
  if (world.nowMs < (clocksBusyUntilMs.get(machine) ?? 0)) return false
  clocksBusyUntilMs.set(machine, world.nowMs + (timeouts + clockGap) * electionMs)
  return true
}

/** Pauses a machine as a hypervisor can, so that both of its clocks stand still. Returns the function that resumes it. */
export const freeze = (world: World, host: Host): (() => void) => {
  const sinceMs = world.nowMs
  const wake = host.suspend()
  return () => {
    host.wallSkewMs -= world.nowMs - sinceMs
    wake()
  }
}

export const leaseFaults = {
  /** Earlier messages arrive again. */
  replay: ({ cluster, late, process, rng }) => {
    for (let left = rng.between(1, 8); left > 0; left--)
      cluster.world.after(rng.pick([0, 5, 50]) * rng.double(), undefined, () => late.replay(process.host))
  },
  stallLink: (stir) => stallLinks(stir, [stir.rng.pick(stir.others)], 8),
  stallLinks: (stir) =>
    stallLinks(
      stir,
      stir.others.filter(() => stir.rng.chance(0.7)),
      4
    ),
  /** Delays or drops some kinds of messages. Among other things, this makes leader transfers and elections fail. */
  stallKinds: ({ endAfter, late, others, process: { host }, rng }) => {
    const isStalled = new Map<number, boolean>()
    const senders = rng.chance(0.5) ? [host] : [host, ...others]
    const end = late.stall((message, from) => {
      const kind = LateMessages.kindOf(message)
      if (!isStalled.has(kind)) isStalled.set(kind, rng.chance(0.3))
      return isStalled.get(kind) === true && senders.includes(from)
    })
    endAfter(0.2, 3, () => end(rng.chance(0.5)))
  },
  /** A cut of whole connections. When it heals, the Raft messages that it has stopped arrive. */
  cut: ({ cluster: { network }, endAfter, others, process, rng }) => {
    network.partition([[process.host], others.filter(() => rng.chance(0.7))])
    endAfter(0.2, 4, () => network.heal())
  },
  /** Snapshots wait before they are sent. */
  stallSnapshots: ({ cluster, endAfter, regionId, rng }) => {
    const isOfAll = rng.chance(0.5)
    const gating = cluster.wires.gate((head) => (isOfAll || head.regionId === regionId ? "hold" : undefined))
    endAfter(0.5, 6, () => gating.end())
  },
  pause: ({ endAfter, process: { host } }) => {
    host.pause()
    endAfter(0.2, 3, () => host.resume())
  },
  /** The monotonic clock stops. If leases are off, the wall clock stops too in half of the suspensions. */
  suspend: (stir) => {
    const { cluster, endAfter, process, rng } = stir
    const { host } = process
    if (!reserveClocks(stir, suspensionMax)) return
    const stopsBoth = cluster.options.store.leaseMs === 0 && rng.chance(0.5)
    endAfter(0.2, suspensionMax, stopsBoth ? freeze(cluster.world, host) : host.suspend())
  },
  /** Both clocks stop. Afterwards clients reach the machine earlier than its peers do. */
  freeze: (stir) => {
    const { cluster, endAfter, late, process } = stir
    const { host } = process
    if (!reserveClocks(stir, suspensionMax)) return
    const wake = freeze(cluster.world, host)
    const reconnect = late.stall((_, from, to) => from === host || to === host)
    endAfter(0.2, 2 * suspensionMax, () => {
      wake()
      cluster.world.after(stir.electionMs, undefined, () => reconnect(true))
    })
  },
  stepClock: (stir) => {
    const { cluster, process, rng } = stir
    const stepMs = rng.pick([-1, 1]) * rng.pick([30, 300, 3_000]) * rng.double()
    if (stepMs < 0 && !reserveClocks(stir, 0)) return
    cluster.world.log(`${process.host.name} steps its clock by ${stepMs.toFixed(0)} ms`)
    process.host.wallSkewMs += stepMs
  },
  /** Each write to the engine is slow. With a backlog of entries, the peer still answers, but applies seconds late. */
  applySlowly: ({ electionMs, endAfter, process: { disk, host }, rng }) => {
    if (host.phase === "stopping") return
    disk.stallDataMs = electionMs * rng.pick([0.05, 0.1, 0.2, 0.3, 3])
    endAfter(1, 6, () => {
      disk.stallDataMs = 0
    })
  },
  appendSlowly: ({ electionMs, endAfter, process: { disk, host }, rng }) => {
    if (host.phase === "stopping") return
    disk.stallLogMs = electionMs * rng.pick([0.05, 0.2, 1])
    endAfter(0.5, 3, () => {
      disk.stallLogMs = 0
    })
  },
  /** The process is usually back before the leases that it has supported have ended. */
  kill: ({ endAfter, process, rng }) => {
    process.kill(rng.chance(0.5))
    endAfter(0, rng.pick([0.1, 0.1, 2]), () => process.start())
  },
  /** A kill and a restart, and then a power loss that can take the unsynced writes of the killed process. */
  killThenPowerLoss: ({ endAfter, process }) => {
    process.kill(false)
    process.start()
    endAfter(0.05, 1, () => {
      process.kill(true)
      process.start()
    })
  },
  /** A graceful stop has a time limit, which a slow disk could exceed by itself. So the two faults never overlap. */
  restart: ({ cluster, endAfter, process }) => {
    if (process.disk.stallDataMs + process.disk.stallLogMs === 0) endAfter(0, 1, stopped(cluster, process))
  }
} satisfies Readonly<Record<string, Action>>
