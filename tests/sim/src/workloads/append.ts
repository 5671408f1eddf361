/**
 * Transactions append unique values to lists and read lists, while the cluster has faults and some clients are killed in the
 * middle of a commit. At the end, checkers/isolation.ts infers from all reads whether the transactions had snapshot isolation.
 */
import type { KvError, Transaction } from "@reefkv/client"
import { Rng } from "@reefkv/sim"
import { Effect } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { drawCollecting } from "./collecting.ts"
import { type ListOperations, type ListWorkload, runListClients } from "./ListClient.ts"
import type { Lists, Reading } from "./Lists.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

/** Share of runs in which transactions of several keys commit in two phases. */
const longKeys = 0.4
const valuesMax = 24
/** Share of transactions that lock keys before they read them. */
const lockingTransactions = 0.4
/** The same share in runs with late requests, whose harm mostly needs a lock. */
const lockingWhenLate = 0.9
const stepsMax = 4
/**
 * The share of steps that insert a list without reading it first. Most such inserts fail their transaction, because the
 * list exists.
 */
const inserts = 0.03

const draw = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`append options ${seed}`)
  return {
    ...drawn,
    scheduler: { ...drawn.scheduler, ...drawCollecting(seed) },
    stores: rng.pick([3, 3, 4]),
    clients: rng.pick([3, 5]),
    keys: rng.pick([3, 6, 10]),
    troubleMs: rng.pick([3_000, 5_000]),
    thinkMs: rng.pick([2, 10, 30]),
    adminEveryMs: rng.pick([200, 500]),
    faultEveryMs: rng.pick([200, 500]),
    // Leave out admin splits, because they use raw keys, which are not valid boundaries for transactional keys. The
    // stores still split regions by size.
    admin: drawn.admin.filter(([name]) => name !== "split" && name !== "splitAtStore"),
    apiVersion: "V1"
  }
}

export const append: Workload = {
  name: "append",
  what: "transactions that append to lists and read them, checked for snapshot isolation; some clients are killed",
  options: draw,
  play: (run) =>
    runListClients(run, appending(run), (acting, lists) => trouble(run, { acting, splitKey: lists.splitKey }))
}

export const appending = (run: Run): ListWorkload => ({
  deaths: 0.08,
  lists: () => ({ keys: run.options.keys, valuesMax, hasLongKeys: run.rng.chance(longKeys), isolation: "snapshot" }),
  operations: (lists, rng) =>
    operations(lists, rng, run.options.hasLateRequests === true ? lockingWhenLate : lockingTransactions)
})

const operations = (lists: Lists, rng: Rng, locking: number): ListOperations => {
  const read: ListOperations["read"] = (from, reading, keys) =>
    rng.pick([
      () => Effect.forEach(keys, (key) => reading.get(from, key), { discard: true }),
      () => reading.batchGet(from, keys),
      () => reading.scan(from, rng.chance(0.5))
    ])()

  const step = (txn: Transaction, reading: Reading, isLocking: boolean): Effect.Effect<unknown, KvError> => {
    const key = lists.someKey(rng)
    if (rng.chance(inserts)) return Effect.sync(() => reading.insert(txn, key, lists.newValue(key)))
    if (rng.chance(0.5)) {
      const value = lists.newValue(key)
      const found = isLocking && rng.chance(0.8) ? reading.getForUpdate(txn, key) : reading.get(txn, key)
      return Effect.map(found, (values) => reading.append(txn, key, values, value))
    }
    const other = lists.someKey(rng)
    if (isLocking && rng.chance(0.5)) {
      return rng.chance(0.5) ? reading.getForUpdate(txn, key) : reading.lock(txn, [key, other])
    }
    return read(txn, reading, [key, other])
  }

  return {
    read,
    transaction: () => {
      const isLocking = rng.chance(locking)
      return {
        steps: (txn, reading) => Array.from({ length: rng.between(1, stepsMax) }, () => step(txn, reading, isLocking))
      }
    }
  }
}
