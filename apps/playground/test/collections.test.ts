/** The sample collections are completed after an interruption, and never overwrite what a user has stored. */
import { expect, test } from "bun:test"
import { readShape } from "@reefkv/database"
import { Effect } from "effect"
import { collection, KvError, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { fillCollections, fillPatiently } from "../src/collections.ts"

const sample = [
  { name: "Gore", country: "NZ", population: 12_000 },
  { name: "Lima", country: "PE", population: 7_000_000 }
]
const cities = collection("demo_cities", { key: [Number], value: unchecked(), index: ["city", "code"] })
const countries = collection("demo_countries", { key: [String], value: unchecked(), index: ["country"] })

test("the large cities and their countries are filled once", async () => {
  await using db = await open()
  await fillCollections(db, sample)
  expect(await db.in(cities).get([1])).toEqual({ city: "Lima", code: "PE", population: 7_000_000 })
  expect(await db.in(countries).list().toArray()).toEqual([[["PE"], { code: "PE", country: "Peru" }]])
  await db.in(cities).delete([1])
  await fillCollections(db, sample)
  expect(await db.in(cities).count()).toBe(0)
})

test("a user's collection of the same name is left alone", async () => {
  await using db = await open()
  const mine = db.in(collection("demo_cities", { key: [Number], value: unchecked() }))
  await mine.put([1], "mine")
  await fillCollections(db, sample)
  expect([await mine.get([1]), await db.in(countries).count()]).toEqual(["mine", 0])
})

test.each([
  ["another key", { key: [String] }, "a"],
  ["another index", { key: [Number], index: ["name"] }, 1],
  ["a unique index", { key: [Number], unique: ["city"] }, 1],
  ["a migration", { key: [Number], migrations: [{ up: (row) => row }] }, 1]
])("a user's empty collection with %s is left alone", async (_, options, key) => {
  await using db = await open()
  const mine = db.in(collection("demo_cities", { ...options, value: unchecked() }))
  await mine.put([key], { name: "mine", city: "mine" })
  await mine.delete([key])
  await fillCollections(db, sample)
  expect([await mine.count(), await db.in(countries).count()]).toEqual([0, 0])
})

test.each([
  ["one shape", [[countries, "PE"]]],
  [
    "both shapes",
    [
      [countries, "PE"],
      [cities, 1]
    ]
  ]
])("a start that has stored %s and no rows is completed", async (_, begun) => {
  await using db = await open()
  const killed = db.transaction(async (tx) => {
    for (const [definition, key] of begun) await tx.in(definition).put([key], {})
    throw new Error("killed")
  })
  await expect(killed).rejects.toThrow("killed")
  for (const [{ name }] of begun) expect(await readShape(db.raw.snapshot(), name)).toBeDefined()
  await fillCollections(db, sample)
  expect(await db.in(cities).find({ code: "PE" }).toArray()).toMatchObject([[[1], { city: "Lima" }]])
  expect(await db.in(countries).count()).toBe(1)
})

test.each([
  ["deadline", 1, 2, "filled"],
  ["undetermined", 3, 4, "filled"],
  ["unavailable", 9, 4, "error: the sample collections were not filled"],
  ["refused", 1, 1, "warning: the sample collections were not filled"]
])("%s, %d times: the fill is tried %d times", async (reason, failures, expectedTries, expected) => {
  let tries = 0
  let outcome = "filled"
  const fill = async () => {
    if (++tries <= failures) throw new KvError({ reason, message: "failed" })
  }
  const report = (line) => {
    outcome = line
  }
  await Effect.runPromise(
    Effect.catch(fillPatiently(fill, report), ({ message }) => Effect.sync(() => report(`error: ${message}`)))
  )
  expect(outcome).toStartWith(expected)
  expect(tries).toBe(expectedTries)
})

const indexesOf = (db) =>
  Promise.all([cities, countries].map(async ({ name }) => (await readShape(db.raw.snapshot(), name)).index.toSorted()))

test("the collections that 0.13 has filled get their indexes, and a dropped index stays dropped", async () => {
  await using db = await open()
  const plainCities = collection("demo_cities", { key: [Number], value: unchecked() })
  const plainCountries = collection("demo_countries", { key: [String], value: unchecked() })
  await db.in(plainCities).put([1], { city: "Edited", code: "PE" })
  await db.in(plainCountries).put(["PE"], { code: "PE", country: "Peru" })
  await fillCollections(db, sample)
  expect(await indexesOf(db)).toEqual([["city", "code"], ["country"]])
  expect(await db.in(cities).find({ code: "PE" }).toArray()).toEqual([[[1], { city: "Edited", code: "PE" }]])
  await db.dropIndex(plainCities, "city")
  await fillCollections(db, sample)
  expect(await indexesOf(db)).toEqual([["code"], ["country"]])
})
