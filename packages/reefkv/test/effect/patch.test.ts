/** A patch decodes with a changed copy of an Effect schema. package.system.test.ts runs these tests on the built package too. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import * as own from "effect"
import * as earlier from "effect41"
import { collection, type Database, open } from "../../src/index.ts"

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
  const tableOf = (schema) =>
    db.in(collection(`rows${tables++}`, { key: [Number], value: S.toStandardSchemaV1(schema) }))
  const decodedWith = (decode) => S.decode({ decode, encode: SchemaGetter.passthrough() })
  const born = S.DateFromString
  const [input, stored] = [{ born: "1990-01-01" }, { born: new Date("1990-01-01") }]

  const withConstructorDefault = S.optionalKey(S.String).pipe(S.withConstructorDefault(Effect.succeed("made")))
  const Tree = S.Struct({
    size: S.NumberFromString,
    children: S.Array(S.suspend((): own.Schema.Codec<unknown> => Tree))
  })
  const doubledLater = SchemaGetter.transformEffect((n: number) => Effect.promise(async () => n * 2))

  test.each([
    ["an unchanged value", S.Number, 2, 2],
    ["null", S.NullOr(S.String), null, null],
    ["a transformation", S.NumberFromString, "2", 2],
    ["an asynchronous transformation", S.Number.pipe(decodedWith(doubledLater)), 2, 4],
    ["a tuple", S.Tuple([S.String, S.optionalKey(S.NumberFromString)]), ["a"], ["a"]],
    ["a record", S.Record(S.String, S.NumberFromString), { a: "1" }, { a: 1 }],
    ["a map", S.ReadonlyMap(S.String, S.NumberFromString), new Map([["a", "1"]]), new Map([["a", 1]])],
    ["a template literal", S.TemplateLiteral(["id-", S.Number]), "id-7", "id-7"],
    [
      "a union",
      S.Union([S.TaggedStruct("A", {}), S.TaggedStruct("B", { born })]),
      { _tag: "B", ...input },
      { _tag: "B", ...stored }
    ],
    [
      "a recursive schema",
      Tree,
      { size: "1", children: [{ size: "2", children: [] }] },
      { size: 1, children: [{ size: 2, children: [] }] }
    ],
    ["a decoding default", S.Struct({ a: S.String.pipe(S.withDecodingDefault(Effect.succeed("x"))) }), {}, { a: "x" }],
    ["a constructor default, which decoding ignores", S.Struct({ a: withConstructorDefault }), {}, {}]
  ])("a patch beside a transformed field decodes %s", async (_, field, given, decoded) => {
    const table = tableOf(S.Struct({ born, field: S.optionalKey(field), absent: withConstructorDefault }))
    await table.put([1], input)
    expect(await table.patch([1], { field: given })).toStrictEqual({ ...stored, field: decoded })
    expect(await table.get([1])).toStrictEqual({ ...stored, field: decoded })
  })

  test.each([
    [{ visits: "many" }, { path: ["visits"], message: "Expected number" }],
    [{ visits: -1 }, { path: ["visits"], message: "must not be negative" }],
    [{ visits: 1990 }, { path: [], message: "too many visits for this year" }],
    [{ state: {} }, { path: ["state", "_tag"], message: "Missing key" }]
  ])("a patch beside a transformed field refuses %j", async (fields, issue) => {
    const table = tableOf(
      S.Struct({
        born,
        visits: S.Number.check(S.isGreaterThanOrEqualTo(0, { message: "must not be negative" })),
        state: S.optionalKey(S.TaggedStruct("Active", {}))
      }).check(S.makeFilter((row) => row.visits < row.born.getUTCFullYear() || "too many visits for this year"))
    )
    await table.put([1], { ...input, visits: 1 })
    expect(await table.patch([1], fields).catch((error) => error)).toMatchObject({
      reason: "invalid-value",
      issues: [issue]
    })
    expect(await table.get([1])).toEqual({ ...stored, visits: 1 })
  })

  test("a patch of a union's member keeps its transformed field", async () => {
    const table = tableOf(S.Union([S.TaggedStruct("Guest", {}), S.TaggedStruct("User", { born, visits: S.Number })]))
    await table.put([1], { _tag: "User", ...input, visits: 1 })
    expect(await table.patch([1], { visits: 2 })).toStrictEqual({ _tag: "User", ...stored, visits: 2 })
  })
})
