/**
 * Keeps rows that differ from their digests out of snapshots. A check covers only earlier reads, so it runs after the
 * snapshot's rows were read.
 */
import type { ColumnFamily, EngineError, EngineService, KeyRange } from "@reefkv/engine"
import { verifyRows } from "@reefkv/engine/internal"
import type { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { dataFamiliesOf } from "../../disk/dataFamilies.ts"
import { recordsRange, storeRecordsRange } from "../../disk/records.ts"
import { isUnreadable } from "../../disk/unreadable.ts"

/**
 * Returns the first mismatch in the range. If there is none but some rows could not be compared, it fails. Corrupt
 * values are ignored here, because any read of such a value fails anyway.
 */
export const findMismatch = (
  engine: EngineService,
  families: ReadonlyArray<ColumnFamily>,
  range: KeyRange
): Effect.Effect<EngineError | undefined, EngineError> =>
  Effect.flatMap(verifyRows(engine, { families, range }), (found) => {
    const mismatch = found.find((error) => error.range !== undefined && error.isUnreadable !== true)
    const unreadable = found.find(isUnreadable)
    return mismatch === undefined && unreadable !== undefined ? Effect.fail(unreadable) : Effect.succeed(mismatch)
  })

/** Fails if there is a mismatch in what a snapshot is made of: the region's rows and records, and the store's safe points. */
export const verifyRegion = Effect.fnUntraced(function* (
  engine: EngineService,
  { endKey, id, startKey }: metapb.Region
): Effect.fn.Return<void, EngineError> {
  const mismatch =
    (yield* findMismatch(engine, ["raft"], recordsRange(id))) ??
    (yield* findMismatch(engine, ["raft"], storeRecordsRange)) ??
    (yield* findMismatch(engine, dataFamiliesOf(engine), { start: startKey, end: endKey }))
  if (mismatch !== undefined) return yield* mismatch
})
