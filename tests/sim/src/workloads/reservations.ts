/**
 * Slow serializable transactions read all lists while quick writers keep changing them, so they can commit only by
 * reserving their reads (ReservedRanges.ts in the storage package). The run has two parts:
 *
 * 1. Leaders change, regions split and merge, and clients are killed, so reservations are lost at any moment. The
 *    history must still be strictly serializable.
 * 2. In the calm cluster, a slow transaction must commit in a few runs, and no writer beside it may fail.
 */
import type { KvError, Transaction, TxnClientService } from "@reefkv/client"
import type { Rng } from "@reefkv/sim"
import { Effect, Result, Stream } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { type ListOperations, runListClients } from "./ListClient.ts"
import type { Lists, Reading } from "./Lists.ts"
import type { RunOptions } from "./options.ts"
import { serializable } from "./serializable.ts"
import { TxnProcess } from "./TxnProcess.ts"
import { trouble } from "./trouble.ts"

/** `slowReaders` is the share of transactions that read all lists, and then work for `workMs`. */
const slowReaders = 0.25
const workMs = 60
/** Share of quick writers that lock their key first. */
const lockingWriters = 0.3

const draw = (seed: number): RunOptions => ({
  ...serializable.options(seed),
  clients: 5,
  troubleMs: 5_000,
  faultEveryMs: 1_500,
  admin: [
    ["splitAtStore", 1],
    ["transferLeaderAtStore", 2]
  ],
  adminEveryMs: 300,
  mergeEveryMs: 300
})

const operations = (lists: Lists, rng: Rng): ListOperations => {
  const append = (txn: Transaction, reading: Reading, isLocking: boolean) => {
    const key = lists.someKey(rng)
    const found = isLocking ? reading.getForUpdate(txn, key) : reading.get(txn, key)
    return Effect.map(found, (values) => reading.append(txn, key, values, lists.newValue(key)))
  }
  return {
    read: (from, reading, keys) => reading.batchGet(from, keys),
    transaction: () => {
      if (rng.chance(slowReaders)) {
        return {
          options: { isolation: "serializable" },
          steps: (txn, reading) => [
            reading.scan(txn, rng.chance(0.5)),
            Effect.sleep(workMs),
            append(txn, reading, false)
          ]
        }
      }
      // These writers read only what they write, so they cannot cause a cycle by themselves.
      const locks = Array.from({ length: rng.between(1, 2) }, () => rng.chance(lockingWriters))
      return {
        options: { isolation: "snapshot" },
        steps: (txn, reading) => locks.map((isLocking) => append(txn, reading, isLocking))
      }
    }
  }
}

/** Two runs lose, and the third has its reservation. The others allow for splits, which the writes can cause. */
const runsMax = 10
const calmSettings = { timeoutMs: 60_000, attemptTimeoutMs: 2_500 }
const writers = 2

/** Inserts into a range without a pause, while a transaction that has read the range waits for the next insert. */
const checkProgress = (run: Run): void => {
  const { cluster, world } = run
  // Stop counting requests, so that the counts show what the first part has reached.
  cluster.network.hand = undefined
  let [inserts, runs, isOver] = [0, 0, false]
  const start = (name: string, use: (client: TxnClientService) => Effect.Effect<unknown, KvError>) => {
    const call = { hasEnded: false }
    new TxnProcess(cluster, name, calmSettings).run(name, use, (result) => {
      if (Result.isFailure(result)) world.fail(`${name} has failed: ${result.failure.message}`)
      call.hasEnded = true
      isOver = true
    })
    return call
  }
  const insert = (client: TxnClientService) =>
    client.transaction((txn) => Effect.sync(() => txn.put(`busy/${String(++inserts).padStart(6, "0")}`, "")))
  const report = (txn: Transaction) =>
    Effect.gen(function* () {
      if (++runs > runsMax) world.fail(`the reader of a busy range has not committed in ${runsMax} runs`)
      const newest = yield* Stream.runCollect(txn.scan({ prefix: "busy/", reverse: true, limit: 5 }))
      yield* Effect.sleep(workMs + 20 * run.options.network.latencyMaxMs)
      txn.put("report", String(newest.length))
    })
  const calls = Array.from({ length: writers }, (_, i) =>
    start(`busy writer ${i + 1}`, (client) => Effect.repeat(Effect.delay(insert(client), 10), { until: () => isOver }))
  )
  run.until("the range is busy", () => (inserts > 2 * writers ? undefined : "too few inserts"), calmSettings.timeoutMs)
  calls.push(start("slow reader", (client) => client.transaction(report, { isolation: "serializable" })))
  const busy = () => (calls.every(({ hasEnded }) => hasEnded) ? undefined : "a call has not ended")
  run.until("the slow reader and the writers end", busy, 2 * calmSettings.timeoutMs)
  if (runs > 2) run.count("commitsAfterReserving")
}

export const reservations: Workload = {
  name: "reservations",
  what: "slow serializable transactions that reserve busy ranges, checked for strict serializability and for progress",
  options: draw,
  play: (run) => {
    runListClients(
      run,
      {
        deaths: 0.003,
        lists: () => ({ keys: run.options.keys, valuesMax: 12, hasLongKeys: false, isolation: "serializable" }),
        operations
      },
      (acting, lists) => trouble(run, { acting, splitKey: lists.splitKey })
    )
    checkProgress(run)
  }
}
