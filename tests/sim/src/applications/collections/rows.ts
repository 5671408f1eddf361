/** Three processes write the same few rows in every way, and compete for the values of a unique index. */
import { collection, type Database, unchecked } from "reefkv"
import type { Application } from "../Application.ts"
import { below, sleep } from "../calls.ts"
import { collectionName, type Program, type Value } from "./Program.ts"
import { Traffic } from "./Traffic.ts"
import { ttlsMs } from "./Writer.ts"

/** The time within which expired rows must be deleted. A process looks for expired rows at least every 45 s. */
const deletedWithinMs = 60_000

export const rows: Application = {
  name: "rows",
  what: "all writes of a collection, with TTLs; no write is lost, and each index has exactly the entries of its rows",
  plan: (run) => {
    const { rng } = run
    const keys = rng.pick([4, 10, 24])
    // Some runs have no index, because a put then takes a different path: it does not read the row that it replaces.
    const isIndexed = rng.chance(0.8)
    const program: Program = {
      definition: collection(collectionName, {
        key: [Number],
        value: unchecked<Value>(),
        unique: isIndexed ? ["email"] : [],
        index: isIndexed ? ["team", "tags[]"] : []
      }),
      keys,
      emailFor: () => `${below(3 * keys)}@x.org`,
      expiring: rng.pick([0, 0.3, 0.6])
    }
    const pauseMsMax = rng.pick([20, 200, 600])
    const traffic = new Traffic(run)
    const work = (db: Database) => traffic.work(db, program, pauseMsMax, () => traffic.hasEnoughCalls)
    return {
      splitKeys: traffic.splitKeys,
      setup: (db) => traffic.seed(db, program),
      processes: { ada: work, bob: work, eve: work },
      check: async (db) => {
        await traffic.audit(db, program)
        if (program.expiring === 0) return
        await sleep(Math.max(...ttlsMs))
        const before = (await traffic.audit(db, program)).expired
        // `db.in` starts the deletion of expired rows, which a snapshot does not do.
        db.in(program.definition)
        for (let waitedMs = 0; (await traffic.audit(db, program)).expired > 0; waitedMs += 1_000) {
          if (waitedMs > deletedWithinMs) run.fail(`expired rows are still stored after ${deletedWithinMs} ms`)
          await sleep(1_000)
        }
        run.count("expiredRowsDeleted", before)
      }
    }
  }
}
