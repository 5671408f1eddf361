/**
 * The fault injectors of the generic runs, each identified by a letter. At the end of a run each injector checks that
 * its fault really happened, because a run without the fault would pass trivially.
 */
import type { Run } from "../../Run.ts"
import { halved, killed, stopped } from "../faults.ts"
import { logGcLimit } from "./options.ts"

export interface Injector {
  /** Called at the start of each round, which lasts until `untilMs`. */
  readonly round?: (untilMs: number) => void
  /** Called when the time of a round is over. Ends the fault. */
  readonly afterRound?: () => void
  /** Called after a round, before the clients delete their keys. */
  readonly whileFull?: () => void
  /** Called at the end. Fails the run if the fault has not happened. */
  readonly verdict: () => void
}

/** Share of lost Raft messages and snapshots. */
const lossRate = 0.1

/**
 * U: drops single Raft messages and whole snapshots. Single chunks of a snapshot, and calls of clients and of the
 * scheduler, are never dropped, because a real connection loses nothing without breaking.
 */
export const loss = (run: Run): Injector => {
  const { world, cluster } = run
  const rng = world.rng("loss")
  let sent = 0
  const lost = cluster.wires.lose(() => {
    sent++
    return rng.chance(lossRate)
  })
  const gate = cluster.wires.gate(() => (rng.chance(lossRate) ? "break" : undefined))
  return {
    verdict: () => {
      lost.end()
      gate.end()
      const share = lost.count / sent
      run.assert(share > lossRate / 2 && share < 2 * lossRate, `${lost.count} of ${sent} Raft messages were lost`)
    }
  }
}

/**
 * P: partitions the stores into two random groups, and picks new groups every one to two election timeouts. Clients and
 * the scheduler can reach all stores.
 */
export const partitions = (run: Run): Injector => {
  const { world, rng, options } = run
  const { network, stores } = run.cluster
  const electionMs = options.store.electionTicks * options.store.raftTickMs
  const cutBefore = network.counts.cut
  let made = 0
  const hosts = stores.map(({ host }) => host)
  let heal = (): void => {}
  const partition = (): void => {
    heal()
    heal = halved(run.cluster, rng, hosts)
    made++
  }
  return {
    round: (untilMs) =>
      world.repeat(() => {
        const delayMs = electionMs * (1 + rng.double())
        return world.nowMs + delayMs < untilMs ? delayMs : undefined
      }, partition),
    afterRound: () => heal(),
    verdict: () => {
      run.assert(made >= 3, `there were only ${made} partitions`)
      const cut = network.counts.cut - cutBefore
      run.assert(cut > made, `${made} partitions lost only ${cut} frames`)
    }
  }
}

/** R: after each round all stores restart, after a graceful stop, a kill -9 or a power loss, in random order. */
export const restarts = (run: Run): Injector => {
  const { world, rng, options } = run
  const { stores } = run.cluster
  const generations = stores.map(({ host }) => host.generation)
  let rounds = 0
  const restartAll = (): void => {
    const ends = rng.shuffle(stores).map((store) => {
      const how = rng.pick(["stop", "kill", "power"] as const)
      return how === "stop" ? stopped(run.cluster, store) : killed(store, how === "power")
    })
    run.until("all stores are down", () => stores.find(({ host }) => host.phase !== "down")?.host.name)
    run.forMs(options.store.electionTicks * options.store.raftTickMs)
    for (const start of rng.shuffle(ends)) world.after(rng.below(50), undefined, start)
    rounds++
  }
  return {
    afterRound: restartAll,
    verdict: () => {
      // A stop and a start each raise the generation by one.
      for (const [i, { host }] of stores.entries()) {
        const passed = host.generation - generations[i]!
        run.assert(
          passed >= 2 * rounds && rounds > 0,
          `${host.name} has ${passed} generations after ${rounds} restarts`
        )
      }
    }
  }
}

