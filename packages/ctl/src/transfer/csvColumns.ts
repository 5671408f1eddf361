/**
 * Decides the meaning and type of each CSV column from the header, the schema and the flags. The contents of the cells
 * are not considered.
 */

import { anything, exactFormOf, pathOf, type Schema, type SchemaNode, shown, treeOf } from "@reefkv/database"
import { isConverted } from "./convertedParts.ts"
import { fieldOfColumn, isExportHeader, keyColumnsOf, notesInHeader, own, unguarded } from "./csvText.ts"
import { BadInput, checkKeyFields, type Destination, missingCollection, missingKey } from "./FileRow.ts"
import { allows, fieldOf, treeIn, typeIn } from "./fieldTypes.ts"
import type { CellType, ImportOptions } from "./options.ts"

export interface ValueColumn {
  readonly at: number
  /** Undefined if the column holds the whole value. */
  readonly field: string | undefined
  readonly node: SchemaNode
  /** Undefined if the type is unknown. An unknown type is an error only if a cell of the column has text. */
  readonly type: CellType | undefined
  /** The type was given with `--type`. */
  readonly isStated: boolean
  /** True if a transform may store a different type than it accepts. */
  readonly isTransformed: boolean
  /** True if the schema has no such field. Only a row whose export records the field's type may then have it. */
  readonly isUnknown: boolean
  /** What an empty cell means. Undefined leaves the field out. */
  readonly empty: "" | null | undefined
  /** What the marker of `--null` means. Undefined leaves the field out. */
  readonly marked: null | undefined | "refused"
}

export interface Columns {
  /** The column names, without trailing empty names. */
  readonly names: ReadonlyArray<string>
  /**
   * Returns the text of a cell. In an exported file it removes the apostrophe that guards against formulas; in any
   * other file an apostrophe is data.
   */
  readonly textOf: (cell: string) => string
  /** Undefined if the key is in the fields that the definition or the column `$export` names. */
  readonly key: ReadonlyArray<{ readonly at: number; readonly type: CellType }> | undefined
  readonly values: ReadonlyArray<ValueColumn>
  /** The JSON in the header of the column `$export`, if there is any. */
  readonly notes: string | undefined
}

/** With `keepsCase`, a name that differs from a field of the schema only in case is a field of its own. */
export const columnsOf = async (
  header: ReadonlyArray<string>,
  to: Destination,
  { ignoreUnknown, keyFields, types: given }: ImportOptions,
  { keepsCase = false } = {}
): Promise<Columns> => {
  const { definition } = to
  if (to.keyTypes === undefined) throw missingCollection(to.name)
  const node = treeIn(definition)
  const textOf = header.some((cell) => cell.trim() === own.version) ? unguarded : (cell: string) => cell
  const texts = header.map((cell) => textOf(cell).trim())
  // In an export of release 0.14, the column has its plain name, and any other name is that of a field.
  const notesAt = texts.includes(own.export) ? -1 : texts.findIndex(isExportHeader)
  const notes = notesAt < 0 ? undefined : notesInHeader(texts[notesAt] ?? "")
  const written = texts.map((name, at) => (at === notesAt ? own.export : name))
  const hasTypes = written.includes(own.export)
  const spelled = (name: string): string => {
    const field = keepsCase ? name : inSchemasCase(name, node)
    // An export can have a computed or unknown field that differs from other fields only in case.
    const hasTwin =
      hasTypes && field !== name && written.some((one) => one !== name && inSchemasCase(one, node) === field)
    return hasTwin ? name : field
  }
  const all = written.map(spelled)
  const types = new Map(Array.from(given, ([name, type]) => [spelled(name), type]))
  const names = all.slice(0, all.findLastIndex((name) => name !== "") + 1)
  const twice = names.find((name, at) => name !== "" && names.indexOf(name) < at)
  if (twice !== undefined) throw new BadInput(`there are two columns ${shown(twice)}. Rename or remove one`)
  const stray = [...types.keys()].find((name) => name !== "*" && !names.includes(name))
  if (stray !== undefined) throw new BadInput(`--type names ${shown(stray)}, and there is no such column`)

  const keyNames = keyFields ?? keyColumnsOf(to.keyTypes.length)
  const keyTypes = checkKeyFields(to, keyNames) as ReadonlyArray<CellType>
  const required = definition && (await requiredFieldsOf(definition.schema))
  const values = names.flatMap((name, at): Array<ValueColumn> => {
    const field = fieldOfColumn(name)
    const keyType = keyTypes[keyNames.indexOf(name)]
    if (name === "" || name === own.version || name === own.expires || name === own.empty || name === own.export)
      return []
    const part = field !== undefined ? fieldOf(node, field) : name === own.value ? node : undefined
    if (part === undefined && keyType !== undefined) return []
    const isUnknown = part === undefined && !types.has(name)
    if (part === undefined && (field === undefined || (isUnknown && !hasTypes))) {
      if (ignoreUnknown) return []
      throw unknownColumn(name, node)
    }
    const known = part ?? anything
    const keyFieldType = keyType ?? keyTypes[definition?.keyFields?.indexOf(name) ?? -1]
    const type = types.get(name) ?? typeIn(known) ?? keyFieldType ?? types.get("*")
    const isIgnored = type === undefined && ignoreUnknown && field !== undefined && isUnlisted(node, field)
    if (isIgnored && !hasTypes) return []
    const isGenerated = definition?.generate !== undefined && definition.keyFields?.at(-1) === field
    const isOptional =
      isGenerated ||
      allows(known, undefined) ||
      (field !== undefined && (mayLack(node, field) || required?.has(field) === false))
    return [
      {
        at,
        field,
        node: known,
        type,
        isStated: types.has(name) || typeIn(known) === undefined,
        isTransformed: isConverted(node) || (isConverted(known) && !keepsType(definition?.schema, field)),
        isUnknown: isUnknown || isIgnored,
        empty: isOptional ? undefined : allows(known, null) ? null : type === "string" ? "" : undefined,
        marked: allows(known, null) || (isAnything(known) && !isGenerated) ? null : isOptional ? undefined : "refused"
      }
    ]
  })
  if (values.length > 1 && values.some(({ field }) => field === undefined)) {
    throw new BadInput(`${own.value} is the whole value, so there can be no columns for fields beside it`)
  }

  const missing = keyNames.find((name) => !names.includes(name))
  if (missing === undefined) {
    return {
      names,
      notes,
      textOf,
      values,
      key: keyTypes.map((type, i) => ({ at: names.indexOf(keyNames[i] as string), type }))
    }
  }
  if (keyFields !== undefined) throw new BadInput(`--key-fields names ${shown(missing)}, and there is no such column`)
  if (definition?.keyFields === undefined && !hasTypes) throw missingKey()
  return { names, notes, textOf, values, key: undefined }
}

