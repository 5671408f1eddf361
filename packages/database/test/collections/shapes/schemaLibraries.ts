/** The same schemas in each library. */
import { type } from "arktype"
import { Effect, Schema as S, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"

const zodLike = (zod) => ({
  number: zod.number(),
  string: zod.string(),
  object: (fields) => zod.object(fields),
  array: (element) => zod.array(element),
  optional: (field) => field.optional(),
  withDefault: (field, value) => field.default(value),
  transformed: (schema, change) => schema.transform(change),
  standard: (schema) => schema
})

export const libraries = {
  zod: zodLike(z),
  zod3: zodLike(z3),
  valibot: {
    number: v.number(),
    string: v.string(),
    object: v.object,
    array: v.array,
    optional: v.optional,
    withDefault: v.optional,
    transformed: (schema, change) => v.pipe(schema, v.transform(change)),
    standard: (schema) => schema
  },
  arktype: {
    number: type("number"),
    string: type("string"),
    object: type,
    array: (element) => element.array(),
    optional: (field) => field.optional(),
    withDefault: (field, value) => field.default(value),
    transformed: (schema, change) => schema.pipe(change),
    standard: (schema) => schema
  },
  Effect: {
    number: S.Number,
    string: S.String,
    object: S.Struct,
    array: S.Array,
    optional: S.optional,
    withDefault: (field, value) => field.pipe(S.withDecodingDefault(Effect.succeed(value))),
    transformed: (schema, change) =>
      schema.pipe(
        S.decodeTo(S.Unknown, { decode: SchemaGetter.transform(change), encode: SchemaGetter.passthrough() })
      ),
    standard: S.toStandardSchemaV1
  }
}
