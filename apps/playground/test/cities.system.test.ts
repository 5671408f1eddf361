/** The data set that `bun start` loads. */
import { expect, test } from "bun:test"
import { readCities } from "../src/cities.ts"

test("the cities have the properties of the package's own list, in the same order", () => {
  const cities = Array.from(readCities())
  expect(cities).toHaveLength(135_233)
  expect(JSON.stringify(cities[5000])).toBe(
    '{"name":"Phillip","country":"AU","featureCode":"PPL","adminCode":"02","population":1909,"lat":-31.13333,"lon":150.85}'
  )
  // Far from the start, because each position is relative to the one before.
  expect(JSON.stringify(cities.at(-1))).toBe(
    '{"name":"Chitungwiza","country":"ZW","featureCode":"PPL","adminCode":"10","population":340360,"lat":-18.01274,"lon":31.07555}'
  )
})
