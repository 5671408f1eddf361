/** Runs a seed, and then replays its disk calls on SQLite, on RocksDB and on the memory engine. */
import { loadBinding } from "@reefkv/engine-rocksdb"
import type { DiskCall } from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"
import { type RunHooks, type RunResult, runSeed } from "../runSeed.ts"
import type { Workload } from "../Workload.ts"
import { replayDisks } from "./replay.ts"

/** The native RocksDB library, or undefined if it is not available on this machine. */
const rocksdb = await Effect.runPromise(Effect.orElseSucceed(loadBinding(), () => undefined))

/** The approximate number of simulated crashes that are tested on copies of each store's files. */
const copiesPerDisk = 20

/** Like `runSeed`. A difference between the engines is a failure of the run. */
export const runMirrored = (workload: Workload, seed: number, hooks: RunHooks = {}): RunResult => {
  let disks: ReadonlyMap<string, ReadonlyArray<DiskCall>> = new Map()
  const result = runSeed(workload, seed, { ...hooks, disks: (calls) => (disks = calls) })
  if (result.failure !== undefined) return result
  try {
    const { calls, crashes, copies, flips } = replayDisks(disks, seed, copiesPerDisk, rocksdb)
    return { ...result, counts: { ...result.counts, diskCalls: calls, crashes, crashesOfCopies: copies, flips } }
  } catch (error) {
    return {
      ...result,
      failure: `with --engine mirror: ${messageOf(error)}`
    }
  }
}
