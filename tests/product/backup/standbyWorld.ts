/** Databases with `restoreIfEmpty` on virtual time, whose requests to the archive a test can delay or fail. */
import { ArchiveError, embeddedEndpoint, Handover, keepBackup, restoreAt, restoreIfEmpty, within } from "@reefkv/backup"
import { Effect, Exit, Scope, Stream } from "effect"
import { dayMs, namesIn, openStore, viewOf } from "../writerWorld.ts"

export const away = new ArchiveError({ reason: "unreachable", message: "the archive does not answer" })
export const lastNumberIn = (archive) => Number(namesIn(archive, "log/0").at(-1)?.slice(-12) ?? 0)
export const restoredKeys = Effect.fnUntraced(function* (archive) {
  const store = yield* openStore()
  yield* restoreAt(viewOf(archive), store.endpoint)
  return yield* store.all
}, Effect.scoped)

/**
 * `link.send` is called with each request, and decides when and whether it runs. With `volume`, the database starts
 * again on the store of an earlier one.
 */
export const startLinked = Effect.fnUntraced(function* (
  shared,
  {
    isDurable = true,
    tuning = {},
    keepMs = dayMs,
    volume = undefined,
    send = (_request, run) => run,
    wrapEndpoint = (own) => own
  } = {}
) {
  const direct = viewOf(shared)
  const link = { send }
  const sent = (kind, name, run, content?) => Effect.suspend(() => link.send({ kind, name, content }, run))
  const archive = {
    ...direct,
    create: (name, content) => sent("create", name, direct.create(name, content), content),
    read: (name) => sent("read", name, direct.read(name)),
    delete: (name) => sent("delete", name, direct.delete(name)),
    list: (prefix, options) =>
      Stream.unwrap(
        Effect.map(sent("list", prefix, Stream.runCollect(direct.list(prefix, options))), Stream.fromIterable)
      )
  }
  const store = volume ?? (yield* openStore())
  const { gate, ungatedClients } = store.embedded
  yield* restoreIfEmpty(store.endpoint, archive)
  const endGuard = gate.guard()
  const scope = yield* Scope.fork(yield* Effect.scope)
  const openFolder = (name) => Effect.succeed(within(archive, name))
  const handover = new Handover({ gate, isDurable, wasGuest: false, openFolder })
  const connect = Effect.flatMap(ungatedClients, (own) =>
    Effect.map(embeddedEndpoint(own, store.embedded), wrapEndpoint)
  )
  const warnings: Array<string> = []
  const onNotice = ({ isWarning, message }) => isWarning && warnings.push(message)
  const options = { archive, connect, handover, keepMs, onNotice, source: "option", tuning, writer: "test" }
  const backup = yield* Scope.provide(Effect.andThen(gate.control(handover), keepBackup(options)), scope)
  yield* Effect.sleep(50)
  const kill = Effect.map(Scope.close(scope, Exit.void), endGuard)
  const connectAgain = Effect.sync(() => Object.assign(link, { send: (_request, run) => run }))
  return {
    ...{ ...store, ...backup, handover, kill, link, warnings, connectAgain },
    requests: direct.requests,
    disconnect: Effect.sync(() => Object.assign(link, { send: () => Effect.fail(away) })),
    stop: Effect.tap(backup.finish, kill)
  }
})
