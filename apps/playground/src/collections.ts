/** Two small related collections, for the dashboard's Collections tab and for a join in `ctl sql`. */
import { makeKv, RawClient, TxnClient } from "@reefkv/client"
import {
  clusterLeaseMs,
  collection,
  type Database,
  isTransient,
  KvError,
  makeDatabase,
  makeWarn,
  readShape,
  type StoredShape,
  unchecked
} from "@reefkv/database"
import { StartError } from "@reefkv/node"
import { Effect } from "effect"
import { type City, readCities } from "./cities.ts"

const populationMin = 2_000_000
/** How often the fill is repeated after a timeout or a lost answer. */
const repeatsMax = 3

const countryIndexes = ["country"] as const
const cityIndexes = ["city", "code"] as const

// The prefix keeps the plain names free for programs that are tried on this cluster.
const countries = collection("demo_countries", {
  key: [String],
  value: unchecked<{ code: string; country: string }>(),
  index: countryIndexes
})
const cities = collection("demo_cities", {
  key: [Number],
  value: unchecked<{ city: string; code: string; population: number }>(),
  index: cityIndexes
})

/** A start that was interrupted leaves no shape, or one with some of the indexes. Any other shape is the user's. */
const isOfSample = (shape: StoredShape | undefined, key: string, indexes: ReadonlyArray<string>): boolean =>
  shape === undefined ||
  (shape.key.join() === key &&
    shape.migrations === 0 &&
    shape.unique.length === 0 &&
    shape.index.every((name) => indexes.includes(name)))

/**
 * Writes all rows in one transaction, and only while both collections are empty. So a later call completes what an
 * interrupted one has begun, and never changes rows that the user has edited. A shape does not prove that there are
 * rows, because it is stored before them.
 */
export const fillCollections = async (db: Database, all: Iterable<City>): Promise<void> => {
  const shapes = await Promise.all([countries, cities].map(({ name }) => readShape(db.raw.snapshot(), name)))
  if (!isOfSample(shapes[0], "string", countryIndexes) || !isOfSample(shapes[1], "number", cityIndexes)) return
  // Release 0.13 has filled both collections, but without indexes. An index that the user has dropped stays dropped.
  if (shapes.every((shape) => shape !== undefined && (shape.dropped ?? []).length === 0))
    await Promise.all([db.indexed(countries), db.indexed(cities)])
  const large: Array<City> = []
  for (const city of all) if (city.population >= populationMin) large.push(city)
  large.sort((a, b) => b.population - a.population)
  const codes = new Set(large.map(({ country }) => country))
  const names = new Intl.DisplayNames("en", { type: "region" })
  await db.transaction(async (tx) => {
    if ((await tx.in(countries).count()) + (await tx.in(cities).count()) > 0) return
    await Promise.all([
      ...Array.from(codes, (code) => tx.in(countries).put([code], { code, country: names.of(code) ?? code })),
      ...large.map(({ country: code, name: city, population }, i) =>
        tx.in(cities).put([i + 1], { city, code, population })
      )
    ])
  })
}

/** A conflict is with the locks of a process that was killed, or of an attempt whose answer was lost. */
const mayPass = (error: unknown): boolean =>
  isTransient(error) || (error instanceof KvError && (error.reason === "undetermined" || error.reason === "conflict"))

/**
 * Repeats `fill` after a timeout. If the cluster stays unavailable, the start fails, as it does during the load. Other
 * errors come from what the user has stored under these names, and must not keep the user's data from being served.
 */
export const fillPatiently = (fill: () => Promise<void>, warn: (line: string) => void) =>
  Effect.tryPromise(fill).pipe(
    Effect.retry({ while: ({ cause }) => mayPass(cause), times: repeatsMax }),
    Effect.catch(({ cause }) => {
      const message = `the sample collections were not filled: ${cause}`
      return mayPass(cause) ? Effect.fail(new StartError({ message })) : Effect.sync(() => warn(`warning: ${message}`))
    })
  )

export const addCollections = Effect.fnUntraced(function* (warn: (line: string) => void) {
  // The clients stay open for the load and the transfers.
  const store = makeKv({ raw: yield* RawClient, txn: yield* TxnClient }, async () => {})
  yield* fillPatiently(async () => {
    await using db = makeDatabase(store, { leaseMs: clusterLeaseMs, onEvent: makeWarn() })
    await fillCollections(db, readCities())
  }, warn)
})
