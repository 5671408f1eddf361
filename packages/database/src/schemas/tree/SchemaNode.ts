/**
 * The tree of a schema: what ReefKV can know about it without running it. The tree is the same for all schema libraries,
 * and every rule about schemas works on it. The readers in ../libraries state the form of each node, and nodeOf.ts
 * derives the two sides from the forms.
 */
import { kindOf } from "../../format/Copier.ts"
import type { Schema } from "./Schema.ts"

/** A node is read at its first use, because a recursive schema is infinite. */
export interface SchemaNode {
  /** The node as the program has written it. It can be composed of other nodes, as a union or a pipe is. */
  readonly form: Form
  /** The input side: the alternatives that the node accepts, before any transform. None of them is composed. */
  readonly inputs: ReadonlyArray<Form>
  /**
   * The output side: the alternatives that the node returns. None of them is composed. They may allow more than the
   * schema does, but never less.
   */
  readonly outputs: ReadonlyArray<Form>
}

export type ScalarType =
  "string" | "number" | "NaN" | "bigint" | "boolean" | "date" | "invalid date" | "null" | "undefined"

export type ContainerType = "array" | "map" | "set"

/**
 * The basic type of a value. NaN and an invalid Date count as separate types, because most schemas of numbers and dates
 * refuse them.
 */
export type BasicType = ScalarType | ContainerType | "object"

export type AbsentType = "null" | "undefined"

/** These types occur only in the `form` of a node. A wrapper, such as `optional` or a pipe, has its type in other nodes. */
type ComposedType = "enum" | "union" | "intersection" | "wrapper"

/**
 * These types occur only on the output side, where they qualify the other alternatives:
 *
 * - "default": an absent value gets a default.
 * - "not required": an earlier step accepts the `absent` value, so a stored value may be absent too.
 * - "overwritten": zod's `overwrite` should keep the type, but neither zod nor TypeScript enforces that.
 */
type Qualifier = "default" | "not required" | "overwritten"

export interface Field {
  readonly name: string
  readonly node: SchemaNode
  /** What an absent field becomes. Set if the library marks the field itself, instead of wrapping its schema. */
  readonly ifAbsent?: "undefined" | "default" | undefined
  /** Returns the default of the field if it is absent. The result can be undefined or a promise. */
  readonly make?: (() => unknown) | undefined
}

/** The values that a form describes. */
interface Values {
  /** "unknown" is anything that the reader does not understand. */
  readonly type: BasicType | "unknown" | ComposedType | Qualifier
  /** The values of an enum. On a side, each of them is an alternative with `isLiteral` and `literal`. */
  readonly literals?: ReadonlyArray<unknown>
  readonly isLiteral?: boolean
  readonly literal?: unknown
  readonly isInteger?: boolean
  readonly absent?: AbsentType
  /** Returns the value of a "default". Set only if the library does not validate that value. */
  readonly make?: () => unknown

  readonly fields: ReadonlyMap<string, Field>
  /** The first elements of a tuple. */
  readonly items: ReadonlyArray<SchemaNode>
  /** The keys of a map or a record. Set only by libraries in which a record lists no fields. */
  readonly keys?: SchemaNode | undefined
  /**
   * The elements after `items`, the unlisted fields of an object, or the values of a record, a map or a set. On a side it
   * is absent only for an input object that does not know its unlisted fields.
   */
  readonly rest?: SchemaNode | undefined
  /** True if `rest` describes only some of these parts. */
  readonly isRestPartial?: boolean
  /** True for a tuple of zod or valibot, whose `rest` does not count as the element of an array. */
  readonly isTuple?: boolean
  /** True if the schema declares that the unlisted fields of an object may have any value. */
  readonly isOpen?: boolean
  /** True if an object keeps the fields that it does not know, instead of stripping them. */
  readonly isLoose?: boolean
  /** True if an object can also be an array or a date. */
  readonly isAnyObject?: boolean
}

