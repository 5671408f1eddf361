/** Accepts and serves the connections of guests. This file is imported at the first connect request, or at a takeover. */
import type { Socket } from "node:net"
import { realTimers } from "@reefkv/client"
import { Memory, processReplies } from "@reefkv/wire"
import { Effect, FiberSet, Scope } from "effect"
import type { HostedPart } from "../../host/Host.ts"
import { removeConnectRequest } from "../protocol/socketDiscovery.ts"
import { GuestConnection } from "./GuestConnection.ts"
import type { GuestList } from "./GuestList.ts"
import { listenOnPipe, listenOnSocket } from "./listen.ts"

export { GuestList } from "./GuestList.ts"

/** The most processes and threads that can be connected. Further connections are closed. */
const guestsMax = 1_024
/** How long the owner listens if no guest connects. */
const firstGuestMsMax = 1_000
/** How long the owner listens after the first guest has connected. Other waiting guests retry within this time. */
const moreGuestsMs = 40
/**
 * The timeout of each of the two waits of a closing owner: for running requests to finish, and for guests to read its
 * last frames.
 */
const leaveMsMax = 500
const checkMs = 2

export interface GuestServer {
  /** Listens for a short time, and then serves the guests that have connected. */
  readonly accept: Effect.Effect<void, Error>
  readonly list: GuestList
  /** The longest time that a connected guest wants old versions to be kept; 0 without guests. */
  readonly historyMs: () => number
  /** The longest `historyMs` that a connected guest has set explicitly, ignoring defaults and the needs of backups. */
  readonly givenHistoryMs: () => number
}

interface Owner {
  readonly isYielding: boolean
  onHistory(isOpening: boolean): void
  onBackupWanted(): void
}

const until = (isDone: () => boolean, msMax: number): Effect.Effect<void> =>
  Effect.gen(function* () {
    for (let ms = 0; ms < msMax && !isDone(); ms += checkMs) yield* Effect.sleep(checkMs)
  })

/** Creates the server for guests. Closing the scope disconnects them. */
export const makeGuestServer = Effect.fnUntraced(function* (
  directory: string,
  parts: ReadonlyArray<HostedPart>,
  list: GuestList,
  owner: Owner
): Effect.fn.Return<GuestServer, never, Scope.Scope> {
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const listening = yield* Scope.fork(yield* Effect.scope)
  const replies = processReplies(yield* Memory, realTimers)
  let isLeaving = false
  const guests = new Set<GuestConnection>()
  const accepted: Array<Socket> = []
  yield* Effect.addFinalizer(() =>
    Effect.gen(function* () {
      isLeaving = true
      for (const socket of accepted) socket.destroy()
      for (const guest of guests) guest.stopAccepting()
      yield* until(() => [...guests].every((guest) => guest.isIdle), leaveMsMax)
      for (const guest of guests) guest.leave(owner.isYielding)
      yield* until(() => guests.size === 0, leaveMsMax)
      for (const guest of guests) guest.destroy()
    })
  )
  const onSocket = (socket: Socket): void => {
    // Guests must not keep this process alive. If it exits, one of them becomes the owner.
    socket.unref().on("error", () => socket.destroy())
    if (!isLeaving && guests.size + accepted.length < guestsMax) accepted.push(socket)
    else socket.destroy()
  }
  const gather = Effect.gen(function* () {
    yield* listenOnSocket(directory, onSocket)
    yield* Effect.try(() => removeConnectRequest(directory))
    yield* until(() => accepted.length > 0, firstGuestMsMax)
    yield* Effect.sleep(moreGuestsMs)
  }).pipe(Effect.scoped)
  const serve = (): void => {
    for (const socket of accepted.splice(0)) {
      if (socket.destroyed) continue
      const guest: GuestConnection = new GuestConnection(socket, {
        parts,
        fork,
        list,
        replies,
        onHistory: (isOpening) => owner.onHistory(isOpening),
        onBackupWanted: () => owner.onBackupWanted(),
        onEnded: () => guests.delete(guest)
      })
      guests.add(guest)
    }
  }
  let hasPipe = false
  const openPipe = Effect.gen(function* () {
    const onConnection = (socket: Socket): void => {
      onSocket(socket)
      serve()
    }
    if (!hasPipe) yield* Scope.provide(listenOnPipe(directory, onConnection), listening)
    hasPipe = true
    yield* Effect.try(() => removeConnectRequest(directory))
  })
  const longest = (of: (guest: GuestConnection) => number): number => Math.max(0, ...Array.from(guests, of))
  return {
    // Greet the guests only after the socket file is removed, so that the file never outlasts a guest's `open` call.
    accept: process.platform === "win32" ? openPipe : Effect.andThen(gather, Effect.sync(serve)),
    list,
    historyMs: () => longest((guest) => guest.historyMs),
    givenHistoryMs: () => longest((guest) => guest.givenHistoryMs)
  }
})
