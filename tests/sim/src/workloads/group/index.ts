/**
 * Checks all guarantees of the scheduler under frequent faults of its group, starting with the group's bootstrap. The
 * cluster has only one store, to keep a run cheap.
 */

import { Rng } from "@reefkv/sim"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { drawGroup, drawSmallOptions, type RunOptions } from "../options.ts"
import { whyNotSettled } from "../settled.ts"
import { beginTrouble } from "../trouble.ts"
import { followingTimestamps, ids, safePoints, timestamps } from "./counters.ts"
import { EtcdKeys } from "./etcdKeys.ts"
import { etcdLeases } from "./etcdLeases.ts"
import { groupFaultNames } from "./faults.ts"
import { keyspaces, resourceGroups, settings } from "./records.ts"

/** How long to wait for the last answers. This is longer than the timeout of every client. */
const lastAnswersMs = 1_600
const foundingMaxMs = 30_000

const draw = (seed: number): RunOptions => {
  const drawn = drawSmallOptions(seed)
  const rng = new Rng(`group options ${seed}`)
  const weighted = <Name>(names: ReadonlyArray<Name>) =>
    names.filter(() => rng.chance(0.5)).map((name) => [name, 0.2 + rng.double()] as const)
  return {
    ...drawn,
    stores: 1,
    clients: 0,
    keys: 1,
    troubleMs: 8_000,
    admin: [],
    faults: weighted(["partition", "reset", "lossBurst", "clockJump", "clockSlew", "schedulerRestart"] as const),
    faultEveryMs: 1_000,
    group: drawGroup(seed, drawn.clockDrift, rng.pick([1, 3, 3, 3, 3, 5]), 0),
    // Always include `memberPause` or `memberIsolated`, because both leave a deposed leader running.
    groupTrouble: {
      faults: [...weighted(groupFaultNames), [rng.pick(["memberPause", "memberIsolated"] as const), 1]],
      everyMs: rng.pick([400, 800])
    },
    scheduler: {
      ...drawn.scheduler,
      maxReplicas: 1,
      maxStoreDownMs: 60_000,
      tsoSaveIntervalMs: rng.pick([50, 1_000, 1_000])
    }
  }
}

export const group: Workload = {
  name: "group",
  what: "timestamps, ids, safe points, etcd, keyspaces and settings, while members fail, join and leave",
  options: draw,
  play: (run) => {
    const { cluster, nemesis, options, rng, world } = run
    const skewMs = rng.pick([0, 300, 4_000])
    for (const host of cluster.scheduler.hosts) host.wallSkewMs = rng.between(-skewMs, skewMs)
    found(run)
    const keys = new EtcdKeys(run)
    const clients = [
      timestamps(run, "t1"),
      timestamps(run, "t2"),
      followingTimestamps(run),
      ids(run),
      safePoints(run),
      keys.client("e1"),
      keys.client("e2"),
      etcdLeases(run),
      keyspaces(run),
      resourceGroups(run),
      settings(run),
      keys.watcher()
    ]
    let isOver = false
    for (const { act, everyMs } of clients) world.repeat(() => (isOver ? undefined : 2 * everyMs * rng.double()), act)
    const trouble = beginTrouble(run)
    run.forMs(options.troubleMs)
    isOver = true
    trouble.stop()
    nemesis.calm()
    run.forMs(lastAnswersMs)
    run.until("the group is whole", () => whyNotSettled(cluster), options.settleMs)
    for (const client of clients) client.finish?.()
  }
}

/**
 * Starts the cluster. Half of the runs have faults during the start, and in those runs a member may also lose its
 * directory before the group has served a request.
 */
const found = (run: Run): void => {
  const { cluster, nemesis, options, rng, world } = run
  const { endpoints, members, operator } = cluster.group!
  cluster.start()
  if (rng.chance(0.5)) {
    const someTime = () => rng.between(0, 400)
    for (let i = 0; i < 3; i++)
      world.after(someTime(), undefined, () => nemesis.actOnGroup(options.groupTrouble!.faults))
    if (endpoints.length > 1 && rng.chance(0.5)) {
      world.after(someTime(), undefined, () => operator.wipeAtFounding(rng.pick(members), someTime()))
    }
    run.forMs(400)
  }
  run.until("the cluster has started", () => whyNotSettled(cluster), foundingMaxMs)
}
