/**
 * Persists the changed regions, and the parents of the regions that are missing (cluster/Gaps.ts). Releases up to 0.12
 * do not read the record of the parents.
 */
import { decode, encode, type metapb, pdpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { CommandLog } from "../records/persist.ts"

/** The record holds a list of regions, encoded as a `ReportBatchSplitRequest`. */
const recordKey = "cluster/split-parents"

/** Writes the changes so far. With `sync`, the earlier writes of regions are durable afterwards too. */
export type SaveRegions = (options: { readonly sync: boolean }) => Effect.Effect<void, SchedulerError>

const parentsCommand = (regions: Array<metapb.Region>) =>
  regions.length === 0
    ? ({ type: "recordGone", key: recordKey } as const)
    : ({
        type: "record",
        key: recordKey,
        value: encode(pdpb.ReportBatchSplitRequest, pdpb.ReportBatchSplitRequest.create({ regions }))
      } as const)

/** Loads the regions and the parents into the cluster. */
export const loadRegions = Effect.fnUntraced(function* (
  cluster: Cluster,
  log: CommandLog,
  regions: ReadonlyArray<metapb.Region>
): Effect.fn.Return<SaveRegions, SchedulerError> {
  for (const meta of regions) cluster.loadRegion(meta)
  const record = yield* log.record(recordKey)
  let written: ReadonlyArray<metapb.Region> = yield* Effect.try({
    try: () => (record === undefined ? [] : decode(pdpb.ReportBatchSplitRequest, record).regions),
    catch: (cause) => schedulerError("unavailable", `the record ${recordKey} is not readable: ${String(cause)}`)
  })
  for (const parent of written) cluster.gaps.add(parent)

  const save: SaveRegions = Effect.fnUntraced(function* ({ sync }) {
    if (!cluster.hasRegionChanges()) return yield* sync ? log.sync : Effect.void
    const changes = cluster.takeRegionChanges()
    const parents = [...cluster.gaps.parents()]
    const commands = [
      ...(parents.length > 0 || written.length > 0 ? [parentsCommand(parents)] : []),
      ...changes.deleted.map((regionId) => ({ type: "regionGone", regionId }) as const),
      ...changes.put.map((region) => ({ type: "region", region }) as const)
    ]
    // An interrupted write counts as failed, so that a later call does not take its changes for saved.
    yield* Effect.onError(log.write(commands, { sync }), () => Effect.sync(() => cluster.restoreRegionChanges(changes)))
    written = parents
  })
  // A call must wait for the write in flight, which may hold the change that its caller relies on.
  const oneAtATime = Semaphore.makeUnsafe(1)
  return (options) => oneAtATime.withPermit(save(options))
})
