import { generatedDate } from "../side/virtualClock.ts"
import { hasTeam, hasValidNote, isNatural, orZero, rounded, withSlug, withTeamOfNote } from "./fields.ts"
import type { Library } from "./libraries.ts"

/** All three variants of zod write these alike. */
const commonFields = (z) => ({
  string: z.string(),
  number: z.number(),
  boolean: z.boolean(),
  bigint: z.bigint(),
  date: z.date(),
  bytes: z.instanceof(Uint8Array),
  choice: z.enum(["free", "paid"]),
  unknown: z.unknown(),
  optional: z.optional(z.string()),
  nullable: z.nullable(z.string()),
  coerced: z.coerce.number(),
  coercedText: z.coerce.string(),
  union: z.union([z.string(), z.number()]),
  tagged: z.discriminatedUnion("type", [
    z.object({ type: z.literal("card"), last: z.number() }),
    z.object({ type: z.literal("cash") })
  ]),
  tuple: z.tuple([z.string(), z.number()]),
  nested: z.object({ city: z.string(), zip: z.optional(z.number()) }),
  lines: z.array(z.object({ id: z.number(), count: z.number() })),
  record: z.record(z.string(), z.number()),
  map: z.map(z.string(), z.number()),
  set: z.set(z.string())
})

const commonObjects = (z) => ({
  plain: (shape) => z.object(shape),
  strict: (shape) => z.strictObject(shape),
  lazy: (shape) => z.lazy(() => z.object(shape)),
  union: (shape) => z.union([z.object({ ...shape, note: z.string() }), z.object(shape)]),
  intersection: (shape) => z.intersection(z.object(shape), z.object({ extra: z.optional(z.unknown()) }))
})

const classic = (z): Library => ({
  fields: {
    ...commonFields(z),
    defaulted: z.number().default(5),
    generated: z.date().default(generatedDate),
    preprocessed: z.preprocess(orZero, z.number()),
    caught: z.number().min(0).catch(0),
    trimmed: z.string().trim(),
    rounded: z.number().transform(rounded),
    parsed: z.union([z.date(), z.string().transform((text) => new Date(text))]),
    piped: z
      .string()
      .transform((text) => text.toUpperCase())
      .pipe(z.string()),
    filled: z
      .string()
      .optional()
      .transform((text) => text ?? "none")
      .pipe(z.string()),
    refined: z.number().refine(isNatural),
    awaited: z.number().refine(async (number) => isNatural(number)),
    tags: z.array(z.string()).default([])
  },
  objects: {
    ...commonObjects(z),
    loose: (shape) => z.object(shape).passthrough(),
    catchall: (shape) => z.object(shape).catchall(z.any()),
    readonly: (shape) => z.object(shape).readonly(),
    refined: (shape) => z.object(shape).refine(hasTeam),
    awaited: (shape) => z.object(shape).refine(async (row) => hasTeam(row)),
    transformed: (shape) => z.object(shape).transform(withSlug),
    preprocessed: (shape) => z.preprocess(withTeamOfNote, z.object(shape)),
    piped: (shape) => {
      const outputs = Object.fromEntries(Object.keys(shape).map((name) => [name, z.any().optional()]))
      return z.object(shape).pipe(z.object({ ...outputs, note: z.string().default("none") }))
    },
    inputChecked: (shape) => z.any().refine(hasValidNote).pipe(z.object(shape)),
    looseChecked: (shape) => z.object({}).passthrough().refine(hasValidNote).pipe(z.object(shape))
  }
})

export const zod4 = async (): Promise<Library> => classic((await import("zod")).z)

export const zod3 = async (): Promise<Library> => classic((await import("zod/v3")).z)

export const zodMini = async (): Promise<Library> => {
  const z = await import("zod/mini")
  return {
    fields: {
      ...commonFields(z),
      defaulted: z.prefault(z.number(), 5),
      generated: z._default(z.date(), generatedDate),
      preprocessed: z.pipe(z.transform(orZero), z.number()),
      caught: z.catch(z.number().check(z.minimum(0)), 0),
      trimmed: z.string().check(z.trim()),
      rounded: z.number().check(z.overwrite(rounded)),
      parsed: z.union([
        z.date(),
        z.codec(z.string(), z.date(), { decode: (text) => new Date(text), encode: (date) => date.toISOString() })
      ]),
      refined: z.number().check(z.refine(isNatural)),
      tags: z._default(z.array(z.string()), [])
    },
    objects: {
      ...commonObjects(z),
      loose: (shape) => z.looseObject(shape),
      refined: (shape) => z.object(shape).check(z.refine(hasTeam)),
      transformed: (shape) => z.pipe(z.object(shape), z.transform(withSlug)),
      overwritten: (shape) => z.object(shape).check(z.overwrite(withSlug)),
      inputChecked: (shape) => z.pipe(z.custom(hasValidNote), z.object(shape))
    }
  }
}
