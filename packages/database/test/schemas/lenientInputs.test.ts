/** The check of a migration's result requires a field only if the schema states that its input is required too. */
import { expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import * as mini from "zod/mini"
import { z as z3 } from "zod/v3"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection } from "../../../reefkv/src/index.ts"
import { typeMismatchesIn } from "../../src/schemas/validation/typeMismatches.ts"

let runs = 0
const orZero = (given) => {
  runs += 1
  return given ?? 0
}
const filled = (row) => ({ ...row, visits: orZero(row.visits) })
const decoding = (from, to, decode) =>
  from.pipe(S.decodeTo(to, { decode: SchemaGetter.transform(decode), encode: SchemaGetter.passthrough() }))
const struct = (visits) => S.Struct({ visits })

const candidates = { missing: {}, null: { visits: null }, NaN: { visits: Number.NaN }, number: { visits: 1 } }
const passingIn = (schema) =>
  Object.keys(candidates).filter((name) => typeMismatchesIn(schema, candidates[name]).length === 0)

const ofZod = (name, z) => {
  const row = (visits) => z.object({ visits })
  const piped = (input) => row(input.transform(orZero).pipe(z.number()))
  const whole = (input) => input.transform(filled).pipe(row(z.number()))
  return [
    [`${name}: a preprocess`, row(z.preprocess(orZero, z.number())), ["missing", "null"]],
    [`${name}: a preprocess of the row`, z.preprocess(filled, row(z.number())), ["missing", "null"]],
    [`${name}: a preprocess in a union`, row(z.string().or(z.preprocess(orZero, z.number()))), ["missing", "null"]],
    [`${name}: a pipe from unknown`, piped(z.unknown()), ["missing", "null"]],
    [`${name}: a pipe from a catch`, piped(z.number().catch(0)), ["missing", "null"]],
    [`${name}: a pipe from optional`, piped(z.number().optional()), ["missing"]],
    [`${name}: two pipes from optional`, piped(z.number().optional().transform(orZero).pipe(z.number())), ["missing"]],
    [`${name}: a pipe from nullable`, piped(z.number().nullable()), ["null"]],
    [`${name}: a coercion to a number`, row(z.coerce.number()), ["null"]],
    [`${name}: a pipe from a required text`, piped(z.string()), []],
    [`${name}: a row whose input may lack it`, whole(row(z.number().optional())), ["missing"]],
    [`${name}: a row whose input does not have it`, whole(z.object({})), ["missing", "null"]],
    [`${name}: a row from a record`, whole(z.record(z.string(), z.number())), ["missing"]],
    [`${name}: a row whose input requires it`, whole(row(z.string())), []]
  ]
}

const valibotPipe = (input) => v.object({ visits: v.pipe(input, v.transform(orZero), v.number()) })
const valibotRow = (input) => v.pipe(v.object({ visits: input }), v.transform(filled), v.object({ visits: v.number() }))
const arktypePipe = (input) => type({ visits: type(input).pipe(orZero, type("number")) })
const arktypeRow = (input) => type({ visits: input }).pipe(filled, type({ visits: "number" }))
const effectPipe = (input) => S.toStandardSchemaV1(struct(decoding(input, S.Finite, orZero)))
const effectRow = (input) => S.toStandardSchemaV1(decoding(struct(input), struct(S.Finite), filled))
class Visitor extends S.Class<Visitor>("Visitor")({ visits: S.Finite }) {}

test.each([
  ...ofZod("zod", z),
  ...ofZod("zod 3", z3),
  ["zod: a codec", z.object({ visits: z.codec(z.string().optional(), z.number(), { decode: orZero }) }), ["missing"]],
  ["zod mini", mini.object({ visits: mini.pipe(mini.transform(orZero), mini.number()) }), ["missing", "null"]],
  ["valibot: a pipe from unknown", valibotPipe(v.unknown()), ["missing", "null"]],
  ["valibot: a pipe from undefinedable", valibotPipe(v.undefinedable(v.number())), ["missing"]],
  ["valibot: a row whose input may lack it", valibotRow(v.optional(v.number())), ["missing"]],
  ["valibot: a row whose input requires it", valibotRow(v.string()), []],
  ["arktype: a morph from unknown", arktypePipe("unknown"), ["missing", "null"]],
  ["arktype: a morph from undefined", arktypePipe("number | undefined"), ["missing"]],
  ["arktype: a row whose input may lack it", arktypeRow("number?"), ["missing"]],
  ["arktype: a row whose input requires it", arktypeRow("string"), []],
  ["Effect: a decoding of unknown", effectPipe(S.Unknown), ["missing", "null"]],
  ["Effect: a decoding of undefined", effectPipe(S.UndefinedOr(S.Finite)), ["missing"]],
  ["Effect: a row whose input may lack it", effectRow(S.optionalKey(S.Finite)), ["missing"]],
  ["Effect: a row whose input requires it", effectRow(S.String), []],
  ["Effect: a class", S.toStandardSchemaV1(Visitor), []]
])("%s", (_, schema, excused) => {
  runs = 0
  expect(passingIn(schema)).toEqual([...excused, "number"])
  expect(runs).toBe(0)
})

test.each([z, z3])("a coercion to a text or a boolean accepts a missing input", (z) => {
  const schema = z.object({ note: z.coerce.string(), isNew: z.coerce.boolean(), cents: z.coerce.number() })
  expect(typeMismatchesIn(schema, {}).map(({ path }) => path)).toEqual([["cents"]])
})

test("each element of a tuple has the input at its position", () => {
  const pair = (first) => z.tuple([first, z.number()])
  const schema = pair(z.number().nullable()).transform(filled).pipe(pair(z.number()))
  expect(typeMismatchesIn(schema, [null, null]).map(({ path }) => path)).toEqual([[1]])
})

test("a backfill indexes migrated rows that lack such a field", async () => {
  const world = await virtualStore()
  await using _ = { [Symbol.asyncDispose]: () => world.close() }
  const older = collection("users", { key: [Number], value: z.object({ mail: z.string() }) })
  await world.process().in(older).put([1], { mail: "a@example.org" })
  const users = collection("users", {
    key: [Number],
    value: z.object({ email: z.string(), visits: z.preprocess(orZero, z.number()) }),
    migrations: [({ mail }) => ({ email: mail })],
    index: ["email"]
  })
  const db = world.process()
  await db.indexed(users)
  expect(await db.in(users).by("email", "a@example.org").keys()).toEqual([[1]])
})
