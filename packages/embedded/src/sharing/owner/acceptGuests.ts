/** The owner's side of socketDiscovery.ts: it polls for connect requests, and accepts the guests. */
import { watch } from "node:fs"
import { Effect, Latch, type Scope } from "effect"
import { hasConnectRequest, refuseConnectRequest, removeLeftSockets } from "../protocol/socketDiscovery.ts"
import type { GuestServer } from "./GuestServer.ts"

const checkEveryMs = 100
/** After this many polls, the owner switches to a file system watch. A short-lived program never pays for the watch. */
const checksBeforeWatch = 10
/**
 * The owner still polls at this interval while it watches, because some file systems accept a watch but report no
 * events.
 */
const watchedCheckEveryMs = 1_000

/** Calls `onChange` until the scope closes. Fails if the system has no watch left. */
const watchDirectory = (directory: string, onChange: () => void) =>
  Effect.acquireRelease(
    Effect.try(() => {
      const watcher = watch(directory, onChange).on("error", onChange)
      // The watch must not keep the process alive. Deno ignores the option `persistent`, and its `unref` returns nothing.
      watcher.unref()
      return watcher
    }),
    (watcher) => Effect.sync(() => watcher.close())
  )

/**
 * Accepts guests until the scope closes. The caller must hold the directory's lock. `guests` is run for each connect
 * request.
 */
export const acceptGuests = Effect.fnUntraced(function* (
  directory: string,
  guests: Effect.Effect<GuestServer, Error>
): Effect.fn.Return<void, never, Scope.Scope> {
  // A killed owner may have left sockets. If `.socket` cannot be removed, listening fails and says so.
  yield* Effect.ignore(Effect.try(() => removeLeftSockets(directory)))
  const accept = Effect.flatMap(guests, ({ accept }) => accept)
  const refuse = (error: Error) => Effect.try(() => refuseConnectRequest(directory, String(error.cause ?? error)))
  const check = Effect.flatMap(
    Effect.try(() => hasConnectRequest(directory)),
    (isAsked) => (isAsked ? Effect.catch(accept, refuse) : Effect.void)
  )
  // Ignore errors: if the directory cannot be read or written, the store reports that, and a waiting guest times out.
  const poll = Effect.andThen(Effect.ignore(check), Effect.sleep(checkEveryMs))
  const changed = Latch.makeUnsafe()
  const awaitChange = Effect.gen(function* () {
    changed.closeUnsafe()
    yield* Effect.ignore(check)
    yield* Effect.timeoutOption(changed.await, watchedCheckEveryMs)
  })
  yield* Effect.gen(function* () {
    for (let checks = 0; checks < checksBeforeWatch; checks++) yield* poll
    const isWatched = yield* Effect.isSuccess(watchDirectory(directory, () => void changed.openUnsafe()))
    return yield* Effect.forever(isWatched ? awaitChange : poll)
  }).pipe(Effect.scoped, Effect.forkScoped)
})
