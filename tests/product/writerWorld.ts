/** Embedded stores, an archive in memory and writers of a continuous backup, all on virtual time. */
import { expect } from "bun:test"
import {
  basePrefix,
  checkSuccessor,
  embeddedEndpoint,
  makeMemoryArchive,
  planRestore,
  readBase,
  readLogObject,
  readTimeline,
  recordClose,
  restoreBase,
  runWriter,
  within
} from "@reefkv/backup"
import { KvError, makeClients } from "@reefkv/client"
import { makeEmbeddedClient } from "@reefkv/embedded"
import { unreadableRange } from "@reefkv/engine"
import { EMPTY, physicalMsOf } from "@reefkv/wire"
import { Clock, Effect, Exit, Latch, Scope, Stream } from "effect"
import { formOf } from "../../packages/embedded/src/inProcess/StorePart.ts"
import { virtualStore } from "./virtualStore.ts"

export const dayMs = 86_400_000
/** What a store answers after a failed read. */
export const failedRead = new KvError({
  reason: "refused",
  code: "damaged",
  message: `the data is damaged: ${unreadableRange("write", { start: EMPTY, end: EMPTY }, "a failed read").message}`
})
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString()

/** Runs `open` in a scope of its own, which the result can close early. */
const closable = <A, E>(open: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    return { ...(yield* Scope.provide(open, scope)), close: Scope.close(scope, Exit.void) }
  })

export const openStore = (options: Parameters<typeof makeEmbeddedClient>[0] = {}) =>
  closable(
    Effect.gen(function* () {
      const clients = yield* makeEmbeddedClient(options)
      const { txn } = clients
      return {
        ...clients,
        endpoint: yield* embeddedEndpoint(clients, clients.embedded),
        /** An undefined value deletes the key. */
        write: (changes: Record<string, string | undefined>) =>
          txn.transaction((own) =>
            Effect.sync(() => {
              for (const [key, value] of Object.entries(changes)) {
                if (value === undefined) own.delete(key)
                else own.put(key, value)
              }
            })
          ),
        all: Effect.suspend(() => Stream.runCollect(txn.snapshot().scan())).pipe(
          Effect.map((entries) => Object.fromEntries(entries.map(([key, value]) => [text(key), text(value)])))
        )
      }
    })
  )
export type Store = Effect.Success<ReturnType<typeof openStore>>
type Archive = ReturnType<typeof makeMemoryArchive>

/** A raw client that has the codec of transactional keys splits their regions. */
export const splitAt = Effect.fnUntraced(function* ({ embedded }, key) {
  const [part] = embedded.parts
  const form = formOf(part)
  const makeStores = () => Effect.succeed(part.stores)
  const { raw } = yield* makeClients({ ...form, rawCodec: form.txnCodec, pd: part.pd, makeStores, options: {} })
  expect(yield* raw.splitRegions([key])).not.toBeEmpty()
  yield* Effect.sleep(1_000)
})

export const startWriter = ({ endpoint }: Store, archive: Archive, keepMs = 30 * dayMs, options = {}) =>
  Effect.suspend(() => {
    const events: Array<{ type: string; message: string }> = []
    const writer = runWriter(endpoint, archive, { ...options, keepMs, onEvent: (event) => events.push(event) })
    return closable(Effect.map(writer, (started) => ({ ...started, events })))
  })

/** Frees the archive for an automatic restore, as the close of its database does, or `ctl backup declare-dead`. */
export const closeArchive = Effect.fnUntraced(function* (faulty: Archive) {
  const archive = viewOf(faulty)
  yield* recordClose(archive, (yield* readTimeline(archive))!.last)
})

export type Writer = Effect.Success<ReturnType<typeof startWriter>>

export const namesIn = (archive: Archive, prefix: string) =>
  [...archive.objects.keys()].filter((name) => name.startsWith(prefix)).sort()
export const baseFolders = (archive: Archive) =>
  new Set(namesIn(archive, "base/").map((name) => name.split("/")[1])).size
export const typesOf = (writer: Writer) => writer.events.map(({ type }) => type)
export const problemOf = Effect.fnUntraced(function* (writer: Writer) {
  const { message } = yield* Effect.flip(writer.flush)
  expect(writer.status()).toMatchObject({ state: "stopped", problem: message })
  return message
})
export const safePointMsOf = (store: Store) =>
  Effect.map(store.embedded.parts[0]!.pd.gcSafePoint(Infinity), physicalMsOf)

/** The same archive, but the creation of some objects waits while the latch is closed. */
export const gated = (archive: Archive, isGated: (name: string) => boolean) => {
  const latch = Latch.makeUnsafe(false)
  const waiting: Array<string> = []
  const create: Archive["create"] = (name, content) => {
    if (!isGated(name)) return archive.create(name, content)
    waiting.push(name)
    return Effect.andThen(latch.await, archive.create(name, content))
  }
  return { ...archive, create, latch, waiting }
}

/** Another connection to the same objects, without faults. */
export const viewOf = ({ objects }: Archive) => makeMemoryArchive({ objects })

/** The transactional keys at a time, by the plain rule of docs/internals/formats.md. It shares no code with the replay of a restore. */
export const keysAt = Effect.fnUntraced(function* (faulty: Archive, atMs?: number) {
  const archive = viewOf(faulty)
  const { base, target } = yield* planRestore((yield* readTimeline(archive))!, atMs)
  const store = yield* openStore()
  const journal = { done: [], add: () => Effect.void }
  yield* restoreBase(yield* readBase(within(archive, basePrefix(base.timestamp))), store.endpoint, { journal, jobs: 1 })
  const keys = yield* store.all
  let previous: Effect.Success<ReturnType<typeof readLogObject>> | undefined
  for (let number = base.firstLog; previous === undefined || previous.to < target; number++) {
    const object = yield* readLogObject(archive, number)
    if (previous !== undefined) yield* checkSuccessor(previous, object)
    for (const { commitTs, key, value } of object.changes) {
      if (commitTs <= base.timestamp || commitTs > target) continue
      if (value === undefined) delete keys[text(key)]
      else keys[text(key)] = text(value)
    }
    previous = object
  }
  return keys
}, Effect.scoped)

/** A time after all commits so far, and before all later ones. */
export const moment = Effect.sleep(2).pipe(
  Effect.andThen(Clock.currentTimeMillis),
  Effect.tap(() => Effect.sleep(2))
)

export const until = Effect.fnUntraced(function* (what: string, isTrue: () => boolean, msMax = 120_000) {
  for (let ms = 0; !isTrue(); ms += 250) {
    if (ms > msMax) throw new Error(`waited in vain for ${what}`)
    yield* Effect.sleep(250)
  }
})

interface World {
  readonly store: Store
  readonly archive: Archive
  /** Lets time pass without timers, and then runs for two minutes, in which everything that is due happens. */
  readonly skip: (ms: number) => Effect.Effect<void>
  readonly block: (ms: number) => void
}

export const inWorld =
  (story: (world: World) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>) => async () => {
    await using time = await virtualStore()
    const { block } = time
    const skip = (ms: number) =>
      Effect.andThen(
        Effect.sync(() => block(ms)),
        Effect.sleep(125_000)
      )
    // Only the store's time is needed. Its ids would equal those of the first store of the story, which has the same seed.
    await time.store.close()
    await time.run(
      Effect.scoped(
        Effect.gen(function* () {
          yield* story({ store: yield* openStore(), archive: makeMemoryArchive(), skip, block })
        })
      ) as Effect.Effect<void>
    )
  }
