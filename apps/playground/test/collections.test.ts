/** The sample collections never overwrite what a user has stored. */
import { expect, test } from "bun:test"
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
