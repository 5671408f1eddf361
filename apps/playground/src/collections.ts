/** Two small related collections, for the dashboard's Collections tab and for a join in `ctl sql`. */
import { makeKv, RawClient, TxnClient } from "@reefkv/client"
import {
  clusterLeaseMs,
  collection,
  type Database,
  makeDatabase,
  makeWarn,
  readShape,
  unchecked
} from "@reefkv/database"
import { Effect } from "effect"
import { type City, readCities } from "./cities.ts"

const populationMin = 2_000_000

// The prefix keeps the plain names free for programs that are tried on this cluster.
const countries = collection("demo_countries", {
  key: [String],
  value: unchecked<{ code: string; country: string }>(),
  index: ["country"]
})
const cities = collection("demo_cities", {
  key: [Number],
  value: unchecked<{ city: string; code: string; population: number }>(),
  index: ["city", "code"]
})

/** Writes no rows if either name is in use: the user may have edited the rows, or have a collection of that name. */
export const fillCollections = async (db: Database, all: Iterable<City>): Promise<void> => {
  const shapes = await Promise.all([countries, cities].map(({ name }) => readShape(db.raw.snapshot(), name)))
  // Release 0.13 has filled both collections, but without indexes. An index that the user has dropped stays dropped.
  if (shapes.every((shape) => shape !== undefined && (shape.dropped ?? []).length === 0))
    await Promise.all([db.indexed(countries), db.indexed(cities)])
  if (shapes.some((shape) => shape !== undefined)) return
  const large: Array<City> = []
  for (const city of all) if (city.population >= populationMin) large.push(city)
  large.sort((a, b) => b.population - a.population)
  const codes = new Set(large.map(({ country }) => country))
  const names = new Intl.DisplayNames("en", { type: "region" })
  await db.transaction((tx) =>
    Promise.all([
      ...Array.from(codes, (code) => tx.in(countries).put([code], { code, country: names.of(code) ?? code })),
      ...large.map(({ country: code, name: city, population }, i) =>
        tx.in(cities).put([i + 1], { city, code, population })
      )
    ])
  )
}

/** The cluster is useful without the collections, so a failure is only a warning. */
export const addCollections = Effect.fnUntraced(function* (warn: (line: string) => void) {
  // The clients stay open for the transfers.
  const store = makeKv({ raw: yield* RawClient, txn: yield* TxnClient }, async () => {})
  yield* Effect.tryPromise(async () => {
    await using db = makeDatabase(store, { leaseMs: clusterLeaseMs, onEvent: makeWarn() })
    await fillCollections(db, readCities())
  }).pipe(
    Effect.catch(({ cause }) => Effect.sync(() => warn(`warning: the sample collections were not filled: ${cause}`)))
  )
})
