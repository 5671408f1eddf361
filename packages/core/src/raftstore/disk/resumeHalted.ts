/**
 * Resumes the replicas that release 0.6 or older has halted because their hash differed from the leader's. Such a
 * replica may be the healthy one. A halt changes neither its data nor its log, so for Raft it is like a replica whose
 * store was down.
 */
import { type EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import type { RegionId } from "@reefkv/wire"
import { Effect } from "effect"
import { readEngine } from "./readEngine.ts"
import { deleteDamage, readAllRegionStates, readDamage } from "./records.ts"

/** The damage records of those releases can be recognised only by this text. */
export const isHaltedByLeaderHash = (record: string | undefined): boolean =>
  record !== undefined &&
  /^at index \d+ the data of this replica has hash [\da-f]+, that of the leader [\da-f]+$/i.test(record)

/**
 * Deletes the damage records that match `isHaltedByLeaderHash` from a stopped store, and returns the ids of their
 * regions. Replicas with any other damage stay halted.
 */
export const resumeHalted = Effect.fnUntraced(function* (
  engine: EngineService
): Effect.fn.Return<ReadonlyArray<RegionId>, EngineError> {
  const regionIds = yield* readEngine(() =>
    readAllRegionStates(engine.latest)
      .map(({ region }) => region.id)
      .filter((id) => isHaltedByLeaderHash(readDamage(engine.latest, id)))
  )
  const batch = new WriteBatch()
  for (const id of regionIds) deleteDamage(batch, id)
  if (batch.length > 0) yield* engine.write(batch, { sync: true })
  return regionIds
})
