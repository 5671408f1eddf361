/**
 * Runs the transactions of `append` while the regions of their lists constantly merge, split and move. In other
 * workloads it is a matter of chance whether a run has all three. This workload continues until all three have
 * happened, and fails if they do not happen even after the faults have ended.
 */

import { Rng } from "@reefkv/sim"
import { metapb, type RegionId } from "@reefkv/wire"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { appending } from "./append.ts"
import { drawCollecting } from "./collecting.ts"
import { runListClients } from "./ListClient.ts"
import type { Lists } from "./Lists.ts"
import { drawSmallOptions, type RunOptions } from "./options.ts"
import { beginTrouble } from "./trouble.ts"

/** The minimum number of each event that must happen in a run while its clients work. */
const quota = { merges: 2, splits: 2, moves: 1, commits: 10 }
type Tally = typeof quota

const lookEveryMs = 20
const calmMaxMs = 60_000
const replicas = 3

const draw = (seed: number): RunOptions => {
  const drawn = drawSmallOptions(seed)
  const rng = new Rng(`reshape options ${seed}`)
  return {
    ...drawn,
    scheduler: { ...drawn.scheduler, ...drawCollecting(seed), patrolIntervalMs: 50 },
    stores: replicas + 1,
    clients: 3,
    keys: rng.pick([4, 8]),
    troubleMs: 5_000,
    thinkMs: rng.pick([10, 30]),
    faultEveryMs: rng.pick([300, 800]),
    admin: [
      ["splitAtStore", 4],
      ["movePeer", 1],
      ["transferLeaderAtStore", rng.pick([0, 1])],
      ["compactLog", rng.pick([0, 1])]
    ],
    adminEveryMs: rng.pick([40, 100]),
    mergeEveryMs: rng.pick([60, 150]),
    apiVersion: "V1"
  }
}

/**
 * Returns a function that counts the events since this call. A region counts as moved when all its replicas are voters
 * again and its set of stores has changed.
 */
const tallyOf = ({ cluster }: Run, lists: Lists): (() => Tally) => {
  const [merges, splits] = [cluster.merges.committed, cluster.regions.splits]
  const places = new Map<RegionId, string>()
  let moves = 0
  return () => {
    for (const { id, peers } of cluster.knownRegions()) {
      if (peers.length !== replicas || peers.some(({ role }) => role !== metapb.PeerRole.Voter)) continue
      const place = String(peers.map(({ storeId }) => storeId).sort())
      if ((places.get(id) ?? place) !== place) moves++
      places.set(id, place)
    }
    const committed = lists.history().filter(({ outcome }) => outcome === "committed")
    return {
      merges: cluster.merges.committed - merges,
      splits: cluster.regions.splits - splits,
      moves,
      commits: committed.filter(({ steps }) => steps.some(({ type }) => type === "append")).length
    }
  }
}

const whyShort = (tally: Tally): string | undefined => {
  const name = (Object.keys(quota) as Array<keyof Tally>).find((one) => tally[one] < quota[one])
  return name === undefined ? undefined : `${tally[name]} of ${quota[name]} ${name}`
}

export const reshape: Workload = {
  name: "reshape",
  what: "the transactions of append, until their regions have merged, split and moved under faults",
  options: draw,
  play: (run) =>
    runListClients(run, appending(run), (acting, lists) => {
      const { world, nemesis, options } = run
      const tally = tallyOf(run, lists)
      const { stop } = beginTrouble(run, { acting, splitKey: lists.splitKey })
      const calmAtMs = world.nowMs + options.troubleMs
      while (world.nowMs < calmAtMs && whyShort(tally()) !== undefined) run.forMs(lookEveryMs)
      nemesis.calm()
      run.until("regions merge, split and move while transactions commit", () => whyShort(tally()), calmMaxMs)
      stop()
    })
}
