/** The methods of `db` for counters. */
import { callingTransaction } from "@reefkv/client"
import { listCounters } from "../collections/lists/counterList.ts"
import { Adder } from "../counters/Adder.ts"
import { expiresIn, total } from "../counters/counters.ts"
import type { Database } from "./Database.ts"
import { rareChanges } from "./loadChanges.ts"
import type { Services } from "./services.ts"

type CounterCalls = Pick<Database, "add" | "counters" | "deleteCounter" | "deleteCounters" | "expiresIn" | "total">

export const counterCalls = (services: Services): CounterCalls => {
  const { queries, reader, shapes, startExpiry, store, writes } = services
  const adder = new Adder(store, writes)
  return {
    add: (key, amount, options) => {
      queries.checkOutside("db.add")
      if (options !== undefined) startExpiry()
      // Pass the calling transaction. A call from inside a transaction may wait for that transaction's lock, so it must
      // not be batched with the calls of others.
      return adder.add(key, amount, options, callingTransaction())
    },
    total: (key) => total(reader, key),
    expiresIn: async (key) => expiresIn(reader(), key),
    counters: (options) => listCounters({ kind: "readOnly", shapes, reader }, options),
    deleteCounter: (key) => {
      queries.checkOutside("db.deleteCounter")
      return adder.delete(key, callingTransaction())
    },
    deleteCounters: (options) => {
      queries.checkOutside("db.deleteCounters")
      return writes.track("writes", async () =>
        (await rareChanges()).deleteCounters(store.for("write"), writes, options)
      )
    }
  }
}
