/**
 * Describes the output type that a schema declares, in the same form for all schema libraries. statedOutputs.ts builds
 * this description from a schema.
 */
import { kindOf } from "../../format/Copier.ts"

export type ScalarType =
  "string" | "number" | "NaN" | "bigint" | "boolean" | "date" | "invalid date" | "null" | "undefined"

/**
 * The basic type of a value. NaN and an invalid Date count as separate types, because most schemas of numbers and dates
 * refuse them.
 */
export type BasicType = ScalarType | "object" | "array" | "map" | "set"

export type AbsentType = "null" | "undefined"

/**
 * Returns the alternatives for one value. It is a function so that they are built lazily, because a recursive schema is
 * infinite.
 */
export type Outputs = () => ReadonlyArray<Output>

export type Output =
  /**
   * The type is unknown. If the value is the result of a transform, `input` has the alternatives of the transform's
   * input.
   */
  | { readonly type: "unknown"; readonly input?: Outputs }
  | { readonly type: ScalarType; readonly literal?: unknown; readonly isInteger?: boolean }
  /**
   * An absent value gets a default. `make` returns the default, and is set only if the library does not validate it.
   */
  | { readonly type: "default"; readonly make?: () => unknown }
  /**
   * The schema does not declare its input as required, so a stored value may also be null or undefined, as `absent`
   * says. See laterStep.ts.
   */
  | { readonly type: "not required"; readonly absent: AbsentType }
  /**
   * The value passes through zod's `overwrite`. That should keep the type of the other alternatives, but neither zod
   * nor TypeScript enforces it.
   */
  | { readonly type: "overwritten" }
  | ObjectOutput
  /** `items` are the first elements of a tuple, and `rest` describes all other elements. */
  | { readonly type: "array" | "map" | "set"; readonly items?: ReadonlyArray<Outputs>; readonly rest: Outputs }

export interface ObjectOutput {
  readonly type: "object"
  /** The outputs of an optional field include "undefined". */
  readonly fields: ReadonlyMap<string, Outputs>
  /** The values of all other fields. */
  readonly rest: Outputs
  /** True if the schema accepts any object, including arrays and dates. */
  readonly isAnyObject?: boolean
}

/** Returns the basic type of a value, or undefined for a function or a symbol. */
export const basicTypeOf = (value: unknown): BasicType | undefined => {
  const type = typeof value
  if (type === "function" || type === "symbol") return undefined
  if (type !== "object") return Number.isNaN(value) ? "NaN" : type
  if (value === null) return "null"
  const kind = kindOf(value as object)
  if (kind === "Date") return Number.isNaN(Number(value)) ? "invalid date" : "date"
  return kind === "Array" ? "array" : kind === "Map" ? "map" : kind === "Set" ? "set" : "object"
}

export const basicTypesOf = (outputs: ReadonlyArray<Output>): ReadonlyArray<BasicType> =>
  outputs.flatMap(({ type }) =>
    type === "default" || type === "not required" || type === "overwritten" || type === "unknown" ? [] : [type]
  )

export const unknown: ReadonlyArray<Output> = [{ type: "unknown" }]
export const anything: Outputs = () => unknown
export const scalars = (...types: ReadonlyArray<ScalarType>): ReadonlyArray<Output> => types.map((type) => ({ type }))

const scalarsByName = new Map<unknown, ReadonlyArray<Output>>([
  ...(["string", "number", "bigint", "boolean", "date", "null", "undefined"] as const).map(
    (type) => [type, scalars(type)] as const
  ),
  ["nan", scalars("NaN")],
  ["template_literal", scalars("string")],
  ["templateliteral", scalars("string")]
])
export const named = (name: unknown): ReadonlyArray<Output> => scalarsByName.get(name) ?? unknown

export const literals = (values: Iterable<unknown>): ReadonlyArray<Output> =>
  Array.from(values, (literal): Output => {
    const type = basicTypeOf(literal)
    const isScalar = type !== undefined && (literal === null || typeof literal !== "object")
    return isScalar ? { type: type as ScalarType, literal } : { type: "unknown" }
  })

export const without = (outputs: Outputs, ...types: ReadonlyArray<string | undefined>): ReadonlyArray<Output> =>
  outputs().filter(({ type }) => !types.includes(type))

export const optional =
  (outputs: Outputs): Outputs =>
  () => [...outputs(), { type: "undefined" }]

export const objectOf = (fields: Iterable<readonly [unknown, Outputs]>, rest: Outputs = anything): ObjectOutput => ({
  type: "object",
  fields: new Map([...fields].filter((field): field is [string, Outputs] => typeof field[0] === "string")),
  rest
})

/** Returns the outputs of an intersection. The result is unknown unless all sides are objects. */
export const intersectionOf = (sides: ReadonlyArray<Outputs>): ReadonlyArray<Output> => {
  const all = sides.flatMap((side) => side())
  const objects = all.filter((one) => one.type === "object")
  const overwrites = all.filter(({ type }) => type === "overwritten")
  if (all.length - overwrites.length !== sides.length || objects.length !== sides.length) return unknown
  return [objectOf(objects.flatMap(({ fields }) => [...fields])), ...overwrites]
}
