/** The guests of an owner. It is imported at the first knock. */
import { chmodSync, statSync } from "node:fs"
import type { Socket } from "node:net"
import { Effect, FiberSet, Result, type Scope } from "effect"
import type { HostedPart } from "../Host.ts"
import { removeKnock, removeSocket, socketAddress, socketPath } from "./door.ts"
import { Guest } from "./Guest.ts"

/** Processes and threads; further connections are closed. */
const guestsMax = 1_024
/** How long the owner listens if no guest connects. */
const firstGuestMsMax = 1_000
/** How long it listens after the first one: the others that wait try within this time. */
const moreGuestsMs = 40
/** How long an owner that closes waits for the requests that it has begun, and then for its last frames to be read. */
const leaveMsMax = 500
const checkMs = 2

export interface Guests {
  /** Listens for a moment, and serves those that have connected. */
  readonly letIn: Effect.Effect<void, Error>
  readonly historyMs: () => number
}

const until = (isDone: () => boolean, msMax: number): Effect.Effect<void> =>
  Effect.gen(function* () {
    for (let ms = 0; ms < msMax && !isDone(); ms += checkMs) yield* Effect.sleep(checkMs)
  })

/** Only those who may write the directory can connect. */
const restrict = (directory: string): void => {
  const path = socketPath(directory)
  const { gid, mode } = statSync(directory)
  const group = (mode & 0o020) !== 0 && statSync(path).gid === gid ? 0o060 : 0
  // With the sticky bit, as in /tmp, those who may write the directory cannot touch the files of others.
  const isSticky = (mode & 0o1000) !== 0
  chmodSync(path, isSticky ? 0o600 : 0o600 | group | ((mode & 0o002) !== 0 ? 0o066 : 0))
}

/** Listens until the scope closes. Connections outlive that. */
const listen = Effect.fnUntraced(function* (
  directory: string,
  onSocket: (socket: Socket) => void
): Effect.fn.Return<void, Error, Scope.Scope> {
  const isFile = process.platform !== "win32"
  const path = yield* socketAddress(directory)
  const server = process.getBuiltinModule("node:net").createServer(onSocket)
  const stop = (): void => {
    process.off("exit", stop)
    server.close()
    // A socket that stays is removed by the next owner.
    if (isFile) Result.try(() => removeSocket(directory))
  }
  process.on("exit", stop)
  yield* Effect.addFinalizer(() => Effect.sync(stop))
  yield* Effect.callback<void, Error>((resume) => {
    server.on("error", (error) => resume(Effect.fail(error)))
    // Without `exclusive`, a worker of node:cluster would let the primary process listen, which outlives it.
    server.listen({ path, exclusive: true }, () => resume(Effect.void)).unref()
  })
  if (isFile) yield* Effect.try(() => restrict(directory))
})

/** Closing the scope sends the guests away. */
export const makeGuests = Effect.fnUntraced(function* (
  directory: string,
  parts: ReadonlyArray<HostedPart>
): Effect.fn.Return<Guests, never, Scope.Scope> {
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const guests = new Set<Guest>()
  const arrived: Array<Socket> = []
  yield* Effect.addFinalizer(() =>
    Effect.gen(function* () {
      for (const socket of arrived) socket.destroy()
      for (const guest of guests) guest.stopTaking()
      yield* until(() => [...guests].every((guest) => guest.isIdle), leaveMsMax)
      for (const guest of guests) guest.leave()
      yield* until(() => guests.size === 0, leaveMsMax)
      for (const guest of guests) guest.destroy()
    })
  )
  const onSocket = (socket: Socket): void => {
    // A program that has nothing else to do ends, and a guest takes its place.
    socket.unref().on("error", () => socket.destroy())
    if (guests.size + arrived.length < guestsMax) arrived.push(socket)
    else socket.destroy()
  }
  const gather = Effect.gen(function* () {
    yield* listen(directory, onSocket)
    yield* Effect.try(() => removeKnock(directory))
    yield* until(() => arrived.length > 0, firstGuestMsMax)
    yield* Effect.sleep(moreGuestsMs)
  }).pipe(Effect.scoped)
  // They are greeted when the socket file is gone, so it exists only while an `open` is under way.
  const serve = Effect.sync(() => {
    for (const socket of arrived.splice(0)) {
      if (socket.destroyed) continue
      const guest: Guest = new Guest(socket, parts, fork, () => guests.delete(guest))
      guests.add(guest)
    }
  })
  return {
    letIn: Effect.andThen(gather, serve),
    historyMs: () => Math.max(0, ...Array.from(guests, (guest) => guest.historyMs))
  }
})
