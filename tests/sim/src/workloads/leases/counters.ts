/** The clients of `leases/transactions`. Two committed increments that have read the same number are a lost update. */
import { Result } from "effect"
import type { Run } from "../../Run.ts"
import type { Acting } from "../load.ts"
import { increment } from "../scenarios/transactions/transacting.ts"
import { TxnProcess } from "../TxnProcess.ts"

export class Counters {
  private readonly run: Run
  /** Each committed increment, as its key and the number that it has read. */
  private readonly committed = new Set<string>()
  /** The number of transactions that have not ended. */
  running = 0

  constructor(run: Run) {
    this.run = run
  }

  client(name: string): Acting {
    const { committed, run } = this
    const rng = run.world.rng(`counting ${name}`)
    const isolation = rng.pick(["snapshot", "serializable"] as const)
    const process = new TxnProcess(run.cluster, name, { timeoutMs: 3_000, attemptTimeoutMs: 400, isolation })
    return {
      act: (done) => {
        const key = `counter ${rng.below(2)}`
        this.running++
        process.run(
          `increment ${key}`,
          (client) => client.transaction((txn) => increment(txn, key)),
          (result) => {
            this.running--
            if (Result.isSuccess(result)) {
              const step = `${key} from ${result.success}`
              if (committed.has(step)) run.world.fail(`an update is lost: two transactions have raised ${step}`)
              committed.add(step)
              run.count("increments")
            }
            done()
          }
        )
      }
    }
  }
}
