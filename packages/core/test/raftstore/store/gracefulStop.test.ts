/** A store that prepares its stop answers what it has accepted. Stops of whole clusters run in the simulator. */
import { expect, test } from "bun:test"
import { epochOf } from "@reefkv/wire"
import { Deferred, Effect, Fiber } from "effect"
import { put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

/** Effects wait here while it is closed. */
class Gate {
  private opened: Deferred.Deferred<void> | undefined
  close(): void {
    this.opened = Deferred.makeUnsafe()
  }
  open(): void {
    if (this.opened !== undefined) Deferred.doneUnsafe(this.opened, Effect.void)
    this.opened = undefined
  }
  pass<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() =>
      this.opened === undefined ? effect : Effect.andThen(Deferred.await(this.opened), effect)
    )
  }
}

test("a graceful stop waits for an accepted write, even if the write is still in the mailbox", () =>
  runTest(
    Effect.gen(function* () {
      const log = new Gate()
      const engine = new Gate()
      const store = yield* startOneStore({
        raftLog: (real) => ({ ...real, append: (groups) => log.pass(real.append(groups)) }),
        engine: (real) => ({ ...real, write: (batch, options) => engine.pass(real.write(batch, options)) })
      })
      // Once this write is answered, the entries that were pending at startup have been applied.
      expect(yield* store.write("k")).toBe("Written")
      const region = store.region("k")
      const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      const answers: Array<string> = []
      const write = (key: string): void =>
        store.router.write({ header, commands: [put(key)] }, ({ _tag }) => answers.push(`${key} ${_tag}`))

      log.close()
      write("first")
      yield* store.forMs(1)
      const stop = yield* Effect.forkChild(store.prepareStop, { startImmediately: true })
      engine.close()
      log.open()
      yield* store.until("the first write is being applied", () => store.state.applying !== undefined)
      expect(store.state.stopping?.rejectsRequests).toBe(false)
      write("second")
      log.close()
      engine.open()
      yield* store.until("the first write is answered", () => answers.length > 0)
      yield* store.forMs(100)
      const isReady = stop.pollUnsafe() !== undefined
      log.open()
      yield* Fiber.join(stop)
      expect(isReady).toBe(false)
      expect(answers).toEqual(["first Written", "second Written"])
    })
  ))
