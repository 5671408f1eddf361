/** A store without writes acts on a failed read after which its engine accepts no more writes. */
import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { startThreeStores } from "../support/threeStores.ts"

const failure = new EngineError({ reason: "io", message: "a compaction has failed" })
const advice = /a compaction has failed.*restart first/

/** `listeners` has one entry for each store, in the order of their starts. */
const watched = () => {
  const listeners: Array<(error: EngineError) => void> = []
  return { listeners, engine: (real) => ({ ...real, onFatalRead: (one) => void listeners.push(one) }) }
}

test("the store of an only voter reports it with the advice to restart, and keeps running", () =>
  runTest(
    Effect.gen(function* () {
      const { engine, listeners } = watched()
      const store = yield* startOneStore({ engine })
      const reports = () => store.events.filter(({ type }) => type === "PeerDamaged")
      listeners[0](failure)
      yield* store.until("the failure is reported", () => reports().length > 0)
      expect(reports()).toMatchObject([{ isServing: true, message: expect.stringMatching(advice) }])
      expect(store.state.phase).toBe("running")
    })
  ))

test("a store whose regions have other replicas stops with the advice to restart", () =>
  runTest(
    Effect.gen(function* () {
      const { engine, listeners } = watched()
      const { b } = yield* startThreeStores({ engine })
      listeners[1](failure)
      expect((yield* Effect.flip(b.stopped)).message).toMatch(advice)
    })
  ))
