/** A schema that can read the input fields that it strips gets their values. Other schemas retain nothing of them. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { scope, type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { batchInputBytesMax } from "../../../src/collections/bulk/LoadBatch.ts"
import { declaredNamesOf } from "../../../src/schemas/validation/declaredNames.ts"

let world: VirtualStore
let db: Database
let seen: Array<unknown>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  seen = []
})
afterEach(() => world.close())

const define = (value) => collection("users", { key: [Number], value, index: ["email"] })
const looks = (input): boolean => {
  if (input.repeated !== undefined) seen.push(input.repeated)
  return true
}
const stripping = (fields) => type({ "+": "delete", ...fields })
const lookingField = type("string").narrow((_, { root }) => looks(root))
const fallback = (input) => looks(input) && { email: input.email }

describe.each([
  ["a filter of arktype", stripping({ email: "string" }).filter(looks)],
  ["a filter in a union", stripping({ email: "string" }).filter(looks).or("null")],
  ["a narrow of a field", stripping({ email: lookingField })],
  ["a morph of a field", stripping({ email: type("string").pipe((text, { root }) => looks(root) && text) })],
  ["a narrow in a scope", scope({ user: { "+": "delete", email: lookingField, "boss?": "user" } }).export().user],
  [
    "a refinement with when",
    z.union([z.string().refine(looks, { when: () => true }), z.object({ email: z.string() })])
  ],
  [
    "a raw check of another member",
    v.union([
      v.pipe(
        v.string(),
        v.rawCheck(({ dataset }) => looks(dataset.value))
      ),
      v.object({ email: v.string() })
    ])
  ],
  [
    "a check of an empty struct",
    S.toStandardSchemaV1(
      S.Union([S.Struct({}).check(S.makeFilter((input) => !looks(input))), S.Struct({ email: S.String })])
    )
  ],
  [
    "a wrapped catch",
    z
      .object({ email: z.number() })
      .catch(({ value }) => fallback(value))
      .nullable()
  ],
  [
    "a wrapped fallback",
    v.nullable(v.fallback(v.object({ email: v.number() }), ({ issues }) => fallback(issues[0].path[0].input)))
  ],
  [
    "a check of the encoded value",
    S.toStandardSchemaV1(S.flip(S.Struct({ email: S.String }).check(S.makeFilter(looks))))
  ]
])("%s", (_, schema) => {
  test("sees the real value in a put over a row with unknown fields", async () => {
    await db.in(define(unchecked())).put([1], { email: "a@example.org", nick: "a" })
    await db.in(define(schema)).put([1], { email: "b@example.org", repeated: "b@example.org" })
    expect(new Set(seen)).toEqual(new Set(["b@example.org"]))
    expect(await db.in(define(unchecked())).get(1)).toEqual({ email: "b@example.org", nick: "a" })
  })

  test("ends a batch of load at the bound of retained input", async () => {
    const repeated = "x".repeat(batchInputBytesMax / 2)
    const counts = []
    const rows = [1, 2, 3, 4].map((id) => [[id], { email: "a@example.org", repeated }])
    await db.in(define(schema)).load(rows, { overwrite: true, onProgress: (count) => void counts.push(count) })
    expect(counts).toEqual([2, 4])
  })
})

test("a check before a pipe sees the real value", async () => {
  const schema = z.custom(looks).pipe(z.object({ email: z.string() }))
  await db.in(define(schema)).put([1], { email: "b@example.org", repeated: "b@example.org" })
  expect(new Set(seen)).toEqual(new Set(["b@example.org"]))
})

test.each([
  ["arktype", stripping({ email: "string.email" })],
  ["zod", z.object({ email: z.string() }).refine(looks).nullable()],
  ["valibot", v.pipe(v.object({ email: v.string() }), v.check(looks))],
  ["Effect", S.toStandardSchemaV1(S.Struct({ email: S.String }).check(S.makeFilter(looks)))]
])("a schema of %s whose checks get only its output needs no other fields", async (_, schema) => {
  await db.in(define(unchecked())).put([1], { email: "a@example.org", nick: "a" })
  await db.in(define(schema)).put([1], { email: "b@example.org", repeated: "b@example.org" })
  expect([seen, declaredNamesOf(schema)]).toEqual([[], new Set(["email"])])
})
