/**
 * Maps better-auth's schema to collections, with their indexes and the references between them. Models and fields have
 * their stored names here, not better-auth's logical names.
 */

import { type Collection, collection } from "@reefkv/database"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import type { BetterAuthDBSchema, DBFieldAttribute } from "better-auth/db"

export type Id = string | number
/** What an index can hold. */
export type Scalar = Id | boolean | Date
export type Row = { readonly id: Id; readonly [field: string]: unknown }
export type Fields = Readonly<Record<string, unknown>>

export interface Index {
  readonly fields: ReadonlyArray<string>
  readonly isUnique: boolean
}

/** A foreign key: `field` of `child` is null, or equals `target` of a row of `parent`. */
export interface Reference {
  readonly child: Model
  readonly field: string
  readonly parent: Model
  readonly target: string
  readonly onDelete: NonNullable<NonNullable<DBFieldAttribute["references"]>["onDelete"]>
}

export interface Model {
  readonly name: string
  readonly rows: Collection<[Id], Row, Row, string, string, Fields>
  readonly idType: "string" | "number"
  readonly fields: ReadonlyMap<string, DBFieldAttribute>
  /** The default values for rows that were written before a field was added. */
  readonly defaults: Fields
  readonly indexes: ReadonlyArray<Index>
  readonly references: Array<Reference>
  readonly referencedBy: Array<Reference>
}

export type Models = ReadonlyMap<string, Model>

type Table = BetterAuthDBSchema[string]

/**
 * Extra indexes, by model. better-auth does not declare them, but it searches by these fields in each social sign-in,
 * and when it deletes expired verifications.
 */
const undeclaredIndexes: Readonly<Record<string, string>> = { account: "accountId", verification: "expiresAt" }

const storedName = (table: Table, field: string): string => table.fields[field]?.fieldName || field

const isScalar = ({ type }: DBFieldAttribute): boolean => type !== "json" && type !== "string[]" && type !== "number[]"

/** Whether the field gets a default, by the same rule that better-auth's migration uses for a new SQL column. */
const hasConstantDefault = ({ defaultValue, required, unique }: DBFieldAttribute): boolean =>
  ["string", "number", "boolean"].includes(typeof defaultValue) && !(unique && required === false)

/**
 * Returns the index's name for collection definitions and searches: its field, or the array of its fields. The cast is
 * needed because the fields are only known at run time.
 */
export const nameOf = ({ fields }: Index): string => (fields.length === 1 ? fields[0] : fields) as string

const indexesOf = (key: string, table: Table, schema: BetterAuthDBSchema): ReadonlyArray<Index> => {
  const targets = Object.values(schema)
    .flatMap(({ fields }) => Object.values(fields))
    .flatMap(({ references }) => (references && tableOf(schema, references.model) === table ? [references.field] : []))
  const single = Object.entries(table.fields)
    .filter(([name, field]) => {
      const isSearched = field.index || field.references || targets.includes(name) || undeclaredIndexes[key] === name
      return name !== "id" && isScalar(field) && (field.unique || isSearched)
    })
    .map(([name, { unique }]) => ({ fields: [name], unique }))
  return [...single, ...(table.indexes ?? [])].map(({ fields, unique }) => ({
    fields: fields.map((field) => storedName(table, field)),
    isUnique: unique === true
  }))
}

const tableOf = (schema: BetterAuthDBSchema, name: string): Table | undefined =>
  schema[name] ?? Object.values(schema).find(({ modelName }) => modelName === name)

/**
 * Builds the model with this name. Several entries of the schema can have the same `modelName`; they are merged and
 * share one collection.
 */
const modelOf = (name: string, schema: BetterAuthDBSchema, isSerial: boolean): Model => {
  const tables = Object.entries(schema).filter(([, { modelName }]) => modelName === name)
  const fields = new Map(
    tables.flatMap(([, table]) => Object.entries(table.fields).map(([key, field]) => [storedName(table, key), field]))
  )
  const byFields = new Map<string, Index>()
  for (const index of tables.flatMap(([key, table]) => indexesOf(key, table, schema))) {
    const id = JSON.stringify(index.fields)
    if (!byFields.get(id)?.isUnique) byFields.set(id, index)
  }
  const indexes = [...byFields.values()]
  const defaults = Object.fromEntries(
    [...fields].filter(([, field]) => hasConstantDefault(field)).map(([key, field]) => [key, field.defaultValue])
  )
  // This schema does not validate, because better-auth validates its input. It only fills in the defaults, so that
  // reads and indexes see them.
  const value: StandardSchemaV1<Record<string, never>> = {
    "~standard": {
      version: 1,
      vendor: "reefkv/better-auth",
      validate: (row) => ({ value: { ...defaults, ...(row as Fields) } as Record<string, never> })
    }
  }
  const common = {
    value,
    keyFields: ["id"] as const,
    unique: indexes.filter(({ isUnique }) => isUnique).map(nameOf),
    index: indexes.filter(({ isUnique }) => !isUnique).map(nameOf)
  }
  const rows: unknown = isSerial
    ? collection(name, { ...common, key: [Number], generate: "serial" })
    : collection(name, { ...common, key: [String], generate: "uuidv7" })
  const idType = isSerial ? "number" : "string"
  return { name, rows: rows as Model["rows"], idType, fields, defaults, indexes, references: [], referencedBy: [] }
}

export const modelsOf = (schema: BetterAuthDBSchema, isSerial: boolean): Models => {
  const names = new Set(Object.values(schema).map(({ modelName }) => modelName))
  const models = new Map([...names].map((name) => [name, modelOf(name, schema, isSerial)]))
  for (const child of models.values()) {
    for (const [field, attributes] of child.fields) {
      const { references } = attributes
      // A model outside the schema, such as sessions in a secondary storage, has no rows here.
      const table = references && tableOf(schema, references.model)
      const parent = table && models.get(table.modelName)
      if (!references || !table || !parent || !isScalar(attributes)) continue
      const { onDelete = "cascade" } = references
      const reference = { child, field, parent, target: storedName(table, references.field), onDelete }
      child.references.push(reference)
      parent.referencedBy.push(reference)
    }
  }
  return models
}
