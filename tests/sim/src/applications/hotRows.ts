/**
 * Three processes append to two rows of a collection with `groupCommit`. Each call is recorded as one transaction, and
 * the history is checked for strict serializability.
 */
import { collection, type Database, unchecked } from "reefkv"
import { findAnomaly, type Step, type TransactionRecord } from "../checkers/isolation.ts"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, chance, oneOf, outcomeOf, rollBack, sleep, untilDone } from "./calls.ts"

const burstsPerProcess = 16
const keys = ["a", "b"]
const outcomes = { yes: "committed", no: "failed", maybe: "unknown" } as const

const lists = collection("lists", {
  key: [String],
  value: unchecked<{ values: Array<string>; last: string }>(),
  unique: ["last"],
  groupCommit: true
})

export const hotRows: Application = {
  name: "hot-rows",
  what: "updates of one row that share a commit: they keep their order, and are strictly serializable",
  plan: (run: ApplicationRun) => {
    const history: Array<TransactionRecord> = []
    const bursts: Array<ReadonlyArray<string>> = []
    let position = 0

    const read = async (db: Database, key: string): Promise<ReadonlyArray<string>> => {
      const called = position++
      const values = (await untilDone(() => db.in(lists).get(key)))?.values ?? []
      const steps: Array<Step> = [{ type: "read", key, values }]
      history.push({ name: `read ${called}`, called, returned: position++, outcome: "committed", steps })
      return values
    }
    /** Appends a value to a row. `open` holds the values that this process is still appending. */
    const append = async (db: Database, key: string, value: string, open: Set<string>): Promise<void> => {
      const steps: Array<Step> = [{ type: "append", key, value }]
      const call = { name: value, called: position++, steps }
      const at = history.push({ ...call, returned: Number.POSITIVE_INFINITY, outcome: "unknown" }) - 1
      const throws = chance(0.15)
      open.add(value)
      const outcome = await outcomeOf(() =>
        db.in(lists).upsert(key, (row = { values: [], last: "" }) => {
          if (open.has(row.last)) run.count("runsOnUncommitted")
          row.values.push(value)
          if (throws) throw rollBack
          return { ...row, last: value }
        })
      )
      open.delete(value)
      run.count(outcomes[outcome.happened])
      if (outcome.happened === "maybe") return
      if (outcome.happened === "yes") steps.push({ type: "read", key, values: outcome.value.values })
      history[at] = { ...call, returned: position++, outcome: outcomes[outcome.happened] }
    }
    const writer = () => {
      let done = 0
      return async (db: Database): Promise<void> => {
        const open = new Set<string>()
        while (done++ < burstsPerProcess) {
          const key = oneOf(keys)
          const values = Array.from({ length: between(1, 6) }, (_, i) => `${bursts.length}.${i}`)
          bursts.push(values)
          const calls: Array<Promise<unknown>> = [read(db, oneOf(keys))]
          for (const value of values) {
            calls.push(append(db, key, value, open))
            if (chance(0.3)) await sleep(between(0, 10))
          }
          await Promise.all(calls)
          await sleep(between(0, 300))
        }
      }
    }
    return {
      processes: { ada: writer(), bob: writer(), eve: writer() },
      check: async (db) => {
        const rows = await Promise.all(keys.map((key) => read(db, key)))
        const anomaly = findAnomaly(history, "serializable")
        if (anomaly !== undefined) run.fail(`${anomaly.name}: ${anomaly.story}`)
        for (const burst of bursts) {
          const stored = rows.flat().filter((value) => burst.includes(value))
          run.assert(`${stored}` === `${stored.toSorted()}`, `the calls ${stored} have overtaken each other`)
        }
        const entries = await untilDone(() => db.in(lists).listBy("last").count())
        run.assert(entries === rows.filter((row) => row.length > 0).length, `the index has ${entries} entries`)
        run.count("callsChecked", history.length)
      }
    }
  }
}
