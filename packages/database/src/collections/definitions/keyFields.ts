/** Implements the options `keyFields` and `generate`, with which a row's key comes from fields of its value. */

import { equalBytes } from "@reefkv/wire"
import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { type Key, type KeyPart, problemOf } from "../../format/key.ts"
import { shown } from "../../format/shown.ts"
import { orElse } from "../../schemas/values/compare.ts"

interface Definition {
  readonly name: string
  readonly keyTypes: ReadonlyArray<string>
  readonly keyFields?: ReadonlyArray<string> | undefined
}

/** The fields of `Value` that can hold a key part of this type. */
type FieldFor<Value, Part> = unknown extends Value
  ? string
  : {
      [Name in keyof Value]-?: unknown extends Value[Name] ? Name : NonNullable<Value[Name]> extends Part ? Name : never
    }[keyof Value] &
      string

/** A field of `Value` for each part of the key. */
export type KeyFieldsOf<Parts, Value> = { readonly [At in keyof Parts]: FieldFor<Value, Parts[At]> }

export type IdKind = "uuidv7" | "serial"

/** The kinds of ids that fit the last part of the key. */
export type IdKindFor<Parts> = Parts extends readonly [number]
  ? "serial"
  : Parts extends readonly [...ReadonlyArray<unknown>, string]
    ? "uuidv7"
    : never

type WithOptional<Input, Field> = Input extends object
  ? { [Name in keyof Input as Name extends Field ? never : Name]: Input[Name] } & {
      [Name in Field & keyof Input]?: Input[Name] | undefined
    }
  : Input

/** The type of the value that `create` accepts. It is `never` without `keyFields`. */
export type NewValue<Input, Fields, Generate> = [Fields] extends [never]
  ? never
  : [Generate] extends [never]
    ? Input
    : WithOptional<Input, Fields extends readonly [...ReadonlyArray<unknown>, infer Last] ? Last : never>

/** Describes what is wrong with the options `keyFields` and `generate`. Returns undefined if they are valid. */
export const keyOptionsProblem = (
  keyTypes: ReadonlyArray<string>,
  keyFields: unknown,
  generate: unknown
): string | undefined => {
  if (keyFields === undefined) return generate === undefined ? undefined : 'generate needs keyFields, like ["id"]'
  const fields: ReadonlyArray<unknown> = Array.isArray(keyFields) ? Array.from(keyFields) : []
  if (fields.length !== keyTypes.length || !fields.every((field) => typeof field === "string")) {
    return `keyFields must be an array with the name of a field for each of the key's parts [${keyTypes.join(", ")}]`
  }
  const twice = fields.find((field, at) => fields.indexOf(field) < at)
  if (twice !== undefined) return `keyFields names ${shown(twice)} twice`
  if (generate === "serial") return keyTypes.join() === "number" ? undefined : '"serial" needs the key [Number]'
  if (generate === "uuidv7")
    return keyTypes.at(-1) === "string" ? undefined : '"uuidv7" needs a key that ends with String'
  return generate === undefined ? undefined : `generate must be "uuidv7" or "serial", got ${shown(generate)}`
}

/** Returns an own property of the value. Inherited properties are ignored, because they are not stored. */
export const fieldOf = (value: unknown, field: string): unknown =>
  typeof value === "object" && value !== null && Object.hasOwn(value, field) ? Reflect.get(value, field) : undefined

/** Extracts the key from the key fields of the schema's output. Throws CollectionError if a part is invalid. */
export const keyInOutput = ({ keyFields = [], keyTypes, name: collection }: Definition, output: unknown): Key =>
  keyFields.map((field, at) => {
    const part = fieldOf(output, field)
    const problem = problemOf(part, keyTypes[at])
    if (problem === undefined) return part as KeyPart
    throw new CollectionError("invalid-key", `${field} is a part of the key: ${problem}`, { collection, field })
  })

/**
 * Extracts the key from the schema's input, or returns undefined if the input has no valid key. The schema may still
 * add a key, or change the key.
 */
export const keyInInput = (definition: Definition, input: unknown): Key | undefined =>
  orElse(() => keyInOutput(definition, input), undefined)

/**
 * Throws CollectionError if a key field of the schema's output differs from the corresponding part of the row's key.
 */
export const checkKeyFields = (
  keyFields: ReadonlyArray<string>,
  output: unknown,
  details: CollectionErrorDetails
): void => {
  for (let at = 0; at < keyFields.length; at++) {
    const field = keyFields[at]!
    const part = details.key?.[at]
    const found = fieldOf(output, field)
    if (found === part || (found instanceof Uint8Array && part instanceof Uint8Array && equalBytes(found, part)))
      continue
    const problem = `${field} is ${shown(found)}, but it must equal its part of the key. To change a key, delete the row and create another`
    throw new CollectionError("invalid-value", problem, { ...details, field })
  }
}