export const fieldsIn = (node: SchemaNode): ReadonlyArray<string> => [
  ...new Set(node.inputs.flatMap((option) => (option.type === "object" ? [...option.fields.keys()] : [])))
]

/**
 * Returns the schema's spelling of a column name, so `Email` becomes `email`. The name is kept if the schema accepts it
 * as it is, or if several fields match.
 */
const inSchemasCase = (name: string, node: SchemaNode): string => {
  if (fieldOf(node, name) !== undefined) return name
  const [field = name, other] = fieldsIn(node).filter((one) => one.toLowerCase() === name.toLowerCase())
  return other === undefined ? field : name
}

/** True if a valid value can lack the field, as with a record or a union in which only some variants have it. */
const mayLack = (node: SchemaNode, field: string): boolean =>
  node.inputs.some((option) => option.type === "object" && !option.fields.has(field))

const isAnything = (node: SchemaNode): boolean => node.inputs.some(({ type }) => type === "unknown")

const isUnlisted = (node: SchemaNode, field: string): boolean => !fieldsIn(node).includes(field)

const unknownColumn = (name: string, node: SchemaNode): BadInput => {
  const fields = fieldsIn(node)
  const known = fields.length === 0 ? "" : `; the schema has ${fields.join(", ")}`
  return new BadInput(
    `the column ${shown(name)} is unknown${known}. The first row must name the columns. Rename the column, or add --ignore-unknown`
  )
}

/** True if the field's transform keeps the type of its input, as zod's `overwrite` does. */
const keepsType = (schema: Schema | undefined, field: string | undefined): boolean => {
  const node = field === undefined ? undefined : exactFormOf(schema && treeOf(schema))?.fields.get(field)?.node
  const form = exactFormOf(node)
  return form !== undefined && form.type !== "object" && form.rest === undefined
}

/**
 * Finds the required fields by validating an empty object, because arktype and Effect mark a field as optional, and not
 * its node.
 */
const requiredFieldsOf = async (schema: Schema): Promise<ReadonlySet<unknown> | undefined> => {
  const { vendor, validate } = schema["~standard"]
  if (vendor !== "arktype" && vendor !== "effect") return undefined
  const { issues = [] } = await validate({})
  const fields = Array.from(issues, (issue) => pathOf(issue)[0])
  return fields.includes(undefined) ? undefined : new Set(fields)
}
