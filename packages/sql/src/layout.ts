/** The columns of a collection's table, and the conversion of values. Columns depend on the definition alone, never on the rows. */
import { errorIn } from "@reefkv/database/internal"
import {
  type AnyCollection,
  basicTypesOf,
  declaredFieldsOf,
  type Output,
  statedOutputsOf
} from "@reefkv/database/internal/rows"
import type { ColumnType, SqlCollection, SqlTable } from "./types.ts"

export type Cell = string | number | bigint | Uint8Array | null

export interface Column {
  readonly name: string
  readonly type: ColumnType
}

export interface Layout {
  readonly name: string
  readonly keys: ReadonlyArray<Column>
  readonly fields: ReadonlyArray<Column>
  /** The only field is the whole value. */
  readonly isWhole: boolean
  readonly indexes: ReadonlyArray<ReadonlyArray<string>>
  readonly search: ReadonlyArray<string>
}

const scalarTypes: ReadonlyArray<string> = ["string", "number", "bigint", "boolean", "date"]
const absentTypes: ReadonlyArray<string> = ["null", "undefined", "NaN", "invalid date"]

const typeOf = (outputs: ReadonlyArray<Output>): ColumnType => {
  if (outputs.some(({ type }) => type === "unknown")) return "any"
  const types = [...new Set(basicTypesOf(outputs))].filter((type) => !absentTypes.includes(type))
  if (types.some((type) => !scalarTypes.includes(type))) return "json"
  if (types.length !== 1) return "any"
  const hasFractions = outputs.some((one) => one.type === "number" && !one.isInteger && !Number.isInteger(one.literal))
  return types[0] === "number" && !hasFractions ? "integer" : (types[0] as ColumnType)
}

/** A union of objects has the fields of all its members. */
const statedColumns = (outputs: ReadonlyArray<Output>) => {
  const objects = outputs.filter((output) => output.type === "object")
  const names = objects.flatMap(({ fields }) => [...fields.keys()])
  return names.map((name) => [name, typeOf(objects.flatMap(({ fields }) => fields.get(name)?.() ?? []))] as const)
}

/** SQLite ignores the case of ASCII letters in names. */
export const folded = (name: string): string => name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())

export const checkDistinct = (where: string, names: ReadonlyArray<string>): void => {
  const seen = new Map<string, string>()
  for (const name of names) {
    const other = seen.get(folded(name))
    if (other !== undefined) throw errorIn(where, `SQL cannot tell the names "${other}" and "${name}" apart`)
    seen.set(folded(name), name)
  }
}

export const layoutOf = (given: SqlCollection | SqlTable): { definition: AnyCollection; layout: Layout } => {
  const {
    collection,
    columns,
    index = [],
    search = []
  }: SqlTable = "collection" in given ? given : { collection: given }
  const definition = collection as AnyCollection
  const { keyFields, keyTypes, name } = definition
  if (!Array.isArray(keyTypes)) throw errorIn("sql", "each table must be a collection")
  const outputs = statedOutputsOf(definition.schema)()
  const types = new Map([...statedColumns(outputs), ...Object.entries(columns ?? {})])
  // INTEGER keeps a fraction too.
  const keys = keyTypes.map(
    (type, i): Column => ({
      name: keyFields?.[i] ?? (keyTypes.length === 1 ? "_key" : `_key${i}`),
      type: type === "number" ? "integer" : type === "bytes" ? "any" : type
    })
  )
  const isWhole = types.size === 0
  if (isWhole) types.set("value", typeOf(outputs))
  const fields = [...types].flatMap(([name, type]) =>
    type === false || keyFields?.includes(name) ? [] : { name, type }
  )
  const names = [...keys, ...fields].map((column) => column.name)
  checkDistinct(`sql: ${name}`, search.length > 0 ? [...names, "rowid"] : names)
  const unknown = [...index.flat(), ...search].find((field) => !names.includes(field))
  if (unknown !== undefined) throw errorIn("sql", `${name} has no column ${unknown}; it has ${names.join(", ")}`)
  // None is unique: the copy passes through states that no query sees.
  const indexes = [...definition.unique, ...definition.index, ...index]
    .map((one) => declaredFieldsOf([one]))
    .filter((on) => on.every((field) => names.includes(field)))
  return { definition, layout: { name, keys, fields, isWhole, indexes, search } }
}

function inJson(this: Record<string, unknown>, name: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value)
  if (typeof value !== "object") return value
  const original = this[name]
  if (original instanceof Uint8Array) return Buffer.from(original).toString("hex")
  return value instanceof Map || value instanceof Set ? [...value] : value
}

/** For stored values and for parameters, so that both compare as equal. */
export const cellOf = (value: unknown, type: ColumnType = "any"): Cell => {
  if (value === undefined || value === null) return null
  if (type !== "json") {
    if (typeof value === "string" || typeof value === "number") return value
    if (typeof value === "boolean") return value ? 1n : 0n
    if (typeof value === "bigint") return BigInt.asIntN(64, value) === value ? value : String(value)
    if (value instanceof Date) return value.toJSON()
    // A view would take its whole buffer to the thread.
    if (value instanceof Uint8Array) return new Uint8Array(value)
  }
  return JSON.stringify(value, inJson)
}
