import { expect, test } from "bun:test"
import { damagedRow, Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { makeLocalClient, makeScheduler } from "@reefkv/scheduler"
import { Effect } from "effect"
import { runTest } from "../support/run.ts"
import { peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

test("while two damaged replicas vote, writes succeed, and the status has a warning but no lost quorum", () =>
  runTest(
    Effect.gen(function* () {
      const making = makeScheduler({ config: { schedulers: [] } })
      const scheduler = yield* Effect.provideService(making, Engine, makeMemoryEngine())
      const client = yield* makeLocalClient(scheduler)
      const { a, b, c } = yield* startThreeStores({ scheduler: () => client })
      yield* scheduler.updateConfig({ haltScheduling: true })
      for (const { router } of [b, c]) router.onDamage(damagedRow("default", bytes("k")), a.region("k").id)
      yield* a.until("both replicas vote", () => peerOn(a).isLeader && [b, c].every((one) => peerOn(one).voting))
      for (let i = 0; i < 50; i++) yield* a.forMs(10)
      expect(yield* a.write("k")).toBe("Written")
      const problems = yield* scheduler.problems
      expect(problems.map(({ kind }) => kind)).not.toContain("no-quorum")
      expect(problems.find(({ kind }) => kind === "damaged-replica")).toMatchObject({
        severity: "warning",
        advice: expect.stringContaining("reads and writes continue in 1 region")
      })
    })
  ))
