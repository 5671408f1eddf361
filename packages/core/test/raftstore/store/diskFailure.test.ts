/** When the engine or the log fail, in a write or in a read of the loop, all requests are answered and the store ends with the error. */
import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { metapb } from "@reefkv/wire"
import { Cause, Effect, Exit } from "effect"
import { vote } from "../support/messages.ts"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

const failure = new EngineError({ reason: "io", message: "the disk is gone" })

for (const kind of ["engine write", "engine read", "log append"] as const) {
  test(`${kind} fails: every request is answered, and the store ends with the failure`, () =>
    runTest(
      Effect.gen(function* () {
        let isBroken = false
        const unless = <A>(when: typeof kind, effect: Effect.Effect<A, EngineError>): Effect.Effect<A, EngineError> =>
          Effect.suspend(() => (isBroken && kind === when ? Effect.fail(failure) : effect))
        const store = yield* startOneStore({
          engine: (engine) => ({
            ...engine,
            write: (batch, options) => unless("engine write", engine.write(batch, options)),
            latest: {
              get: (cf, key) => {
                if (isBroken && kind === "engine read") throw failure
                return engine.latest.get(cf, key)
              },
              getMany: (cf, keys) => engine.latest.getMany(cf, keys),
              scan: (cf, options, visit) => engine.latest.scan(cf, options, visit)
            }
          }),
          raftLog: (log) => ({ ...log, append: (groups) => unless("log append", log.append(groups)) })
        })
        expect(yield* store.write("k")).toBe("Written")
        isBroken = true
        // The loop reads the engine for a message to a region without a peer here.
        if (kind === "engine read") {
          store.router.onRaftMessages([vote(999, metapb.Peer.create({ id: 901, storeId: store.storeId }), 6)])
        }
        expect(["UndeterminedResult", "ServerIsBusy"]).toContain(yield* store.write("k"))
        const exit = yield* Effect.exit(store.stopped)
        expect(Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined).toBe(failure)
        expect(yield* store.write("k")).toBe("ServerIsBusy")
      })
    ))
}
