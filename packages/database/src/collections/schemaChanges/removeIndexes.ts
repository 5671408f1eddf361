/**
 * Removes indexes: moves each backwards through the index states of shapes.ts, and deletes its entries. Each step can
 * be repeated after an interruption.
 */
import { indexOf, type Range, restOf, tuplesWith } from "../../format/layout.ts"
import {
  changeShape,
  type IndexKind,
  indexesIn,
  isDroppedIn,
  readShape,
  type StoredShape,
  withState
} from "../shapes/storedShape.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/** The most entries that one transaction deletes. */
const pageEntriesMax = 512

export const removeDropped = (work: ShapeWork, collection: string): Promise<void> =>
  removeIndexes(work, collection, isDroppedIn)

/** Removes the indexes for which `isUnwanted` returns true, and resolves when none is left. */
export const removeIndexes = async (
  work: ShapeWork,
  collection: string,
  isUnwanted: (shape: StoredShape, index: IndexKind) => boolean
): Promise<void> => {
  const { store } = work
  for (;;) {
    const shape = await readShape(store.snapshot(), collection)
    const index = shape && indexesIn(shape).find((one) => isUnwanted(shape, one))
    if (shape === undefined || index === undefined) return
    await outlastLease(work)
    if (index.state === "deletes" && !(await deleteEntries(work, collection, shape, index.field))) continue
    const next = ({ whole: "writes", writes: "deletes", deletes: undefined } as const)[index.state]
    await changeShape(store, collection, shape, withState(shape, index, next))
  }
}

/**
 * Deletes all entries of the index. Stops and returns false if the shape has changed meanwhile, because the index may
 * be wanted again.
 */
const deleteEntries = async (
  { shapes, signal, store }: ShapeWork,
  collection: string,
  shape: StoredShape,
  field: string
): Promise<boolean> => {
  for (let rest: Range | undefined = tuplesWith(indexOf(collection, field)); rest !== undefined;) {
    signal.throwIfAborted()
    const range: Range = rest
    const page = await store.transaction(async (txn) => {
      const { limit, stored } = await shapes.current(collection)
      if (stored.changes !== shape.changes) return undefined
      txn.limitCommit(limit)
      const entries = await txn.scan({ ...range, limit: pageEntriesMax }).toArray()
      for (const [entry] of entries) txn.delete(entry)
      return entries
    })
    if (page === undefined) return false
    const last = page.at(pageEntriesMax - 1)
    rest = last && restOf(range, last[0])
  }
  return true
}
