/**
 * Lets a rewrite of all rows pass a false duplicate. Rows of two versions share an index if a field keeps its name. So
 * when a migration adds 1 to a unique position, the new value of one row equals the stored value of the next. No order
 * of the rows avoids that, because a migration can also swap two values.
 *
 * Such an index is suspended: it goes back to the state `deletes` of shapes.ts, in which it refuses nothing, and is
 * filled again after the rewrite. Until then, writes enforce it by a scan; see uniqueAcrossVersions.ts. Earlier
 * releases do not scan, and are locked out (storedShape.ts). So only a call of the program may suspend an index, never
 * the background work that a write starts.
 */
import { plainNameOf } from "@reefkv/format/internal"
import { CollectionError } from "../../errors/errors.ts"
import type { AnyCollection } from "../shapes/fitShape.ts"
import { indexIn, readShape, suspendedIn, targetOf, updateShape, withState } from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { type FormOf, IndexDryRun } from "./IndexDryRun.ts"
import { outlastLease, outlastScans, type ShapeWork } from "./ShapeWork.ts"

/** Decides whether to get past the duplicate that has stopped a rewrite. */
export type MaySuspend = (error: CollectionError) => boolean

/**
 * Runs `rewrite`, which stores each row as `formOf` returns it. Rejects with `taken` only if two rows really have the
 * same value in that form. Must be called inside `Indexer.alone`, and be followed by a backfill.
 */
export const pastFalseDuplicates = async <A>(
  work: ShapeWork,
  definition: AnyCollection,
  formOf: FormOf,
  rewrite: () => Promise<A>,
  maySuspend: MaySuspend = () => true
): Promise<A> => {
  const { name: collection } = definition
  // Each round suspends another index, so the loop ends.
  for (;;) {
    try {
      return await rewrite()
    } catch (error) {
      if (!(error instanceof CollectionError) || error.reason !== "taken" || !maySuspend(error)) throw error
      const shape = await readShape(work.store.snapshot(), collection)
      const index = (shape && targetOf(collection, shape))?.indexes.find(
        ({ field, isAddedTo, isUnique }) => isUnique && isAddedTo && plainNameOf(declaredNameOf(field)) === error.field
      )
      if (index === undefined) throw error
      const trial = new IndexDryRun(work, definition, formOf)
      await trial.checkAll([index])
      await trial.refuseDuplicates([index])
      await suspend(work, collection, index.field)
    }
  }
}

const suspend = async (work: ShapeWork, collection: string, field: string): Promise<void> => {
  const moveTo = (state: "writes" | "deletes") =>
    updateShape(work.store, collection, (shape) => {
      const index = indexIn(shape, field)
      const suspended = [...new Set([...suspendedIn(shape), field])]
      return index && { ...withState(shape, index, state), suspended }
    })
  await moveTo("writes")
  await outlastScans(work, collection)
  await moveTo("deletes")
  await outlastLease(work)
}