/** How a form is composed of other nodes. */
interface Composition {
  /** The members of a union or an intersection, which only the library can combine. */
  readonly members?: ReadonlyArray<SchemaNode> | undefined
  /** The nodes that a value passes through, such as the steps of a pipe, or the schema inside `optional`. */
  readonly inner?: ReadonlyArray<SchemaNode> | undefined
  /** The nodes that describe the input, in the place of this form. */
  readonly from?: ReadonlyArray<SchemaNode> | undefined
  /** The input values that a wrapper accepts in addition. */
  readonly accepts?: ReadonlyArray<null | undefined>
  /** The node that describes the output, in the place of this form. */
  readonly to?: SchemaNode | undefined
  /** The step before the one that gives the output. An "unknown" output keeps it. */
  readonly after?: SchemaNode | undefined
  /** The types that the form takes out of its output, and the alternatives that it adds. */
  readonly removes?: ReadonlyArray<BasicType>
  readonly adds?: ReadonlyArray<Form>
}

/** What a run of the form does. An alternative of the input side also has some of these from its enclosing forms. */
interface Behavior {
  /** The library's own object. */
  readonly source?: unknown
  /** The library's own object, if it can be run as a schema by itself. */
  readonly schema?: Schema | undefined
  /** True if a transform computes the output. Running the schema on its own output may then change the value again. */
  readonly hasTransform?: boolean
  /** True if the transform only trims a string or changes its case. */
  readonly isTidied?: boolean
  /**
   * True if this form itself can add fields, by a transform or a fallback. Stored shapes record the number of such
   * forms; see indexDefaults.ts.
   */
  readonly mayAdd?: boolean
  /** True if the form can accept a value that its input side rejects, by a fallback or by preprocessing it. */
  readonly mayRepair?: boolean | undefined
  /** True if a function gets the input first, and may read fields that the alternative does not list. */
  readonly isPreprocessed?: boolean
  /** True if the library itself can change a valid input without a transform, as `z.coerce` or zod 3's `trim` does. */
  readonly isCoercing?: boolean
  /** True if the alternative is a side of an intersection. The known fields of sides combine as those of a union do. */
  readonly isSide?: boolean
  /** True if a callback of the program can read the whole input, including the fields that the form strips. */
  readonly readsInput?: boolean
  /** True if this form is a default. Only zod 4 exposes this information. */
  readonly isDefault?: boolean
  /** True if the form's defaults can be found only by running it. */
  readonly isOpaque?: boolean
  /** True if the defaults inside this form get their final values only when the whole form runs. */
  readonly isIndivisible?: boolean
  /** True if the output certainly has this form, or that of the wrapped node. Only then are indexed fields checked. */
  readonly isExact?: boolean
}

export interface Form extends Values, Composition, Behavior {}

/** A form as a reader states it. */
export type Stated = Partial<Form> & Pick<Form, "type">

const noFields: Form["fields"] = new Map()

export const formOf = (stated: Stated): Form => ({ fields: noFields, items: [], ...stated })

export const byName = (fields: Iterable<Field>): Form["fields"] =>
  new Map(Array.from(fields, (field) => [field.name, field]))

/** Returns false for a record of zod or valibot, and for any form that is no object. */
export const listsFields = ({ keys, type }: Form): boolean => type === "object" && keys === undefined

/** Returns whether the form is an array whose `rest` describes its elements. */
export const isList = ({ isTuple, type }: Form): boolean => type === "array" && isTuple !== true

export const isContainerType = (type: Form["type"]): type is ContainerType =>
  type === "array" || type === "map" || type === "set"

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

/** Returns the basic types among the alternatives of a side. */
export const basicTypesOf = (side: ReadonlyArray<Form>): ReadonlyArray<BasicType> =>
  side.flatMap(({ type }) =>
    type === "default" || type === "not required" || type === "overwritten" || type === "unknown"
      ? []
      : [type as BasicType]
  )
