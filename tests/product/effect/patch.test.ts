/** A patch decodes with a changed copy of an Effect schema. package.system.test.ts runs these tests on the built package too. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import * as own from "effect"
import * as earlier from "effect41"
import { collection, type Database, open, unchecked } from "../../../packages/reefkv/src/index.ts"

let db: Database
beforeAll(async () => {
  db = await open({ onEvent: () => {} })
})
afterAll(() => db.close())

let tables = 0

describe.each([
  ["the version of the package", own],
  ["an earlier version", earlier]
])("Effect in %s", (_, library) => {
  const { Effect, Schema: S, SchemaGetter } = library as typeof own
  /** A table whose row 1 an earlier schema has written. */
  const tableOf = async (schema, row) => {
    const name = `rows${tables++}`
    await db.in(collection(name, { key: [Number], value: unchecked() })).put([1], row)
    return db.in(collection(name, { key: [Number], value: S.toStandardSchemaV1(schema) }))
  }
  const decodedWith = (decode) => S.decode({ decode, encode: SchemaGetter.passthrough() })
  const born = S.Date.check(S.makeFilter((date) => date.getUTCFullYear() >= 2000))
  const stored = { born: new Date("1990-01-01") }
  const numeric = S.Union([S.Number, S.NumberFromString])

  const withConstructorDefault = S.optionalKey(S.String).pipe(S.withConstructorDefault(Effect.succeed("made")))
  const Tree = S.Struct({
    size: numeric,
    children: S.Array(S.suspend((): own.Schema.Codec<unknown> => Tree))
  })
  const cappedLater = SchemaGetter.transformEffect((n: number) => Effect.promise(async () => Math.max(n, 4)))

  test.each([
    ["an unchanged value", S.Number, 2, 2],
    ["null", S.NullOr(S.String), null, null],
    ["a transformation", numeric, "2", 2],
    ["an asynchronous transformation", S.Number.pipe(decodedWith(cappedLater)), 2, 4],
    ["a tuple", S.Tuple([S.String, S.optionalKey(numeric)]), ["a"], ["a"]],
    ["a record", S.Record(S.String, numeric), { a: "1" }, { a: 1 }],
    ["a map", S.ReadonlyMap(S.String, numeric), new Map([["a", "1"]]), new Map([["a", 1]])],
    ["a template literal", S.TemplateLiteral(["id-", S.Number]), "id-7", "id-7"],
    [
      "a union",
      S.Union([S.TaggedStruct("A", {}), S.TaggedStruct("B", { size: numeric })]),
      { _tag: "B", size: "1" },
      { _tag: "B", size: 1 }
    ],
    [
      "a recursive schema",
      Tree,
      { size: "1", children: [{ size: "2", children: [] }] },
      { size: 1, children: [{ size: 2, children: [] }] }
    ],
    ["a decoding default", S.Struct({ a: S.String.pipe(S.withDecodingDefault(Effect.succeed("x"))) }), {}, { a: "x" }],
    ["a constructor default, which decoding ignores", S.Struct({ a: withConstructorDefault }), {}, {}]
  ])("a patch beside an invalid field decodes %s", async (_, field, given, decoded) => {
    const table = await tableOf(S.Struct({ born, field: S.optionalKey(field), absent: withConstructorDefault }), stored)
    expect(await table.patch([1], { field: given })).toStrictEqual({ ...stored, field: decoded })
    expect(await table.get([1])).toStrictEqual({ ...stored, field: decoded })
  })

  test.each([
    [{ visits: "many" }, { path: ["visits"], message: "Expected number" }],
    [{ visits: -1 }, { path: ["visits"], message: "must not be negative" }],
    [{ visits: 1990 }, { path: [], message: "too many visits for this year" }],
    [{ state: {} }, { path: ["state", "_tag"], message: "Missing key" }]
  ])("a patch beside an invalid field refuses %j", async (fields, issue) => {
    const table = await tableOf(
      S.Struct({
        born,
        visits: S.Number.check(S.isGreaterThanOrEqualTo(0, { message: "must not be negative" })),
        state: S.optionalKey(S.TaggedStruct("Active", {}))
      }).check(S.makeFilter((row) => row.visits < row.born.getUTCFullYear() || "too many visits for this year")),
      { ...stored, visits: 1 }
    )
    expect(await table.patch([1], fields).catch((error) => error)).toMatchObject({
      reason: "invalid-value",
      issues: [issue]
    })
    expect(await table.get([1])).toEqual({ ...stored, visits: 1 })
  })

  test("a patch of a union's member keeps its invalid field", async () => {
    const table = await tableOf(
      S.Union([S.TaggedStruct("Guest", {}), S.TaggedStruct("User", { born, visits: S.Number })]),
      { _tag: "User", ...stored, visits: 1 }
    )
    expect(await table.patch([1], { visits: 2 })).toStrictEqual({ _tag: "User", ...stored, visits: 2 })
  })
})
