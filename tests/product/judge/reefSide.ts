/** ReefKV for the programs: an embedded store on virtual time, and an archive in memory. */

import { embeddedEndpoint, makeMemoryArchive, restoreAt } from "@reefkv/backup"
import { guardRestores, makeKv } from "@reefkv/client"
import { Effect, Random } from "effect"
import type { Database, DatabaseTransaction } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"
import { openStore, type Store, startWriter, until } from "../writerWorld.ts"
import { hourMs, makeDefinitions, tickets } from "./items.ts"
import type { Items, Scope, Side } from "./Side.ts"

/** Long enough for each kind of background work to run once. */
const restMs = 65_000

export const reefSide = async (): Promise<Side & AsyncDisposable> => {
  const world = await virtualStore()
  const definitions = makeDefinitions()
  let stores = 0
  const newStore = () => world.run(Random.withSeed(openStore(), ++stores))
  const start = (store: Store): Database => {
    const started = world.process(
      {},
      makeKv(store, async () => {})
    )
    // The first use of a collection starts the deletion of expired rows.
    started.in(definitions.older)
    return started
  }
  let store = await newStore()
  let db = start(store)

  const scopeOf = (current: () => Database | DatabaseTransaction): Scope => ({
    items: (version) => (current() as DatabaseTransaction).in(definitions[version]) as unknown as Items,
    createTicket: async (id) => (await (current() as DatabaseTransaction).in(tickets).create({ id })).id,
    clearTickets: () => (current() as DatabaseTransaction).in(tickets).clear(),
    add: (key, amount) => current().add(key, amount),
    total: (key) => current().total(key)
  })
  return {
    ...scopeOf(() => db),
    transaction: (body, isolation) => db.transaction((tx) => body(scopeOf(() => tx)), { isolation }),
    byteTransaction: (body) => db.raw.transaction(body),
    rest: () => world.clock.pause(restMs),
    indexFaults: async () => (await db.checkIndexes(definitions.newer)).faults,
    passDay: async () => world.block(24 * hourMs),
    restart: async () => {
      await db.close()
      db = start(store)
    },
    restoreAfter: async (meanwhile) => {
      const archive = makeMemoryArchive()
      const writer = await world.run(startWriter(store, archive))
      await world.run(until("the base", () => writer.status().state === "following"))
      const result = await meanwhile()
      await db.close()
      await world.run(Effect.all([writer.flush, writer.close, store.close]))
      store = await newStore()
      // Whenever the restore saves its progress, a program starts, and its background work gets some time.
      const visit = Effect.promise(async () => {
        await using _visitor = start(store)
        await world.clock.pause(1_000)
      })
      await world.run(guardRestores(store))
      const endpoint = await world.run(
        Effect.flatMap(store.embedded.ownClients, (own) => embeddedEndpoint(own, store.embedded))
      )
      const { records } = endpoint
      const update: typeof records.update = (...args) => Effect.tap(records.update(...args), () => visit)
      await world.run(restoreAt(archive, { ...endpoint, records: { ...records, update } }))
      db = start(store)
      return result
    },
    [Symbol.asyncDispose]: world.close
  }
}
