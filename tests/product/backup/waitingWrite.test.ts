/**
 * A write that waits for a takeover keeps the timestamps of its first attempt. It must still commit after the point at which
 * the new holder continues the log, however late the writer's feed starts.
 */
import { expect, test } from "bun:test"
import { embeddedEndpoint, Handover, keepBackup, restoreIfEmpty, within } from "@reefkv/backup"
import { Effect, Fiber } from "effect"
import { dayMs, inWorld, keysAt, openStore, viewOf } from "../writerWorld.ts"

const start = Effect.fnUntraced(function* (shared, isDurable, { volume } = {}) {
  const archive = viewOf(shared)
  const store = volume ?? (yield* openStore())
  const { gate, ungatedClients } = store.embedded
  yield* restoreIfEmpty(store.endpoint, archive)
  const endGuard = gate.guard()
  yield* Effect.addFinalizer(() => Effect.sync(endGuard))
  const endpoint = yield* embeddedEndpoint(yield* ungatedClients, store.embedded)
  const openCommitFeed = (...args) => Effect.delay(endpoint.data.openCommitFeed(...args), 1_000)
  const connect = Effect.succeed({ ...endpoint, data: { ...endpoint.data, openCommitFeed } })
  const openFolder = (name) => Effect.succeed(within(archive, name))
  const handover = new Handover({ gate, isDurable, wasGuest: false, openFolder })
  yield* gate.control(handover)
  const options = { archive, connect, handover, keepMs: dayMs, onNotice() {}, source: "option", writer: "test" }
  const backup = yield* keepBackup(options)
  yield* Effect.sleep(3_000)
  return { ...store, ...backup }
})

for (const isDurable of [false, true]) {
  for (const successor of ["a restored database", "the database that has released it"]) {
    test(
      `the archive gets the write for which ${successor} takes it${isDurable ? ", with durable" : ""}`,
      inWorld(function* ({ archive }) {
        const old = yield* start(archive, isDurable)
        yield* old.write({ a: "1" })
        expect(yield* old.finish).toBeUndefined()
        const next = successor === "a restored database" ? yield* start(archive, isDurable) : old
        let runs = 0
        yield* next.txn.transaction((own) => Effect.sync(() => own.put("b", `run ${++runs}`)))
        if (!isDurable) expect(yield* next.flush).toBeUndefined()
        expect(yield* keysAt(archive)).toEqual({ a: "1", b: "run 1" })
      })
    )
  }
}

test(
  "a waiting write that commits without a takeover is found as unsent by the next start",
  inWorld(function* ({ archive, store }) {
    const holder = yield* start(archive, true)
    yield* holder.write({ a: "1" })
    const waiting = yield* Effect.scoped(
      Effect.gen(function* () {
        yield* start(archive, false, { volume: store })
        // Release 0.13 lets the write commit when its backup has closed.
        const { gate } = store.embedded
        yield* Effect.addFinalizer(() => Effect.sync(() => Object.assign(gate, { isInHandovers: false })))
        // The holder declines with a log object, which moves the standby's position.
        return yield* Effect.tap(Effect.forkChild(store.write({ b: "2" })), Effect.sleep(1_500))
      })
    )
    yield* Fiber.join(waiting)
    expect(yield* holder.finish).toBeUndefined()
    const next = yield* start(archive, false, { volume: store })
    expect(yield* next.flush).toBeUndefined()
    expect(yield* keysAt(archive)).toEqual({ a: "1", b: "2" })
  })
)
