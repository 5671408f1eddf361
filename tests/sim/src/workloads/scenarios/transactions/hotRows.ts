/** Callers in several processes write one row as fast as they can. `Progress` checks that all of them get to commit. */
import type { KvError, Transaction, TransactionOptions } from "@reefkv/client"
import { Effect, Result } from "effect"
import { Progress } from "../../../checkers/Progress.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import { increment, numberOf, Transacting } from "./transacting.ts"

/** The callers stop after `rounds` commits per caller, but not before `commitsMin` commits in total. */
const rounds = 5
const commitsMin = 120

interface HotRow {
  readonly processes: number
  readonly callers: number
  /** The transaction, which must add one to the row "a". Keys from "m" on are in another region. */
  readonly body: (txn: Transaction, call: number) => Effect.Effect<unknown, KvError>
  readonly options?: TransactionOptions
  /** The maximum average number of lock requests per commit. */
  readonly lockRequestsMax?: number
}

const hotRow = (what: string, { body, callers, lockRequestsMax, options, processes }: HotRow): Scenario => ({
  what,
  options: { network: { duplication: 0 } },
  plot: (s) => {
    const t = new Transacting(s)
    t.splitOverStores("m")
    const progress = new Progress(processes, callers)
    const commits = Math.max(commitsMin, rounds * processes * callers)
    let [calls, running, lockRequests] = [0, processes * callers, 0]
    s.hand(({ label }) => {
      if (label.endsWith("KvPessimisticLock")) lockRequests++
      return "pass"
    })
    for (let i = 0; i < processes; i++) {
      const process = t.process()
      const call = (): void => {
        const [number, end] = [calls++, progress.begin(i)]
        process.run(
          "an update",
          (client) => client.transaction((txn) => body(txn, number), options),
          (result) => {
            end(Result.isFailure(result) ? result.failure.message : undefined)
            if (progress.commits < commits && Result.isSuccess(result)) call()
            else running--
          }
        )
      }
      for (let caller = 0; caller < callers; caller++) call()
    }
    s.until("all callers have stopped", () => running === 0, 60_000)
    const problem = progress.problem()
    if (problem !== undefined) throw s.world.fail(problem)
    s.assert(t.read("a")[0] === String(progress.commits), "an update was lost")
    const isCheap = lockRequestsMax === undefined || lockRequests <= lockRequestsMax * progress.commits
    s.assert(isCheap, `${progress.commits} commits have needed ${lockRequests} requests for locks`)
  }
})

const update = (txn: Transaction) => increment(txn, "a")

export const hotRows: Scenarios = {
  "txn/hot-row": hotRow("four processes of twelve callers update one row in turn", {
    processes: 4,
    callers: 12,
    body: update,
    lockRequestsMax: 1.2
  }),
  "txn/hot-row-of-single-callers": hotRow("the next call of a winner does not overtake other processes", {
    processes: 6,
    callers: 1,
    body: update
  }),
  "txn/hot-row-of-one-process": hotRow("callers of one process commit one after another without locks", {
    processes: 1,
    callers: 8,
    body: update,
    lockRequestsMax: 0.05
  }),
  "txn/hot-row-with-an-index": hotRow("each rerun deletes the index entry that the previous one has written", {
    processes: 4,
    callers: 3,
    body: (txn) =>
      Effect.map(update(txn), (before) => {
        txn.delete(`x${before}`)
        txn.put(`x${before + 1}`, "entry")
      })
  }),
  "txn/hot-row-serializable": hotRow("serializable transactions that also read another key commit one after another", {
    processes: 4,
    callers: 3,
    options: { isolation: "serializable" },
    body: (txn) => Effect.andThen(txn.get("z"), update(txn))
  }),
  "txn/two-hot-rows": hotRow("callers that update two rows in opposite orders commit one after another", {
    processes: 4,
    callers: 6,
    body: (txn, call) => Effect.forEach(call % 2 === 0 ? ["a", "z"] : ["z", "a"], (key) => increment(txn, key))
  }),
  "txn/hot-row-and-counter": hotRow(
    "callers that lock a counter before or after their update commit one after another",
    {
      processes: 4,
      callers: 6,
      body: (txn, call) => {
        const add = Effect.map(txn.getForUpdate("n"), (value) => txn.put("n", String(numberOf(value) + 1)))
        return call % 3 === 0 ? Effect.andThen(add, update(txn)) : Effect.andThen(update(txn), add)
      }
    }
  ),
  "txn/hot-counter": hotRow("callers that lock a counter and insert a row commit one after another", {
    processes: 4,
    callers: 12,
    body: (txn, call) =>
      Effect.map(txn.getForUpdate("a"), (value) => {
        txn.put("a", String(numberOf(value) + 1))
        txn.insert(`b${call}`, "row")
      }),
    lockRequestsMax: 1.2
  })
}
