import * as v from "valibot"
import { generatedDate } from "../side/virtualClock.ts"
import { hasTeam, hasValidNote, isNatural, orZero, rounded, withSlug, withTeamOfNote } from "./fields.ts"
import type { Library } from "./libraries.ts"

export const valibot: Library = {
  fields: {
    string: v.string(),
    number: v.number(),
    boolean: v.boolean(),
    bigint: v.bigint(),
    date: v.date(),
    bytes: v.instance(Uint8Array),
    choice: v.picklist(["free", "paid"]),
    unknown: v.unknown(),
    optional: v.optional(v.string()),
    nullable: v.nullable(v.string()),
    defaulted: v.optional(v.number(), 5),
    generated: v.optional(v.date(), generatedDate),
    preprocessed: v.pipe(v.optional(v.unknown(), null), v.transform(orZero), v.number()),
    coerced: v.pipe(v.unknown(), v.transform(Number), v.number()),
    coercedText: v.pipe(v.nullish(v.unknown()), v.transform(String), v.string()),
    caught: v.fallback(v.pipe(v.number(), v.minValue(0)), 0),
    trimmed: v.pipe(v.string(), v.trim()),
    rounded: v.pipe(v.number(), v.transform(rounded)),
    parsed: v.union([
      v.date(),
      v.pipe(
        v.string(),
        v.transform((text) => new Date(text))
      )
    ]),
    piped: v.pipe(
      v.string(),
      v.transform((text) => text.toUpperCase()),
      v.string()
    ),
    filled: v.pipe(
      v.optional(v.string()),
      v.transform((text) => text ?? "none"),
      v.string()
    ),
    refined: v.pipe(v.number(), v.check(isNatural)),
    union: v.union([v.string(), v.number()]),
    tagged: v.variant("type", [
      v.object({ type: v.literal("card"), last: v.number() }),
      v.object({ type: v.literal("cash") })
    ]),
    tags: v.optional(v.array(v.string()), () => []),
    tuple: v.tuple([v.string(), v.number()]),
    nested: v.object({ city: v.string(), zip: v.exactOptional(v.number()) }),
    lines: v.array(v.object({ id: v.number(), count: v.number() })),
    record: v.record(v.string(), v.number()),
    map: v.map(v.string(), v.number()),
    set: v.set(v.string())
  },
  objects: {
    plain: (shape) => v.object(shape),
    strict: (shape) => v.strictObject(shape),
    loose: (shape) => v.looseObject(shape),
    catchall: (shape) => v.objectWithRest(shape, v.any()),
    lazy: (shape) =>
      v.lazy((input) => v.object(typeof input?.note === "string" ? { ...shape, note: v.string() } : shape)),
    union: (shape) => v.union([v.object({ ...shape, note: v.string() }), v.object(shape)]),
    intersection: (shape) => v.intersect([v.object(shape), v.object({ extra: v.optional(v.unknown()) })]),
    refined: (shape) => v.pipe(v.object(shape), v.check(hasTeam)),
    awaited: (shape) =>
      v.pipeAsync(
        v.objectAsync(shape),
        v.checkAsync(async (row) => hasTeam(row))
      ),
    transformed: (shape) => v.pipe(v.object(shape), v.transform(withSlug)),
    preprocessed: (shape) => v.pipe(v.unknown(), v.transform(withTeamOfNote), v.object(shape)),
    inputChecked: (shape) => v.pipe(v.custom(hasValidNote), v.object(shape)),
    looseChecked: (shape) => v.pipe(v.looseObject({}), v.check(hasValidNote), v.object(shape))
  }
}
