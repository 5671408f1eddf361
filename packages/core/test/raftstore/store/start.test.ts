/** A store that starts while the scheduler is unreachable. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import type { SchedulerError } from "../../../src/raftstore/contract/SchedulerClient.ts"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

const unavailable: SchedulerError = { _tag: "SchedulerError", reason: "unavailable", message: "the scheduler is away" }

test("a store that starts while the scheduler is unreachable waits for it, whichever call fails first", async () => {
  // clusterId, allocId, isBootstrapped, 2 × allocId, bootstrap, 2 × putStore
  const callsOfStart = 8
  for (let failing = 1; failing <= callsOfStart; failing++) {
    await runTest(
      Effect.gen(function* () {
        let calls = 0
        let refused = 0
        const refuseSome = <A>(call: Effect.Effect<A, SchedulerError>): Effect.Effect<A, SchedulerError> =>
          Effect.suspend(() => {
            if (++calls < failing || refused === 3) return call
            refused++
            return Effect.fail(unavailable)
          })
        const store = yield* startOneStore({
          scheduler: (client) => ({
            ...client,
            clusterId: refuseSome(client.clusterId),
            allocId: refuseSome(client.allocId),
            isBootstrapped: refuseSome(client.isBootstrapped),
            bootstrap: (record, region) => refuseSome(client.bootstrap(record, region)),
            putStore: (record) => refuseSome(client.putStore(record))
          })
        })
        expect([calls, refused]).toEqual([callsOfStart + 3, 3])
        expect(yield* store.write("k")).toBe("Written")
      })
    )
  }
})
