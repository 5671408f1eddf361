/**
 * Verifies rows against their digests, so that wrong rows never spread through a snapshot. A verification only vouches
 * for reads that came before it, so it runs after the snapshot's rows were read.
 */
import type { ColumnFamily, EngineError, EngineService, KeyRange } from "@reefkv/engine"
import { verifyRows } from "@reefkv/engine"
import type { metapb } from "@reefkv/wire"
import { Effect } from "effect"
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
  Effect.flatMap(verifyRows(engine, { families, range }), firstMismatch)

const firstMismatch = (found: ReadonlyArray<EngineError>): Effect.Effect<EngineError | undefined, EngineError> => {
  const mismatch = found.find((error) => error.range !== undefined && error.isUnreadable !== true)
  const unreadable = found.find(isUnreadable)
  return mismatch === undefined && unreadable !== undefined ? Effect.fail(unreadable) : Effect.succeed(mismatch)
}

/**
 * Checks what a snapshot is made of: the region's rows and records, and the store's safe points. Each run of the returned effect
 * makes one step, and returns true if that was the last one. It fails if there is a mismatch.
 */
export const regionCheck = (
  digests: NonNullable<EngineService["digests"]>,
  families: ReadonlyArray<ColumnFamily>,
  { endKey, id, startKey }: metapb.Region
): Effect.Effect<boolean, EngineError> => {
  const left: Array<{ readonly cf: ColumnFamily; readonly range: KeyRange }> = [
    { cf: "raft", range: recordsRange(id) },
    { cf: "raft", range: storeRecordsRange },
    ...families.map((cf) => ({ cf, range: { start: startKey, end: endKey } }))
  ]
  const found: Array<EngineError> = []
  return Effect.gen(function* () {
    const { cf, range } = left.shift()!
    const step = yield* digests.verify(cf, range)
    found.push(...step.found)
    yield* Effect.yieldNow
    if (step.next !== undefined) left.unshift({ cf, range: { start: step.next, end: range.end } })
    else if (cf === "raft" || left.length === 0) {
      // Evaluate the data families only after the last of them, so that an unreadable family does not hide a mismatch
      // in another.
      const mismatch = yield* firstMismatch(found)
      if (mismatch !== undefined) return yield* mismatch
    }
    return left.length === 0
  })
}
