/**
 * The transactions of the simulator's workload `lookups`, checked for strict serializability. They read with KvRead, and commit in one
 * phase, wherever the store can do that.
 */
import type { Kv, Transaction } from "@reefkv/client"
import type { Rng } from "@reefkv/sim"
import { findAnomaly, Lists, putIndex, serializableOperations, throughLookups } from "@reefkv/sim-workloads"
import { Effect, Result } from "effect"
import { callTimeoutMs } from "./clients.ts"

const pauseMaxMs = 60
/** These run after the faults, during which none may have committed on a slow machine. */
const lastTransactions = 10

export class Serializable {
  readonly counts = new Map<string, number>()
  private readonly lists = new Lists({ keys: 5, valuesMax: 8, hasLongKeys: false, isolation: "serializable" })

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
  }

  open({ txnClient }: Kv, timeoutMs: number): Promise<void> {
    return Effect.runPromise(txnClient.transaction(putIndex, { timeoutMs }))
  }

  async run({ txnClient }: Kv, name: string, rng: Rng, stopping: () => boolean): Promise<void> {
    const { lists } = this
    while (!stopping()) {
      const operations = serializableOperations(rng, "serializable", (reader) => throughLookups(this, reader))
      const { options, steps } = operations(lists, rng).transaction()
      let reading = lists.begin(name)
      let runs = 0
      const body = (txn: Transaction) =>
        Effect.suspend(() => {
          if (runs++ > 0) {
            reading.end("failed")
            reading = lists.begin(name)
          }
          return Effect.all(steps(txn, reading), { discard: true })
        })
      const result = await Effect.runPromise(
        Effect.result(txnClient.transaction(body, { ...options, timeoutMs: callTimeoutMs }))
      )
      const failure = Result.isFailure(result) ? result.failure : undefined
      const outcome = failure === undefined ? "committed" : failure.reason === "undetermined" ? "unknown" : "failed"
      reading.end(outcome)
      this.count(outcome)
      // No fault explains these, but a command that a store does not know would.
      if (failure?.reason === "refused" || failure?.reason === "invalid-argument") throw failure
      await Bun.sleep(rng.below(pauseMaxMs))
    }
  }

  /** Rejects if the lists cannot be read, or the history has an anomaly. */
  async verify(kv: Kv, rng: Rng, timeoutMs: number): Promise<void> {
    let left = lastTransactions
    await this.run(kv, "last", rng, () => left-- === 0)
    const reading = this.lists.begin("last")
    await Effect.runPromise(reading.scan(kv.txnClient.snapshot({ timeoutMs }), false))
    reading.end("committed")
    const anomaly = findAnomaly(this.lists.history(), "serializable")
    if (anomaly !== undefined) throw new Error(`${anomaly.name}: ${anomaly.story}`)
  }
}
