import { generatedDate } from "../side/virtualClock.ts"
import { hasTeam, hasValidNote, isNatural, orZero, rounded, withSlug, withTeamOfNote } from "./fields.ts"
import type { Library } from "./libraries.ts"

/** Effect 3 and 4 write these alike. */
const commonFields = (S) => ({
  string: S.String,
  number: S.Number,
  boolean: S.Boolean,
  unknown: S.Unknown,
  optional: S.optional(S.String),
  nullable: S.NullOr(S.String),
  trimmed: S.Trim,
  nested: S.Struct({ city: S.String, zip: S.optional(S.Number) }),
  lines: S.Array(S.Struct({ id: S.Number, count: S.Number }))
})

const taggedMembers = (S) => [
  S.Struct({ type: S.Literal("card"), last: S.Number }),
  S.Struct({ type: S.Literal("cash") })
]

const standardized = (objects, standard) =>
  Object.fromEntries(Object.entries(objects).map(([name, make]) => [name, (shape) => standard(make(shape))]))

export const effect4 = ({ Effect, Schema: S, SchemaGetter }): Library => {
  const converted = (from, to, convert) =>
    from.pipe(S.decodeTo(to, { decode: SchemaGetter.transform(convert), encode: SchemaGetter.passthrough() }))
  const withDefault = (schema, make) => schema.pipe(S.withDecodingDefault(Effect.sync(make)))
  const excess = (onExcessProperty, schema) => S.toStandardSchemaV1(schema, { parseOptions: { onExcessProperty } })
  const objects = {
    plain: (shape) => S.Struct(shape),
    catchall: (shape) => S.StructWithRest(S.Struct(shape), [S.Record(S.String, S.Unknown)]),
    lazy: (shape) => S.suspend(() => S.Struct(shape)),
    union: (shape) => S.Union([S.Struct({ ...shape, note: S.String }), S.Struct(shape)]),
    instance: (shape) => class Row extends S.Class("Row")(shape) {},
    refined: (shape) => S.Struct(shape).check(S.makeFilter(hasTeam)),
    transformed: (shape) => converted(S.Struct(shape), S.Unknown, withSlug),
    preprocessed: (shape) => converted(S.Unknown, S.Struct(shape), withTeamOfNote),
    inputChecked: (shape) => S.Unknown.check(S.makeFilter(hasValidNote)).pipe(S.decodeTo(S.Struct(shape))),
    outputChecked: (shape) => S.Struct(shape).check(S.makeFilter(hasValidNote))
  }
  return {
    fields: {
      ...commonFields(S),
      bigint: S.BigInt,
      date: S.Date,
      parsed: S.Union([S.Date, S.DateFromString]),
      bytes: S.Uint8Array,
      choice: S.Literals(["free", "paid"]),
      defaulted: withDefault(S.Number, () => 5),
      generated: withDefault(S.Date, generatedDate),
      preprocessed: withDefault(converted(S.Unknown, S.Number, orZero), () => null),
      coerced: S.Union([S.Number, S.NumberFromString]),
      caught: S.Number.check(S.makeFilter(isNatural)).pipe(S.catchDecoding(() => Effect.succeedSome(0))),
      rounded: converted(S.Number, S.Number, rounded),
      piped: converted(S.String, S.String, (text) => text.toUpperCase()),
      filled: converted(S.optional(S.String), S.optional(S.String), (text) => text ?? "none"),
      refined: S.Number.check(S.makeFilter(isNatural)),
      union: S.Union([S.String, S.Number]),
      tagged: S.Union(taggedMembers(S)),
      tags: withDefault(S.Array(S.String), () => []),
      tuple: S.Tuple([S.String, S.Number]),
      record: S.Record(S.String, S.Number),
      map: S.ReadonlyMap(S.String, S.Number),
      set: S.ReadonlySet(S.String)
    },
    objects: {
      ...standardized(objects, (schema) => S.toStandardSchemaV1(schema)),
      strict: (shape) => excess("error", S.Struct(shape))
    }
  }
}

export const effect3 = ({ Schema: S }): Library => {
  const converted = (from, to, decode) => S.transform(from, to, { strict: false, decode, encode: (value) => value })
  const excess = (onExcessProperty, schema) => S.standardSchemaV1(schema, { onExcessProperty })
  const objects = {
    plain: (shape) => S.Struct(shape),
    lazy: (shape) => S.suspend(() => S.Struct(shape)),
    union: (shape) => S.Union(S.Struct({ ...shape, note: S.String }), S.Struct(shape)),
    instance: (shape) => class Row extends S.Class("Row")(shape) {},
    refined: (shape) => S.Struct(shape).pipe(S.filter(hasTeam)),
    transformed: (shape) => converted(S.Struct(shape), S.Unknown, withSlug),
    preprocessed: (shape) => converted(S.Unknown, S.Struct(shape), withTeamOfNote),
    inputChecked: (shape) => S.compose(S.Unknown.pipe(S.filter(hasValidNote)), S.Struct(shape))
  }
  return {
    fields: {
      ...commonFields(S),
      bigint: S.BigIntFromSelf,
      date: S.DateFromSelf,
      parsed: S.Union(S.DateFromSelf, S.DateFromString),
      bytes: S.Uint8ArrayFromSelf,
      choice: S.Literal("free", "paid"),
      defaulted: S.optionalWith(S.Number, { default: () => 5 }),
      generated: S.optionalWith(S.DateFromSelf, { default: generatedDate }),
      preprocessed: converted(S.Unknown, S.Number, orZero),
      coerced: S.Union(S.Number, S.NumberFromString),
      coercedText: converted(S.Unknown, S.String, (given) => String(given)),
      rounded: converted(S.Number, S.Number, rounded),
      piped: converted(S.String, S.String, (text) => text.toUpperCase()),
      filled: converted(S.UndefinedOr(S.String), S.String, (text) => text ?? "none"),
      refined: S.Number.pipe(S.filter(isNatural)),
      union: S.Union(S.String, S.Number),
      tagged: S.Union(...taggedMembers(S)),
      tags: S.optionalWith(S.Array(S.String), { default: () => [] }),
      tuple: S.Tuple(S.String, S.Number),
      record: S.Record({ key: S.String, value: S.Number }),
      map: S.ReadonlyMapFromSelf({ key: S.String, value: S.Number }),
      set: S.ReadonlySetFromSelf(S.String)
    },
    objects: {
      ...standardized(objects, (schema) => S.standardSchemaV1(schema)),
      strict: (shape) => excess("error", S.Struct(shape)),
      loose: (shape) => excess("preserve", S.Struct(shape)),
      looseChecked: (shape) => excess("preserve", S.Struct(shape).pipe(S.filter(hasValidNote)))
    }
  }
}
