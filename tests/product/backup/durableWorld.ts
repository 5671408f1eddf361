/** Durable databases on virtual time. */
import { embeddedEndpoint, Handover, keepBackup, restoreIfEmpty, within } from "@reefkv/backup"
import { Clock, Effect } from "effect"
import { dayMs, gated, openStore, viewOf } from "../writerWorld.ts"

/** While `link.isStalled` is set, an upload to the log waits for the latch. */
export const startDurable = Effect.fnUntraced(function* (
  shared,
  volume?,
  wrap = (archive) => archive,
  wrapEndpoint = (endpoint) => endpoint
) {
  const link = { isStalled: false }
  const archive = gated(wrap(viewOf(shared)), (name) => link.isStalled && name.startsWith("log/"))
  const store = volume ?? (yield* openStore())
  const { gate, ungatedClients } = store.embedded
  yield* restoreIfEmpty(store.endpoint, archive)
  const openFolder = (name) => Effect.succeed(within(archive, name))
  const handover = new Handover({ gate, isDurable: true, wasGuest: false, openFolder })
  const connect = Effect.flatMap(ungatedClients, (own) =>
    Effect.map(embeddedEndpoint(own, store.embedded), wrapEndpoint)
  )
  yield* gate.control(handover)
  yield* keepBackup({ archive, connect, handover, keepMs: dayMs, onNotice() {}, source: "option", writer: "test" })
  const get = (key) =>
    Effect.suspend(() => store.txn.snapshot().get(key)).pipe(Effect.map((value) => value && textOf(value)))
  return { ...store, archive, get, handover, link }
})

export const textOf = (bytes) => Buffer.from(bytes).toString()
export const soon = (work) => Effect.tap(Effect.forkScoped(work), Effect.sleep(50))
export const isRunning = (fiber) => fiber.pollUnsafe() === undefined
export const msOf = Effect.fnUntraced(function* (work) {
  const beganMs = yield* Clock.currentTimeMillis
  yield* work
  return (yield* Clock.currentTimeMillis) - beganMs
})
