/** The sample collections never overwrite what a user has stored. */
import { expect, test } from "bun:test"
import { readShape } from "@reefkv/database"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { fillCollections } from "../src/collections.ts"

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
