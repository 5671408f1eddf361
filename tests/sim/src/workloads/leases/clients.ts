/** The clients of the workloads `leases/…`. They are few, because the checkers need no reader at the right moment. */
import { Effect, Result } from "effect"
import type { Run } from "../../Run.ts"
import { keyName } from "../KvClient.ts"
import type { Acting } from "../load.ts"
import { TxnProcess } from "../TxnProcess.ts"

/**
 * Reads and writes raw keys. Only some runs read from followers, because a leader that has allowed such a read uses
 * its lease less.
 */
export const rawClient = (run: Run, name: string, readsFollowers: boolean): Acting => {
  const client = run.client(name)
  const rng = run.world.rng(`acting ${name}`)
  return {
    act: (done) => {
      const key = keyName(rng.below(run.options.keys))
      if (readsFollowers && rng.chance(0.3)) client.getAt(rng.pick(run.cluster.stores).storeId, key, done)
      else if (rng.chance(0.5)) client.get(key, done)
      else client.put(key, done)
    }
  }
}

/** Commits one row beside each raw key, and returns a client that reads these rows from replicas at a fixed timestamp. */
export const replicaReader = (run: Run): Acting => {
  const { cluster, options, world } = run
  const process = new TxnProcess(cluster, "reader", { timeoutMs: 3_000, attemptTimeoutMs: 400 })
  const keys = Array.from({ length: options.keys }, (_, i) => `${keyName(i)} row`)
  const rng = world.rng("replica reader")
  const written = run.wait<Result.Result<bigint, { readonly message: string }>>("the rows are committed", (done) =>
    process.run(
      "write the rows",
      (client) =>
        Effect.andThen(
          client.transaction((txn) =>
            Effect.sync(() => {
              for (const key of keys) txn.put(key, key)
            })
          ),
          Effect.suspend(() => client.snapshot().timestamp)
        ),
      done
    )
  )
  if (Result.isFailure(written)) throw world.fail(`the rows were not committed: ${written.failure.message}`)
  const timestamp = written.success
  return {
    act: (done) => {
      const key = rng.pick(keys)
      process.run(
        `read ${key}`,
        (client) => client.snapshot({ timestamp, fromReplicas: true }).get(key),
        (result) => {
          if (Result.isSuccess(result)) {
            run.count("readsAtTimestamp")
            const found = result.success && new TextDecoder().decode(result.success)
            if (found !== key) world.fail(`a replica read of the committed key "${key}" found ${found}`)
          }
          done()
        }
      )
    }
  }
}
