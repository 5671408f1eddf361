/**
 * What the output of a schema is certain to be, for the paths of indexes. The Standard Schema does not tell, so this reads the
 * schemas of zod and valibot. A schema that can change its value, and each of another library, is unknown.
 */
import type { Schema } from "../schemas/parts.ts"

export type Outline =
  /** `isOpen`: it keeps fields that it does not list. */
  | { readonly type: "object"; readonly fields: ReadonlyMap<string, Schema>; readonly isOpen: boolean }
  /** Also a Set. */
  | { readonly type: "array"; readonly element: Schema }
  | { readonly type: "ordered" }
  | { readonly type: "unknown" }

/** Source: zod.dev/packages/core, `_zod.def`. */
interface Zod {
  readonly type: string
  readonly shape?: Record<string, Schema>
  readonly catchall?: Internals
  readonly element?: Schema
  readonly valueType?: Schema
  readonly innerType?: Schema
  readonly checks?: ReadonlyArray<{ readonly _zod?: { readonly def?: { readonly check?: string } } }>
}
/** Source: valibot.dev/api, the interfaces of the schemas. */
interface Valibot {
  readonly type: string
  readonly entries?: Record<string, Schema>
  readonly item?: Schema
  readonly value?: Schema
  readonly wrapped?: Schema
  readonly pipe?: ReadonlyArray<{ readonly kind: string }>
}
interface Internals {
  readonly _zod?: { readonly def?: Zod }
}

const unknown: Outline = { type: "unknown" }
const orderedTypes = ["string", "number", "bigint", "boolean", "date", "enum", "picklist", "literal"]
const zodWrappers = ["optional", "nullable", "default", "prefault", "nonoptional", "readonly", "catch"]

export const outlineOf = (schema: Schema): Outline => {
  const def = (schema as Internals)._zod?.def
  if (def !== undefined) return outlineOfZod(def)
  return schema["~standard"]?.vendor === "valibot" ? outlineOfValibot(schema as unknown as Valibot) : unknown
}

const outlineOfZod = ({ catchall, checks = [], element, innerType, shape, type, valueType }: Zod): Outline => {
  if (orderedTypes.includes(type)) return { type: "ordered" }
  if (checks.some((check) => check._zod?.def?.check === "overwrite")) return unknown
  if (innerType !== undefined && zodWrappers.includes(type)) return outlineOf(innerType)
  if (type === "array" && element !== undefined) return { type: "array", element }
  if (type === "set" && valueType !== undefined) return { type: "array", element: valueType }
  if (type !== "object" || shape === undefined) return unknown
  return objectOf(shape, catchall !== undefined && catchall._zod?.def?.type !== "never")
}

const outlineOfValibot = ({ entries, item, pipe = [], type, value, wrapped }: Valibot): Outline => {
  if (pipe.slice(1).some(({ kind }) => kind !== "validation" && kind !== "metadata")) return unknown
  if (orderedTypes.includes(type)) return { type: "ordered" }
  if (wrapped !== undefined) return outlineOf(wrapped)
  if (type === "array" && item !== undefined) return { type: "array", element: item }
  if (type === "set" && value !== undefined) return { type: "array", element: value }
  return entries === undefined ? unknown : objectOf(entries, type !== "object" && type !== "strict_object")
}

const objectOf = (shape: Record<string, Schema>, isOpen: boolean): Outline => ({
  type: "object",
  fields: new Map(Object.entries(shape)),
  isOpen
})
