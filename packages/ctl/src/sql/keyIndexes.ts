/**
 * Chooses SQLite indexes for the fields that repeat the row's key. `keyFields` is known only from a definition, and
 * without an index a subquery on a field such as `id` would scan its table for each row.
 */
import type { Database } from "@reefkv/database"
import { type AnyCollection, isFields } from "@reefkv/database"

/** Sampling the first rows is enough, because the choice of an index cannot change a query's result. */
const sampledRows = 256
/** Limits the indexes per key part, because in a small table many fields can equal the key by chance. */
const fieldsPerPartMax = 4

/** Compares as strings, so that the key "7" matches the id 7. */
const repeats = (field: unknown, part: unknown): boolean =>
  (typeof field !== "object" || field instanceof Uint8Array || field instanceof Date) && String(field) === String(part)

/** Returns an index for each of the columns that repeat a part of the key, and one for the whole key. */
export const keyIndexes = async (
  db: Database,
  collection: AnyCollection,
  columns: ReadonlyArray<string>
): Promise<Array<ReadonlyArray<string>>> => {
  if (collection.keyFields !== undefined || columns.length === 0) return []
  const rows = await db.snapshot().in(collection).list({ limit: sampledRows }).toArray()
  if (rows.length === 0) return []
  const byPart = collection.keyTypes.map((_, at) =>
    columns
      .filter((name) => rows.every(([key, value]) => isFields(value) && repeats(value[name], key[at])))
      .slice(0, fieldsPerPartMax)
  )
  const whole = [...new Set(byPart.flatMap((names) => names.slice(0, 1)))]
  const others = byPart.flat().filter((name) => name !== whole[0])
  return whole.length === 0 ? [] : [whole, ...others.map((name) => [name])]
}
