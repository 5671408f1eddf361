/**
 * The random faults. `begin` starts a fault and returns the function that ends it. To add a fault, add an entry to
 * `faults`. The seed then decides which runs use it.
 */
import type { Cluster, Host, Rng, SchedulerProcess, SimStore } from "@reefkv/sim"

export type End = () => void
export interface Fault {
  /** The fault lasts for a random time in this range, in milliseconds. */
  readonly lastsMs: readonly [min: number, max: number]
  readonly begin: (cluster: Cluster, rng: Rng) => End
}

export const none: End = () => {}
/** Longest time of a graceful stop. */
const stopMaxMs = 2_500

// ---- faults of one store

/** kill -9. With `power` it is a power loss, which can remove unsynced writes. */
export const killed = (store: SimStore, power: boolean): End => {
  store.kill(power)
  return () => store.start()
}
/** Stops the process gracefully. It is restarted when both the stop and the fault have ended. */
export const stopped = ({ world }: Cluster, store: SimStore | SchedulerProcess): End => {
  const { host } = store
  if (!host.isUp || host.paused) return none
  let isOver = false
  store.stop(() => {
    if (isOver) store.start()
  })
  const { generation } = host
  world.after(stopMaxMs, undefined, () => {
    if (host.generation === generation && host.phase === "stopping")
      world.fail(`${host.name} did not stop within ${stopMaxMs} ms`)
  })
  return () => {
    isOver = true
    store.start()
  }
}
export const stalled = ({ disk }: SimStore | SchedulerProcess, rng: Rng): End => {
  const ms = rng.between(10, 300)
  const which = rng.pick(["log", "data", "both"] as const)
  if (which !== "data") disk.stallLogMs = ms
  if (which !== "log") disk.stallDataMs = ms
  return () => {
    disk.stallLogMs = 0
    disk.stallDataMs = 0
  }
}
/** Restarts the store after a random delay, because a disk failure may take some time to end the store's process. */
const startSoon = ({ world }: Cluster, store: SimStore, rng: Rng): void => {
  world.after(rng.between(100, 900), undefined, () => store.start())
}

// ---- faults of the network

/** Divides the hosts into two groups that cannot reach each other. */
export const halved = ({ network, world }: Cluster, rng: Rng, all: ReadonlyArray<Host>): End => {
  const hosts = rng.shuffle(all)
  const at = rng.between(1, hosts.length - 1)
  world.log(`partition ${hosts.slice(0, at).map(({ name }) => name)} | ${hosts.slice(at).map(({ name }) => name)}`)
  network.partition([hosts.slice(0, at), hosts.slice(at)])
  return () => network.heal()
}
/** Disconnects the store from the other stores, but not from clients. The isolated store must not serve stale reads. */
const isolated = ({ network, stores }: Cluster, store: SimStore): End => {
  network.partition([[store.host], stores.filter((one) => one !== store).map(({ host }) => host)])
  return () => network.heal()
}

// ---- targets

const someStore = ({ stores }: Cluster, rng: Rng): SimStore => rng.pick(stores)
const someScheduler = ({ group, scheduler }: Cluster, rng: Rng): Pick<SchedulerProcess, "host"> =>
  group === undefined ? scheduler : rng.pick(group.members)
