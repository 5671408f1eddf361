/** Schemas that drop fields. Each has a value that it keeps whole, and one of which it would drop the named part. */
import { type } from "arktype"
import { Schema, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { collection } from "../../../reefkv/src/index.ts"

const item = z.object({ a: z.number() })
const [good, bad] = [{ a: 1 }, { a: 1, b: 2 }]
const tagged = [item.extend({ t: z.literal("x") }), z.object({ t: z.literal("y"), b: z.number() })] as const
const untagged = z.union([item, z.object({ b: z.number() })])
const longer = item.extend({ b: z.number().max(1) })
const withSum = (one) => ({ ...one, sum: one.a + (one.b ?? 0) })
const [vItem, eItem] = [{ a: v.number() }, { a: Schema.Number }]
const eSum = (members) =>
  Schema.Union(members).pipe(
    Schema.decodeTo(Schema.Unknown, {
      decode: SchemaGetter.transform(withSum),
      encode: SchemaGetter.forbidden(() => "")
    })
  )
const eLonger = Schema.Struct({ ...eItem, b: Schema.Number.check(Schema.isLessThan(2)) })
/** Only the longer member takes its `b`, and that does not change the sum. */
const whole = { a: 1, b: 0 }

const parts = {
  nested: [item, good, bad, "b"],
  strict: [item.strict(), good, bad, "b"],
  optional: [item.nullish(), good, bad, "b"],
  array: [z.array(item), [good], [good, bad], "1.b"],
  record: [z.record(z.string(), item), { k: good }, { k: bad }, "k.b"],
  set: [z.set(item), [good], [bad], "0.b"],
  map: [z.map(z.string(), item), { k: good }, { k: bad }, "0.b"],
  inLoose: [z.looseObject({ k: item }), { k: good, more: bad }, { k: bad }, "k.b"],
  tagged: [z.discriminatedUnion("t", tagged), { t: "y", b: 2 }, { t: "x", ...bad }, "b"],
  untagged: [untagged, { b: 2 }, bad, "b"],
  firstMatch: [z.union([item, item.extend({ b: z.number() })]), good, bad, "b"],
  transformed: [untagged.transform((one) => ({ ...one })), good, bad, "b"],
  transformedFirstMatch: [z.union([item, longer]).transform(withSum), good, whole, "b"],
  transformedSecondMatch: [z.union([longer, item]).transform(withSum), whole, bad, "b"],
  transformedFallback: [z.union([longer, item]).catch(good).transform(withSum), whole, bad, "b"],
  transformedMembers: [z.union([longer.transform(withSum), item.transform(withSum)]), whole, bad, "b"],
  inTransformed: [z.array(z.union([longer, item])).transform((all) => all.map(withSum)), [whole], [good, bad], "1.b"],
  transformedSide: [
    z
      .union([longer, item])
      .and(z.object({ c: z.number() }))
      .transform(withSum),
    { ...whole, c: 3 },
    { ...bad, c: 3 },
    "b"
  ],
  intersection: [item.and(z.object({ c: z.number() })), { ...good, c: 3 }, { ...bad, c: 3 }, "b"],
  orDate: [z.union([z.date(), item]), good, bad, "b"]
}

const other = { version: 1, vendor: "other", validate: ({ part }) => ({ value: { part: { a: part.a } } }) }
const wholes = {
  ...Object.fromEntries(Object.entries(parts).map(([name, [part, ...rest]]) => [name, [z.object({ part }), ...rest]])),
  valibot: [v.object({ part: v.object({ a: v.number() }) }), good, bad, "b"],
  tuple: [v.object({ part: v.tuple([v.number()]) }), [1], [1, 2], "1"],
  arktype: [type({ part: { "+": "delete", a: "number" } }), good, bad, "b"],
  effect: [Schema.toStandardSchemaV1(Schema.Struct({ part: Schema.Struct({ a: Schema.Number }) })), good, bad, "b"],
  valibotUnion: [
    v.object({
      part: v.pipe(v.union([v.object({ ...vItem, b: v.literal(0) }), v.object(vItem)]), v.transform(withSum))
    }),
    whole,
    bad,
    "b"
  ],
  effectUnion: [
    Schema.toStandardSchemaV1(Schema.Struct({ part: eSum([eLonger, Schema.Struct(eItem)]) })),
    whole,
    bad,
    "b"
  ],
  other: [{ "~standard": other }, good, bad, "b"]
}

export const samples = () => Object.entries(wholes).map(([name, [, ...rest]]) => [name, ...rest])

export const all = Object.fromEntries(
  Object.entries(wholes).map(([name, [value]]) => [name, collection(name, { key: [Number], value })])
)

export const events = collection("events", { key: [Number], value: z.discriminatedUnion("t", tagged) })

export const generated = collection("generated", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: z.object({ id: z.int(), part: parts.firstMatch[0] })
})

const renamed = ({ zip, ...others }) => ({ postcode: zip, ...others })

export const addresses = collection("addresses", {
  key: [Number],
  keyFields: ["id"],
  value: z.object({
    id: z.int(),
    home: z.preprocess(renamed, z.object({ postcode: z.string().optional() })).optional()
  })
})