/** S: logs are compacted early, so that a slow follower needs a snapshot. No log stays longer than twice its limit. */
export const logGc = (run: Run): Injector => {
  const { cluster } = run
  let compacted = false
  const logs = () =>
    cluster.stores.flatMap(({ host, running }) =>
      (running?.router.regions() ?? []).map((status) => ({ ...status, host: host.name }))
    )
  cluster.checkers.push({
    onStoreEvent: ({ type }) => {
      compacted ||= type === "LogCompacted"
    }
  })
  return {
    verdict: () => {
      run.until("every log is compacted to twice its limit", () => {
        const long = logs().find(({ lastIndex, truncatedIndex }) => lastIndex - truncatedIndex > 2 * logGcLimit)
        return long === undefined ? undefined : `${long.host} keeps a long log of region ${long.region.id}`
      })
      const longest = Math.max(...logs().map(({ lastIndex }) => lastIndex))
      run.assert(longest > 2 * logGcLimit, `no log had more than ${longest} entries, so there was nothing to compact`)
      run.assert(compacted, "no store has compacted a log")
    }
  }
}

/** Interval of conf changes, in milliseconds. */
const changeEveryMs = { min: 30, max: 150 } as const

/**
 * C: picks a random region and a random store. Adds a peer on that store, or removes the region's peer if the store
 * already has one.
 */
export const confChanges = (run: Run): Injector => {
  const { world, rng, cluster } = run
  const atFirst = new Set(cluster.knownRegions().flatMap(({ peers }) => peers.map(({ id }) => id)))
  const before = cluster.regions.confChanges
  let tries = 0
  let added = 0
  let removed = 0
  const change = (): void => {
    const regions = cluster.knownRegions()
    if (regions.length === 0) return
    const region = rng.pick(regions)
    const { storeId } = rng.pick(cluster.stores)
    const kind = region.peers.some((peer) => peer.storeId === storeId) ? "remove-peer" : "add-peer"
    world.log(`${kind} region ${region.id} store ${storeId}`)
    cluster.scheduler.ask((s) => s.addOperator({ kind, regionId: region.id, storeId }))
    tries++
  }
  cluster.checkers.push({
    onStoreEvent: (event) => {
      if (event.type !== "ConfChangeApplied") return
      const now = new Set(event.region.peers.map(({ id }) => id))
      if ([...now].some((id) => !atFirst.has(id))) added++
      if ([...atFirst].some((id) => !now.has(id))) removed++
    }
  })
  return {
    round: (untilMs) =>
      world.repeat(
        () => (world.nowMs < untilMs ? rng.between(changeEveryMs.min, changeEveryMs.max) : undefined),
        change
      ),
    verdict: () => {
      const applied = cluster.regions.confChanges - before
      const what = `${tries} tries, ${applied} applied, ${added} with a new peer, ${removed} without an old one`
      run.assert(applied >= 4 && added + removed > 0, `there were too few conf changes: ${what}`)
    }
  }
}

/** X: regions above a few hundred bytes are split. The options cause the splits, the injector only checks that they happened. */
export const splits = (run: Run): Injector => {
  const { cluster } = run
  const before = cluster.regions.splits
  return {
    whileFull: () =>
      run.until("a region is split", () => {
        const led = cluster.knownRegions().map(({ id }) => cluster.leaderOf(id)?.status.approximateBytes ?? "unknown")
        return cluster.regions.splits > before ? undefined : `regions have ${led} bytes`
      }),
    verdict: () => {
      const applied = cluster.regions.splits - before
      run.assert(applied > 0, "no region was split")
      const regions = cluster.knownRegions().length
      run.assert(regions > 1, `there is only ${regions} region after ${applied} splits`)
    }
  }
}

/** All injectors, in the order in which they start and are checked. */
export const injectors: ReadonlyArray<readonly [letter: string, begin: (run: Run) => Injector]> = [
  ["U", loss],
  ["P", partitions],
  ["R", restarts],
  ["S", logGc],
  ["C", confChanges],
  ["X", splits]
]