const someLeader = (cluster: Cluster, rng: Rng): SimStore => {
  const leaders = cluster.knownRegions().flatMap(({ id }) => cluster.leaderOf(id)?.store ?? [])
  return leaders.length === 0 ? someStore(cluster, rng) : rng.pick(leaders)
}
const hostsOf = ({ stores, scheduler, clients }: Cluster): Array<Host> => [
  ...stores.map(({ host }) => host),
  ...scheduler.endpoints,
  clients
]
/** Starts a leader transfer in a random region. */
const transferring = (cluster: Cluster, rng: Rng): { readonly from: SimStore; readonly to: SimStore } | undefined => {
  const from = someLeader(cluster, rng)
  const led = from.running?.router.regions().filter(({ role }) => role === "leader") ?? []
  if (led.length === 0) return undefined
  const { region } = rng.pick(led)
  const peer = rng.pick(region.peers)
  const to = cluster.storeOf(peer.storeId)
  if (to === undefined || to === from) return undefined
  cluster.world.after(0, from.host, () => {
    const header = { regionId: region.id, epoch: region.regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
    from.running?.router.admin({ header, command: { type: "transferLeader", peer } }, () => {})
  })
  return { from, to }
}

const downMs = [1, 900] as const
const cutMs = [20, 1_000] as const

export const faults = {
  kill: { lastsMs: downMs, begin: (cluster, rng) => killed(someStore(cluster, rng), rng.chance(0.8)) },
  /** kill -9 during a write, before or after it has changed the disk. */
  killAtWrite: {
    lastsMs: downMs,
    begin: (cluster, rng) => {
      // Pick a leader half of the time, because leaders write more.
      const store = rng.chance(0.5) ? someLeader(cluster, rng) : someStore(cluster, rng)
      const point = rng.pick([undefined, "append", "write", "sync", "compact"] as const)
      const power = rng.chance(0.8)
      const disarm = store.disk.crashAt(point, rng.chance(0.5) ? "before" : "after", () => store.kill(power))
      return () => {
        disarm()
        store.start()
      }
    }
  },
  /** A power loss of all stores at once. */
  powerOff: {
    lastsMs: [1, 300],
    begin: (cluster, rng) => {
      for (const store of cluster.stores) store.kill(true)
      return () => {
        for (const store of cluster.stores) cluster.world.after(rng.between(0, 600), undefined, () => store.start())
      }
    }
  },
  restart: { lastsMs: downMs, begin: (cluster, rng) => stopped(cluster, someStore(cluster, rng)) },
  pause: {
    lastsMs: [5, 700],
    begin: (cluster, rng) => {
      const { host } = someStore(cluster, rng)
      host.pause()
      return () => host.resume()
    }
  },
  partition: { lastsMs: cutMs, begin: (cluster, rng) => halved(cluster, rng, hostsOf(cluster)) },
  oneWay: {
    lastsMs: cutMs,
    begin: (cluster, rng) => {
      cluster.network.cut(someStore(cluster, rng).host, someStore(cluster, rng).host)
      return () => cluster.network.heal()
    }
  },
  isolateLeader: { lastsMs: cutMs, begin: (cluster, rng) => isolated(cluster, someLeader(cluster, rng)) },
  /** Isolates a leader during a leader transfer, so that it does not learn that the transfer has ended. */
  cutInTransfer: {
    lastsMs: cutMs,
    begin: (cluster, rng) => {
      const transfer = transferring(cluster, rng)
      if (transfer === undefined) return none
      let isOver = false
      cluster.world.after(rng.double() * 15, undefined, () => {
        if (!isOver) isolated(cluster, transfer.from)
      })
      return () => {
        isOver = true
        cluster.network.heal()
      }
    }
  },
  stallInTransfer: {
    lastsMs: [100, 1_000],
    begin: (cluster, rng) => {
      const transfer = transferring(cluster, rng)
      return transfer === undefined ? none : stalled(transfer.to, rng)
    }
  },
  slowLink: {
    lastsMs: cutMs,
    begin: (cluster, rng) => {
      cluster.network.slowDown(someStore(cluster, rng).host, someStore(cluster, rng).host, rng.between(10, 200))
      return () => cluster.network.heal()
    }
  },
  /** Limits the bandwidth of a store's incoming or outgoing links. */
  narrowLink: {
    lastsMs: [500, 5_000],
    begin: (cluster, rng) => {
      const { host } = someStore(cluster, rng)
      const isInbound = rng.chance(0.5)
      const limit = (bytesPerSecond: number | undefined): void => {
        for (const { host: other } of cluster.stores) {
          if (other !== host)
            cluster.network.limitBandwidth(isInbound ? other : host, isInbound ? host : other, bytesPerSecond)
        }
      }
      limit(rng.pick([2_000, 10_000, 50_000]))
      return () => limit(undefined)
    }
  },
  /** The connections between a store and another host break. */
  reset: {
    lastsMs: [0, 0],
    begin: (cluster, rng) => {
      cluster.network.reset(someStore(cluster, rng).host, rng.pick([...hostsOf(cluster), cluster.clients]))
      return none
    }
  },
  lossBurst: {
    lastsMs: [50, 600],
    begin: ({ network, options }, rng) => {
      network.faults.loss = rng.pick([0.1, 0.3, 0.6])
      return () => {
        network.faults.loss = options.network.loss
      }
    }
  },
  /** A wall clock jumps. It is not set back afterwards. */
  clockJump: {
    lastsMs: [0, 0],
    begin: (cluster, rng) => {
      const { host } = rng.chance(0.3) ? someScheduler(cluster, rng) : someStore(cluster, rng)
      host.wallSkewMs = rng.between(-5_000, 5_000)
      return none
    }
  },
  /** A wall clock is too fast or too slow. */
  clockSlew: {
    lastsMs: [100, 2_000],
    begin: (cluster, rng) => {
      const { host } = rng.chance(0.3) ? someScheduler(cluster, rng) : someStore(cluster, rng)
      host.slewWall(rng.pick([-0.5, 0.5, 2]))
      return () => host.slewWall(0)
    }
  },
  /** All writes fail until the store is restarted. */
  diskFailure: {
    lastsMs: [1_000, 1_900],
    begin: (cluster, rng) => {
      const store = someStore(cluster, rng)
      const repair = store.disk.failAfter(rng.below(4))
      return () => {
        repair()
        startSoon(cluster, store, rng)
      }
    }
  },
  /**
   * All reads fail. The store may survive a short fault. During a longer fault its process exits when it reads its own
   * records.
   */
  diskReadFailure: {
    lastsMs: [1, 400],
    begin: (cluster, rng) => {
      const store = someStore(cluster, rng)
      store.disk.failReadsAfter(rng.below(40))
      return () => {
        store.disk.repairReads()
        startSoon(cluster, store, rng)
      }
    }
  },
  diskStall: { lastsMs: [100, 1_000], begin: (cluster, rng) => stalled(someStore(cluster, rng), rng) },
  diskFull: {
    lastsMs: [200, 1_500],
    begin: (cluster, rng) => {
      const { disk } = someStore(cluster, rng)
      disk.full = true
      return () => {
        disk.full = false
      }
    }
  },
  schedulerKill: {
    lastsMs: [1, 700],
    begin: ({ scheduler }, rng) => {
      scheduler.kill(rng.chance(0.5))
      return () => scheduler.start()
    }
  },
  schedulerRestart: {
    lastsMs: [0, 0],
    begin: ({ scheduler }) => {
      if (scheduler.host.isUp && !scheduler.host.paused) scheduler.stop(() => scheduler.start())
      return none
    }
  },
  /** The stores cannot reach the scheduler. */
  schedulerCut: {
    lastsMs: cutMs,
    begin: ({ network, scheduler, stores }) => {
      network.partition([scheduler.hosts, stores.map(({ host }) => host)])
      return () => network.heal()
    }
  }
} satisfies Readonly<Record<string, Fault>>

export type FaultName = keyof typeof faults
export const faultNames = Object.keys(faults) as ReadonlyArray<FaultName>
