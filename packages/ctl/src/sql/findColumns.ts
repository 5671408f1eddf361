/**
 * Finds the columns of a collection whose schema does not declare all fields. Any row can add a field, so all rows are
 * read.
 */
import { setImmediate } from "node:timers/promises"
import {
  type AnyCollection,
  type Database,
  isFields,
  knownTreeOf,
  readShape,
  skippedMigration,
  unchecked
} from "@reefkv/database"
import { type ColumnType, folded, type Layout, layoutOf, type SqlTable } from "@reefkv/sql"

/** Half of SQLite's limit of 2,000 columns, because that limit also applies to the result of a join. */
const columnsMax = 1_000
const rowsPerProgress = 1_024

/** Builds a collection definition that returns rows of every version as stored, without migrating them. */
export const asStored = async (db: Database, name: string): Promise<AnyCollection> => {
  const shape = await readShape(db.raw.snapshot(), name)
  if (shape === undefined) throw new Error(`there is no collection ${name}`)
  const migrations = Array.from({ length: shape.migrations }, () => skippedMigration)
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

interface Scan {
  readonly db: Database
  readonly collection: AnyCollection
  readonly signal: AbortSignal
  readonly onProgress: (rows: number) => void
}

interface Found {
  readonly table: SqlTable
  /** Explains why some fields have no columns of their own. */
  readonly note?: string
  /** True if the columns come from the rows, and each row has a value for each of them. */
  readonly isUniform?: boolean
}

type Types = Map<string, ColumnType | undefined>

/** Stops when `visit` returns a problem, and returns that problem. */
const visitValues = async (
  { collection, db, onProgress, signal }: Scan,
  visit: (value: unknown) => string | undefined
): Promise<string | undefined> => {
  let rows = 0
  for await (const [, value] of db.snapshot().in(collection).list()) {
    const problem = visit(value)
    if (problem !== undefined) return problem
    if (++rows % rowsPerProgress > 0) continue
    onProgress(rows)
    // Yield to the event loop so that Ctrl-C is noticed. An embedded store can answer reads without ever yielding.
    await setImmediate(undefined, { signal })
  }
  return undefined
}

const tableWith = (collection: AnyCollection, types: Types): SqlTable => ({
  collection,
  columns: Object.fromEntries(Array.from(types, ([field, type]) => [field, type ?? "any"]))
})

const mayBeLoose = ({ schema }: AnyCollection): boolean =>
  knownTreeOf(schema)?.inputs.some((one) =>
    one.type === "object" ? one.isLoose || one.rest || one.hasTransform : !one.isLiteral
  ) ?? true

/** Adds columns for the undeclared fields that a loose schema allows. */
const findFurtherColumns = async (scan: Scan, { fields, keys }: Layout): Promise<Found> => {
  const { collection } = scan
  const stated = new Set([...fields.map(({ name }) => name), ...(collection.keyFields ?? [])])
  const taken = new Set([...keys, ...fields].map(({ name }) => folded(name)))
  const problemOf = (field: string): string | undefined => {
    if (field.includes("\0")) return "its name has a NUL character"
    if (taken.has(folded(field))) return "SQL cannot tell it from another column"
    return taken.size >= columnsMax ? `the table has reached the limit of ${columnsMax} columns` : undefined
  }
  const types: Types = new Map()
  let note: string | undefined
  await visitValues(scan, (value) => {
    for (const [field, part] of isFields(value) ? Object.entries(value) : []) {
      if (stated.has(field)) continue
      const problem = types.has(field) ? undefined : problemOf(field)
      if (problem === undefined) {
        taken.add(folded(field))
        types.set(field, widened(types.get(field), part))
      } else
        note ??= `${collection.name}: not all fields are saved. The first omitted field is "${field}", because ${problem}. Without --definition, all fields are saved`
    }
    return undefined
  })
  return { table: tableWith(collection, types), ...(note !== undefined && { note }) }
}

/**
 * Chooses the columns of a collection. If the schema declares fields, a query gets the same columns as in `openSql`. A
 * saved file (`isSaved`) also gets columns for undeclared fields, so that no field is lost.
 */
export const findColumns = async (scan: Scan, isSaved: boolean): Promise<Found> => {
  const { collection } = scan
  const { layout } = layoutOf({ collection })
  if (!layout.isWhole)
    return isSaved && mayBeLoose(collection) ? findFurtherColumns(scan, layout) : { table: { collection } }
  const whole = (why: string): Found => ({
    table: { collection },
    note: `${collection.name}: each row's value is in the single column "value" instead of one column per field, because ${why}`
  })
  const types: Types = new Map()
  let fewestFields = Number.POSITIVE_INFINITY
  const problem = await visitValues(scan, (value) => {
    if (!isFields(value)) return "not all values are objects"
    let fields = 0
    for (const field of Object.keys(value)) {
      types.set(field, widened(types.get(field), value[field]))
      if (value[field] !== undefined) fields++
    }
    fewestFields = Math.min(fewestFields, fields)
    return types.size > columnsMax ? `the rows have more than ${columnsMax} different fields` : undefined
  })
  if (problem !== undefined) return whole(problem)
  const seen = new Set(collection.keyFields === undefined ? layout.keys.map(({ name }) => name) : [])
  for (const field of types.keys()) {
    if (field.includes("\0")) return whole("the name of a field has a NUL character")
    if (seen.has(folded(field))) return whole(`SQL cannot tell the field "${field}" from another column`)
    seen.add(folded(field))
  }
  return { table: tableWith(collection, types), isUniform: fewestFields >= types.size }
}
