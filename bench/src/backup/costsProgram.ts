/**
 * One measurement of costs.ts: a base, then one write a second, then a restore. The store and its writer run on the virtual
 * time of the tests. It prints the result as JSON. Each checkout runs its own copy of this program.
 */
import { join } from "node:path"
import { type Archive, embeddedEndpoint, makeMemoryArchive, restoreAt, runWriter } from "@reefkv/backup"
import { makeKv } from "@reefkv/client"
import { makeEmbeddedClient } from "@reefkv/embedded"
import { firstNotBelow } from "@reefkv/wire"
import { Effect, Option, type Scope, Stream } from "effect"
import { collection, type Database, unchecked } from "reefkv"
import { seedDefault, seededRandom } from "../process/seeded.ts"
import type { Usage } from "./costs.ts"

const [root = "", ...counts] = process.argv.slice(2)
const [rowsInBase = 0, seconds = 0, rowsPerWrite = 1] = counts.map(Number)

interface VirtualTime {
  readonly store: { close(): Promise<void> }
  run<A, E>(effect: Effect.Effect<A, E, Scope.Scope>): Promise<A>
  process(options: object, store: object): Database
}
const time: VirtualTime = await (await import(join(root, "tests/product/virtualStore.ts"))).virtualStore()
await time.store.close()

const namesPerPage = 1_000
const memory = makeMemoryArchive()
const { objects, requests } = memory
/** The archive in memory sorts all names for each list, which is too slow for a day. */
const names: Array<string> = []
const placeOf = (name: string): number => firstNotBelow(names.length, (at) => names[at]! < name)
const archive: Archive = {
  ...memory,
  create: (name, content) =>
    Effect.tap(memory.create(name, content), (answer) =>
      Effect.sync(() => answer === "created" && names.splice(placeOf(name), 0, name))
    ),
  delete: (name) =>
    Effect.map(memory.delete(name), () => {
      if (names[placeOf(name)] === name) names.splice(placeOf(name), 1)
    }),
  list: (prefix, { after = "", limit = Number.POSITIVE_INFINITY } = {}) =>
    Stream.paginate(after, (last) =>
      Effect.sync(() => {
        requests.list++
        const first = Math.max(placeOf(prefix), placeOf(`${last}\0`))
        const page = names.slice(first, first + Math.min(limit, namesPerPage)).filter((name) => name.startsWith(prefix))
        const listed = page.map((name) => ({ name, bytes: objects.get(name)?.length ?? 0 }))
        return [listed, Option.fromUndefinedOr(page[namesPerPage - 1])] as const
      })
    ).pipe(Stream.take(limit))
}

const orders = collection("orders", { key: [Number], value: unchecked<object>() })
const random = seededRandom(seedDefault)
const some = (count: number): number => Math.floor(random() * count)
const order = () => ({
  reference: Array.from({ length: 4 }, () => some(2 ** 32).toString(16)).join("-"),
  customer: `user${some(50_000)}@example.org`,
  status: "paid",
  items: [1, 2, 3].map(() => ({ article: `SKU-${some(5_000)}`, quantity: some(4), cents: some(9_999) }))
})
const openStore = Effect.gen(function* () {
  const clients = yield* makeEmbeddedClient({})
  const table = time
    .process(
      {},
      makeKv(clients, async () => {})
    )
    .in(orders)
  return { table, endpoint: yield* embeddedEndpoint(clients, clients.embedded) }
})
const allRequests = (): number => Object.values(requests).reduce((sum, count) => sum + count)

const measure = Effect.gen(function* () {
  const { endpoint, table } = yield* openStore
  let rows = 0
  const write = (length: number) =>
    Effect.promise(() => table.putMany(Array.from({ length }, () => [[rows++], order()] as const)))
  while (rows < rowsInBase) yield* write(1_000)
  yield* Effect.scoped(
    Effect.gen(function* () {
      const { flush } = yield* runWriter(endpoint, archive, { keepMs: 30 * 86_400_000 })
      yield* flush
      for (let second = 0; second < seconds; second++) yield* Effect.delay(write(rowsPerWrite), 1_000)
      yield* flush
    })
  )
  const [ofWriter, before] = [{ ...requests }, allRequests()]
  const restored = yield* openStore
  yield* restoreAt(archive, restored.endpoint)
  if ((yield* Effect.promise(() => restored.table.count())) !== rows) throw new Error("rows are missing")
  const bytes = [...objects.values()].reduce((sum, { length }) => sum + length, 0)
  const usage: Usage = { ...ofWriter, objects: objects.size, megabytes: bytes / 1e6, restore: allRequests() - before }
  return usage
})
console.log(JSON.stringify(await time.run(Effect.scoped(measure))))
process.exit()
