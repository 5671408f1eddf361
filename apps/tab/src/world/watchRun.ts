/** Runs a seed of `bun run sim` and shows it. The observer does not change the run, so the hash is that of the command line. */

import { Trace } from "@reefkv/sim"
import { clusterWorkloads, type RunResult, runSeed } from "@reefkv/sim-workloads"
import { Observer } from "./Observer.ts"
import type { Frame, RanResult, RunName } from "./protocol.ts"

/** Virtual time between two frames. */
const frameMs = 50
const traceLines = 400

/** Hundreds of runs are in groups, such as `scenario/`. Their names would fill several screens. */
const unknownRun = (name: string): Error => {
  const names = new Set(clusterWorkloads.map((workload) => workload.name.replace(/\/.*/, "/…")))
  return new Error(
    `There is no run "${name}". This page has: ${[...names].join(", ")}. The command "bun run sim list" prints the full names.`
  )
}

export const watchRun = (run: RunName, onFrame: ((frame: Frame) => void) | undefined): RanResult => {
  const workload = clusterWorkloads.find(({ name }) => name === run.workload)
  if (workload === undefined) throw unknownRun(run.workload)
  const startedMs = performance.now()
  let observer: Observer | undefined
  const result: RunResult = runSeed(workload, run.seed, {
    traceLines,
    watch: ({ cluster }) => {
      if (onFrame === undefined) return
      const watching = new Observer(cluster)
      observer = watching
      let nextMs = 0
      cluster.checkers.push({
        probe: () => {
          if (cluster.world.nowMs < nextMs) return
          nextMs = cluster.world.nowMs + frameMs
          onFrame(watching.frame())
        }
      })
    }
  })
  if (observer !== undefined) onFrame?.(observer.frame())
  // The command line prints the hash of all runs, also if there is only one.
  const all = new Trace(0)
  all.add(0, result.hash)
  const { dump, failure, trace, virtualMs } = result
  return { hash: all.hash(), virtualMs, tookMs: performance.now() - startedMs, failure, dump, trace }
}
