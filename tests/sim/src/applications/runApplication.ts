/** Runs one seed of an application, and converts the result to the format of the other workloads. */
import { type Cluster, Rng } from "@reefkv/sim"
import { splitAt } from "../../../../packages/reefkv/src/simulation/clusterFaults.ts"
import { planOf } from "../../../../packages/reefkv/src/simulation/Plan.ts"
import { runSeed } from "../../../../packages/reefkv/src/simulation/runSeed.ts"
import { TransactionRecords } from "../checkers/TransactionRecords.ts"
import type { RunResult } from "../runSeed.ts"
import { drawStoreKinds } from "../workloads/options.ts"
import type { Application, ApplicationRun } from "./Application.ts"

/**
 * When the run has ended, `echo` receives each line of its story (the readable log of the run). If the run fails, the
 * story is also returned as its trace.
 */
export const runApplication = async (
  application: Application,
  seed: number,
  echo?: (line: string) => void
): Promise<Omit<RunResult, "events">> => {
  const counts: Record<string, number> = {}
  let violation: string | undefined
  const run: ApplicationRun = {
    seed,
    rng: new Rng(`${seed} ${application.name}`),
    count: (name, by = 1) => {
      counts[name] = (counts[name] ?? 0) + by
    },
    fail: (message) => {
      violation ??= message
      throw new Error(message)
    },
    assert: (holds, otherwise) => {
      if (!holds) run.fail(otherwise)
    }
  }
  const { leaseMs, splitKeys = [], ...options } = application.plan(run)
  const hasLateRequests = application.hasLateRequests === true && options.faults !== false
  const plan = { ...planOf(options), hasLateRequests }
  const onCluster = (cluster: Cluster): void => {
    const kinds = drawStoreKinds(seed)
    for (const [i, store] of cluster.stores.entries()) store.kind = kinds[i]
    countSplitsAndMerges(cluster, run)
    if (hasLateRequests) new TransactionRecords(cluster)
    if (splitKeys.length > 0) keepSplitting(cluster, splitKeys)
  }
  const result = await runSeed({ ...plan, leaseMs: leaseMs ?? plan.leaseMs, isOfUser: false, onCluster }, seed)
  const failure = violation ?? result.failure?.message
  const story = failure === undefined && echo === undefined ? [] : result.story.whole().split("\n")
  for (const line of story) echo?.(line)
  return {
    workload: application.name,
    seed,
    hash: result.hash,
    failure,
    virtualMs: result.virtualMs,
    counts: { ...result.faults, ...counts },
    trace: failure === undefined ? [] : story,
    dump: ""
  }
}

const splitEveryMsMax = 10_000

const keepSplitting = (cluster: Cluster, keys: ReadonlyArray<Uint8Array>): void => {
  const rng = cluster.world.rng("splits")
  const split = (): void => splitAt(cluster, rng.pick(keys))
  split()
  cluster.world.repeat(() => rng.between(1, splitEveryMsMax), split)
}

/** Counts splits and merges. Every replica reports the same split or merge, so duplicates are ignored. */
const countSplitsAndMerges = (cluster: Cluster, run: ApplicationRun): void => {
  const seen = new Set<string>()
  const count = (total: string, id: string): void => {
    if (!seen.has(id)) run.count(total)
    seen.add(id)
  }
  cluster.checkers.push({
    onStoreEvent: (event) => {
      if (event.type === "SplitApplied") count("splits", `split ${event.regions.map(({ id }) => id)}`)
      if (event.type === "MergeCommitted") count("merges", `merge ${event.source.id}`)
    }
  })
}
