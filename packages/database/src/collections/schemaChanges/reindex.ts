/**
 * Index entries are made of rows as they are stored, so that programs with different definitions agree on them. A read can give an
 * indexed field another value, by a migration or a default. Such rows are stored anew here; until then searches read all rows.
 */
import { gapsOf, type Range, restOf, tuplesWith } from "@reefkv/format/internal"
import { refuseWhileRestoring } from "../../common/isRestoring.ts"
import { pageBytesMax } from "../../common/PageSize.ts"
import { findRow } from "../rows/writeRow.ts"
import { type AnyCollection, defaultsAt, demandsOf, dueIn, isFreshIn, type Need } from "../shapes/fitShape.ts"
import { defaultedIn, mayHaveUnlisted, needsSchema } from "../shapes/indexDefaults.ts"
import { changeShape, readShape, updateShape, writtenVersionOf } from "../shapes/storedShape.ts"
import { forEachRow } from "./forEachRow.ts"
import { reindexRow } from "./reindexRow.ts"
import { outlastLease, type ShapeWork } from "./ShapeWork.ts"

/** The most gaps that one transaction closes. It conflicts with each write of their rows. */
const pageGapsMax = 32

/** Returns the defaulted fields that some row has gained, or undefined if there is no row to learn from. */
const refreshRows = async (
  { shapes, signal, store }: ShapeWork,
  definition: AnyCollection,
  stale: ReadonlyArray<Need> = []
): Promise<ReadonlySet<string> | undefined> => {
  let filled: Set<string> | undefined
  await forEachRow(store, definition.name, signal, async (txn, packed, row) => {
    filled ??= new Set()
    for (const field of await reindexRow(txn, shapes, definition, packed, row, { stale })) filled.add(field)
  })
  return filled
}

/** Rejects with CollectionError if a migration fails, or its result is broken or does not fit an index. */
export const reindex = async (work: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { store } = work
  const { name: collection } = definition
  const demands = await demandsOf(definition)
  for (;;) {
    const shape = await readShape(store.snapshot(), collection)
    if (shape === undefined) return
    const stale = dueIn(shape, demands.needs).filter((need) => !isFreshIn(shape, need))
    const defaults = defaultsAt(writtenVersionOf(shape), demands)
    if (stale.length === 0 && !defaults.some(({ field }) => defaultedIn(shape, field)?.isListed === false)) {
      if (defaults.length === 0 || !shape.adding.some(({ unique }) => unique)) return
      // Writers that know of a unique index leave no gap in it. Its filling must see the values of the earlier gaps.
      await outlastLease(work)
      return closeGaps(work, definition)
    }
    // Afterwards no program commits a row of an older version, or one whose gaps it does not list.
    await outlastLease(work)
    const filled = await refreshRows(work, definition, stale)
    const defaulted = shape.defaulted?.map((one) => {
      const own = defaults.find(({ field }) => field === one.field)
      if (own === undefined) return one
      return {
        ...one,
        isListed: true,
        isComputed: one.isComputed || (needsSchema(own) && (filled?.has(one.field) ?? true))
      }
    })
    // What another version has reached stays, or the two would keep refreshing each other's rows.
    const reached = stale.map(({ field, hasDefault, migrations: count }) => {
      const before = shape.fresh.find((one) => one.field === field)
      const isNewest = count > (before?.migrations ?? 0)
      return {
        field,
        migrations: Math.max(count, before?.migrations ?? 0),
        hasDefault: hasDefault || (!isNewest && before?.hasDefault === true)
      }
    })
    const others = shape.fresh.filter(({ field }) => !stale.some((need) => need.field === field))
    await changeShape(store, collection, shape, { fresh: [...others, ...reached], defaulted })
  }
}

/** Stores the defaults of the definition in the rows that are listed as lacking them. Any number of processes may run it. */
export const closeGaps = async ({ shapes, signal, store }: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { name: collection } = definition
  const demands = await demandsOf(definition)
  if (demands.defaults.length === 0) return
  for (const { field } of defaultsAt((await shapes.current(collection)).version, demands)) {
    let rest: Range | undefined = tuplesWith(gapsOf(collection, field))
    if (
      (
        await store
          .snapshot()
          .scan({ ...rest, limit: 1 })
          .toArray()
      ).length === 0
    )
      continue
    await refuseWhileRestoring(store, collection)
    while (rest !== undefined) {
      signal.throwIfAborted()
      const range: Range = rest
      let attempts = 0
      rest = await store.transaction(async (txn) => {
        let last: Uint8Array | undefined
        let bytes = 0
        for (const [gap, packed] of await txn.scan({ ...range, limit: attempts++ === 0 ? pageGapsMax : 1 }).toArray()) {
          txn.delete(gap)
          const row = await findRow(txn, collection, packed)
          if (row?.isExpired === false) await reindexRow(txn, shapes, definition, packed, row)
          last = gap
          bytes += row?.encoded.length ?? 0
          if (bytes >= pageBytesMax) break
        }
        return last && restOf(range, last)
      })
    }
  }
}

/** The part of `db.upgrade` by which a program says that older packages, and versions with other defaults, are gone. */
export const settleDefaults = async (work: ShapeWork, definition: AnyCollection): Promise<void> => {
  const { shapes, store } = work
  const { name: collection } = definition
  const { defaults } = await demandsOf(definition)
  const before = await readShape(store.snapshot(), collection)
  if (before?.defaulted === undefined) return
  await updateShape(store, collection, (shape) => ({
    defaulted: shape.defaulted?.map((one) => {
      const own = defaults.find(({ field }) => field === one.field)
      return {
        ...one,
        constants: own?.constants ?? [],
        isComputed: one.isComputed && own !== undefined && needsSchema(own)
      }
    })
  }))
  shapes.forget(collection)
  if (!defaults.some((own) => mayHaveUnlisted(before, own))) return
  await refreshRows(work, definition)
  await updateShape(store, collection, () => ({ listsGaps: true }))
  await outlastLease(work)
}
