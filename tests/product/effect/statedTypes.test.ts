/** The checks of migrations and of search values read the output types of each supported version of Effect. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { Effect, Schema as S4 } from "effect"
import { Either as Either3, Schema as S3 } from "effect3"
import { Effect as Effect41, Schema as S41 } from "effect41"
import { collection, type Database, unchecked } from "../../../packages/reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const [date, invalidDate] = [new Date(0), new Date(Number.NaN)]

/** Repairs a row for each result of a migration, and returns the broken field of each, or null if it was stored. */
const brokenFields = async (value, results) => {
  const old = db.in(collection("rows", { key: [Number], value: unchecked() }))
  await old.putMany(results.map((_, at) => [[at], { at }]))
  const rows = collection("rows", { key: [Number], value, migrations: [({ at }) => results[at]] })
  const { examples } = await db.checkIndexes(rows, { repair: true })
  return results.map((_, at) => examples.find(({ key }) => key[0] === at)?.field ?? null)
}

const ofEffect4 = (S, { succeed }) => ({
  S,
  standard: S.toStandardSchemaV1,
  defaulted: S.String.pipe(S.withDecodingDefaultKey(succeed("free"))),
  Date: S.DateFromString
})

describe.each([
  [
    "Effect 3",
    {
      S: S3,
      standard: S3.standardSchemaV1,
      defaulted: S3.optionalWith(S3.String, { default: () => "free" }),
      Date: S3.Date
    }
  ],
  ["the bundled Effect", ofEffect4(S4, Effect)],
  ["Effect 4.1", ofEffect4(S41, Effect41)]
])("%s", (_, { Date: DateField, defaulted, S, standard }) => {
  class Price extends S.Class("Price")({ cents: S.Int, plan: defaulted }) {}

  test("a repair checks the fields of a class", async () => {
    const results = [{ cents: 1 }, { cents: Number.NaN }, {}, { cents: 1, plan: 2 }]
    expect(await brokenFields(standard(Price), results)).toEqual([null, "cents", "cents", "plan"])
  })

  test("a repair checks the fields of a nested class", async () => {
    const results = [{ price: { cents: 1 } }, { price: { cents: "1" } }, {}]
    expect(await brokenFields(standard(S.Struct({ price: Price })), results)).toEqual([null, "price.cents", "price"])
  })

  test("a field with a default may be missing beside a transformed field", async () => {
    const value = standard(S.Struct({ at: DateField, plan: defaulted }))
    const results = [{ at: date }, { at: date, plan: 1 }, { at: invalidDate }, { at: 0 }, {}]
    expect(await brokenFields(value, results)).toEqual([null, "plan", "at", "at", "at"])
  })

  test("a nested field with a default may be missing too", async () => {
    const lines = S.Array(S.Struct({ at: DateField, plan: defaulted }))
    const results = [{ lines: [{ at: date }] }, { lines: [{ plan: "paid" }] }]
    expect(await brokenFields(standard(S.Struct({ lines, plan: defaulted })), results)).toEqual([null, "lines.0.at"])
  })

  test("a text as the bound of a date index is refused, also in a class", async () => {
    class Sale extends S.Class("Sale")({ at: DateField }) {}
    for (const [name, schema] of Object.entries({ struct: S.Struct({ at: DateField }), class: Sale })) {
      const sales = db.in(collection(name, { key: [Number], value: standard(schema), index: ["at"] }))
      for (const from of [date, 0]) expect(await sales.listBy("at", { from }).count()).toBe(0)
      expect(() => sales.listBy("at", { from: date.toISOString() })).toThrow("the schema gives at the type date")
    }
  })
})

const renamed = S3.Struct({ a: S3.optionalWith(S3.Int, { default: () => 0 }).pipe(S3.fromKey("b")), at: S3.Date })

test.each([
  ["Int", S3.Int, 1.5, Number.NaN],
  ["Finite", S3.Finite, Number.POSITIVE_INFINITY, Number.NaN],
  ["NonNaN", S3.NonNaN, 1, Number.NaN],
  ["JsonNumber", S3.JsonNumber, 1, Number.NaN],
  ["a refined Int", S3.Int.pipe(S3.positive()), -1, Number.NaN],
  ["a refined Number", S3.Number.pipe(S3.filter(() => false)), Number.NaN, "1"],
  ["DateFromSelf", S3.DateFromSelf, invalidDate, "1970-01-01"],
  ["Map", S3.Map({ key: S3.String, value: S3.Int }), new Map([["a", 1]]), [["a", 1]]],
  ["Set", S3.Set(S3.Int), new Set([1]), [1]],
  ["a renamed field with a default", renamed, { at: date }, 1]
])("a repair knows the basic type of %s in Effect 3", async (_, field, passing, broken) => {
  const value = S3.standardSchemaV1(S3.Struct({ field }))
  expect(await brokenFields(value, [{ field: passing }, { field: broken }])).toEqual([null, "field"])
})

test("a field with a fallback of Effect 3 may be missing", async () => {
  const visits = S3.Number.annotations({ decodingFallback: () => Either3.right(0) })
  const value = S3.standardSchemaV1(S3.Struct({ name: S3.String, visits }))
  expect(await brokenFields(value, [{ name: "a" }, { name: "a", visits: null }, {}])).toEqual([null, null, "name"])
})
