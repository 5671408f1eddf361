/** The transactions of the workload `serializable` on an embedded store, which answers reads within the call. */

import { expect, test } from "bun:test"
import { Rng } from "@reefkv/sim"
import { Effect, Result } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { virtualStore } from "../../../product/virtualStore.ts"
import { findAnomaly } from "../../src/checkers/isolation.ts"
import { Lists } from "../../src/workloads/Lists.ts"
import { serializableOperations } from "../../src/workloads/serializable.ts"

const clients = 6
const transactionsPerClient = 40

const historyOf = async (seed: number, isolation) => {
  await using store = await virtualStore()
  const rng = new Rng(`embedded ${seed}`)
  const lists = new Lists({ keys: 4, valuesMax: 4, hasLongKeys: false, isolation: "serializable" })
  const operations = serializableOperations(rng, isolation)(lists, rng)
  const client = Effect.fnUntraced(function* (name: string) {
    for (let i = 0; i < transactionsPerClient; i++) {
      const { options, steps } = operations.transaction()
      const reading = lists.begin(name)
      // Without these pauses, the clients would move in step.
      const afterPause = (step) => Effect.andThen(rng.chance(0.5) ? Effect.yieldNow : Effect.void, step)
      const body = (txn) => Effect.forEach([...steps(txn, reading), Effect.void], afterPause)
      const result = yield* Effect.result(store.txn.transaction(body, { ...options, attempts: 1 }))
      if (Result.isFailure(result)) expect(["conflict", "exists"]).toContain(result.failure.reason)
      reading.end(Result.isSuccess(result) ? "committed" : "failed")
    }
  })
  await Promise.all(Array.from({ length: clients }, (_, i) => store.run(client(`c${i}`))))
  const last = lists.begin("last")
  await store.run(last.scan(store.txn.snapshot(), false))
  last.end("committed")
  return lists.history()
}

for (const seed of seedRange(4, { fixed: 1 })) {
  test(`serializable transactions of an embedded store have no circle, seed ${seed}`, async () => {
    const history = await historyOf(seed, "serializable")
    expect(findAnomaly(history, "serializable")).toBeUndefined()
    expect(history.filter(({ outcome }) => outcome === "committed").length).toBeGreaterThan(60)
  })
}

test("with snapshot isolation the same transactions are not serializable", async () => {
  expect(findAnomaly(await historyOf(1, "snapshot"), "serializable")).toBeDefined()
})
