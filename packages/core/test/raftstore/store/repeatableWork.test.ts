/** A failed read in work that can be repeated does not stop the store. */
import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { Effect, Exit } from "effect"
import { mergeOutcome } from "../../../src/raftstore/peer/mergeSource.ts"
import { clearRange } from "../../../src/raftstore/workers/snapshot/applySnapshot.ts"
import { answerOf, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

const failures = [
  ["an unreadable page", new EngineError({ reason: "corrupt", isUnreadable: true, message: "a page" })],
  ["an I/O error", new EngineError({ reason: "io", message: "EIO" })],
  ["a refused read", new EngineError({ reason: "read-only", message: "EACCES" })]
] as const

const count = ({ events }: OneStore, wanted: string) => events.filter(({ type }) => type === wanted).length
const throwing = (error: unknown) => () => {
  throw error
}
/** A copy that a test may change. */
const changeable = (real) => ({ ...real, latest: Object.create(real.latest) })
const failingOnce = (owner, name: string, error: unknown): void => {
  const real = owner[name]
  owner[name] = () => {
    owner[name] = real
    throw error
  }
}

test.each(failures)("after %s in a consistency check, those replicas report no hash, and none halts", (_, error) =>
  runTest(
    Effect.gen(function* () {
      const { a, b, c } = yield* startThreeStores({ engine: changeable })
      const { snapshot } = b.engine
      for (const { engine } of [a, c]) engine.snapshot = Effect.fail(error)
      yield* a.admin("k", { type: "consistencyCheck" })
      yield* a.until("the round ends", () => a.state.counters.consistencyChecksIncomplete === 1)
      expect([a, b, c].map((one) => count(one, "ConsistencyChecked"))).toEqual([0, 1, 0])
      for (const { engine } of [a, c]) engine.snapshot = snapshot
      yield* a.admin("k", { type: "consistencyCheck" })
      yield* a.until("a round is complete", () => a.state.counters.consistencyChecks === 1)
      expect([a, b, c].map((one) => count(one, "PeerDamaged"))).toEqual([0, 0, 0])
    })
  )
)

test.each(failures)("%s in statistics, estimates, merges and deletions leaves the store running", (_, error) =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ engine: changeable })
      const { engine, state } = store
      Object.assign(engine, { stats: throwing(error), approximateSize: throwing(error) })
      const before = state.lastHeartbeat
      yield* store.until("a heartbeat is sent", () => state.lastHeartbeat !== before)
      expect(yield* store.admin("k", { type: "split", splitKeys: [bytes("m")] })).toMatchObject({ _tag: "AdminDone" })
      yield* store.until("both regions lead", () => peerOn(store, "a").isLeader && peerOn(store, "z").isLeader)

      failingOnce(engine.latest, "get", error)
      expect(yield* store.admin("a", { type: "merge", target: store.region("z") })).toMatchObject({
        _tag: "Refused",
        message: expect.stringContaining("cannot read its records")
      })
      failingOnce(engine.latest, "get", error)
      expect(mergeOutcome(state, { ...store.region("z"), id: 900 })).toBe("unknown")

      failingOnce(engine.latest, "scan", error)
      yield* answerOf(clearRange(engine, { start: bytes("x"), end: bytes("y") }))
      expect(yield* store.write("k")).toBe("Written")
    })
  )
)

test("a bug in the same work still stops the store", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ engine: changeable })
      const bug = new TypeError("a bug")
      store.engine.stats = throwing(bug)
      yield* store.until("the store stops", () => store.state.phase === "stopped")
      expect(yield* Effect.exit(store.stopped)).toEqual(Exit.die(bug))
    })
  ))
