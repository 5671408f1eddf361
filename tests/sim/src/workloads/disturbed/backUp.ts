/** A manual backup of the cluster, restored into maps. */
import { clusterEndpoint, dataOf, makeMemoryArchive, readBase, restoreBase, writeBase } from "@reefkv/backup"
import { Host, makeSimClient, makeSimTxnClient } from "@reefkv/sim"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"
import { mapEndpoint } from "../backup/mapEndpoint.ts"
import { start, wiresOf } from "../backup/Writers.ts"

const backupMsMax = 120_000

/** Fails the run if the backup fails. */
export const backUpAndRestore = (run: Run): Readonly<Record<"raw" | "txn", ReadonlyMap<string, string>>> => {
  const host = new Host(run.world, "the backup")
  const wires = wiresOf(run, host)
  const program = Effect.gen(function* () {
    const { pd, raw } = yield* makeSimClient(wires, {})
    const txn = yield* makeSimTxnClient(wires, {}, "DUAL")
    const data = yield* dataOf({ apiVersion: "DUAL", keyspace: undefined }, { raw, txn }, { hasFamilies: false })
    // Leave out `etcd`, because the simulated scheduler has no etcd API.
    const { etcd: _, ...endpoint } = clusterEndpoint(pd, data)
    const archive = makeMemoryArchive({ objects: new Map() })
    yield* writeBase(endpoint, archive, { timestamp: yield* data.timestamp, jobs: 2, isCompressed: false })
    const copy = mapEndpoint()
    const journal = { done: [], add: () => Effect.void }
    yield* restoreBase(yield* readBase(archive), copy.endpoint, { jobs: 1, journal })
    return copy
  })
  return run.wait("the backup", (done) => start(host, program, done), backupMsMax)
}
