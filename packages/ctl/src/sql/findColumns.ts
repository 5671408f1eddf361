/** Finds the columns of a collection whose schema is unknown or states none. Any row can add a field, so all are read. */
import { setImmediate } from "node:timers/promises"
import { type Database, unchecked } from "@reefkv/database/internal/api"
import { type AnyCollection, isFields, readShape } from "@reefkv/database/internal/rows"
import { type ColumnType, folded, layoutOf, type SqlTable } from "@reefkv/sql/internal"

/** SQLite allows 2,000 columns, also in the result of a join. */
const columnsMax = 1_000
const rowsPerProgress = 1_024

/** A definition that returns the rows of each version unchanged. */
export const asStored = async (db: Database, name: string): Promise<AnyCollection> => {
  const shape = await readShape(db.raw.snapshot(), name)
  if (shape === undefined) throw new Error(`there is no collection ${name}`)
  const migrations = Array.from({ length: shape.migrations }, () => (value: unknown) => value)
  return { name, keyTypes: shape.key, schema: unchecked(), unique: [], index: [], migrations }
}

const typeOf = (value: unknown): ColumnType => {
  const type = typeof value
  if (type === "number") return Number.isSafeInteger(value) ? "integer" : "number"
  if (type === "string" || type === "boolean" || type === "bigint") return type
  return value instanceof Date ? "date" : value instanceof Uint8Array ? "any" : "json"
}

const widened = (known: ColumnType | undefined, value: unknown): ColumnType | undefined => {
  if (value === null || value === undefined) return known
  const type = typeOf(value)
  if (known === undefined || known === type) return type
  return [known, type].every((one) => one === "integer" || one === "number") ? "number" : "any"
}

/** `note` says why the fields have no columns of their own. */
export const findColumns = async (
  db: Database,
  collection: AnyCollection,
  signal: AbortSignal,
  onProgress: (rows: number) => void
): Promise<{ readonly table: SqlTable; readonly note?: string }> => {
  const { isWhole, keys } = layoutOf({ collection }).layout
  if (!isWhole) return { table: { collection } }
  const whole = (why: string) => ({
    table: { collection },
    note: `${collection.name}: the column "value" has each whole value, because ${why}`
  })
  const types = new Map<string, ColumnType | undefined>()
  let rows = 0
  for await (const [, value] of db.snapshot().in(collection).list()) {
    if (!isFields(value)) return whole("not all values are objects")
    for (const field of Object.keys(value)) types.set(field, widened(types.get(field), value[field]))
    if (types.size > columnsMax) return whole(`the rows have more than ${columnsMax} different fields`)
    if (++rows % rowsPerProgress > 0) continue
    onProgress(rows)
    // An embedded store can answer without the event loop, which must run to notice Ctrl-C.
    await setImmediate(undefined, { signal })
  }
  const seen = new Set(collection.keyFields === undefined ? keys.map(({ name }) => name) : [])
  for (const field of types.keys()) {
    if (field.includes("\0")) return whole("the name of a field has a NUL character")
    if (seen.has(folded(field))) return whole(`SQL cannot tell the field "${field}" from another column`)
    seen.add(folded(field))
  }
  const columns = Object.fromEntries(Array.from(types, ([field, type]) => [field, type ?? "any"]))
  return { table: { collection, columns } }
}
